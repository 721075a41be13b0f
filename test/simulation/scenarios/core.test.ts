// Puts and messages: deadlines, repetition, and nodes that stop.
import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import { MAX_MESSAGE_BYTES } from "../../../src/limits.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { LEASE_MS, Story } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

let story: Story;
afterEach(() => expect(story.wrong).toEqual([]));

test("without a leader every call to the leader ends with `no_leader` by its deadline", () => {
  story = new Story();
  story.cluster.storeFaults.down = true;
  story.pass(1_000);
  const { log, messaging } = story.follower().core;
  const options = { timeoutMs: 1_500 };
  for (const call of [
    log.put("key", "value", { ...options, noAppend: true }),
    messaging.send("hello", options),
    messaging.sendToLeader("hello", options),
  ]) {
    const { error, tookMs } = story.outcome<unknown>(call);
    expect(error?.code).toBe("no_leader");
    expect(tookMs).toBeLessThanOrEqual(1_501);
  }
});

test("a noAppend put that waits for a leader is written as soon as a node leads", () => {
  story = new Story();
  story.cluster.crash(story.settledLeader());
  const put = story.outcome(story.follower().core.log.put("key", "value", { noAppend: true }));
  expect(put.error).toBeNull();
  expect(put.tookMs).toBeLessThan(1.5 * LEASE_MS);
});

test("a member that does not respond delays no other call, and a broadcast names it", () => {
  story = new Story({ nodes: 4 });
  const [leader, hung, caller] = story.leaderFirst();
  story.cluster.pause(hung);
  const replies = story.outcome(broadcast(caller, 800));
  expect(replies.tookMs).toBeLessThanOrEqual(801);
  const byNode = new Map(replies.value?.map((reply) => [reply.node, reply]));
  expect(byNode.size).toBe(4);
  expect(byNode.get(hung.address)).toMatchObject({ error: { code: "timeout" } });
  expect(byNode.get(leader.address)).toHaveProperty("data");
  expect(story.outcome(caller.core.messaging.send("hello")).tookMs).toBeLessThan(20);
});

test("a canceled call ends at once", () => {
  story = new Story();
  const [, { core }] = story.leaderFirst();
  Object.assign(story.cluster.network.faults, { minDelayMs: 500, maxDelayMs: 500 });
  for (const call of [
    (signal: AbortSignal) => core.log.put("key", "value", { signal }),
    (signal: AbortSignal) => core.messaging.send("hello", { signal }),
    (signal: AbortSignal) => core.messaging.sendToLeader("hello", { signal }),
  ]) {
    const controller = new AbortController();
    story.cluster.scheduler.after(100, () => controller.abort());
    const { error, tookMs } = story.outcome<unknown>(call(controller.signal));
    expect(error?.code).toBe("canceled");
    expect(tookMs).toBeLessThan(101);
  }
});

test("a put costs one store call, and a message none", () => {
  story = new Story();
  const [, { core }] = story.leaderFirst();
  story.recordTrace();
  for (let i = 0; i < 20; i++) {
    story.value(core.log.put(`key-${i}`, "value"));
    story.value(core.messaging.send("hello"));
  }
  expect([story.count(/store commit answer$/), story.count(/store read/)]).toEqual([20, 0]);
});

test("a put is repeated with its id after a lost response: it is written once", () => {
  story = new Story();
  const [leader, { address, core }] = story.leaderFirst();
  story.cluster.network.cut(leader.address, address);
  const first = story.outcome(core.log.put("key", "value", { id: "once", timeoutMs: 500 }));
  expect(first.error?.code).toBe("timeout");
  story.cluster.network.healAll();
  const { timestamp } = story.value(core.log.put("key", "value", { id: "once" }));
  const entries = story.value(core.log.get("key", { limit: -1 }));
  expect(entries).toMatchObject([{ id: "once", timestamp }]);
  const other = story.outcome(core.log.put("key", "another", { id: "once" }));
  expect(other.error?.code).toBe("conflict");
});

test("a node does not repeat a noAppend put whose outcome is unknown", () => {
  story = new Story();
  const [leader, caller] = story.leaderFirst();
  story.cluster.network.cut(leader.address, caller.address);
  story.recordTrace();
  const put = caller.core.log.put("key", "value", { noAppend: true, timeoutMs: 5_000 });
  expect(story.outcome(put).error?.code).toBe("timeout");
  expect(story.count(/store commit answer$/)).toBe(1);
});

test("if a later attempt certainly fails, the outcome of an unknown first attempt stays unknown", () => {
  story = new Story();
  const [leader, caller] = story.leaderFirst();
  story.cluster.network.cut(leader.address, caller.address);
  const put = caller.core.log.put("key", "value", { timeoutMs: 9_000 });
  story.pass(500);
  story.cluster.storeFaults.appendError = "store_failed";
  story.pass(500);
  story.cluster.network.healAll();
  const { error } = story.outcome(put);
  expect(error?.code).toBe("outcome_unknown");
  expect(error?.cause).toMatchObject({ code: "store_failed" });
});

test("a handler that throws, hangs or returns 100 MB fails only its caller, without a retry", () => {
  const huge = new Uint8Array(100 * 1024 * 1024);
  const heard: string[] = [];
  const onSend = (data: Uint8Array) => {
    const message = new TextDecoder().decode(data);
    heard.push(message);
    if (message === "throw") throw new Error("handler says no");
    if (message === "hang") return new Promise<Uint8Array>(() => {});
    return message === "huge" ? huge : data;
  };
  story = new Story({ configure: () => ({ onSend }) });
  const [, { core }] = story.leaderFirst();
  const send = (message: string | Uint8Array) =>
    story.outcome(core.messaging.sendToLeader(message, { timeoutMs: 500 }));
  expect(send("throw").error).toMatchObject({ code: "handler_failed", message: "handler says no" });
  expect(send("hang").error?.code).toBe("timeout");
  expect(send("huge").error?.code).toBe("too_large");
  expect(send("fine").value).toEqual(new TextEncoder().encode("fine"));
  expect(send(new Uint8Array(MAX_MESSAGE_BYTES + 1)).error?.code).toBe("too_large");
  expect(heard).toEqual(["throw", "hang", "huge", "fine"]);
});

test("without a handler, messages and broadcasts fail with `no_handler`", () => {
  story = new Story({ configure: () => ({ onSend: undefined, onBroadcast: undefined }) });
  const [, caller] = story.leaderFirst();
  expect(story.outcome(caller.core.messaging.send("hello")).error?.code).toBe("no_handler");
  const replies = story.value(broadcast(caller, 1_000));
  expect(replies.length).toBe(3);
  for (const reply of replies) expect(reply).toMatchObject({ error: { code: "no_handler" } });
});

test("skipSelf and onlySendTo select the receivers of a broadcast", () => {
  story = new Story();
  const [leader, caller, other] = story.leaderFirst();
  const receivers = (options: object) =>
    new Set(story.value(broadcast(caller, 1_000, options)).map(({ node }) => node));
  expect(receivers({})).toEqual(new Set([leader.address, caller.address, other.address]));
  expect(receivers({ skipSelf: true })).toEqual(new Set([leader.address, other.address]));
  const onlySendTo = [other.address, "10.9.9.9:1"];
  expect(receivers({ onlySendTo })).toEqual(new Set([other.address]));
});

test("the leader stops during 50 puts: the next leader writes them", () => {
  story = new Story();
  const [leader, caller] = story.leaderFirst();
  const calls = Array.from({ length: 50 }, (_, i) =>
    caller.core.log.put(`key-${i}`, "value", { timeoutMs: 3_000 }),
  );
  story.cluster.stop(leader);
  for (const call of calls) expect(story.outcome(call).error).toBeNull();
});

test("a node stops during a put: `outcome_unknown` if the put may be written, otherwise `stopped`", () => {
  for (const options of [{}, { noAppend: true }, { directWrite: true }]) {
    story = new Story();
    const { core } = story.settledLeader();
    Object.assign(story.cluster.storeFaults, { minDelayMs: 1_900, maxDelayMs: 1_901 });
    const sent = core.log.put("key", "sent", options);
    story.pass(5);
    const next = core.log.put("key", "next"); // which waits for the first put, unless that is a directWrite
    story.pass(1);
    void core.stop();
    expect(story.outcome(sent).error?.code).toBe("outcome_unknown");
    const isSent = "directWrite" in options;
    expect(story.outcome(next).error?.code).toBe(isSent ? "outcome_unknown" : "stopped");
  }
});

test("a node stops before the leader's response to its put: `outcome_unknown`", () => {
  story = new Story();
  const [leader, caller] = story.leaderFirst();
  story.cluster.network.cut(leader.address, caller.address);
  const sent = caller.core.log.put("key", "sent");
  story.pass(50);
  void caller.core.stop();
  expect(story.outcome(sent).error?.code).toBe("outcome_unknown");
  expect(story.value(leader.core.log.get("key")).length).toBe(1);
});

function broadcast({ core }: SimulatedNode, timeoutMs: number, options = {}) {
  return Array.fromAsync(core.messaging.broadcast("hello", { timeoutMs, ...options }));
}
