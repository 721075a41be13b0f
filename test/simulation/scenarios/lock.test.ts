// The leader lock.
import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import { leaseTiming } from "../../../src/lease/timing.ts";
import type { NodeConfig } from "../../../src/node/config.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { LEASE_MS, Story } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const timing = leaseTiming(LEASE_MS);
/** Maximum time from a leader's last heartbeat to the next leader: expiry, and one retry. */
const FAILOVER_MS = timing.takeoverAgeMs + 500;

let story: Story;
afterEach(() => expect(story.wrong).toEqual([]));

test("the lock's row is deleted: the leader notices, and leads again before another node can", () => {
  for (let seed = 1; seed <= 20; seed++) {
    story = new Story({}, seed);
    story.settledLeader();
    // For some seeds another node reads the table before the leader does.
    story.pass(LEASE_MS + seed * 97);
    story.cluster.database.deleteLockRow("hedge/spindle/lockname/simulated");
    story.pass(timing.renewEveryMs + 50);
    story.settledLeader(100);
    expect(story.observer.tokens.length).toBe(2);
    expect(story.wrong).toEqual([]);
  }
});

test("a leader that resumes after its lease handles no waiting request as leader", () => {
  story = new Story({ configure: (address) => ({ onSend: () => address }) });
  const leader = story.settledLeader();
  story.cluster.pause(leader);
  const caller = story.follower().core;
  const sent = caller.messaging.send("to the paused leader", { timeoutMs: 20_000 });
  const put = caller.log.put("key", "value", { timeoutMs: 20_000 });
  story.pass(2 * LEASE_MS);
  story.cluster.resume(leader);
  const handledBy = new TextDecoder().decode(story.value(sent));
  expect(handledBy).toBe(story.cluster.leaders()[0]?.address ?? "");
  expect(story.outcome(put).error).toBeNull();
  expect(leader.core.isLeader).toBe(false);
});

test("a leader stops: another node leads soon, however slow the store is", () => {
  for (let seed = 1; seed <= 100; seed++) {
    story = new Story({ nodes: 2, leaseMs: 30_000 }, seed);
    const leader = story.settledLeader();
    const isSlow = seed > 1;
    if (isSlow) Object.assign(story.cluster.storeFaults, { minDelayMs: 1, maxDelayMs: 30 });
    story.pass(seed * 7);
    story.cluster.stop(leader);
    story.untilAnotherLeads(leader, isSlow ? 1_000 : 100);
  }
});

test("a leader stops while its renewal hangs: the lock is still released", () => {
  story = new Story({ nodes: 2, leaseMs: 12_000 });
  const leader = story.settledLeader();
  story.pass(3_990);
  story.cluster.storeFaults.down = true;
  story.pass(50);
  story.cluster.stop(leader);
  story.pass(1_950);
  story.cluster.storeFaults.down = false;
  story.untilAnotherLeads(leader, 1_500);
});

test.each([
  ["a shorter lease", "--lease", { leaseMs: 2_000 }],
  ["another label on the same lock", "--label", { label: "mistyped" }],
])("a new node with %s ends, and its error names %s", (_, flag, other) => {
  let config: Partial<NodeConfig> = {};
  story = new Story({ leaseMs: 30_000, configure: () => config });
  const [leader, newcomer] = story.leaderFirst();
  story.cluster.crash(newcomer);
  config = other;
  if ("leaseMs" in other) story.cluster.pause(leader); // its successor has the same lease
  story.cluster.restart(newcomer);
  story.pass("leaseMs" in other ? 33_000 : 8_000);
  expect(newcomer.startError?.code).toBe("wrong_cluster");
  expect(newcomer.startError?.message).toContain(flag);
  expect(newcomer.core.isLeader).toBe(false);
});

test.each([
  ["failing renewals", { refusal: 1 }, timing.holdMs - timing.renewEveryMs - 200],
  ["a store outage that is shorter than the lease", { down: true }, LEASE_MS / 4],
  ["renewals that take a third of the lease", { minDelayMs: 333, maxDelayMs: 333 }, 10 * LEASE_MS],
])("a leader continues to lead despite %s", (_, faults, forMs) => {
  story = new Story();
  const leader = story.settledLeader();
  const { storeFaults } = story.cluster;
  const before = { ...storeFaults };
  Object.assign(storeFaults, faults);
  story.pass(forMs);
  Object.assign(storeFaults, before);
  story.pass(3 * LEASE_MS);
  expect(leader.core.isLeader).toBe(true);
  expect(story.observer.tokens.length).toBe(1);
});

test("the response to a renewal is late: the lease still counts from the request", () => {
  story = new Story();
  const leader = story.settledLeader();
  const lateMs = 500;
  story.cluster.storeFaults.lateMs = (_, what) => (what === "renew answer" ? lateMs : 0);
  story.recordTrace();
  story.until("a response arrives", LEASE_MS, () => story.count(/store renew answer$/) === 1);
  story.cluster.storeFaults.down = true;
  const leadsMs = story.until("the leader steps down", LEASE_MS, () => !leader.core.isLeader);
  expect(leadsMs).toBeLessThanOrEqual(timing.holdMs - lateMs);
});

test("the response to a takeover is late: the lease still counts from the request", () => {
  story = new Story();
  const { cluster } = story;
  const lateMs = 500;
  cluster.storeFaults.lateMs = (_, what) => (what === "acquire answer" ? lateMs : 0);
  story.until("a node leads", FAILOVER_MS, () => cluster.leaders().length === 1);
  cluster.storeFaults.down = true;
  const leadsMs = story.until("it steps down", LEASE_MS, () => cluster.leaders().length === 0);
  expect(leadsMs).toBeWithin(1, timing.holdMs - lateMs + 1);
});

test("a leader callback that hangs or throws delays no renewal", () => {
  let calls = 0;
  const onLeaderChange = () => {
    calls++;
    if (calls % 2 === 1) throw new Error("callback");
    return new Promise<void>(() => {});
  };
  story = new Story({ nodes: 2, configure: () => ({ onLeaderChange }) });
  for (const count of [1, 2]) {
    const leader = story.settledLeader(FAILOVER_MS);
    story.pass(5 * LEASE_MS);
    expect([calls, leader.core.isLeader]).toEqual([count, true]);
    if (count === 1) story.cluster.crash(leader);
  }
});

test("a leader that restarts at once does not lead under its former token, though others still name it", () => {
  story = new Story();
  const former = story.settledLeader();
  story.cluster.crash(former);
  story.cluster.restart(former);
  story.pass(LEASE_MS / 2);
  expect(former.core.isLeader).toBe(false);
  expect(former.core.leader).toBeNull();
  expect(story.outcome(former.core.ready()).error?.code).toBe("no_leader");
  story.settledLeader(FAILOVER_MS);
});

test("a node restarts between its takeover and the store's response: it leads under a new token only", () => {
  story = new Story({ nodes: 1 });
  const { cluster, observer } = story;
  const [node] = story.cluster.nodes as [(typeof cluster.nodes)[0]];
  story.until("the takeover is committed", 1_000, () => observer.tokens.length === 1);
  cluster.crash(node);
  cluster.restart(node);
  story.pass(LEASE_MS);
  // The row names the node's address, and the lease has not expired.
  expect(node.core.isLeader).toBe(false);
  expect(node.core.leader).toBeNull();
  story.until("the node takes over again", FAILOVER_MS, () => node.core.isLeader);
  expect(observer.tokens.length).toBe(2);
});
