import { expect, test } from "bun:test";
import {
  CHECK_INTERVAL_MS,
  ReplyReservation,
  UnsentReplies,
} from "../../../src/rpc/unsent-replies.ts";
import { ManualClock } from "../../kit/manual-clock.ts";
import { failureOf } from "../../kit/wait.ts";

const LIMITS = { connectionBytes: 100_000, totalBytes: 250_000 };
const PATIENT = { timeoutMs: 5_000 };

function world() {
  const clock = new ManualClock();
  const all = new UnsentReplies(clock, LIMITS);
  const cut: string[] = [];
  const client = (name: string) => {
    const connectionOf = () => all.connection(name);
    const room = () => new ReplyReservation(all, connectionOf, () => void cut.push(name));
    /** A reply that no client reads. */
    const unread = async (bytes: number) => {
      const reply = room();
      await reply.reserve(bytes, PATIENT);
      reply.settle(bytes);
      return reply;
    };
    return { connectionOf, room, unread };
  };
  return { clock, all, cut, client };
}

/** Names of the calls that were admitted so far. */
function admissions() {
  const admitted: string[] = [];
  const note = (name: string, waiting: Promise<unknown>) => {
    void waiting.then(
      () => admitted.push(name),
      () => {}, // some tests await the error themselves
    );
  };
  return { admitted, note };
}

const settled = () => new Promise((resolve) => setImmediate(resolve));

test("a connection's calls wait for reply space in FIFO order; other connections' do not", async () => {
  const { client } = world();
  const [a, b] = [client("a"), client("b")];
  const first = await a.unread(60_000);
  const { admitted, note } = admissions();
  note("second", a.room().reserve(50_000, PATIENT));
  note("small, behind it", a.room().reserve(10, PATIENT));
  note("other", b.room().reserve(50_000, PATIENT));
  await settled();
  expect(admitted).toEqual(["other"]);
  first.release();
  first.release();
  await settled();
  expect(admitted).toEqual(["other", "second", "small, behind it"]);
});

test("unused reply space is free for others at once", async () => {
  const { client } = world();
  const a = client("a");
  const reply = a.room();
  await reply.reserve(90_000, PATIENT);
  const { admitted, note } = admissions();
  note("next", a.room().reserve(90_000, PATIENT));
  await settled();
  expect(admitted).toEqual([]);
  reply.settle(10);
  await settled();
  expect(admitted).toEqual(["next"]);
});

test("one call is always accepted, even if its reply is over the limit", async () => {
  const { client } = world();
  await client("a").unread(1_000_000);
});

test("all connections share a limit, and take turns", async () => {
  const { client } = world();
  const full = await Promise.all(["a", "b", "c"].map((name) => client(name).unread(80_000)));
  const [greedy, modest] = [client("greedy"), client("modest")];
  const { admitted, note } = admissions();
  for (let i = 0; i < 3; i++) note("greedy", greedy.room().reserve(40_000, PATIENT));
  note("modest", modest.room().reserve(40_000, PATIENT));
  await settled();
  expect(admitted).toEqual([]);
  full[0]?.release();
  await settled();
  expect(admitted).toEqual(["greedy", "modest"]);
});

test("a call that waits too long for reply space is rejected with `overloaded`; one that leaves takes none", async () => {
  const { client, clock } = world();
  const a = client("a");
  const held = await a.unread(90_000);
  const late = failureOf(a.room().reserve(50_000, PATIENT));
  const leaves = new AbortController();
  const left = failureOf(a.room().reserve(50_000, { ...PATIENT, signal: leaves.signal }));
  const gone = a.room();
  const over = failureOf(gone.reserve(50_000, { timeoutMs: 10_000 }));
  leaves.abort();
  expect(await left).toMatchObject({ code: "canceled" });
  clock.pass(PATIENT.timeoutMs);
  expect(await late).toMatchObject({ code: "overloaded" });
  gone.release(); // the caller has left
  held.release();
  expect(await over).toMatchObject({ code: "canceled" });
  expect(a.connectionOf()).toMatchObject({ unsent: 0, reserved: 0 });
  expect(a.connectionOf().waiters.size).toBe(0);
  await a.unread(100_000);
});

test("a call that leaves in the moment of its admission gives its reply space back once", async () => {
  const { client } = world();
  const a = client("a");
  const held = await a.unread(90_000);
  const connection = a.connectionOf();
  const leaves = new AbortController();
  const next = a.room();
  const left = failureOf(next.reserve(50_000, { ...PATIENT, signal: leaves.signal }));
  // As when a connection closes, which ends all its calls at once.
  held.release();
  next.release();
  leaves.abort();
  expect(await left).toMatchObject({ code: "canceled" });
  expect(connection).toMatchObject({ unsent: 0, reserved: 0 });
});

test("a connection is forgotten when its last call has left, even if that call was waiting", async () => {
  const { all, client } = world();
  await Promise.all(["a", "b", "c"].map((name) => client(name).unread(80_000)));
  const d = client("d");
  const connection = d.connectionOf();
  const leaves = new AbortController();
  const waiting = d.room();
  const left = failureOf(waiting.reserve(50_000, { ...PATIENT, signal: leaves.signal }));
  waiting.release();
  leaves.abort();
  expect(await left).toMatchObject({ code: "canceled" });
  expect(d.connectionOf()).not.toBe(connection);
  const unknown = () => expect.unreachable("no call needs this connection");
  const gone = new ReplyReservation(all, unknown, unknown);
  gone.release();
  gone.check();
});

test("beyond the limit no call starts; far beyond it, finished replies are dropped", async () => {
  const { client } = world();
  const a = client("a");
  await a.unread(90_000);
  a.room().check();
  const sent = a.room();
  sent.settle(80_000); // the call was already running
  expect(() => a.room().check()).toThrow("too many bytes of replies wait");
  expect(() => a.room().settle(80_000)).toThrow("the call succeeded, but its reply of 80000 bytes");
  a.room().settle(100); // a small reply is always sent
  sent.release();
  a.room().check();
});

test("a client that reads nothing for half a minute is disconnected, and no timer is left", async () => {
  const { client, clock, cut } = world();
  const [stalled, slow] = [client("stalled"), client("slow")];
  const replies = [await stalled.unread(50_000), await slow.unread(50_000)];
  for (let second = 0; second < 40; second++) {
    slow.connectionOf().readBytes += 1_024;
    clock.pass(CHECK_INTERVAL_MS);
    if (second < 29) expect(cut).toEqual([]);
  }
  expect(cut).toEqual(["stalled"]);
  expect(stalled.connectionOf().unsent).toBe(0);
  for (const reply of replies) reply.release();
  clock.pass(CHECK_INTERVAL_MS);
  expect(clock.timers.size).toBe(0);
});

test("after minutes of suspension the process disconnects no client", async () => {
  const { client, clock, cut } = world();
  await client("a").unread(50_000);
  const [[key, timer] = []] = clock.timers;
  clock.timers.delete(key as object);
  clock.jumpWall(600_000);
  timer?.run(); // ten minutes late
  expect(cut).toEqual([]);
});

test("a client that reads nothing while others wait is disconnected sooner", async () => {
  const { client, clock, cut } = world();
  for (const name of ["a", "b"]) await client(name).unread(100_000);
  const reads = client("reads");
  await reads.unread(40_000);
  const { admitted, note } = admissions();
  note("waits", client("waits").room().reserve(50_000, { timeoutMs: 60_000 }));
  for (let second = 0; second < 5; second++) {
    expect(admitted).toEqual([]);
    reads.connectionOf().readBytes += 16 * 1_024;
    clock.pass(CHECK_INTERVAL_MS);
    await settled();
  }
  expect(cut).toEqual(["a", "b"]);
  expect(admitted).toEqual(["waits"]);
});

test("a large body counts until it is read or canceled; a small one does not", async () => {
  const { client } = world();
  const a = client("a");
  const caller = new AbortController();
  const bodyOf = (bytes: number) => {
    const room = a.room();
    return { room, body: room.bodyOf(new Uint8Array(bytes).fill(7), caller) };
  };
  expect(bodyOf(1_000).body).toBeInstanceOf(Uint8Array);
  expect(a.connectionOf().unsent).toBe(0);
  const read = bodyOf(90_000);
  expect(a.connectionOf().unsent).toBe(90_000);
  const bytes = await new Response(read.body).bytes();
  expect([bytes.length, bytes.every((byte) => byte === 7)]).toEqual([90_000, true]);
  expect(a.connectionOf().unsent).toBe(0);
  const left = bodyOf(90_000).body as ReadableStream;
  await left.cancel();
  expect(a.connectionOf().unsent).toBe(0);
  const { room, body } = bodyOf(90_000);
  room.cut();
  expect(a.connectionOf().unsent).toBe(0);
  expect(await failureOf(new Response(body).bytes())).toMatchObject({ code: "overloaded" });
  bodyOf(90_000);
  caller.abort();
  expect(a.connectionOf().unsent).toBe(0);
});

test.each([
  [10, true],
  [1_024, false],
])(
  "a reply of several pieces with %d other bytes in its buffer is freed after them: %p",
  async (others, isFreed) => {
    const reply = new Uint8Array(others + 600_000).fill(7).subarray(others);
    const body = world().client("a").room().bodyOf(reply, new AbortController());
    expect(await new Response(body).bytes()).toEqual(new Uint8Array(600_000).fill(7));
    expect(reply.buffer.detached).toBe(isFreed);
  },
);
