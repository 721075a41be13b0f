// A node's batches and loops over pages: work beyond the first page is done, and each item gets its own result.
import { afterEach, expect, setDefaultTimeout, spyOn, test } from "bun:test";
import { HedgerowError } from "../../../src/errors.ts";
import {
  AlarmService,
  NoticeOutcome,
  type RingAlarmsRequest,
} from "../../../src/gen/hedgerow/v1/alarms_pb.ts";
import { Committer } from "../../../src/keys/commit/committer.ts";
import { PAGE } from "../../../src/keys/expiry/due-reader.ts";
import { readPurgeTombstones, withoutPurged } from "../../../src/keys/read/hidden-versions.ts";
import { SCHEDULE_ROWS } from "../../../src/keys/read/prefix-rules.ts";
import { NamePoller } from "../../../src/keys/watch/name-poller.ts";
import { MAX_BATCH_ENTRIES } from "../../../src/limits.ts";
import { LockQueueClient } from "../../../src/claims/locks/lock-queue-client.ts";
import { MAX_LOCKS } from "../../../src/claims/locks/lock-queue-server.ts";
import type { PeerRoute } from "../../../src/rpc/port.ts";
import { ScheduleRows } from "../../../src/schedules/schedule-rows.ts";
import { KeySteps } from "../../../src/actors/steps/key-steps.ts";
import type { LockStore } from "../../../src/store/ports.ts";
import { DUE_PREFIX } from "../../../src/store/reserved-names.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { changedStore } from "../world/changed-store.ts";
import { AlarmStory } from "./alarm-story.ts";
import { LifetimeStory, LONG_LEASE_MS, MINUTE_MS } from "./lifetime-kit.ts";
import { EXPIRY_MS, HAND_OVER_MS, LOCK_LEASE_MS, lockOf, LockStory } from "./lock-kit.ts";
import { gameOf, StateStory, TRIMMED_MS } from "./state-history-kit.ts";
import { LEASE_MS, type Story } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const { ringAlarms } = AlarmService.method;
const ONE_NODE = { nodes: 1, leaseMs: LONG_LEASE_MS };
const BEYOND_A_PAGE = MAX_BATCH_ENTRIES + 100;

let current: Story;
afterEach(() => expect(current.wrong).toEqual([]));

function checked<Kind extends Story>(story: Kind): Kind {
  current = story;
  return story;
}

/** Names that sort in the order of their numbers. */
function numbered(start: string, count: number): string[] {
  return Array.from({ length: count }, (_, i) => `${start}${String(i).padStart(4, "0")}`);
}

/** Makes the leader's purges of one key fail, until the mock is restored. */
function failPurgesOf(key: string) {
  const { writeInBackground } = Committer.prototype;
  return spyOn(Committer.prototype, "writeInBackground").mockImplementation(function (
    this: Committer,
    write,
    kind,
  ) {
    if (write.changes[0]?.key !== key) return writeInBackground.call(this, write, kind);
    return Promise.reject(new HedgerowError("store_failed", "failing on purpose"));
  });
}

test("a follower's puts fill several requests: one conflict fails alone, and the others get their own timestamps", () => {
  const story = checked(new LifetimeStory());
  const [, { core }] = story.leaderFirst();
  const keys = numbered("key-", 600);
  const taken = "key-0590";
  story.value(core.log.put(taken, "first"));
  story.recordTrace();
  const puts = keys.map((key) =>
    core.log.put(key, "v", { ifVersion: "" }).then(
      ({ timestamp }) => timestamp,
      ({ code }) => code,
    ),
  );
  const outcomes = story.value(Promise.all(puts));
  const stored = new Map(story.rows.map(({ key, timestamp }) => [key, timestamp]));
  expect(outcomes).toEqual(keys.map((key) => (key === taken ? "conflict" : stored.get(key))));
  expect(story.count(/LogService\/Commit$/)).toBeWithin(3, 6);
});

test("the names of schedules are listed beyond the first page", () => {
  const story = checked(new LifetimeStory({}, ONE_NODE));
  const rows = new ScheduleRows(story.settledLeader().core.log);
  const names = numbered("job-", BEYOND_A_PAGE);
  for (const name of names)
    story.cluster.database.insertLogRow(`${SCHEDULE_ROWS}state/${name}`, "-", "{}", "elsewhere:1");
  expect(story.value(rows.names({}))).toEqual(names);
});

test("of more keys than one lookup takes, exactly the purged versions are hidden", () => {
  const story = checked(new LifetimeStory({}, ONE_NODE));
  const leader = story.settledLeader();
  story.putMany(leader, BEYOND_A_PAGE, () => ({}));
  const versions = story.rows.filter(({ key }) => key.startsWith("key-"));
  const kept = versions.filter((_, i) => i % 100 === 50);
  const keys = versions.map(({ key }) => key);
  const purged = keys.filter((_, i) => i % 100 !== 50);
  story.value(Promise.all(purged.map((key) => leader.core.log.writer.remove("purge", key, {}))));
  expect(story.value(withoutPurged(story.log, versions, {}))).toEqual(kept);
  expect([...story.value(readPurgeTombstones(story.log, keys, {})).keys()]).toEqual(purged);
});

test("a poll of more keys than its concurrent lookups take names exactly the written keys", () => {
  const story = checked(new LifetimeStory({}, ONE_NODE));
  const leader = story.settledLeader();
  const poller = new NamePoller(story.log);
  const poll = () => story.value(poller.poll({ keys: numbered("key-", 950), prefixes: [] }));
  poll();
  const written = ["key-0001", "key-0150", "key-0949"];
  for (const key of written) story.put(leader, key, "v");
  expect(poll().sort()).toEqual(written);
});

test("if one purge fails among 700 due keys, the others expire at once, and that key at a retry", () => {
  const story = checked(new LifetimeStory({}, ONE_NODE));
  story.putMany(story.settledLeader(), 700, () => ({ ttl: "10s" }));
  const broken = failPurgesOf("key-350");
  story.pass(13_000);
  broken.mockRestore();
  expect([story.marked("purged"), story.history("key-350")]).toEqual([699, ["ttl=10000"]]);
  story.untilPurged(5_000, "key-350");
});

test("the ephemeral keys of a lock all go at its release, although they fill several pages", () => {
  const story = checked(new LifetimeStory({}, ONE_NODE));
  const leader = story.settledLeader();
  const fence = story.value(lockOf(leader).acquire());
  const count = 2 * PAGE.count + 1;
  story.putMany(leader, count, () => ({ ephemeral: true, fence }));
  story.pass(1_000);
  story.value(fence.release());
  story.pass(5_000);
  expect(story.marked("purged")).toBe(count);
});

test("if one purge fails among the ephemeral keys of 20 locks, the others go, and that key at a retry", () => {
  const story = checked(new LifetimeStory({}, ONE_NODE));
  const leader = story.settledLeader();
  const locks = story.value(
    Promise.all(numbered("job-", 20).map((name) => lockOf(leader, name).acquire())),
  );
  story.putMany(leader, 60, (i) => ({ ephemeral: true, fence: locks[i % locks.length] }));
  const broken = failPurgesOf("key-25");
  story.value(Promise.all(locks.map((lock) => lock.release())));
  story.pass(5_000);
  broken.mockRestore();
  expect(story.marked("purged")).toBe(59);
  story.untilPurged(5_000, "key-25");
});

test("if puts without a ttl have replaced 700 keys, all their due rows go when the ttl has passed", () => {
  const story = checked(new LifetimeStory({}, ONE_NODE));
  const leader = story.settledLeader();
  const countDueRows = () =>
    story.rows.filter(({ key }) => key.startsWith(`${DUE_PREFIX}ttl/`)).length;
  story.putMany(leader, 700, () => ({ ttl: "10s" }));
  story.putMany(leader, 700, () => ({}));
  expect(countDueRows()).toBe(700);
  story.pass(13_000);
  expect([countDueRows(), story.marked("purged")]).toEqual([0, 0]);
});

test("the trimming of a confirmed prefix starts at its oldest version, also if a late page has that key", () => {
  const story = checked(new StateStory({ statePrefixes: [] }, { nodes: 1 }));
  const leader = story.settledLeader();
  story.putAll(leader, gameOf(9_999), "a", "b");
  story.putGames(leader, 450, "a");
  story.pass(2 * MINUTE_MS);
  story.value(leader.core.log.statePrefixes.add("games/", { trimHistory: true }));
  story.pass(TRIMMED_MS);
  expect(story.history(gameOf(9_999))).toEqual(["b"]);
});

test("of the notices in one call, the owner fails only the one whose attempt cannot begin", () => {
  const story = checked(new AlarmStory({ nodes: 1 }));
  const keys = story.keys("games/", 3);
  story.setAlarms(keys, MINUTE_MS);
  const { ring } = KeySteps.prototype;
  using _ = spyOn(KeySteps.prototype, "ring").mockImplementation(function (
    this: KeySteps,
    key,
    ...rest
  ) {
    if (key !== keys[1]) return ring.call(this, key, ...rest);
    return Promise.reject(new HedgerowError("store_failed", "failing on purpose"));
  });
  const { handle } = story.leader.core.routes.find(
    ({ method }) => method === ringAlarms,
  ) as PeerRoute;
  const request = { prefix: "games/", notices: keys.map((key) => ({ key, timestamp: 0 })) };
  const { NOT_DUE, ERROR } = NoticeOutcome;
  expect(story.value(handle(request, { timeoutMs: 1_000 }))).toMatchObject({
    results: [NOT_DUE, ERROR, NOT_DUE].map((outcome) => ({ outcome })),
  });
});

test("the leader keeps the result of each notice as the cause for which that alarm is late", () => {
  const story = checked(new AlarmStory());
  const owner = story.follower();
  const keys = story.keys("games/", 5, owner);
  story.replaceRoute(owner, ringAlarms, async (request) => ({
    results: (request as RingAlarmsRequest).notices.map(({ key }) => ({
      outcome: key === keys[2] ? NoticeOutcome.ERROR : NoticeOutcome.NO_HANDLER,
    })),
  }));
  story.setAlarms(keys, 1_000);
  story.pass(15_000);
  const { prefixes } = story.value(story.alarmsOf(story.leader).count({}));
  expect(prefixes[0]?.lateCauses).toMatchObject([{ count: 4 }, { key: keys[2], count: 1 }]);
});

test("of more locks than one request names, only the locks with waiters have queues", () => {
  const story = checked(new LockStory());
  const [leader, holder, other] = story.leaderFirst();
  const names = numbered("job-", MAX_LOCKS + 20);
  const wanted = [names[100], names.at(-2)] as string[];
  for (const name of wanted) {
    story.taken(holder, name);
    story.waiting(other, {}, name);
  }
  story.pass(100);
  using queries = spyOn(LockQueueClient.prototype, "mayHaveWaiters");
  const request = { leaseMs: LOCK_LEASE_MS, waitMs: 60_000, waitedMs: 0 };
  story.value(
    Promise.all(
      names.map((name) => leader.core.locks.leases.acquireIfFree({ ...request, name }, {})),
    ),
  );
  const found = story.value(Promise.all(queries.mock.results.map(({ value }) => value)));
  expect(found).toHaveLength(names.length);
  expect(names.filter((_, i) => found[i])).toEqual(wanted);
});

test("of more releases than one request reports, the last also reaches its waiter at once", () => {
  const story = checked(new LockStory());
  const [, holder, other] = story.leaderFirst();
  const names = numbered("job-", MAX_LOCKS + 20);
  const held = story.value(Promise.all(names.map((name) => lockOf(holder, name).acquire())));
  const waiter = story.waiting(other, {}, names.at(-1));
  story.pass(100);
  Object.assign(story.cluster.storeFaults, { minDelayMs: 1, maxDelayMs: 1 });
  for (const lock of held) void lock.release();
  story.untilHeld(waiter, 2 * HAND_OVER_MS);
});

test("if the takeover of one expired lock fails, the same sweep frees the others", () => {
  const names = numbered("job-", 20);
  const refusing = (real: LockStore): Partial<LockStore> => ({
    acquire: (takeover, call) =>
      takeover.releases === true && takeover.name === names[1]
        ? Promise.reject(new HedgerowError("store_failed", "failing on purpose"))
        : real.acquire(takeover, call),
  });
  const store = changedStore({ lock: refusing });
  const story = checked(new LockStory({ postgres: true, generations: true, store }));
  const [, holder] = story.leaderFirst();
  story.value(Promise.all(names.map((name) => lockOf(holder, name).acquire())));
  story.cluster.crash(holder);
  const heldNames = () =>
    names.filter((name) => story.cluster.database.locks.read(name)?.ageMs !== Infinity);
  story.until("a lock is free", LEASE_MS + EXPIRY_MS, () => heldNames().length < names.length);
  story.pass(200);
  expect(heldNames()).toEqual([names[1] as string]);
});
