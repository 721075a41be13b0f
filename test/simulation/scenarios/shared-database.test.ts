// Two clusters that use the same database.
import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import type { NodeConfig } from "../../../src/node/config.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { lockOf } from "./lock-kit.ts";
import { FAILOVER_MS, SemaphoreStory, timing } from "./semaphore-kit.ts";
import { LEASE_MS } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const MINUTE_MS = 60_000;
/** Waiters check the permits and locks of another cluster this often, in milliseconds. */
const CHECK_MS = 1_000;

/** The nodes 1 and 2 are the cluster alpha, 3 and 4 the cluster beta. */
class TwoClusters extends SemaphoreStory {
  constructor(config: Partial<NodeConfig> = {}) {
    super({
      nodes: 4,
      configure: (address) => {
        const name = /\.[12]:/.test(address) ? "alpha" : "beta";
        return { ...config, lockName: name, label: name };
      },
    });
    // Leaves out the check for a single leader, since each cluster has one.
    this.cluster.scheduler.afterEach = () => this.holders.check();
    this.until("both clusters have a leader", 10_000, () => this.cluster.leaders().length === 2);
    this.pass(1_000);
  }

  leaderOf(cluster: "alpha" | "beta"): SimulatedNode {
    const leaders = this.cluster.leaders();
    return leaders.find(({ core }) => core.config.lockName === cluster) as SimulatedNode;
  }
}

let story: TwoClusters;
let alpha: SimulatedNode;
let beta: SimulatedNode;
afterEach(() => expect(story.holders.violations).toEqual([]));

function start(config?: Partial<NodeConfig>): void {
  story = new TwoClusters(config);
  [alpha, beta] = [story.leaderOf("alpha"), story.leaderOf("beta")];
}

test("a leader never revokes a permit of another running cluster, and its waiters get the permit after a release", () => {
  start();
  const held = story.taken(beta);
  const waiter = story.waiting(alpha);
  story.pass(5 * timing.revokeAfterMs);
  expect([held.held, waiter.claim]).toEqual([true, null]);
  expect(story.rows().permits).toMatchObject([{ owner: beta.address, cluster: "beta" }]);
  expect(story.try(alpha, { owner: "tries" }).error?.code).toBe("taken");
  void held.release();
  story.untilHeld(waiter, 2 * CHECK_MS);
  story.value((waiter.claim as NonNullable<typeof waiter.claim>).release());
  story.value(story.taken(beta).release());
  expect(story.try(alpha).error).toBeNull();
});

test("permits of a cluster that has ended are revoked after their lease", () => {
  start();
  const held = story.taken(beta);
  const waiter = story.waiting(alpha);
  for (const node of story.cluster.nodes.slice(2)) story.cluster.crash(node);
  // A leader that is only cut off from the database renews permits for one more lease.
  story.pass(LEASE_MS + timing.revokeAfterMs);
  expect(waiter.claim).toBeNull();
  story.untilHeld(waiter, timing.revokeAfterMs + 3 * LEASE_MS);
  expect(held.held).toBe(false);
});

test("minutes after a cluster has ended, the first attempt gets its permit, but never that of a running cluster", () => {
  start();
  story.taken(beta);
  story.pass(2 * MINUTE_MS);
  expect(story.try(alpha, { owner: "early" }).error?.code).toBe("taken");
  story.pass(LEASE_MS);
  for (const node of story.cluster.nodes.slice(2)) story.cluster.crash(node);
  story.pass(2 * MINUTE_MS);
  expect(story.try(alpha).error).toBeNull();
});

test("a leader crashes: its own permit becomes free for the other cluster, that of its follower does not", () => {
  for (const isHolder of [true, false]) {
    start();
    const follower = story.cluster.nodes.slice(2).find((node) => node !== beta) as SimulatedNode;
    const held = story.taken(isHolder ? beta : follower);
    const waiter = story.waiting(alpha);
    story.cluster.crash(beta);
    story.pass(FAILOVER_MS + 3 * timing.revokeAfterMs);
    expect([held.held, waiter.claim !== null]).toEqual([!isHolder, isHolder]);
  }
});

test("no version is deleted while the lock table has another cluster's lock", () => {
  start({ retention: { keepVersions: 1, keepAgeMs: null } });
  const { log } = alpha.core;
  const ids = () => story.value(log.get("key", { limit: -1 })).map(({ id }) => id);
  for (const id of ["a", "b", "c"]) story.value(log.put("key", id, { id }));
  story.pass(3 * MINUTE_MS);
  for (const node of story.cluster.nodes.slice(2)) story.cluster.stop(node);
  story.pass(3 * MINUTE_MS);
  expect(ids()).toEqual(["c", "b", "a"]);
  story.cluster.database.deleteLockRow("hedge/spindle/lockname/beta");
  story.pass(3 * MINUTE_MS);
  expect(ids()).toEqual(["c"]);
});

test("a lock that another cluster releases goes to the next waiter within a second", () => {
  start();
  const held = story.value(lockOf(beta).acquire());
  const waiter = story.waiter(alpha, "lock", lockOf(alpha).acquire({ timeoutMs: MINUTE_MS }));
  story.pass(25_000);
  expect([waiter.claim, waiter.error]).toEqual([null, null]);
  void held.release();
  story.untilHeld(waiter, 1.5 * CHECK_MS);
});
