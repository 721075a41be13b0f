import { expect, mock, test } from "bun:test";
import { DeliveryKind } from "../../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { expectCode } from "../../../kit/errors.ts";
import { THROWN_VALUES } from "../../../kit/thrown-values.ts";
import { lookedAtLater } from "../../../kit/wait.ts";
import { Blocker, LEASE_MS, ScriptedNode } from "./scripted-node.ts";

const BROADCAST = { kind: DeliveryKind.BROADCAST, token: "" };

test("attaching waits for a node that is starting, by default for a minute", async () => {
  const [late, absent] = [new ScriptedNode(), new ScriptedNode()];
  late.errors = absent.errors = { attach: "unavailable" };
  const [started, failed] = lookedAtLater([late.process.start(), absent.process.start()] as const);
  await late.pass(58_000);
  late.errors = {};
  await Promise.all([late.pass(1_000), absent.pass(60_000), started]);
  expect(late.logged).toEqual(["the node is unavailable: trying again"]);
  expect((await expectCode(failed, "unavailable")).message).toContain("--attach");
});

test.each([
  ["attach", "forbidden"],
  ["renewAttachment", "wrong_node"],
  ["watchAttachment", "unauthenticated"],
] as const)("if the first %s fails with %s, attaching fails at once", async (method, code) => {
  const node = new ScriptedNode();
  node.errors = { [method]: code };
  await Promise.all([expectCode(node.process.start(), code), node.pass(0)]);
});

test("no handler runs before the caller of start has continued", async () => {
  const events: string[] = [];
  const node = new ScriptedNode({ onBroadcast: () => void events.push("handler") });
  const started = node.process.start().then(async () => {
    node.enqueue({ deliveries: [{ ...BROADCAST, number: 1n }] });
    for (let i = 0; i < 100; i++) await null;
    events.push("continued");
  });
  await Promise.all([started, node.pass(0)]);
  expect(events).toEqual(["continued", "handler"]);
});

test.each(["claim_lost", "wrong_node"] as const)(
  "after %s the process loses all grants, gives their work a second, and attaches again",
  async (code) => {
    const work = new Blocker();
    const node = await ScriptedNode.granting();
    node.process.whileLeader(work.task);
    await node.pass(0);
    node.errors = { renewAttachment: code };
    await node.grant("2");
    node.errors = {};
    await node.pass(999);
    expect([work.reasons, node.attaches, node.process.leader]).toEqual([["not_leader"], 1, null]);
    await node.pass(100);
    expect([node.process.attachmentId, node.process.isLeader]).toEqual(["a2", true]);
    expect(node.lastRenewal.roles?.leads).toBe(true);
  },
);

test("each outage and each kind of refusal is logged once", async () => {
  const node = await ScriptedNode.granting();
  const failedCalls = () => node.logged.filter((line) => !line.startsWith("grants ")).length;
  for (const code of ["unavailable", "timeout", "unauthenticated", "conflict"] as const) {
    node.errors = { renewAttachment: code };
    await node.pass(LEASE_MS / 2);
  }
  expect([failedCalls(), node.process.leader]).toEqual([2, null]);
  node.errors = {};
  await node.pass(500);
  expect(node.process.leader).toBe("node:1");
  node.errors = { renewAttachment: "unavailable" };
  await node.pass(1_000);
  expect(failedCalls()).toBe(3);
});

test("a node that restarts without shards is logged, and is offered only the other roles", async () => {
  const node = await ScriptedNode.granting({ onKey: () => "", onSend: () => "" });
  node.flags.shards = 0;
  await node.breakStream("claim_lost");
  await node.pass(100);
  expect(node.logged).toContain("the node has other flags now");
  expect(node.lastRenewal.roles).toMatchObject({ leads: true, owns: false, handlesKey: false });
});

test("a closing process drops roles and grants, refuses deliveries, and detaches after its work", async () => {
  const work = new Blocker();
  let gaps = 0;
  const { handler } = work;
  const node = await ScriptedNode.granting({
    onKey: handler,
    onBroadcast: handler,
    onGap: () => gaps++,
  });
  await node.deliver({}, BROADCAST);
  const closed = node.process.close();
  await node.pass(500);
  await node.grant("2");
  await node.deliver(BROADCAST);
  expect([work.reasons, node.process.owned("k")]).toEqual([["stopped", "moved"], null]);
  expect(node.lastRenewal.roles).toMatchObject({ owns: false, handlesBroadcast: false });
  await node.pass(2_000);
  expect([node.lastRenewal.inUse?.shardTokens, node.detaches]).toEqual([{}, []]);
  work.end();
  work.end();
  await Promise.all([closed, node.pass(0)]);
  expect(node.results.sort()).toEqual(["1 reply", "2 reply", "3 refused"]);
  expect(node.detaches).toMatchObject([{ attachment: "a1", received: 3n }]);
  expect([node.clock.timers.size, gaps, node.logged]).toEqual([0, 0, []]);
});

test("a closing process keeps its grants for up to half a second, until its running handlers have ended", async () => {
  const work = new Blocker();
  const node = await ScriptedNode.granting({ onKey: work.handler });
  await node.deliver({});
  const closed = node.process.close();
  await node.deliver({ key: "other" });
  await node.pass(400);
  expect([work.reasons, node.process.owned("k")?.signal.aborted]).toEqual([[], false]);
  work.end();
  await Promise.all([closed, node.pass(0)]);
  expect(node.results.sort()).toEqual(["1 reply", "2 refused"]);
  expect(node.detaches).toHaveLength(1);
});

test("a closing process detaches after 5 s if a task ignores its signal", async () => {
  const node = await ScriptedNode.granting();
  node.process.whileLeader(new Blocker().task);
  await node.pass(0);
  const closed = node.process.close();
  await node.pass(4_999);
  expect(node.detaches).toEqual([]);
  await Promise.all([closed, node.pass(1)]);
  expect([node.detaches.length, node.clock.timers.size]).toEqual([1, 0]);
  expect(node.logged).toEqual([expect.stringContaining("still runs")]);
});

test("in the background, a refusal is logged once, and the first stream calls onGap", async () => {
  const onGap = mock();
  const node = new ScriptedNode({ onGap });
  node.errors = { attach: "unauthenticated" };
  node.process.startInBackground();
  await node.pass(5_000);
  expect([node.process.node, node.process.members(), node.process.leader]).toEqual([
    null,
    [],
    null,
  ]);
  expect(node.logged).toEqual(["the node has refused the attachment: trying again"]);
  node.errors = {};
  await node.pass(10_000);
  expect([node.process.attachmentId, onGap.mock.calls.length]).toEqual(["a1", 1]);
});

test("in the background, work that the node can never run is logged, and the other work runs", async () => {
  const [leading, owning] = [new Blocker(), new Blocker()];
  const node = new ScriptedNode();
  node.flags.shards = 0;
  node.leaderToken = "1";
  node.process.startInBackground();
  node.process.whileLeader(leading.task);
  node.process.whileOwner("k", owning.task);
  await node.pass(100);
  expect([leading.signals.length, owning.signals.length]).toEqual([1, 0]);
  expect(node.loggedFields).toEqual([
    { code: "not_supported", error: expect.stringContaining("--shards") },
  ]);
});

test("in the background, such work is logged once if it is added after the attachment", async () => {
  const node = new ScriptedNode();
  node.flags.shards = 0;
  node.process.startInBackground();
  await node.pass(100);
  node.process.whileOwner("k", () => {});
  expect(node.process.owned("k")).toBeNull();
  expect(node.loggedFields).toEqual([
    { code: "not_supported", error: expect.stringContaining("--shards") },
  ]);
});

/** Returns the log's fields after `onGap` and both kinds of observers have thrown once. */
async function fieldsAfterCallbacks(fail: () => never) {
  const node = await ScriptedNode.granting({ onGap: fail });
  node.process.observe(fail);
  node.process.observeOwned(fail);
  await node.send({ gap: true, members: [{ address: "node:2", state: "participant" }] });
  await node.grant("");
  expect(node.loggedFields.map(({ name }) => name).sort()).toEqual([
    "observeOwned",
    "observer",
    "onGap",
  ]);
  return node.loggedFields;
}

test("an observer or onGap that throws is logged with its stack", async () => {
  const fields = await fieldsAfterCallbacks(function failingCallback() {
    throw new Error("no luck");
  });
  for (const { stack } of fields) expect(stack).toContain("failingCallback");
});

test.each(THROWN_VALUES)("an observer or onGap that throws %s is logged", async (_, thrown) => {
  const fields = await fieldsAfterCallbacks(() => {
    throw thrown();
  });
  for (const { error } of fields) expect(error).toBeString();
});
