import { afterEach, expect, setDefaultTimeout, spyOn, test } from "bun:test";
import type { BroadcastReply, StreamHandler } from "../../../src/api/messages.ts";
import { STALL_MS } from "../../../src/messaging/stream-fan-out.ts";
import { asInputOfClient } from "../../../src/messaging/streams.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { Link } from "../../../src/peers/link/link.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { Reader, type Served, streamStory, ticking } from "./stream-kit.ts";
import { Story } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

let story: Story;
let served: Served[];
afterEach(() => expect(story.wrong).toEqual([]));

const text = (data: Uint8Array) => Buffer.from(data).toString();

test("a stream to the leader carries messages both ways and its metadata, and ends normally on both sides", () => {
  ({ story, served } = streamStory());
  const leader = story.settledLeader();
  for (const caller of [story.follower(), leader]) {
    served.length = 0;
    const reader = new Reader(
      caller.core.streams.toLeader(["a", "b", ""], { metadata: { purpose: "test" } }),
    );
    story.until("it ends", 1_000, () => reader.end !== null);
    expect(reader.end).toBe("well");
    expect(reader.received.map(text)).toEqual(["a", "b", ""]);
    expect(served).toMatchObject([{ node: leader.address, end: "well", messages: ["a", "b", ""] }]);
    const [{ context }] = served as [Served];
    expect(context).toMatchObject({ from: caller.address, metadata: { purpose: "test" } });
    expect(context.id).toBe(context.metadata.id as string);
    expect(context.id).not.toBe("");
    expect(context.signal.aborted).toBe(true);
  }
});

test("a member that waits for memory is not dropped from a client's broadcast, whose waiting message counts once", () => {
  const messageBytes = 2 ** 19;
  const onStreamBroadcast: StreamHandler = async function* (messages) {
    for await (const _ of messages) yield "ok";
  };
  story = new Story({ nodes: 3, configure: () => ({ onStreamBroadcast }) });
  const [{ core: sender }, ...others] = story.leaderFirst();
  story.pass(2_000); // until all nodes know all
  for (const { core } of story.cluster.nodes) core.clientMemory.resize(512 * 2 ** 20);
  const fill = (sign: number) => {
    for (const { core } of others)
      core.clientMemory.handlers.incoming.change(sign * core.clientMemory.limit);
  };
  fill(1);
  for (const { core } of others) core.clientMemory.handlers.incoming.streams += 1_000;
  const input = asInputOfClient(Array.from({ length: 5 }, () => new Uint8Array(messageBytes)));
  const reader = new Reader(sender.streams.toAll(input));
  story.pass(STALL_MS + 5_000);
  // One message is on its way, and two wait in the branches.
  expect(sender.clientMemory.used.bulk).toBe(3 * messageBytes);
  fill(-1);
  story.until("it ends", 5_000, () => reader.end !== null);
  expect(reader.received.map((reply) => "data" in reply)).toEqual(Array(15).fill(true));
  expect(sender.clientMemory.used.bulk).toBe(0);
});

test.each(["toLeader", "toAll"] as const)(
  "%s reports a message that its input yields after the stream's end",
  (method) => {
    const warnings: string[] = [];
    const logger = { ...silentLogger, warn: (message: string) => void warnings.push(message) };
    const first: StreamHandler = async function* (messages) {
      for await (const message of messages) return yield message;
    };
    story = new Story({
      nodes: 1,
      configure: () => ({ logger, onStream: first, onStreamBroadcast: first }),
    });
    const late = Promise.withResolvers<string>();
    async function* input() {
      yield "first";
      yield await late.promise;
    }
    const reader = new Reader<unknown>(story.settledLeader().core.streams[method](input()));
    story.until("it ends", 1_000, () => reader.end === "well");
    warnings.length = 0;
    late.resolve("late");
    story.pass(10);
    expect(warnings).toEqual([expect.stringContaining("a message was dropped")]);
  },
);

test("without a leader a stream ends with `no_leader` by its deadline", () => {
  ({ story, served } = streamStory());
  story.cluster.storeFaults.down = true;
  story.pass(1_000);
  const { streams } = story.follower().core;
  const bounded = story.outcome(streams.toLeader(["x"], { timeoutMs: 1_500 }).next());
  expect(bounded.error?.code).toBe("no_leader");
  expect(bounded.tookMs).toBeCloseTo(1_500, 0);
  expect(story.outcome(streams.toLeader(["x"]).next()).tookMs).toBeLessThan(10_001);
});

function expectStreamsEnd(fault: "crash" | "partition" | "pause"): void {
  ({ story, served } = streamStory());
  const [leader, caller] = story.leaderFirst();
  const readers = Array.from({ length: 100 }, (_, i) => {
    return new Reader(caller.core.streams.toLeader(ticking(caller.machine, 10 + i)));
  });
  story.pass(500);
  if (fault === "partition") story.cluster.partition([leader], false);
  else story.cluster[fault](leader);
  const tookMs = story.until("all streams end", 2_000, () => readers.every(({ end }) => end));
  for (const { end } of readers) expect(codeOf(end)).toMatch(/^(outcome_unknown|not_leader)$/);
  if (fault === "crash") return;
  if (fault === "pause") story.cluster.resume(leader);
  story.pass(fault === "pause" ? 2_000 : 2_000 - tookMs);
  expect(served.length).toBe(100);
  for (const { end, left } of served) {
    expect(left).toBe(true);
    expect(codeOf(end)).toMatch(/^(outcome_unknown|not_leader|canceled)$/);
  }
}

test.each(["crash", "partition", "pause"] as const)(
  "after a %s of the leader 100 streams end with a typed error on both sides within 2 s",
  (fault) => expectStreamsEnd(fault),
);

test("control: if links ignore missed heartbeats, streams outlast a partition", () => {
  using _ = spyOn(Link.prototype, "sendHeartbeat").mockImplementation(function (this: Link) {
    this.receive(new Uint8Array());
  });
  expect(() => expectStreamsEnd("partition")).toThrow("all streams end: not within 2000 ms");
});

/** Opens a stream to the leader, and lets it run for 200 ms. */
function openStream(everyMs = 20) {
  ({ story, served } = streamStory());
  const [leader, caller] = story.leaderFirst();
  const reader = new Reader(caller.core.streams.toLeader(ticking(caller.machine, everyMs)));
  story.pass(200);
  return { leader, caller, reader, handler: served[0] as Served };
}

test("the caller is paused: the handler's side ends within 2 s", () => {
  const { caller, handler } = openStream();
  story.cluster.pause(caller);
  story.until("the handler ends", 2_000, () => handler.left);
  expect(codeOf(handler.end)).toBe("outcome_unknown");
});

test("a leader that resumes after its lease gives no message of a stream to its handler", () => {
  const { leader, reader, handler } = openStream();
  const before = handler.messages.length;
  story.cluster.pause(leader);
  story.pass(3_000);
  story.cluster.resume(leader);
  story.pass(1_000);
  expect(handler.messages.length).toBe(before);
  expect(reader.end).not.toBeNull();
});

test("a stream ends with `not_leader` when its leader loses the lease or resigns", () => {
  for (const how of ["loses the lease", "resigns"]) {
    const { leader, reader, handler } = openStream();
    if (how === "resigns") void leader.core.resign();
    else story.cluster.storeFaults.down = true;
    story.until("both sides end", 3_000, () => reader.end !== null && handler.left);
    expect([codeOf(reader.end), codeOf(handler.end)]).toEqual(["not_leader", "not_leader"]);
  }
});

test("a stream without messages ends when its leader loses the lease", () => {
  const { reader, handler } = openStream(60_000);
  story.cluster.storeFaults.down = true;
  story.until("both sides end", 3_000, () => reader.end !== null && handler.left);
  expect([codeOf(reader.end), codeOf(handler.end)]).toEqual(["not_leader", "not_leader"]);
});

test("a stream ends with a typed error on both sides when either node stops", () => {
  for (const stopping of ["leader", "caller"] as const) {
    const { reader, handler, ...nodes } = openStream();
    story.cluster.stop(nodes[stopping]);
    story.until("both sides end", 2_000, () => reader.end !== null && handler.left);
    expect(codeOf(reader.end)).toMatch(
      stopping === "leader" ? /^(not_leader|stopped)$/ : /^stopped$/,
    );
  }
});

test("a caller that leaves, cancels or times out ends the handler's side", () => {
  ({ story, served } = streamStory());
  const [, caller] = story.leaderFirst();
  const open = (options = {}) => caller.core.streams.toLeader(ticking(caller.machine, 20), options);
  const controller = new AbortController();
  story.cluster.scheduler.after(100, () => controller.abort());
  const early = open();
  story.outcome(early.next());
  void early.return?.();
  const aborted = new Reader(open({ signal: controller.signal }));
  const late = new Reader(open({ timeoutMs: 150 }));
  story.until(
    "all handlers end",
    1_000,
    () => served.length === 3 && served.every(({ left }) => left),
  );
  expect(codeOf(aborted.end)).toBe("canceled");
  expect(codeOf(late.end)).toBe("timeout");
  expect(served.map(({ end }) => codeOf(end)).sort()).toEqual(["canceled", "canceled", "timeout"]);
});

test("a broadcast stream reaches the selected members, and each reply names its member", () => {
  ({ story, served } = streamStory({ nodes: 4 }));
  const [leader, caller, ...others] = story.leaderFirst();
  const repliesTo = (options: object) => {
    const reader = new Reader<BroadcastReply>(caller.core.streams.toAll(["a", "b"], options));
    story.until("the stream ends", 2_000, () => reader.end !== null);
    expect(reader.end).toBe("well");
    return reader.received
      .map((reply) => `${reply.node} ${"data" in reply ? text(reply.data) : reply.error}`)
      .toSorted();
  };
  const expected = (nodes: readonly { address: string }[]) =>
    nodes.flatMap(({ address }) => [`${address} a`, `${address} b`]).toSorted();
  expect(repliesTo({})).toEqual(expected([leader, caller, ...others]));
  const onlySendTo = [caller.address, leader.address, "10.9.9.9:1"];
  expect(repliesTo({ skipSelf: true, onlySendTo })).toEqual(expected([leader]));
});

test("a member that does not respond ends with its own error, and the others' streams continue", () => {
  ({ story, served } = streamStory({ nodes: 4 }));
  const [leader, caller, hung] = story.leaderFirst();
  const reader = new Reader<BroadcastReply>(caller.core.streams.toAll(ticking(caller.machine, 20)));
  story.pass(500);
  story.cluster.pause(hung);
  story.until("the caller gets the error", 2_000, () =>
    reader.received.some((reply) => reply.node === hung.address && "error" in reply),
  );
  const count = () => reader.received.filter(({ node }) => node === leader.address).length;
  const before = count();
  story.pass(1_000);
  expect(count()).toBeGreaterThan(before + 40);
  expect(reader.end).toBeNull();
});

test("a broadcast stream has ended once its reader leaves, also for its trace", () => {
  ({ story, served } = streamStory({ nodes: 3 }));
  const [, caller] = story.leaderFirst();
  const ends: unknown[] = [];
  const input = ticking(caller.machine, 20);
  const replies = caller.core.streams.toAll(input, {}, (error) => void ends.push(error));
  story.value(replies.next());
  expect(ends).toEqual([]);
  void replies.return?.();
  story.until("all streams end", 1_000, () => ends.length > 0);
  expect(served.every(({ left }) => left)).toBe(true);
  expect(ends).toEqual([null]);
});

function codeOf(end: Served["end"]): string {
  return end === null ? "not ended" : end === "well" ? end : end.code;
}
