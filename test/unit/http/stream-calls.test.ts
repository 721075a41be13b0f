// OpenStream and its calls, at real nodes whose handlers are the library's.
import { expect, spyOn, test } from "bun:test";
import type { StreamHandler } from "../../../src/api/messages.ts";
import { BulkTurnstile } from "../../../src/concurrency/bulk-turnstile.ts";
import type { HedgerowError } from "../../../src/errors.ts";
import { Hedgerow } from "../../../src/hedgerow.ts";
import type { ClientTokens } from "../../../src/http/access/access.ts";
import type { ClientLimits } from "../../../src/http/access/client-address.ts";
import { createClientApi } from "../../../src/http/api/client-api.ts";
import { DEFAULT_LIMITS } from "../../../src/node/config.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import type { Clock } from "../../../src/runtime/runtime.ts";
import { systemClock } from "../../../src/runtime/system.ts";
import { atEnd } from "../../kit/at-end.ts";
import { testFolder } from "../../kit/cli/process-kit.ts";
import { batchOf, RawStream, textsOf } from "../../kit/http/raw-stream.ts";
import { ManualClock } from "../../kit/manual-clock.ts";
import { STALL_PROOF } from "../../kit/started.ts";
import { until } from "../../kit/wait.ts";
import { apiAt, outcomeOf } from "../attach/slow/raw-process.ts";
import { ClientListeners, PROTOCOLS } from "./client-listeners.ts";

interface Settings {
  readonly clock?: Clock;
  readonly limits?: Partial<ClientLimits>;
  readonly tokens?: ClientTokens;
}

/** Nodes whose handlers echo. `ends` has the id of each stream whose handler has ended, and how. */
async function echoCluster() {
  const store = `sqlite:${await testFolder()}/hedgerow.db`;
  const ends: string[] = [];
  const echo: StreamHandler = async function* (messages, { id, signal }) {
    signal.addEventListener("abort", () =>
      ends.push(`${id} ${(signal.reason as HedgerowError).code}`),
    );
    yield* messages;
  };
  const handlers = { onStream: echo, onStreamBroadcast: echo, onSend: () => "pong" };
  const start = async ({ clock = systemClock(), limits, tokens }: Settings = {}) => {
    const options = { store, address: "127.0.0.1:0", logger: silentLogger, ...STALL_PROOF };
    const node = await Hedgerow.start({ ...options, ...handlers });
    atEnd(() => node.stop());
    await until("the node knows a leader", () => node.leader !== null);
    const allLimits = { ...DEFAULT_LIMITS, ...limits };
    const api = createClientApi(node, clock, allLimits, node.core, undefined, tokens);
    const listeners = await ClientListeners.open(node, { api, tokens });
    atEnd(() => listeners[Symbol.asyncDispose]());
    return { node, listeners, api: listeners.client("Connect") };
  };
  return { start, ends };
}

/** A manual clock on which the turns of the event loop pass by themselves. */
class TurningClock extends ManualClock {
  override schedule(ms: number, run: () => void) {
    if (ms > 0) return super.schedule(ms, run);
    const immediate = setImmediate(run);
    return { cancel: () => void clearImmediate(immediate) };
  }

  /** Resolves when this many calls wait, each for 2 s from now. */
  async untilPolls(count: number): Promise<void> {
    const polls = () => [...this.timers.values()].filter(({ at }) => at === this.now() + 2_000);
    await until(`${count} calls wait`, () => polls().length === count);
  }
}

async function echoing(stream: RawStream): Promise<RawStream> {
  await stream.write(["ping"]);
  expect(textsOf(await stream.read())).toEqual(["ping"]);
  return stream;
}

test("any node carries a stream's calls in any protocol, also for the largest message", async () => {
  const cluster = await echoCluster();
  const [leader, follower] = [await cluster.start(), await cluster.start()];
  const largest = "x".repeat(4 * 1024 * 1024);
  const many = Array.from({ length: 20_000 }, (_, i) => `${i}`);
  for (const protocol of PROTOCOLS) {
    const stream = await RawStream.open(follower.listeners.client(protocol));
    await echoing(stream);
    stream.api = leader.listeners.client(protocol);
    const replies = stream.readAll();
    await stream.write(many);
    await stream.write([largest], true);
    expect(await replies).toEqual([...many, largest, "end"]);
    await stream.close();
    expect(await outcomeOf(stream.read())).toStartWith("not_found");
    await stream.close();
  }
  expect(follower.node.core.clientMemory.used.streams).toBe(0);

  const addresses = [leader, follower].map(({ node }) => node.address);
  const repliesOf = async (members: object) => {
    const stream = await RawStream.open(follower.api, { members });
    await stream.write(["a"], true);
    return await stream.readAll();
  };
  const all = await repliesOf({});
  expect(all.sort()).toEqual([...addresses.map((address) => `${address} a`).sort(), "end"]);
  expect(await repliesOf({ skipSelf: true })).toEqual([`${addresses[0]} a`, "end"]);
  expect(await repliesOf({ onlySendTo: ["unknown:1"] })).toEqual(["end"]);
});

test("a stream fails after 10 s without a call in progress, and an unused one starts no handler", async () => {
  const clock = new TurningClock();
  const cluster = await echoCluster();
  const { api, node } = await cluster.start({ clock });
  const unused = await RawStream.open(api, { metadata: { id: "unused" } });
  const stream = await echoing(await RawStream.open(api, { metadata: { id: "used" } }));
  clock.pass(9_000);
  const poll = api.readStream({ stream: stream.id, sequence: 2n });
  await clock.untilPolls(1);
  clock.pass(2_000);
  expect(await poll).toMatchObject({ parts: [], end: false });
  expect(await outcomeOf(unused.read())).toStartWith("not_found");
  clock.pass(9_999);
  await api.readStream({ stream: stream.id, sequence: 0n });
  clock.pass(9_999);
  expect(cluster.ends).toEqual([]);

  clock.pass(1);
  await until(() => cluster.ends.length > 0);
  expect(cluster.ends).toEqual(["used canceled"]);
  expect(await outcomeOf(stream.write(["late"]))).toStartWith("not_found");
  expect(node.core.clientMemory.used.streams).toBe(0);
});

test("one call at any node keeps idle streams alive, and returns those that have messages or are gone", async () => {
  const clock = new TurningClock();
  const cluster = await echoCluster();
  const [{ api }, other] = [await cluster.start({ clock }), await cluster.start()];
  const [quiet, busy] = [await RawStream.open(api), await RawStream.open(api)];
  const streams = [quiet.id, busy.id];
  for (let polls = 0; polls < 6; polls++) {
    const poll = other.api.awaitStreams({ streams });
    await clock.untilPolls(1);
    clock.pass(2_000);
    expect((await poll).ready).toEqual([]);
  }
  const poll = other.api.awaitStreams({ streams });
  await busy.write(["a"]);
  expect((await poll).ready).toEqual([busy.id]);
  expect(textsOf(await busy.read())).toEqual(["a"]);
  await quiet.close();
  expect((await api.awaitStreams({ streams })).ready).toEqual([quiet.id]);
  for (const wrong of [[], [busy.id, "x@other:1"]])
    expect(await outcomeOf(api.awaitStreams({ streams: wrong }))).toStartWith("invalid_argument");
});

test.each([
  ["writes of 100 KB", 2, (stream: RawStream) => stream.write(["x".repeat(100_000)])],
  ["empty reads", 4, ({ api, id }: RawStream) => api.readStream({ stream: id, sequence: 0n })],
])(
  "of six %s, %d respond in one turn of the event loop, and other calls pass",
  async (_, count, call) => {
    const clock = new ManualClock(); // a turn ends only when the test moves it
    const { api } = await (await echoCluster()).start({ clock });
    const streams = await Promise.all(Array.from({ length: 6 }, () => RawStream.open(api)));
    using pass = spyOn(BulkTurnstile.prototype, "pass");
    let responses = 0;
    const calls = streams.map((stream) => call(stream).then(() => responses++));
    await until("all calls are served", () => pass.mock.calls.length === 6 || responses === 6);
    await until("the first calls respond", () => responses >= count);
    await api.put({ key: "k", value: "v" });
    expect(responses).toBe(count);
    clock.pass(0);
    await Promise.all(calls);
  },
);

test("open streams count against maxStreams, and their waiting calls keep out no other call", async () => {
  const clock = new TurningClock();
  const cluster = await echoCluster();
  const { api } = await cluster.start({ clock, limits: { maxCalls: 1, maxStreams: 1 } });
  const metadata = { large: "x".repeat(20_000) };
  expect(await outcomeOf(RawStream.open(api, { metadata }))).toStartWith("too_large");
  const stream = await RawStream.open(api);
  expect(await outcomeOf(RawStream.open(api))).toMatch(/^overloaded: .*--max-streams/);

  const read = () => api.readStream({ stream: stream.id, sequence: 1n });
  const polls = Array.from({ length: 4 }, read);
  await clock.untilPolls(4);
  const write = api.writeStream({ stream: stream.id, sequence: 1n, messages: batchOf(["a"]) });
  expect(await outcomeOf(write)).toStartWith("overloaded");
  await api.put({ key: "k", value: "v" });
  await api.send({});
  await stream.close();
  for (const poll of polls) expect((await poll).failure?.code).toBe("canceled");
  await echoing(await RawStream.open(api));
});

test("a revoked token ends its streams at once, on both sides", async () => {
  const valid = new Set(["a", "b"]);
  const followers: (() => void)[] = [];
  const tokens: ClientTokens = {
    permissionOf: (token) => (valid.has(token) ? "write" : null),
    onChange(changed) {
      followers.push(changed);
      return () => {};
    },
  };
  const clock = new TurningClock();
  const cluster = await echoCluster();
  const { listeners } = await cluster.start({ clock, tokens });
  const open = async (id: string) => {
    const api = apiAt(listeners.http.url, { authorization: `Bearer ${id}` });
    return await echoing(await RawStream.open(api, { metadata: { id } }));
  };
  const [revoked, kept] = [await open("a"), await open("b")];
  const replies = revoked.readAll();
  await clock.untilPolls(1);

  valid.delete("a");
  for (const changed of followers) changed();
  expect(await replies).toEqual([expect.stringMatching(/^unauthenticated: /)]);
  await echoing(kept);
  expect(cluster.ends).toEqual(["a canceled"]);
});

test("a stop waits for no poll: it fails the node's own streams, and a forwarded read succeeds elsewhere", async () => {
  const clock = new TurningClock();
  const cluster = await echoCluster();
  const [leader, stopping] = [await cluster.start({ clock }), await cluster.start({ clock })];
  const own = await echoing(await RawStream.open(stopping.api, { metadata: { id: "own" } }));
  const ownReplies = own.readAll();
  const other = await echoing(await RawStream.open(leader.api));
  const read = { stream: other.id, sequence: 2n };
  const forwarded = outcomeOf(stopping.api.readStream(read));
  await clock.untilPolls(2);

  await stopping.listeners.http.drain();
  expect(await ownReplies).toEqual([
    "stopped: the stream was cut (the node is stopping): check which messages took effect",
  ]);
  expect(await forwarded).toStartWith("unavailable");
  await other.write(["after the stop"]);
  expect(textsOf(await leader.api.readStream(read))).toEqual(["after the stop"]);
  await until(() => cluster.ends.includes("own stopped"));

  await stopping.node.stop();
  await until(() => leader.node.members().length === 1);
  own.api = leader.api;
  expect(await outcomeOf(own.read())).toStartWith("not_found");
  await own.close();
});
