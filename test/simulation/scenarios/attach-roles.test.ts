// Which process of which node leads and owns keys.
import { expect, setDefaultTimeout, spyOn, test } from "bun:test";
import { Attachments } from "../../../src/attach/attachments.ts";
import { TermPacer } from "../../../src/attach/term-pacer.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { NodeSession } from "../../../src/owners/node-session.ts";
import { sleep } from "../../../src/runtime/operation.ts";
import type { LogStore } from "../../../src/store/ports.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { AttachedProcess } from "../world/attached-process.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { AttachStory, SHARDING, SHARDS } from "./attach-kit.ts";
import { LEASE_MS } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

function terms(story: AttachStory): number {
  return story.cluster.nodes.reduce(
    (sum, { core }) => sum + (core.election?.lease.stats.gains ?? 0),
    0,
  );
}

function expectNewTokens(next: AttachedProcess, former: AttachedProcess): void {
  for (const { what, token } of former.gained) {
    expect(Number(next.token(what))).toBeGreaterThan(Number(token));
  }
}

test.each([
  ["detaches", 200, (process: AttachedProcess) => process.close()],
  ["drops its roles", 1_200, (process: AttachedProcess) => process.setRoles({})],
  ["is killed", LEASE_MS + 200, (process: AttachedProcess) => process.machine.kill()],
  ["is paused", LEASE_MS + 200, (process: AttachedProcess) => process.machine.pause()],
])("when the active process %s, the oldest standby gets new tokens within %d ms", (_, ms, end) => {
  const story = new AttachStory({ nodes: 1 });
  const active = story.attachAll({ workMs: 1_000 });
  const [standby, younger] = [story.attach(active.node), story.attach(active.node)];
  story.pass(3_000);
  expect([standby.gained, younger.gained]).toEqual([[], []]);
  end(active);
  story.untilServed([standby], ms);
  expectNewTokens(standby, active);
  expect([...story.overlaps, ...younger.gained, ...story.wrong]).toEqual([]);
});

test("an older process that gets a role stands by, and each role has its own active process", () => {
  const story = new AttachStory({ nodes: 1 });
  const node = story.settledLeader();
  const older = story.attach(node, { roles: { owns: true } });
  const leader = story.attach(node, { roles: { leads: true } });
  story.untilServed([older, leader], 1_000);
  older.setRoles({ leads: true, owns: true });
  story.pass(5_000);
  expect([older.shards.length, leader.uses]).toEqual([SHARDS, ["leader"]]);
});

test("a process whose time has run out gets new tokens on the same attachment", () => {
  const story = new AttachStory({ nodes: 1, leaseMs: 10_000 });
  const process = story.attachAll({ rate: 1.05 });
  const before = [...process.gained];
  process.isCutOff = true;
  story.until("the loss", 10_000, () => process.uses.length === 0);
  process.isCutOff = false;
  story.untilServed([process], 500);
  for (const { what, token } of before) expect(Number(process.token(what))).toBeGreaterThan(+token);
});

test("a process that still works with an expired token gets the next one only afterwards", () => {
  const story = new AttachStory({ nodes: 1, leaseMs: 5_000 });
  const process = story.attachAll({ workMs: 3_000 });
  const before = process.gained.length;
  story.cluster.pause(process.node);
  story.until("the loss", 5_000, () => process.uses.length === 0);
  story.cluster.resume(process.node);
  story.pass(2_500);
  expect(process.gained).toHaveLength(before);
  story.untilServed([process], 6_000);
  story.pass(3_000);
  expect(process.gained).toHaveLength(2 * before);
});

test("a process that follows another before the placement has changed gets the shards", () => {
  const story = new AttachStory({ nodes: 1 });
  const first = story.attachAll();
  const next = story.attach(first.node, { roles: {} });
  story.pass(1_000);
  // The session's renewal that removes the node from the placement is slow.
  const { shardHolder } = first.node.core.owners;
  const { refresh } = NodeSession.prototype;
  using _ = spyOn(NodeSession.prototype, "refresh").mockImplementation(async function (
    this: NodeSession,
  ) {
    await sleep(first.node.machine, 100);
    return refresh.call(this);
  });
  first.close();
  story.pass(20);
  expect(shardHolder.stats.held).toBe(0);
  next.setRoles({ leads: true, owns: true });
  story.untilServed([next], 1_000);
});

test("a standby with other handlers causes one warning", () => {
  const warnings: string[] = [];
  const logger = { ...silentLogger, warn: (message: string) => void warnings.push(message) };
  const story = new AttachStory({ nodes: 1, configure: () => ({ logger, sharding: SHARDING }) });
  const { node } = story.attachAll();
  story.attach(node);
  story.pass(3_000);
  expect(warnings).toEqual([]);
  story.attach(node, { roles: { owns: true, handlesKey: true } });
  story.pass(3_000);
  expect(warnings).toEqual([expect.stringContaining("other handlers for keys")]);
});

function expectTakeover(leaseMs: number): void {
  const story = new AttachStory({ leaseMs });
  const process = story.attachAll();
  process.machine.kill();
  const servedAfterMs = story.untilServed(story.except(process), 10 * leaseMs);
  if (servedAfterMs > 2 * leaseMs) throw new Error(`served only after ${servedAfterMs} ms`);
  expect(process.node.core.owners.shardHolder.stats.held).toBe(0);
}

test.each([2_000, 5_000])(
  "after a kill of a process, others serve within two leases of %d ms",
  (leaseMs) => expectTakeover(leaseMs),
);

test("control: if an attachment expires only after three leases, others serve too late", () => {
  const { add } = Attachments.prototype;
  using _ = spyOn(Attachments.prototype, "add").mockImplementation(function (
    this: Attachments,
    process,
  ) {
    Object.assign(Reflect.get(this, "options"), { leaseMs: 3 * this.leaseMs });
    return add.call(this, process);
  });
  expect(() => expectTakeover(LEASE_MS)).toThrow("served only after");
});

test("without any process, one node leads in one term, and no node owns keys", () => {
  const story = new AttachStory();
  story.settledLeader();
  story.pass(60_000);
  const held = story.cluster.nodes.map(({ core }) => core.owners.shardHolder.stats.held);
  expect([story.cluster.leaders().length, terms(story), held]).toEqual([1, 1, [0, 0, 0]]);
});

test("a leader without a process steps down once, for the member that has one", () => {
  const story = new AttachStory({ nodes: 5 });
  story.settledLeader();
  const process = story.attach(story.follower());
  story.untilServed([process], 1_500);
  story.pass(60_000);
  expect([story.leading, terms(story)]).toEqual([process, 2]);
});

test("a member without --attach counts as having a process", () => {
  const story = new AttachStory({ nodes: 2, attach: (address) => address !== "10.0.0.3:8080" });
  story.settledLeader();
  const plain = story.cluster.add("10.0.0.3:8080");
  story.until("the new node leads", 1_500, () => plain.core.isLeader);
  story.pass(60_000);
  expect([plain.core.isLeader, terms(story)]).toEqual([true, 2]);
});

test("if the member with a process never takes over, the leader returns after a second, and backs off", () => {
  const story = new AttachStory({ nodes: 2 });
  const [leader, other] = story.leaderFirst();
  using _ = spyOn(other.core.handover, "stayOutMs").mockReturnValue(Infinity);
  story.attach(other);
  story.until("the step-down", 1_500, () => !leader.core.isLeader);
  expect(story.until("the return", 1_500, () => leader.core.isLeader)).toBeGreaterThanOrEqual(990);
  story.pass(600_000);
  expect(terms(story)).toBeLessThan(10);
});

test("a step-down is refused if only the leader has a process", () => {
  const story = new AttachStory();
  const leader = story.settledLeader();
  story.attach(leader);
  story.pass(2_000);
  const { error } = story.outcome(leader.core.handover.stepDown());
  expect([error?.code, error?.message]).toEqual([
    "not_enough_nodes",
    "no other member has a process that leads: attach one to another node",
  ]);
});

test.each([2_000, 5_000])(
  "idle processes renew at most 5 times a second and cause no queries, with a lease of %d ms",
  (leaseMs) => {
    const queries = (story: AttachStory) => {
      story.pass(60_000);
      story.recordTrace();
      story.pass(120_000);
      return story.count(/store (?!.* answer$)/);
    };
    const story = new AttachStory({ leaseMs });
    story.attachAll();
    const gained = story.processes.map((process) => process.gained.length);
    const library = queries(new AttachStory({ leaseMs, attach: () => false }));
    // Each node's loops may have one more turn within the period.
    expect(queries(story)).toBeLessThanOrEqual(library + 6);
    expect(story.processes.map((process) => process.gained.length)).toEqual(gained);
    for (const { renewals } of story.processes) expect(renewals).toBeLessThan(5 * 180);
  },
);

/** Replaces the process of a node every `termMs`, for 150 s. */
function restartInLoop(story: AttachStory, node: SimulatedNode, termMs: number): void {
  const before = terms(story);
  for (const end = story.now + 150_000; story.now < end; story.pass(termMs)) {
    for (const process of story.processes.splice(0)) process.close();
    story.attach(node);
  }
  expect(terms(story) - before).toBeGreaterThan(100_000 / termMs);
}

test.each([
  { termMs: 250, postgres: false },
  { termMs: 1_500, postgres: true },
])("short terms do not hold up expiry and erasure: %j", ({ termMs, postgres }) => {
  // Without the help of a long term.
  using _ = spyOn(TermPacer.prototype, "observe").mockImplementation(() => {});
  const story = new AttachStory({ nodes: 2, postgres });
  const [node, other] = story.leaderFirst();
  const { log } = node.core;
  story.value(log.put("purged", "secret"));
  story.value(log.writer.remove("purge", "purged"));
  story.value(log.put("expiring", "secret", { ttl: "10s" }));
  story.value(other.core.log.put("ephemeral", "secret", { ephemeral: true }));
  story.cluster.crash(other);
  restartInLoop(story, node, termMs);
  const store = story.cluster.database.connect().log as LogStore;
  const rows = ["purged", "expiring", "ephemeral"].flatMap((key) =>
    story.value(store.read(key, 0)),
  );
  expect(rows.map(({ value }) => value)).toEqual(["", "", ""]);
});

/** Whether a waiter gets the permit of a crashed holder while the process of the leader keeps restarting. */
function getsPermit(): boolean {
  const story = new AttachStory({ nodes: 2 });
  const [node, other] = story.leaderFirst();
  const acquire = ({ core }: SimulatedNode) => core.semaphores.semaphore("jobs", 1).acquire();
  story.value(acquire(other));
  story.cluster.crash(other);
  const waiter = story.waiter(node, "jobs", acquire(node));
  restartInLoop(story, node, 1_000);
  return waiter.claim !== null;
}

test("among short terms one lasts until the permit of a crashed holder has expired", () => {
  expect(getsPermit()).toBe(true);
});

test("control: in short terms alone that permit never expires", () => {
  using _ = spyOn(TermPacer.prototype, "observe").mockImplementation(() => {});
  expect(getsPermit()).toBe(false);
});

test("among short terms a crashed holder's permit also expires if only another cluster waits for it", () => {
  const story = new AttachStory({
    attach: (address) => !address.includes(".3:"),
    configure: (address) => {
      const name = address.includes(".3:") ? "beta" : "alpha";
      return { lockName: name, label: name };
    },
  });
  story.cluster.scheduler.afterEach = () => {}; // each cluster has a leader
  story.until("both clusters have a leader", 10_000, () => story.cluster.leaders().length === 2);
  story.pass(1_000);
  const alpha = story.cluster.nodes.slice(0, 2);
  const node = alpha.find(({ core }) => core.isLeader) as SimulatedNode;
  const holder = alpha.find((each) => each !== node) as SimulatedNode;
  const beta = story.cluster.nodes[2] as SimulatedNode;
  const acquire = ({ core }: SimulatedNode) => core.semaphores.semaphore("jobs", 1).acquire();
  story.value(acquire(holder));
  story.cluster.crash(holder);
  const waiter = story.waiter(beta, "jobs", acquire(beta));
  restartInLoop(story, node, 1_000);
  expect(waiter.claim).not.toBeNull();
});
