import { expect, mock, test } from "bun:test";
import { DeliveryKind } from "../../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { Blocker, GRANT_MS, LEASE_MS, RENEW_AFTER_MS, ScriptedNode } from "./scripted-node.ts";

const HANDLERS = { onSend: () => undefined, onKey: () => undefined };

test("a process renews after renew_after, and several causes share one request", async () => {
  const node = await ScriptedNode.granting();
  const before = node.renewals.length;
  await node.pass(5 * RENEW_AFTER_MS);
  expect(node.renewals.length - before).toBe(5);
  node.process.whileLeader(() => {});
  node.process.observeOwned(() => {});
  await node.pass(0);
  expect(node.renewals.length - before).toBe(6);
  expect(node.lastRenewal.roles).toMatchObject({ leads: true, owns: true, handlesKey: false });
});

test("a change during a renewal is sent right after its response", async () => {
  const node = await ScriptedNode.granting();
  node.responds = false;
  await node.send({ renewNow: true });
  node.process.whileLeader(() => {});
  await node.pass(0);
  expect(node.lastRenewal.roles?.leads).toBe(false);
  node.renewals.at(-1)?.respond();
  await node.pass(0);
  expect(node.lastRenewal.roles?.leads).toBe(true);
});

test("the time of a grant counts from when its request was sent, for each kind of grant", async () => {
  const node = await ScriptedNode.granting(HANDLERS);
  node.responds = false;
  await node.send({ renewNow: true });
  const slow = node.renewals.at(-1);
  await node.pass(1_000);
  slow?.respond();
  await node.pass(GRANT_MS - 1_001);
  expect([node.process.isLeader, node.process.owned("k")?.heldForMs]).toEqual([true, GRANT_MS + 1]);
  await node.pass(1);
  expect([node.process.isLeader, node.process.owned("k")?.heldForMs]).toEqual([false, GRANT_MS]);
});

test.each<[string, (node: ScriptedNode, work: Blocker) => unknown]>([
  ["isLeader", ({ process }) => process.isLeader],
  ["owned", ({ process }) => process.owned("k") !== null],
  ["a task's signal", (_, { signals }) => !signals[0]?.aborted],
  ["a handler's signal", (_, { signals }) => !signals[1]?.aborted],
])("after a pause %s shows the loss before any timer has run", async (_, isHeld) => {
  const work = new Blocker();
  const node = await ScriptedNode.granting({ onKey: work.handler });
  node.process.whileLeader(work.task);
  await node.pass(0);
  await node.deliver({});
  expect(isHeld(node, work)).toBe(true);
  node.clock.pause(2 * GRANT_MS);
  expect(isHeld(node, work)).toBe(false);
});

test("after a suspend, work that only waits is aborted within a second", async () => {
  const node = await ScriptedNode.granting();
  const onAbort = mock();
  node.process.whileLeader((term) => {
    term.signal.addEventListener("abort", onAbort);
    return new Blocker().task(term);
  });
  await node.pass(0);
  node.responds = false;
  node.clock.pause(GRANT_MS);
  await node.pass(1_000);
  expect(onAbort).toHaveBeenCalledTimes(1);
});

test("a process that blocks until a grant has expired names that cause in the signal and in a warning", async () => {
  const work = new Blocker();
  const node = await ScriptedNode.granting();
  node.process.whileLeader(work.task);
  await node.pass(0);
  node.clock.pause(GRANT_MS);
  const blockedMs = GRANT_MS - RENEW_AFTER_MS;
  expect(work.signals[0]?.reason.message).toEndWith(`suspended for at least ${blockedMs} ms`);
  await node.pass(1_000);
  expect(node.logged).toEqual([expect.stringContaining("while this process was blocked")]);
  expect(node.loggedFields).toEqual([{ leadership: true, shards: 0, blockedMs }]);
});

test.each(["timeout", "claim_lost"] as const)(
  "after a block of the process, a renewal's %s does not blame the node",
  async (code) => {
    const work = new Blocker();
    const node = await ScriptedNode.granting({ onBroadcast: work.handler });
    await node.deliver({ kind: DeliveryKind.BROADCAST });
    node.clock.pause(2 * LEASE_MS);
    node.errors = { renewAttachment: code };
    await node.send({ renewNow: true });
    node.errors = {};
    work.end();
    await node.pass(1_000);
    const blocked = expect.stringContaining("while this process was blocked");
    expect(node.logged).toEqual(code === "timeout" ? [blocked] : [blocked, blocked]);
    if (code === "claim_lost") expect(work.signals[0]?.reason.message).toContain("was blocked");
  },
);

test("a node that still hangs some time after a block of the process is logged", async () => {
  const node = await ScriptedNode.granting();
  node.clock.pause(LEASE_MS);
  node.errors = { renewAttachment: "timeout" };
  await node.pass(LEASE_MS / 2);
  expect(node.logged).toContain("the node is unavailable: trying again");
});

test("grants that a silent node lets expire are logged, and a short block is not named as the cause", async () => {
  const node = await ScriptedNode.granting(HANDLERS);
  node.responds = false;
  await node.pass(RENEW_AFTER_MS);
  node.clock.pause(500);
  await node.pass(2 * GRANT_MS);
  expect(node.logged).toEqual([1, 2].map(() => expect.stringContaining("not renewed in time")));
  expect(node.loggedFields).toEqual([
    { leadership: true, shards: 0 },
    { leadership: false, shards: 1 },
  ]);
});

test("an expired token never returns, even if the node still lists it", async () => {
  const node = await ScriptedNode.granting(HANDLERS);
  node.responds = false;
  await node.send({ renewNow: true });
  node.clock.pause(2 * GRANT_MS);
  node.responds = true;
  await node.pass(2 * RENEW_AFTER_MS);
  expect([node.process.isLeader, node.process.owned("k")]).toEqual([false, null]);
  expect(node.lastRenewal.inUse).toMatchObject({ leaderToken: "" });
  await node.grant("2");
  expect(node.process.owned("k")).toMatchObject({ key: "k", name: "shard/0", token: "2" });
});

test("a grant whose response comes after its deadline is never gained", async () => {
  const node = await ScriptedNode.granting();
  const tokens: string[] = [];
  node.process.whileLeader(({ token }) => tokens.push(token));
  await node.pass(0);
  node.responds = false;
  await node.grant("2");
  node.clock.pause(GRANT_MS);
  node.responds = true;
  node.renewals.at(-1)?.respond();
  await node.pass(2 * RENEW_AFTER_MS);
  expect([tokens, node.lastRenewal.inUse?.leaderToken]).toEqual([["1"], ""]);
});

test("a lost grant stays in use until its work has ended, for at most a second", async () => {
  const [leading, owning] = [new Blocker(), new Blocker()];
  const node = await ScriptedNode.granting();
  const changes: boolean[][] = [];
  node.process.observeOwned(({ gained, lost }) => changes.push([gained.has("k"), lost.has("k")]));
  node.process.whileLeader(leading.task);
  node.process.whileOwner("k", owning.task);
  const inUse = () => [node.lastRenewal.inUse?.leaderToken, node.lastRenewal.inUse?.shardTokens[0]];
  await node.pass(0);
  await node.grant("");
  expect([leading.reasons, owning.reasons, changes]).toEqual([
    ["not_leader"],
    ["moved"],
    [[false, true]],
  ]);
  await node.pass(500);
  expect(inUse()).toEqual(["1", "1"]);
  leading.end();
  await node.pass(0);
  expect(inUse()).toEqual(["", "1"]);
  await node.pass(499);
  expect(inUse()).toEqual(["", "1"]);
  await node.pass(1);
  expect(inUse()).toEqual(["", undefined]);
  expect(node.lastRenewal.applied).toBe(node.lastRenewal.sequence - 1n);
});

test("runs of a task never overlap, and a task that throws runs again", async () => {
  const node = await ScriptedNode.granting();
  const work = new Blocker();
  let failures = 0;
  node.process.whileOwner("k", work.task);
  node.process.whileLeader(() => (failures++ === 0 ? Promise.reject(new Error("bug")) : null));
  await node.pass(0); // the pause of up to 1 s begins with the failure
  await node.pass(1_000);
  expect([failures, node.logged]).toEqual([2, ["task failed"]]);
  await node.grant("2");
  await node.pass(2_000);
  expect(work.reasons).toEqual(["moved"]);
  work.end();
  await node.pass(0);
  expect(work.reasons).toEqual(["moved", undefined]);
});

test("a role ends with its last task, and reading without the role warns once", async () => {
  const node = await ScriptedNode.granting();
  const [first, second] = [1, 2].map(() => node.process.whileOwner("k", () => {}));
  first?.();
  first?.();
  node.process.owned("k");
  await node.pass(0);
  expect([node.lastRenewal.roles?.owns, node.logged]).toEqual([true, []]);
  second?.();
  await node.pass(0);
  expect(node.lastRenewal.roles?.owns).toBe(false);
  for (const _ of [1, 2]) void [node.process.owned("k"), node.process.isLeader];
  expect(node.logged.map((line) => line.split(" ")[0])).toEqual(["owned", "isLeader"]);
});

test("1,000 idle whileOwner tasks add no timer and no request", async () => {
  const costOf = async (tasks: number) => {
    const node = await ScriptedNode.granting();
    for (let i = 0; i < tasks; i++) node.process.whileOwner(`k${i}`, new Blocker().task);
    await node.pass(2_000);
    return [node.clock.timers.size, node.renewals.length];
  };
  expect(await costOf(1_000)).toEqual(await costOf(1));
});
