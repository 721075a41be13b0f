// Two clusters with state prefixes on the same tables.
import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import { prefixSettingName } from "../../../src/keys/state-prefixes/prefix-setting.ts";
import { settingRow } from "../../../src/store/reserved-names.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { MINUTE_MS } from "./lifetime-kit.ts";
import { type StateStory, TRIMMED_MS, twoStateClusters } from "./state-history-kit.ts";
import { Watcher } from "./watcher.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

let story: StateStory;
afterEach(() => expect(story.wrong).toEqual([]));

/** The leaders of both clusters, with these state prefixes. */
function start(...prefixes: string[]) {
  story = twoStateClusters();
  const nodes = story.cluster.nodes as [SimulatedNode, SimulatedNode];
  for (const [i, prefix] of prefixes.entries())
    story.value((nodes[i] as SimulatedNode).core.log.statePrefixes.add(prefix));
  return nodes;
}

function storePrefixes(lock: string, text: string) {
  story.cluster.database.locks.setSetting(settingRow(prefixSettingName(lock)), text);
}

test("each cluster trims its own prefixes, and other keys keep their versions", () => {
  const [first, second] = start("games/", "orders/");
  expect(story.known).toEqual(["games/", "orders/"]);
  story.putAll(first, "games/1", "a", "b");
  for (const key of ["orders/1", "other"]) story.putAll(second, key, "a", "b");
  story.pass(TRIMMED_MS);
  const histories = ["games/1", "orders/1", "other"].map((key) => story.history(key));
  expect(histories).toEqual([["b"], ["b"], ["a", "b"]]);
  expect(story.warnings).toEqual([]);
});

test("an idle table stays idle", () => {
  const [first, second] = start("games/", "orders/");
  story.putAll(first, "games/1", "a", "b");
  story.pass(4 * MINUTE_MS);
  story.putAll(second, "orders/1", "a", "b");
  story.pass(35 * MINUTE_MS);
  const end = story.value(story.log.end());
  story.pass(25 * MINUTE_MS);
  expect(story.value(story.log.end())).toBe(end);
});

test("a reader at the other cluster skips trimmed versions of a key, and its list expires", () => {
  const [first, second] = start("games/");
  for (const key of ["games/1", "games/2"]) story.putAll(first, key, "a");
  const list = (pageToken = "") =>
    second.core.log.reader.list({ prefix: "games/", limit: 1, pageToken });
  const { nextPageToken } = story.value(list());
  story.putAll(first, "games/2", "b", "c");
  story.pass(TRIMMED_MS);
  const resumed = new Watcher(second, "a", "games/2");
  story.pass(1_000);
  expect([resumed.error, resumed.values]).toEqual([null, ["c"]]);
  expect(story.outcome(list(nextPageToken as string)).error?.code).toBe("expired");
});

test("a prefix that overlaps another cluster's is refused, also before that cluster's first leader", () => {
  const [first, second] = start("games/");
  storePrefixes("starting", '["orders/"]');
  storePrefixes("damaged", "{");
  const refusalOf = (prefix: string) =>
    story.outcome(second.core.log.statePrefixes.add(prefix)).error?.message;
  expect(refusalOf("games/chess/")).toContain(`cluster "${first.address}" uses the same tables`);
  expect(refusalOf("orders/")).toContain('"hedge/spindle/setting/state-prefixes/starting"');
  expect(refusalOf("carts/")).toBeUndefined();
});

test("if both clusters add one prefix at once, at most one has it", () => {
  const nodes = start();
  story.cluster.storeFaults.lateMs = (_, what) => (what === "change a setting" ? 200 : 0);
  const adding = nodes.map(({ core }) => core.log.statePrefixes.add("games/"));
  const added = story.value(Promise.allSettled(adding)).map(({ status }) => status === "fulfilled");
  expect(added).toContain(false);
  expect(story.known).toEqual(added.map((isAdded) => (isAdded ? "games/" : "")));
});

test("the leader warns of a stored overlap", () => {
  const [first] = start("games/");
  storePrefixes("older", '["games/"]');
  story.putAll(first, "games/1", "a", "b");
  story.pass(TRIMMED_MS);
  expect(story.warnings).toEqual([expect.stringContaining("has an overlapping state prefix")]);
});
