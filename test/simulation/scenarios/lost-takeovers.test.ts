// Takeovers and releases of users' locks whose connections break, on a database with PostgreSQL's rules.
import { afterEach, describe, expect, setDefaultTimeout, spyOn, test } from "bun:test";
import { leaseTiming } from "../../../src/lease/timing.ts";
import * as unknownOutcomes from "../../../src/lease/unknown-outcomes.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { changedStore, type StoreChanges } from "../world/changed-store.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { LockStory } from "./lock-kit.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const LEASE_MS = 600_000;
const NAMES = Array.from({ length: 50 }, (_, i) => `job-${i}`);
/** Time from the start of the calls until the node notices the broken connection. */
const SILENT_MS = 600;

let story: LockStory;
afterEach(() => expect(story.wrong).toEqual([]));

const lockOf = ({ core }: SimulatedNode, name = "jobs") =>
  core.locks.lock(name, { leaseMs: LEASE_MS });
const isFree = (name = "jobs") => story.cluster.database.locks.read(name)?.ageMs === Infinity;

function start(lock: StoreChanges["lock"] = () => ({})) {
  story = new LockStory({ postgres: true, generations: true, store: changedStore({ lock }) });
  return story.leaderFirst();
}

/** Loses a message of each call that `begin` starts, such as "acquire answer". The connection breaks afterwards. */
function losing<T>(message: string, begin: () => T): T {
  story.cluster.storeFaults.lateMs = (_, what) => (what === message ? 10 * LEASE_MS : 0);
  const begun = begin();
  story.pass(100);
  story.cluster.heal();
  return begun;
}

describe.each([
  ["shared", {}],
  ["single", { acquireFree: undefined }],
])("%s takeovers whose responses are lost", (_, changes) => {
  test.each(["acquire", "tryAcquire"] as const)(
    "%s gets each lock, and counts its lease from the first send",
    (how) => {
      const [, node] = start(() => changes);
      const waiters = losing("acquire answer", () =>
        NAMES.map((name) => story.waiter(node, name, lockOf(node, name)[how]())),
      );
      story.pass(SILENT_MS);
      expect(waiters.filter(({ claim }) => claim === null)).toEqual([]);
      expect(waiters[0]?.claim?.heldForMs).toBeLessThan(leaseTiming(LEASE_MS).holdMs - SILENT_MS);
    },
  );

  test("the lock of a caller that has given up is released", () => {
    const [, node] = start(() => changes);
    const waiter = losing("acquire answer", () =>
      story.waiter(node, "jobs", lockOf(node).acquire({ timeoutMs: 200 })),
    );
    expect(isFree()).toBe(false);
    story.pass(SILENT_MS);
    expect([waiter.error?.code, isFree()]).toEqual(["timeout", true]);
  });
});

/** Two clients try one lock through one node, and the request of the first is lost. Returns how many get the lock. */
function countGrants(): number {
  const [, node] = start();
  const request = { name: "jobs", leaseMs: LEASE_MS, waitMs: 0, waitedMs: 0 };
  const attempt = () => node.core.locks.leases.acquire(request, {});
  const calls = [losing("acquire", attempt), attempt()];
  return story.value(Promise.allSettled(calls)).filter(({ status }) => status === "fulfilled")
    .length;
}

test("a takeover whose request is lost does not get the row of another caller at the same node", () => {
  expect(countGrants()).toBe(1);
});

test("control: if all takeovers have the same id, both callers get the lock", () => {
  using _ = spyOn(unknownOutcomes, "newTakeoverId").mockReturnValue(7);
  expect(countGrants()).toBe(2);
});

test("a release whose request is lost is sent again", () => {
  const [, node] = start();
  const held = story.value(lockOf(node).acquire());
  story.value(losing("release", () => held.release()));
  expect(isFree()).toBe(true);
});
