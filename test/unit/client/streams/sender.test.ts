import { expect, spyOn, test } from "bun:test";
import { PassThrough } from "node:stream";
import type { StreamInput, StreamOptions } from "../../../../src/api/messages.ts";
import { ClientStreams } from "../../../../src/client/streams/client-streams.ts";
import { ProgramWaits } from "../../../../src/portable/work/program-waits.ts";
import { CallGate } from "../../../../src/concurrency/call-gate.ts";
import { HedgerowError } from "../../../../src/errors.ts";
import { batchOf, outcomeOf, ScriptedTransfers, settled } from "../scripted-transfers.ts";

const MIB = 2 ** 20;
const OPENED = { stream: "s", maxMessageBytes: MIB };
const partsOf = (...texts: string[]) => [{ messages: batchOf(...texts) }];

function scriptedStreams() {
  const calls = new ScriptedTransfers();
  const waits = new ProgramWaits(calls.clock, new AbortController().signal, "closed");
  return { calls, streams: new ClientStreams(calls, new CallGate(), 10_000, waits) };
}

async function openStream(input: StreamInput, options?: StreamOptions) {
  const { calls, streams } = scriptedStreams();
  const replies = streams.toLeader(input, options);
  await calls.last("openStream").respond(OPENED);
  return { calls, streams, replies };
}

test("the late messages of many streams cause one warning", async () => {
  const { calls, streams } = scriptedStreams();
  const warn = spyOn(calls.logger, "warn");
  const late = Promise.withResolvers<string>();
  async function* input() {
    yield await late.promise;
  }
  for (let i = 0; i < 3; i++) {
    const replies = streams.toLeader(input());
    await calls.last("openStream").respond(OPENED);
    await replies.return?.();
  }
  await settled(late.resolve("late"));
  const dropped = calls.logger.lines.filter((line) => line.includes("a message was dropped"));
  expect([dropped.length, warn.mock.calls.length]).toEqual([3, 1]);
});

test("a message that the input yields after the stream has failed is reported", async () => {
  const late = Promise.withResolvers<string>();
  async function* input() {
    yield await late.promise;
  }
  const { calls, replies } = await openStream(input());
  await calls.last("readStream").fail("not_found");
  expect([await outcomeOf(replies), calls.logger.lines]).toEqual([["outcome_unknown"], []]);
  await settled(late.resolve("late"));
  expect(calls.logger.lines).toEqual([expect.stringContaining("a message was dropped")]);
});

test("idle streams share one call for each node and 100 streams, and only the ready one reads", async () => {
  const { calls, streams } = scriptedStreams();
  const ids = [...Array.from({ length: 101 }, (_, i) => `${i}@a:1`), "0@b:1"];
  for (const stream of ids) {
    streams.toLeader([]);
    await calls.last("openStream").respond({ ...OPENED, stream });
    await calls.last("readStream").respond({ idle: true });
  }
  for (const call of calls.all("awaitStreams")) await call.respond({});
  const shared = calls.all("awaitStreams").slice(3);
  expect(shared.map(({ request }) => request.streams)).toEqual([
    ids.slice(0, 100),
    ["100@a:1"],
    ["0@b:1"],
  ]);
  for (const read of calls.all("readStream")) await read.respond({ idle: true });
  const reads = calls.all("readStream").length;
  await shared[0]?.respond({ ready: ["7@a:1"] });
  expect(calls.all("readStream").slice(reads)).toMatchObject([{ request: { stream: "7@a:1" } }]);
  expect(calls.last("awaitStreams").request.streams).toHaveLength(99);
});

/** An input that never ends, and notes when it is left. */
function endlessInput() {
  const seen = { isLeft: false };
  function* input() {
    try {
      for (;;) yield new Uint8Array(MIB - 1);
    } finally {
      seen.isLeft = true;
    }
  }
  return { seen, input: input() };
}

/** A stream with 16 MiB of unread replies. */
async function fullStream(input: StreamInput) {
  const opened = await openStream(input);
  const parts = partsOf("a", "b", "c".repeat(MIB));
  for (let i = 0; i < 16; i++) await opened.calls.last("readStream").respond({ parts });
  return opened;
}

test.each([
  ["not_leader", "not_leader"],
  ["a_later_code", "outcome_unknown"],
])(
  "the failure %s comes after the replies as %s, and closed stops the input",
  async (code, seen) => {
    const { input, seen: inputSeen } = endlessInput();
    const { calls, replies } = await openStream(input);
    await calls.last("writeStream").respond({ closed: true });
    expect([inputSeen.isLeft, calls.all("writeStream").length]).toEqual([true, 1]);
    await calls.last("readStream").respond({ parts: partsOf("A"), end: true, failure: { code } });
    expect(await outcomeOf(replies)).toEqual(["A", seen]);
  },
);

test("a stream that cannot be opened keeps the code of its error, and reads no input", async () => {
  const { calls, streams } = scriptedStreams();
  const input = ["a"].values();
  const replies = streams.toLeader(input);
  await calls.last("openStream").fail("unavailable");
  expect([await outcomeOf(replies), [...input]]).toEqual([["unavailable"], ["a"]]);
});

test("an error of the input, or an invalid message, cancels the stream and reaches its reader", async () => {
  function* failing() {
    yield "a";
    throw new Error("no more");
  }
  const inputs = [failing(), [new Uint8Array(MIB + 1)], [7 as never]];
  for (const [i, seen] of ["Error: no more", "too_large", "invalid_argument"].entries()) {
    const { calls, replies } = await openStream(inputs[i] ?? []);
    expect(await outcomeOf(replies)).toEqual([seen]);
    expect(calls.all("writeStream").filter(({ request }) => request.end)).toEqual([]);
    expect(calls.all("closeStream")).toHaveLength(1);
  }
});

test("a signal, a timeout and the client's close each end a stream with their code", async () => {
  const end = new AbortController();
  const canceled = await openStream([], { signal: end.signal });
  end.abort(new HedgerowError("claim_lost", "a lock's reason says that nothing was done"));
  const timed = await openStream([], { timeoutMs: 500 });
  await timed.calls.pass(500);
  const stopped = await openStream([]);
  stopped.streams.cancelAll(new HedgerowError("stopped", "the client is closed"));
  const all = [canceled, timed, stopped];
  const outcomes = await Promise.all(all.map(({ replies }) => outcomeOf(replies)));
  expect(outcomes.flat()).toEqual(["outcome_unknown", "timeout", "stopped"]);
  expect(all.map(({ calls }) => calls.all("closeStream").length)).toEqual([1, 1, 1]);
});

test("leaving the loop ends a waiting step, and leaves an input that waits for its next message", async () => {
  let isLeft = false;
  const waiting: AsyncIterableIterator<string> = {
    [Symbol.asyncIterator]: () => waiting,
    next: () => new Promise(() => {}),
    async return() {
      isLeft = true;
      throw new Error("no reader gets this");
    },
  };
  const { calls, replies } = await openStream(waiting, { timeoutMs: 60_000 });
  const step = replies.next();
  await settled(replies.return?.());
  await calls.pass(0);
  expect([(await step).done, isLeft, calls.clock.timers.size]).toEqual([true, true, 0]);
  expect(calls.all("closeStream")).toHaveLength(1);
});

test("a blocked sender that has never read a reply fails after 2 s", async () => {
  const { input, seen } = endlessInput();
  const { calls, replies } = await fullStream(input);
  await calls.pass(1_999);
  expect(seen.isLeft).toBe(false);
  await calls.pass(1);
  expect(seen.isLeft).toBe(true);
  expect((await outcomeOf(replies)).slice(3 * 16)).toEqual(["too_large"]);
});

test("a member's failure is its last reply, and an empty list of members makes no call", async () => {
  const { calls, streams } = scriptedStreams();
  expect(await Array.fromAsync(streams.toAll(["a"], { onlySendTo: [] }))).toEqual([]);
  expect(calls.all("openStream")).toEqual([]);
  const replies = Array.fromAsync(streams.toAll([], { skipSelf: true }));
  expect(calls.last("openStream").request.members).toMatchObject({ skipSelf: true });
  await calls.last("openStream").respond(OPENED);
  const failed = { node: "x", messages: batchOf("a"), failure: { code: "handler_failed" } };
  const parts = [failed, { node: "y", messages: batchOf("b") }];
  await calls.last("readStream").respond({ parts, end: true });
  expect(await replies).toMatchObject([
    { node: "x", data: Uint8Array.of(97) },
    { node: "x", error: { code: "handler_failed" } },
    { node: "y", data: Uint8Array.of(98) },
  ]);
});

test("the error of a Node.js stream that fails during the opening reaches the reader", async () => {
  const { calls, streams } = scriptedStreams();
  const input = new PassThrough();
  const replies = streams.toLeader(input);
  await settled(input.destroy(new Error("no such file")));
  await calls.last("openStream").respond(OPENED);
  await expect(replies.next()).rejects.toThrow("no such file");
});

test("a stream that does not open destroys its input, unless that is a server's request", async () => {
  const { calls, streams } = scriptedStreams();
  const request = Object.assign(new PassThrough(), { method: "POST" });
  const inputs = [new PassThrough(), request];
  for (const input of inputs) {
    streams.toAll(input);
    await calls.last("openStream").fail("forbidden");
  }
  const unused = new PassThrough();
  streams.toAll(unused, { onlySendTo: [] });
  expect([...inputs, unused].map(({ destroyed }) => destroyed)).toEqual([true, false, true]);
});
