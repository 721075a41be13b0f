// The real client holds hundreds of claims at three nodes with the default lease. No call costs CPU time here.
import { expect, setDefaultTimeout, spyOn, test } from "bun:test";
import { ClaimKind } from "../../../../src/client/lease/claim-kind.ts";
import { Election } from "../../../../src/leader/election.ts";
import { revokeLock } from "../../../../src/claims/locks/revoke-lock.ts";
import { silentLogger } from "../../../../src/observe/logger.ts";
import * as timing from "../../../../src/claims/permits/timing.ts";
import { type Client, CutStory } from "../../cuts/cut-story.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../../timeout.ts";
import { changedStore } from "../../world/changed-store.ts";
import type { ClusterOptions } from "../../world/cluster.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const SETTING = { isFirstLeader: true, postgres: true, hasOneAddress: false };
/** Milliseconds that outlast each lease. */
const LONG_MS = 14_000;

class HolderStory extends CutStory {
  readonly client: Client;
  readonly #signals = new Map<string, AbortSignal>();

  /** `first`: position of the client's first address in `leaderFirst`. */
  constructor(first = 2, options: Partial<ClusterOptions> = {}) {
    super(SETTING, { nodes: 3, leaseMs: 5_000, ...options });
    const nodes = this.leaderFirst();
    this.client = this.connect("holder", [...nodes.slice(first), ...nodes.slice(0, first)], true);
  }

  /** Names of the lost claims. */
  get lost(): string[] {
    return [...this.#signals].filter(([, { aborted }]) => aborted).map(([name]) => name);
  }

  hold(kind: "lock" | "permit", count: number): void {
    const { api } = this.client;
    for (let i = 0; i < count; i++) {
      const name = `${kind}-${i}`;
      const held: Promise<{ signal: AbortSignal }> =
        kind === "lock" ? api.lock(name).acquire() : api.semaphore(name, 1).acquire({ owner: "o" });
      this.#signals.set(name, this.value(held).signal);
    }
    this.pass(2_000);
  }
}

/**
 * Freezes the leader after this delay. Returns the number of lost permits, and the milliseconds until the next leader. Both
 * depend on the times of the last renewal, the last heartbeat, and the followers' last reads.
 */
function freeze(story: HolderStory, count: number, delayMs: number): { lost: number; ms: number } {
  story.hold("permit", count);
  story.pass(delayMs);
  story.cluster.pause(story.first);
  const ms = story.untilAnotherLeads(story.first, LONG_MS);
  story.pass(LONG_MS - ms);
  return { lost: story.lost.length, ms };
}

function operatorOf({ cluster, first }: HolderStory) {
  return {
    store: cluster.database.connect().lock,
    runtime: { clock: first.machine, random: cluster.prng.fork() },
    shutdown: new AbortController().signal,
  };
}

const DELAYS_MS = Array.from({ length: 20 }, (_, i) => 2_000 + 330 * i);

test.each([
  ["the leader", 0],
  ["a follower", 1],
])("a client at %s loses no permit, whenever the leader freezes", (_, first) => {
  for (const count of [1, 20]) {
    for (const delayMs of DELAYS_MS) {
      using story = new HolderStory(first);
      const { lost, ms } = freeze(story, count, delayMs);
      expect(lost, `${count} permits, after ${delayMs} ms`).toBe(0);
      expect(ms).toBeLessThan(7_500);
    }
  }
});

test("control: with a late takeover and a call for each permit, as in 0.9.0, permits are lost", () => {
  using _groups = spyOn(ClaimKind.prototype, "shares").mockReturnValue(false);
  using _probes = spyOn(Election.prototype, "onMissedPing").mockReturnValue();
  const { permitTiming } = timing;
  using _reads = spyOn(timing, "permitTiming").mockImplementation((leaseMs) => ({
    ...permitTiming(leaseMs),
    silenceMs: LONG_MS,
  }));
  const losesPermits = (delayMs: number): boolean => {
    using story = new HolderStory(0);
    return freeze(story, 260, delayMs).lost > 0;
  };
  expect(DELAYS_MS.some(losesPermits)).toBe(true);
});

test("1,001 locks need two requests in each eighth of their lease, and at most one more each if their node freezes", () => {
  using story = new HolderStory();
  story.hold("lock", 1_001);
  let requests = 0;
  story.client.link.onRequest = () => requests++;
  story.cluster.pause(story.leaderFirst()[2]);
  story.pass(8_900);
  expect(requests).toBeOneOf([17, 18]);
  expect(story.lost).toEqual([]);
});

test("a group's renewal extends a lock only by the lease of its acquisition, at any node", () => {
  using story = new HolderStory();
  const lock = { name: "orders", leaseMs: 2_000, waitMs: 0, waitedMs: 0 };
  const { token } = story.value(story.first.core.locks.leases.acquire(lock, {}));
  const renewals = ["x", token, "7"].map((token) => ({ ...lock, leaseMs: 60_000, token }));
  expect(story.value(story.second.core.locks.leases.renewAll(renewals, 1_000))).toMatchObject([
    { code: "invalid_argument" },
    1_700,
    { code: "claim_lost" },
  ]);
});

test("a group's permits have the lease of a single permit", () => {
  using story = new HolderStory();
  const permit = { name: "jobs", semaphore: "jobs", limit: 1, owner: "o", hold: "h", waitMs: 0 };
  story.value(story.first.core.semaphores.leases.acquire(permit, {}));
  const [leaseMs] = story.value(story.second.core.semaphores.leases.renewAll([permit], 1_000));
  expect(leaseMs).toBeWithin(10_699, 10_701);
});

test("locks of different leases keep their own leases", () => {
  using story = new HolderStory();
  story.hold("lock", 20);
  const [short, long] = [1_000, 60_000].map((leaseMs) =>
    story.value(story.client.api.lock(`for-${leaseMs}`, { leaseMs }).acquire()),
  );
  story.pass(LONG_MS);
  expect(short?.heldForMs).toBeWithin(600, 800);
  expect(long?.heldForMs).toBeWithin(47_000, 53_900);
});

test("a revoked lock and a revoked permit are lost at their next renewal, and their groups are not", () => {
  using story = new HolderStory();
  story.hold("lock", 20);
  story.hold("permit", 20);
  const { claims } = story.first.core;
  story.value(revokeLock(operatorOf(story), "lock-18", {}));
  story.value(claims.revokePermit("permit-18", "o", {}));
  for (const ms of [1_500, LONG_MS]) {
    story.pass(ms);
    expect(story.lost).toEqual(["lock-18", "permit-18"]);
  }
});

test("if the rows of one lock and one semaphore hang at a new leader, only these two claims are lost", () => {
  let isHanging = false;
  const hangs = (name: string): boolean => isHanging && name.endsWith("-18");
  const never = new Promise<never>(() => {});
  const store = changedStore({
    lock: (lock) => ({
      renew: (...given) => (hangs(given[0]) ? never : lock.renew(...given)),
    }),
    semaphores: (rows) => ({ read: (...given) => (hangs(given[0]) ? never : rows.read(...given)) }),
  });
  // PostgreSQL ends a wait for a row by itself, as test/unit/store/postgres/batches.test.ts shows.
  using story = new HolderStory(2, { store, postgres: false });
  story.hold("lock", 20);
  story.hold("permit", 20);
  isHanging = true;
  story.cluster.stop(story.first);
  story.pass(2 * LONG_MS);
  expect(story.lost).toEqual(["lock-18", "permit-18"]);
});

test("running jobs outlast a change to a node whose reads of the log hang", () => {
  using story = new HolderStory();
  const signals: AbortSignal[] = [];
  for (let i = 0; i < 60; i++) {
    story.client.api.schedule(`job-${i}`, "@every 1s", ({ signal }) => {
      signals.push(signal);
      return new Promise(() => {});
    });
  }
  story.until("all jobs run", LONG_MS, () => signals.length === 60);
  const [, next, current] = story.leaderFirst();
  for (const { core } of [story.first, next])
    spyOn(core.log.reader, "get").mockReturnValue(new Promise(() => {}));
  story.cluster.stop(current);
  story.pass(LONG_MS);
  expect(signals.map(({ aborted }) => aborted)).toEqual(Array(60).fill(false));
});

test("if a running job's lock is revoked, the client logs the node's cause", () => {
  using story = new HolderStory();
  using errors = spyOn(silentLogger, "error");
  let lock = "";
  story.client.api.schedule("report", "@every 1s", async ({ name, signal }) => {
    lock = name;
    await new Promise((resolve) => signal.addEventListener("abort", resolve));
  });
  story.until("the job runs", LONG_MS, () => lock !== "");
  story.value(revokeLock(operatorOf(story), lock, {}));
  story.pass(2_000);
  expect(errors.mock.calls).toMatchObject([
    [expect.any(String), { error: expect.stringMatching(/^lost: .* with this token has ended/) }],
  ]);
});
