// State prefixes that keep their history for longer than a minute.
import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import type { NodeConfig } from "../../../src/node/config.ts";
import type { LogStore, Store } from "../../../src/store/ports.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { MINUTE_MS } from "./lifetime-kit.ts";
import { StateStory, TRIMMED_MS } from "./state-history-kit.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

let story: StateStory;
afterEach(() => expect([story.wrong, story.warnings]).toEqual([[], []]));

function start(config: Partial<NodeConfig> = {}, nodes = 1) {
  story = new StateStory({ statePrefixes: ["games/", "subs/"], ...config }, { nodes });
  return story.leaderFirst();
}

function keep({ core }: SimulatedNode, prefix: string, minutes: number) {
  const options = { keepHistoryMs: minutes * MINUTE_MS, trimHistory: true };
  return core.log.statePrefixes.add(prefix, options);
}

const rowsOf = (key: string) =>
  story.rows.filter((row) => row.key === key).map(({ value }) => value);

test.each([
  ["", {}],
  [", also with keepVersions", { retention: { keepVersions: 1, keepAgeMs: null } }],
  [", also with keepAge", { retention: { keepVersions: 1, keepAgeMs: 2 * MINUTE_MS } }],
])("a state stays for the prefix's time after its replacement or deletion%s", (_, config) => {
  const [leader] = start(config);
  story.value(keep(leader, "subs/", 90));
  for (const key of ["subs/1", "subs/2"]) story.putAll(leader, key, "a");
  story.pass(5 * MINUTE_MS);
  story.putAll(leader, "subs/1", "b");
  story.delete(leader, "subs/2");
  story.pass(89 * MINUTE_MS);
  expect([rowsOf("subs/1"), rowsOf("subs/2")]).toEqual([
    ["a", "b"],
    ["a", ""],
  ]);
  story.pass(3 * MINUTE_MS);
  expect([rowsOf("subs/1"), rowsOf("subs/2")]).toEqual([["b"], []]);
});

test("alarms and other prefixes keep their minute, and a purge erases after a minute", () => {
  const [leader] = start();
  story.value(keep(leader, "subs/", 30 * 24 * 60));
  const alarms = ['{"at":10000000000001}', '{"at":10000000000002}'];
  story.putAll(leader, "__alarms/subs/1", ...alarms);
  for (const key of ["subs/1", "subs/2", "games/1"]) story.putAll(leader, key, "a", "b");
  story.value(leader.core.log.writer.remove("purge", "subs/2"));
  story.pass(TRIMMED_MS);
  expect(["subs/1", "__alarms/subs/1", "games/1", "subs/2"].map(rowsOf)).toEqual([
    ["a", "b"],
    alarms.slice(1),
    ["b"],
    [""],
  ]);
});

test("a time that a follower sets holds at once and for the next leader, and a shorter one within two minutes", () => {
  const [leader, follower] = start({}, 2);
  story.putAll(leader, "subs/1", "a", "b");
  story.pass(55_000);
  story.value(keep(follower, "subs/", 30 * 24 * 60));
  story.pass(2 * MINUTE_MS);
  story.failOver();
  story.pass(5 * MINUTE_MS);
  expect(rowsOf("subs/1")).toEqual(["a", "b"]);
  story.value(keep(follower, "subs/", 1));
  story.pass(2 * MINUTE_MS);
  expect(rowsOf("subs/1")).toEqual(["b"]);
});

test("a prefix that is added with a time keeps the recent history of its existing keys", () => {
  const [leader] = start();
  story.putAll(leader, "orders/1", "a", "b");
  story.pass(8 * MINUTE_MS);
  story.putAll(leader, "orders/1", "c");
  story.pass(2 * MINUTE_MS);
  story.value(keep(leader, "orders/", 5));
  story.pass(MINUTE_MS);
  expect(rowsOf("orders/1")).toEqual(["b", "c"]);
});

/** Starts a story whose store counts the reads of changes under `subs/`. */
function countingReads(scansForChanges: boolean, nodes = 1) {
  const counts = { reads: 0, rows: 0 };
  const store = (plain: Store): Store => {
    const log = plain.log as LogStore;
    const changes: LogStore["changes"] = async (prefix, ...rest) => {
      const page = await log.changes(prefix, ...rest);
      if (prefix === "subs/") counts.reads++;
      if (prefix === "subs/") counts.rows += page.entries.length;
      return page;
    };
    return { ...plain, log: { ...log, changes } };
  };
  story = new StateStory({ statePrefixes: ["subs/"] }, { nodes, store });
  story.cluster.database.setAbilities({
    versionsPerKey: "any",
    scansForChanges,
  });
  return counts;
}

/** Changes a state each second for the history's 40 minutes, and counts the reads under its prefix in the next ten. */
function readsOfTrimming(scansForChanges: boolean) {
  const counts = countingReads(scansForChanges);
  const [leader] = story.leaderFirst();
  story.value(keep(leader, "subs/", 40));
  for (let second = 0; second < 50 * 60; second++) {
    if (second === 40 * 60) Object.assign(counts, { reads: 0, rows: 0 });
    story.putAll(leader, "subs/1", `${second}`);
    story.pass(1_000);
  }
  const deleted = 50 * 60 - rowsOf("subs/1").length;
  expect(deleted).toBeWithin(550, 650);
  return { ...counts, deleted };
}

test("the leader reads at most three rows of a long history for each version that it deletes", () => {
  const { rows, deleted } = readsOfTrimming(false);
  expect(rows).toBeLessThanOrEqual(3 * deleted);
});

test("where each read scans the history, the leader reads 25 times in a quarter of the history's time", () => {
  expect(readsOfTrimming(true).reads).toBeLessThanOrEqual(26);
});

test("where each read scans the history, a shorter time still applies within two minutes", () => {
  countingReads(true);
  const [leader] = story.leaderFirst();
  story.value(keep(leader, "subs/", 30 * 24 * 60));
  story.putAll(leader, "subs/1", "a", "b");
  story.pass(10 * MINUTE_MS);
  expect(rowsOf("subs/1")).toEqual(["a", "b"]);
  story.value(keep(leader, "subs/", 1));
  story.pass(2 * MINUTE_MS);
  expect(rowsOf("subs/1")).toEqual(["b"]);
});

test("a new leader reads only a small page of a history that is not due", () => {
  const counts = countingReads(false, 2);
  const [leader] = story.leaderFirst();
  story.value(keep(leader, "subs/", 30 * 24 * 60));
  story.putAll(leader, "subs/1", ...Array.from({ length: 200 }, (_, version) => `${version}`));
  story.pass(5 * MINUTE_MS);
  counts.rows = 0;
  story.failOver();
  story.pass(5 * MINUTE_MS);
  expect(counts.rows).toBeWithin(1, 20);
});
