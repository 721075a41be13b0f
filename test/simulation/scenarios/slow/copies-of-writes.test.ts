// Writes of which two copies exist: the leader's and the sender's, or an original and a late or repeated one.
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { HedgerowError } from "../../../../src/errors.ts";
import type { Store } from "../../../../src/store/ports.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../../timeout.ts";
import { changedStore } from "../../world/changed-store.ts";
import type { ClusterOptions, SimulatedCluster, SimulatedNode } from "../../world/cluster.ts";
import { ObservedTable } from "../../world/observed-table.ts";
import { RecordedCalls, type WriteSpec } from "../../world/recorded-calls.ts";
import { RegisterWorkload } from "../../world/register-workload.ts";
import { Tempo } from "../../world/tempo.ts";
import { LEASE_MS, Story } from "../world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

/** A story whose writes are checked against the table's history. */
class RecordedStory extends Story {
  readonly table = new ObservedTable(this.cluster, ["key"]);
  readonly calls = new RecordedCalls(this.cluster, this.table);

  override get wrong(): string[] {
    return [...super.wrong, ...this.calls.check(), ...this.table.violations];
  }

  write(node: SimulatedNode, spec: WriteSpec) {
    return this.calls.send(node, this.calls.prepare(spec));
  }

  /** Passes time until all writes have ended. Returns the errors' codes, and the milliseconds. */
  finish(writes: readonly Promise<unknown>[]): { errors: string[]; tookMs: number } {
    const { value, tookMs } = this.outcome(Promise.all(writes));
    return {
      errors: (value ?? []).flatMap((each) => (HedgerowError.is(each) ? each.code : [])),
      tookMs,
    };
  }
}

const put = (key: string, value: string | null = "v"): WriteSpec => ({
  changes: new Map([[key, value]]),
});
const create = (key: string): WriteSpec => ({ ...put(key), conditions: [{ key, entry: null }] });
const pair = (key: string): WriteSpec => ({
  ...create(key),
  changes: new Map([
    [key, "v"],
    [`${key}/b`, "v"],
  ]),
});

type Loss = (cluster: SimulatedCluster, leader: SimulatedNode) => void;
const LOSSES: readonly (readonly [string, Loss])[] = [
  ["killed", (cluster, leader) => cluster.crash(leader)],
  ["paused", (cluster, leader) => cluster.pause(leader)],
  ["cut off", (cluster, leader) => cluster.partition([leader], false)],
];

/** Longest wait for a silent leader, and for the own commit. */
const SILENCE_MS = 1_500;

describe.each(LOSSES)("the leader is %s", (_, lose) => {
  /** Loses the leader `afterMs` after a follower has sent a batch. The leader returns when the batch is written. */
  function loseDuringBatch(afterMs: number, options: Partial<ClusterOptions> = {}) {
    const story = new RecordedStory({ generations: true, ...options });
    const [leader, sender] = story.leaderFirst();
    story.value(story.write(sender, pair("key-first")));
    // Request, commit and both responses take 2 ms each.
    for (const faults of [story.cluster.network.faults, story.cluster.storeFaults]) {
      Object.assign(faults, { minDelayMs: 2, maxDelayMs: 2 });
    }
    const specs = [
      put("key-a"),
      put("key-a", "w"),
      create("key-b"),
      pair("key-c"),
      put("key-first", null),
    ];
    const writes = specs.map((spec) => story.write(sender, spec));
    if (afterMs > 0) story.pass(afterMs);
    lose(story.cluster, leader);
    const result = story.finish(writes);
    story.cluster.heal();
    story.pass(2 * LEASE_MS);
    const writers = new Set(story.table.of("key-a").map((row) => row.leader));
    return { ...result, wrong: story.wrong, isBySender: writers.has(sender.address) };
  }
  const MOMENTS = [0, 1, 3, 5, 7];

  test("at any moment of a batch: each write succeeds before the next leader, and is written once", () => {
    const runs = MOMENTS.map((afterMs) => loseDuringBatch(afterMs));
    for (const { wrong, errors, tookMs } of runs) {
      expect([...wrong, ...errors]).toEqual([]);
      expect(tookMs).toBeLessThan(SILENCE_MS);
    }
    expect(new Set(runs.map(({ isBySender }) => isBySender))).toEqual(new Set([true, false]));
  });

  test("control: if the database forgets ids, a write is there twice", () => {
    let commits = 0;
    const store = changedStore({
      log: (real) => ({
        commit: async (commit, fence) => {
          const keys = commit.rows.flatMap(({ key }) =>
            key === "key-a" ? { key, before: 2 ** 52 } : [],
          );
          if (keys.length > 0 && commits++ > 0) await real.trim(keys, 0, 100, null);
          return real.commit(commit, fence);
        },
        lookUp: async (lookup) => {
          const found = await real.lookUp(lookup);
          return {
            ...found,
            versions: found.versions.map((row) => (row?.key === "key-a" ? null : row)),
          };
        },
      }),
    });
    const wrong = MOMENTS.flatMap((afterMs) => loseDuringBatch(afterMs, { store }).wrong);
    expect(wrong).toContainEqual(expect.stringMatching(/is written twice/));
  });
});

test("100 nodes lose three leaders, each in another way: no write fails or is written twice", () => {
  const story = new RecordedStory({ nodes: 101, generations: true });
  let leader = story.settledLeader(30_000);
  let followers = story.cluster.nodes.filter((node) => node !== leader);
  let written = 0;
  const writeEverywhere = () =>
    followers.flatMap((node) => {
      const specs = [put("key-hot", `${++written}`), pair(`key-${written}`)];
      return specs.map((spec) => story.write(node, spec));
    });
  for (const [how, lose] of LOSSES) {
    const inFlight = writeEverywhere();
    story.pass(2);
    lose(story.cluster, leader);
    const { errors, tookMs } = story.finish([...inFlight, ...writeEverywhere()]);
    expect(errors, how).toEqual([]);
    expect(tookMs, how).toBeLessThan(SILENCE_MS);
    story.until("the followers know the next leader", 10 * LEASE_MS, () =>
      followers.every(({ core }) => core.leader !== null && core.leader !== leader.address),
    );
    leader = story.cluster.leaders()[0] as SimulatedNode;
    followers = followers.filter((node) => node !== leader);
  }
  story.cluster.heal();
  story.pass(LEASE_MS);
  expect(story.table.of("key-hot").length).toBe(written);
  expect(story.wrong).toEqual([]);
});

describe("a copy of a put reaches the database after a purge has erased the put's id", () => {
  function purgeBeforeCopy(store?: (store: Store) => Store): RecordedStory {
    const story = new RecordedStory({ generations: true, store });
    const [, sender] = story.leaderFirst();
    const delays = [90_000];
    story.cluster.storeFaults.lateMs = (_, what) => (what === "commit" ? (delays.pop() ?? 0) : 0);
    expect(
      story.finish([story.write(sender, { ...put("key"), options: { directWrite: true } })]).errors,
    ).toEqual([]);
    story.value(story.write(sender, { ...put("key", null), isPurge: true }));
    const hasPut = () => story.cluster.database.logRows().some(({ value }) => value === "v");
    story.until("the put is erased", 80_000, () => !hasPut());
    story.pass(40_000);
    return story;
  }

  test("the key stays purged", () => {
    const story = purgeBeforeCopy();
    expect(story.value(story.calls.get(story.follower(), "key")).entry).toBeNull();
    expect(story.wrong).toEqual([]);
  });

  test("control: if the database ignores the copy's last valid time, the value returns", () => {
    const story = purgeBeforeCopy(
      changedStore({
        log: (real) => ({
          commit: (commit, fence) => real.commit({ ...commit, validUntil: Infinity }, fence),
        }),
      }),
    );
    expect(story.wrong).toContainEqual(expect.stringMatching(/is written twice/));
  });
});

describe("every fifth commit reaches the database after the leader has abandoned it", () => {
  const WORK_MS = 300_000;
  const LATE_MS = 12_000;

  function violationsOf(generations: boolean): string[] {
    const story = new Story({ generations });
    const { cluster } = story;
    story.leaderFirst();
    let commits = 0;
    cluster.storeFaults.lateMs = (_, what) =>
      what === "commit" && ++commits % 5 === 0 ? LATE_MS : 0;
    const registers = new RegisterWorkload(cluster, 0);
    registers.start(story.now + WORK_MS, 1, new Tempo(cluster.scheduler, cluster.prng.fork(), 0));
    story.pass(WORK_MS + 2 * LATE_MS);
    expect(registers.acknowledged).toBeGreaterThan(20);
    return registers.check();
  }

  test("no older value returns", () => expect(violationsOf(true)).toEqual([]));

  test("control: without generations, an abandoned noAppend put replaces a newer value", () => {
    expect(violationsOf(false)).toContainEqual(
      expect.stringMatching(/^register-\d is not linearizable: .* must each come before the other/),
    );
  });
});

test("if the network delivers each request twice, a refused write is never in the table", () => {
  const story = new RecordedStory({ generations: true });
  const [leader, sender] = story.leaderFirst();
  Object.assign(story.cluster.network.faults, { duplication: 1, maxDelayMs: 100 });
  const errors: string[] = [];
  // The key exists when the first copy of a write arrives, and may be deleted before the second.
  for (let round = 0; round < 50; round++) {
    story.value(story.write(leader, put("key")));
    const creation = story.write(sender, create("key"));
    story.pass(50);
    errors.push(...story.finish([creation, story.write(leader, put("key", null))]).errors);
    story.pass(200);
  }
  expect(errors.length).toBeGreaterThan(10);
  expect(story.wrong).toEqual([]);
});
