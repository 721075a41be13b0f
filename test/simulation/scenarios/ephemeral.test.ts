// Keys that live as long as a lock's token.
import { expect, setDefaultTimeout, test } from "bun:test";
import { lockRowName } from "../../../src/lease/row-name.ts";
import { leaseTiming } from "../../../src/lease/timing.ts";
import type { HeldLock } from "../../../src/claims/locks/held-lock.ts";
import { revokeLock } from "../../../src/claims/locks/revoke-lock.ts";
import type { NodeConfig } from "../../../src/node/config.ts";
import { DUE_PREFIX } from "../../../src/store/reserved-names.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { ClusterOptions } from "../world/cluster.ts";
import { ERASURE_LATE_MS, LifetimeStory, MINUTE_MS, statsOf } from "./lifetime-kit.ts";
import { EXPIRY_MS, lockOf } from "./lock-kit.ts";
import { LEASE_MS } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const ephemeral = { ephemeral: true };
const { takeoverAgeMs } = leaseTiming(LEASE_MS);
/** Maximum time from a release to the tombstones. */
const AT_ONCE_MS = 200;

let story: LifetimeStory;

function start(config?: Partial<NodeConfig>, options?: Partial<ClusterOptions>) {
  story = new LifetimeStory(config, options);
  return story.leaderFirst();
}

const heldLocks = () => story.value(story.cluster.database.connect().lock.listHeld(10));

test("a node's keys share one lock, stay while it runs, and go at once when it stops", () => {
  const [leader, pod, other] = start({ onEphemeralLost: () => story.violations.push("called") });
  story.value(Promise.all(["key", "second"].map((key) => pod.core.log.put(key, "up", ephemeral))));
  expect(heldLocks()).toHaveLength(1);
  story.put(other, "other", "up", ephemeral);
  story.pass(5 * MINUTE_MS);
  expect(story.marked("purged")).toBe(0);
  story.cluster.stop(pod);
  story.untilPurged(AT_ONCE_MS);
  story.pass(AT_ONCE_MS);
  expect([story.history("second"), story.history("other")]).toEqual([["up", "purged"], ["up"]]);
  story.pass(MINUTE_MS + ERASURE_LATE_MS);
  expect(story.rows.filter(({ key }) => key.startsWith(`${DUE_PREFIX}ephemeral/`))).toHaveLength(1);
  expect(statsOf(leader).expiredKeys).toEqual({ ttl: 0, ephemeral: 2 });
  expect([...story.wrong, ...story.warnings]).toEqual([]);
});

test("the keys of a leader that stops are purged by its successor at once", () => {
  const [leader] = start();
  story.put(leader, "key", "up", ephemeral);
  story.cluster.stop(leader);
  story.untilAnotherLeads(leader, LEASE_MS);
  story.untilPurged(AT_ONCE_MS);
});

test.each([false, true])(
  "a crashed node's keys go when its lease has expired, and its lock is released (PostgreSQL: %p)",
  (postgres) => {
    const [, pod] = start({}, { postgres });
    story.put(pod, "key", "up", ephemeral);
    story.pass(10_000);
    story.cluster.crash(pod);
    // On PostgreSQL a heartbeat's age counts from the leader's first read of it.
    const tookMs = story.untilPurged((postgres ? 2 : 1) * takeoverAgeMs + AT_ONCE_MS);
    expect(tookMs).toBeGreaterThan(LEASE_MS * 0.66);
    expect(heldLocks()).toEqual([]);
  },
);

test("a failover leaves the keys of living nodes, and purges those of the crashed leader", () => {
  const [leader, pod] = start();
  story.put(leader, "key", "up", ephemeral);
  story.put(pod, "pod", "up", ephemeral);
  story.failOver();
  story.untilPurged(takeoverAgeMs);
  story.pass(MINUTE_MS / 2);
  expect(story.history("pod")).toEqual(["up"]);
});

test.each([false, true])(
  "a key that another write has replaced outlives its former lock (noAppend: %p)",
  (noAppend) => {
    const [, pod, successor] = start();
    for (const key of ["moved", "plain"]) story.put(pod, key, "a", { ...ephemeral, noAppend });
    story.put(successor, "moved", "b", { ...ephemeral, noAppend });
    story.put(successor, "plain", "b", { noAppend });
    story.cluster.stop(pod);
    story.pass(10_000);
    expect(story.marked("purged")).toBe(0);
    story.cluster.stop(successor);
    story.untilPurged(AT_ONCE_MS, "moved");
    expect(story.history("plain").at(-1)).toBe("b");
  },
);

test("keys with a fence go when their lock is released, even those that are put after the release", () => {
  const [, pod] = start();
  const fence = story.value(lockOf(pod, "order_42").acquire());
  story.put(pod, "key", "a", { ...ephemeral, fence });
  expect(heldLocks()).toHaveLength(1);
  story.pass(MINUTE_MS);
  story.value(fence.release());
  story.untilPurged(AT_ONCE_MS);
  story.put(pod, "late", "a", { ...ephemeral, fence });
  story.untilPurged(AT_ONCE_MS, "late");
});

test.each([false, true])(
  "an ephemeral put that is repeated with its id: a retry under its own fence, a conflict under another (direct: %p)",
  (directWrite) => {
    const [, pod, other] = start();
    const options = { ...ephemeral, id: "own", directWrite };
    const put = (fence?: HeldLock) =>
      story.outcome(other.core.log.put("key", "a", { ...options, fence }));
    const first = story.value(lockOf(pod).acquire());
    const written = put(first).value;
    expect(put(first).value).toEqual(written);
    expect(put().error?.message).toContain("ends with another lock or token");
    expect(put().error?.message).not.toContain("jobs");
    story.value(first.release());
    const second = story.value(lockOf(pod).acquire());
    expect(put(second).error?.code).toBe("conflict");
    story.untilPurged(AT_ONCE_MS);
    expect([put(second).error?.code, put(first).value]).toEqual(["conflict", written]);
  },
);

test("a put that is repeated with its id and another lifetime is a conflict that names the lifetime", () => {
  const [, pod] = start();
  story.put(pod, "key", "a", { id: "own", ttl: "1h" });
  for (const lifetime of [{ ttl: "2h" }, ephemeral, {}]) {
    const { error } = story.outcome(pod.core.log.put("key", "a", { id: "own", ...lifetime }));
    expect(error?.message).toEndWith("with another lifetime: use a new id");
  }
});

test("a noAppend put whose commit is lost is not acknowledged by an equal row of another lock", () => {
  const [leader, other] = start();
  const options = { ...ephemeral, noAppend: true };
  const fence = story.value(lockOf(leader).acquire());
  const othersFence = story.value(lockOf(other, "other").acquire());
  story.put(leader, "first", "", ephemeral);
  story.put(other, "second", "", ephemeral);
  let isLate = false;
  story.cluster.storeFaults.lateMs = (address, what) => {
    if (isLate || address !== leader.address || what !== "commit") return 0;
    isLate = true;
    return 3_000;
  };
  const put = leader.core.log.put("key", "a", { ...options, fence });
  story.until("the commit is on its way", 100, () => isLate);
  story.put(other, "key", "a", { ...options, fence: othersFence, directWrite: true });
  expect(story.outcome(put).error?.code).toBe("outcome_unknown");
});

test("a paused holder's keys go only after its signal has aborted, and its token is rejected afterwards", () => {
  const [, pod, other] = start();
  const fence = story.value(lockOf(pod).acquire());
  story.put(pod, "key", "a", { ...ephemeral, fence });
  story.cluster.pause(pod);
  story.untilPurged(EXPIRY_MS);
  expect(fence.signal.aborted).toBe(true);
  expect(story.outcome(other.core.log.put("key", "b", { fence })).error?.code).toBe("fenced");
  story.value(lockOf(other).tryAcquire());
});

test.each([
  [false, "stays"],
  [false, "changes"],
  [true, "stays"],
  [true, "changes"],
])(
  "a revoked lock's keys stay until the next holder can begin (PostgreSQL: %p, the leader %s)",
  (postgres, leadership) => {
    const [, pod, other] = start({}, { postgres });
    const fence = story.value(pod.core.locks.lock("jobs", { leaseMs: 30_000 }).acquire());
    story.put(pod, "key", "a", { ...ephemeral, fence });
    story.pass(1_000);
    const operator = {
      store: story.cluster.database.connect().lock,
      runtime: { clock: other.machine, random: story.cluster.prng.fork() },
      shutdown: new AbortController().signal,
    };
    const freeAt = story.now + story.value(revokeLock(operator, "jobs", {})).freeInMs - 1;
    if (leadership === "changes") story.failOver();
    story.pass(freeAt - story.now);
    expect([fence.signal.aborted, story.history()]).toEqual([true, ["a"]]);
    // On PostgreSQL a heartbeat's age counts from the leader's first read of it.
    story.untilPurged((postgres ? 5_000 : 0) + AT_ONCE_MS);
    expect(story.warnings.filter((line) => line.includes("ephemeral"))).toEqual([]);
  },
);

test("keys with the leader lock as their fence end with the term, and the leader never takes that lock", () => {
  const [leader] = start();
  const fence = { name: lockRowName("simulated"), token: leader.core.token as string };
  story.put(leader, "key", "a", { ...ephemeral, fence });
  story.pass(MINUTE_MS / 2);
  expect([story.history(), leader.core.token]).toEqual([["a"], fence.token]);
  story.failOver();
  story.untilPurged(AT_ONCE_MS);
});

test("a node that lives on after a long pause is told, and its keys do not return by themselves", () => {
  let calls = 0;
  const [, pod] = start({ onEphemeralLost: () => calls++ });
  story.put(pod, "key", "up", ephemeral);
  story.cluster.pause(pod);
  story.untilPurged(takeoverAgeMs + AT_ONCE_MS);
  story.cluster.resume(pod);
  story.pass(20_000);
  expect([calls, story.history()]).toEqual([1, ["up", "purged"]]);
  expect(story.warnings.filter((line) => line.includes("onEphemeralLost"))).toHaveLength(1);
});

test("after an outage of the database the callback's put is repeated until the key is back, and the key stays", () => {
  const register = () => pod.core.log.put("key", "up", ephemeral);
  const [, pod] = start({ onEphemeralLost: (): unknown => register() });
  story.value(register());
  story.cluster.storeFaults.down = true;
  story.pass(MINUTE_MS);
  story.cluster.storeFaults.down = false;
  story.pass(MINUTE_MS);
  expect(story.warnings).toContain("onEphemeralLost failed: calling it again");
  expect(story.history().at(-1)).toBe("up");
  story.cluster.stop(pod);
  story.untilPurged(LEASE_MS);
});

test("a failed purge of ephemeral keys is logged and repeated", () => {
  const [, pod] = start();
  story.put(pod, "key", "up", ephemeral);
  story.cluster.storeFaults.appendError = "store_failed";
  story.cluster.stop(pod);
  story.pass(10_000);
  expect(story.warnings).toContain("cannot delete ephemeral keys: retrying");
  story.cluster.storeFaults.appendError = null;
  story.untilPurged(1_000 + AT_ONCE_MS);
});

test("the keys of a lock that do not fit in the leader's memory are found by a scan, which spares other locks' keys", () => {
  const [, pod, other] = start();
  story.put(other, "key", "up", ephemeral);
  const longKeys = Array.from({ length: 2_200 }, (_, i) => `${i}`.padEnd(4_000, "k"));
  story.value(Promise.all(longKeys.map((key) => pod.core.log.put(key, "", ephemeral))));
  story.pass(1_000);
  story.cluster.stop(pod);
  story.pass(5_000);
  expect([story.marked("purged"), story.history()]).toEqual([longKeys.length, ["up"]]);
});
