// Many more ids of calls, and other keys with a ttl, than the leader keeps in memory. Memory and pages are small here.
import { expect, setDefaultTimeout, test } from "bun:test";
import { CALL_ROWS, PAST_CALL_ROWS } from "../../../../src/keys/read/prefix-rules.ts";
import { markOf, ttlOf } from "../../../../src/keys/marks.ts";
import type { LogStore, PageSize, StoredEntry } from "../../../../src/store/ports.ts";
import { DUE_PREFIX } from "../../../../src/store/reserved-names.ts";
import { LONG } from "../../../kit/long.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../../timeout.ts";
import { changedStore } from "../../world/changed-store.ts";
import { HOUR_MS, LifetimeStory, LONG_LEASE_MS, MINUTE_MS } from "../lifetime-kit.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

/** Memory for about 100 keys. */
const SCHEDULE_BYTES = 30_000;
const PAGE_ROWS = 20;
const FEW = LONG ? 1_000 : 250;
const IDS = `${CALL_ROWS}subs/`;
const TWO_TTLS = (i: number) => (i % 2 === 0 ? 40 : 90) * MINUTE_MS;

/** Counts the rows that all nodes read, and records how late each key with a ttl is purged. */
class CountingStory extends LifetimeStory {
  readonly reads: { rows: number };
  /** Milliseconds from the end of each purged key's ttl to its tombstone. */
  readonly lateMs = new Map<string, number>();

  constructor(nodes: number, scansForChanges = false) {
    const reads = { rows: 0 };
    const store = changedStore({ log: (log) => countingReads(log, reads) });
    super({ ttlScheduleBytes: SCHEDULE_BYTES }, { nodes, leaseMs: LONG_LEASE_MS, store });
    this.reads = reads;
    const { database } = this.cluster;
    database.setAbilities({ versionsPerKey: "any", scansForChanges });
    const endsAt = new Map<string, number>();
    const record = ({ key, leader, timestamp }: StoredEntry) => {
      const mark = markOf(leader);
      if (mark === "purged") this.lateMs.set(key, timestamp / 1e3 - (endsAt.get(key) as number));
      else endsAt.set(key, timestamp / 1e3 + (ttlOf(mark) ?? Infinity));
    };
    database.observe({ inserted: (rows) => rows.forEach(record), erased() {} });
    this.settledLeader(2 * LONG_LEASE_MS);
  }

  /** Puts keys at an even pace. Their order has nothing to do with the order of the puts. */
  putOver(ms: number, prefix: string, count: number, ttlAt: (index: number) => number): void {
    const { log } = this.settledLeader().core;
    for (let i = 0; i < count; i++) {
      this.value(log.put(prefix + ((i * 7_919) % count), "", { ttl: ttlAt(i) }));
      this.pass(ms / count);
    }
  }

  /** Stops the leader, so the next one takes over at once. */
  handOver(): void {
    const former = this.settledLeader();
    void this.cluster.stop(former);
    this.untilAnotherLeads(former, LONG_LEASE_MS);
  }

  expectAllExpired(count: number, maxLateMs: number): void {
    expect(this.lateMs.size).toBe(count);
    expect(Math.min(...this.lateMs.values())).toBeGreaterThanOrEqual(0);
    expect(Math.max(...this.lateMs.values())).toBeLessThan(maxLateMs);
  }
}

function countingReads(log: LogStore, reads: { rows: number }): Partial<LogStore> {
  const sizeFor = (prefix: string, size: PageSize) =>
    prefix.startsWith(`${DUE_PREFIX}ttl/`) ? { ...size, count: PAGE_ROWS } : size;
  const counted = <Page extends { entries: readonly unknown[] }>(page: Page) => {
    reads.rows += page.entries.length;
    return page;
  };
  return {
    changes: (prefix, after, size, options) =>
      log.changes(prefix, after, sizeFor(prefix, size), options).then(counted),
    newest: (prefix, at, start, size, options) =>
      log.newest(prefix, at, start, sizeFor(prefix, size), options).then(counted),
    lookUp(lookup, options) {
      reads.rows += lookup.keys.length + lookup.ids.length;
      return log.lookUp(lookup, options);
    },
  };
}

test.each([
  ["ids", IDS, MINUTE_MS],
  ["other keys", "sessions/", 1_000],
])(
  "ten times as many %s of two mixed ttls cost at most twelve times the rows read until they are erased, through a change of leader",
  (_, prefix, maxLateMs) => {
    const [few, many] = [FEW, 10 * FEW].map((count) => {
      const story = new CountingStory(2);
      story.putOver((FEW / 250) * 8 * MINUTE_MS, prefix, count, TWO_TTLS);
      story.handOver();
      story.pass(90 * MINUTE_MS + HOUR_MS + 2 * MINUTE_MS);
      story.expectAllExpired(count, maxLateMs);
      expect([story.rows, story.warnings]).toEqual([[], []]);
      return story.reads.rows;
    }) as [number, number];
    expect(many / few).toBeLessThanOrEqual(12);
  },
);

test.each([
  ["each has another ttl", false, (i: number) => MINUTE_MS + ((i * 7_919) % 600) * 1_000],
  ["all end at one moment", false, (i: number) => 5 * MINUTE_MS - i * 100],
  ["the store scans for changes", true, (i: number) => (2 + (i % 2)) * MINUTE_MS],
])("ids expire at most a minute late, and none early, if %s", (_, scansForChanges, ttlAt) => {
  const story = new CountingStory(1, scansForChanges);
  story.putOver(MINUTE_MS, IDS, 600, ttlAt);
  story.pass(12 * MINUTE_MS);
  story.expectAllExpired(600, MINUTE_MS);
});

test("renewed keys that the leader has forgotten expire by their last ttl", () => {
  const story = new CountingStory(1);
  story.putOver(MINUTE_MS, "sessions/", 500, () => 3 * MINUTE_MS);
  story.putOver(MINUTE_MS, "sessions/", 500, (i) => (i % 2 === 0 ? 1 : 6) * MINUTE_MS);
  story.pass(7 * MINUTE_MS);
  story.expectAllExpired(500, 1_000);
});

/** Puts `count` keys, and much later one with a short ttl. Returns the rows that the next leader reads until it purges that one. */
function rowsUntilPurged(key: string, prefix: string, count: number, ttlMs: number): number {
  const story = new CountingStory(2);
  const [leader, follower] = story.leaderFirst();
  story.putOver(MINUTE_MS, prefix, count, () => ttlMs);
  story.pass(MINUTE_MS);
  story.put(leader, key, "", { ttl: 3_000 });
  for (const node of [leader, follower]) story.cluster.crash(node);
  story.pass(HOUR_MS);
  story.reads.rows = 0;
  story.cluster.restart(follower);
  story.until(`${key} is purged`, MINUTE_MS, () => story.lateMs.has(key));
  const { rows } = story.reads;
  story.pass(HOUR_MS);
  story.expectAllExpired(count + 1, HOUR_MS);
  return rows;
}

test.each([
  ["ids", "presence/ann", IDS, 90 * MINUTE_MS],
  ["overdue ids", "presence/ann", IDS, 10 * MINUTE_MS],
  ["ids", PAST_CALL_ROWS, IDS, 90 * MINUTE_MS],
  ["other keys", "presence/ann", "carts/", 90 * MINUTE_MS],
])("among 2,000 %s, a new leader purges %s before it has read them", (_, key, prefix, ttlMs) => {
  expect(rowsUntilPurged(key, prefix, 2_000, ttlMs)).toBeLessThan(700);
});
