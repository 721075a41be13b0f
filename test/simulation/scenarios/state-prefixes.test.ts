// The stored setting of the state prefixes, and how nodes learn of it.
import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import type { StatePrefixes } from "../../../src/keys/state-prefixes/state-prefixes.ts";
import { prefixSettingName } from "../../../src/keys/state-prefixes/prefix-setting.ts";
import { settingRow } from "../../../src/store/reserved-names.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { ClusterOptions, SimulatedNode } from "../world/cluster.ts";
import { MINUTE_MS } from "./lifetime-kit.ts";
import { StateStory } from "./state-history-kit.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const SETTING = prefixSettingName("simulated");

let story: StateStory;
afterEach(() => expect(story.wrong).toEqual([]));

/** Starts a cluster without a state prefix. */
function start(options: Partial<ClusterOptions> = {}) {
  story = new StateStory({ statePrefixes: [] }, options);
  return story.leaderFirst();
}

const prefixesOf = ({ core }: SimulatedNode): StatePrefixes => core.log.statePrefixes;

function refusalOf(node: SimulatedNode, prefix: string | string[]): string {
  const { error } = story.outcome(prefixesOf(node).add(prefix));
  return `${error?.code}: ${error?.message}`;
}

test("all members know an added or removed prefix when the call ends, and then read the setting no more", () => {
  const [, first, second] = start();
  const seen: (readonly string[])[] = [];
  prefixesOf(second).observe((prefixes) => seen.push(prefixes));
  expect(story.value(prefixesOf(first).add("games/"))).toBe(true);
  expect(story.known).toEqual(["games/", "games/", "games/"]);
  expect(
    ["games/7", "games", "__alarms/games/7"].map((key) => prefixesOf(second).prefixOf(key)),
  ).toEqual(["games/", null, null]);
  expect(story.value(prefixesOf(second).add("games/"))).toBe(false);
  story.pass(1_000);
  story.recordTrace();
  story.pass(3 * MINUTE_MS);
  expect(story.count(/read a setting$/)).toBe(0);
  story.value(prefixesOf(first).remove("games/"));
  expect([story.known, seen]).toEqual([
    ["", "", ""],
    [["games/"], []],
  ]);
  expect(story.outcome(prefixesOf(first).remove("games/")).error?.code).toBe("not_found");
});

test("concurrent adds all take effect, and of two that overlap only one does", () => {
  const nodes = start();
  const wanted = [["a/", "games/"], ["b/"], ["c/"], ["games/x"]];
  const adds = wanted.map((prefixes, i) => prefixesOf(nodes[i % 3] as SimulatedNode).add(prefixes));
  const results = story.value(Promise.allSettled(adds));
  expect(results.filter(({ status }) => status === "rejected")).toHaveLength(1);
  const stored = results[0]?.status === "fulfilled" ? "a/,b/,c/,games/" : "b/,c/,games/x";
  expect(story.known).toEqual([stored, stored, stored]);
});

test("an invalid prefix is refused with the fix, and so are all that come with it", () => {
  const [node] = start();
  story.value(prefixesOf(node).add("games/"));
  const refusals = {
    "": "is empty",
    _: "Hedgerow's own keys",
    "__alarms/": "Hedgerow's own keys",
    s: "which begin with schedule/",
    "schedule/job": "which begin with schedule/",
    game: 'overlaps "games/"',
    "games/chess/": 'overlaps "games/"',
    "a,b": "has a comma",
    "a\0": "unprintable",
    ["x".repeat(201)]: "more than 200 bytes",
  };
  for (const [prefix, problem] of Object.entries(refusals))
    expect(refusalOf(node, ["valid/", prefix])).toMatch(
      new RegExp(`^invalid_argument: .*${problem}`),
    );
  const many = [..."abcdef"].map((letter) => letter.repeat(200));
  expect(refusalOf(node, many)).toMatch(/^too_large: .*use fewer/);
  expect(story.known).toEqual(["games/", "games/", "games/"]);
});

test("a prefix with a key, also a deleted one, needs a confirmation", () => {
  const [node] = start();
  for (const key of ["games/1", "orders/1"]) story.put(node, key, "v");
  story.delete(node, "orders/1");
  for (const prefix of ["games/", "orders/"])
    expect(refusalOf(node, prefix)).toMatch(
      new RegExp(`^conflict: .*states add ${prefix} --trim-history`),
    );
  expect(story.value(prefixesOf(node).add("gamer/"))).toBe(true);
  expect(story.value(prefixesOf(node).add("games/", { trimHistory: true }))).toBe(true);
});

test("nodes that start together with the flag all start, although the first stores a state before the others look for keys", () => {
  story = new StateStory();
  const [first, ...others] = story.cluster.nodes as [SimulatedNode, ...SimulatedNode[]];
  const looked = new Set<string>();
  story.cluster.storeFaults.lateMs = (address, what) => {
    if (what !== "keys" || !others.some((node) => node.address === address)) return 0;
    looked.add(address);
    return 3_000;
  };
  story.cluster.pause(first);
  story.until("the others look for keys", 1_000, () => looked.size === 2);
  story.cluster.resume(first);
  story.until("the first node runs", 1_000, () => first.core.running);
  story.put(first, "games/1", "{}");
  expect(others.map(({ core }) => core.running)).toEqual([false, false]);
  story.until("all nodes run", 10_000, () => others.every(({ core }) => core.running));
  expect(story.known).toEqual(["games/", "games/", "games/"]);
});

test("a node whose flag is refused does not start, and one without the flag knows the stored prefix at its start", () => {
  const flags: Record<string, string[]> = { "a:1": ["used/"], "b:1": ["games/x"], "c:1": [] };
  const [leader] = start({ configure: (address) => ({ statePrefixes: flags[address] ?? [] }) });
  story.put(leader, "used/1", "v");
  story.value(prefixesOf(leader).add("games/"));
  const [a, b, c] = Object.keys(flags).map((address) => story.cluster.add(address));
  story.cluster.partition([c as SimulatedNode], false);
  story.until(
    "the nodes have started or failed",
    10_000,
    () => c?.core.running === true && b?.startError !== null && a?.startError !== null,
  );
  expect([a?.startError?.code, b?.startError?.code]).toEqual(["conflict", "invalid_argument"]);
  expect(prefixesOf(c as SimulatedNode).all()).toEqual(["games/"]);
});

test("a node without shards starts without its database, and learns the prefixes from the leader", () => {
  const [leader] = start({
    configure: (address) => (address === "a:1" ? { sharding: undefined } : {}),
  });
  story.value(prefixesOf(leader).add("games/"));
  story.cluster.storeFaults.cutOff = new Set(["a:1"]);
  const node = story.cluster.add("a:1");
  story.until("the node starts without its database", 5_000, () => node.core.running);
  story.cluster.storeFaults.cutOff = new Set();
  story.until("the node knows the prefix", MINUTE_MS, () => prefixesOf(node).all().length === 1);
});

test("a member that missed the change learns it when it is reachable again, also if the changing node has crashed", () => {
  const [, changer, cutOff] = start();
  story.cluster.partition([cutOff], false);
  story.value(prefixesOf(changer).add("games/"));
  story.cluster.crash(changer);
  story.pass(20_000);
  expect(prefixesOf(cutOff).all()).toEqual([]);
  story.cluster.network.healAll();
  story.until(
    "the member knows the prefix",
    MINUTE_MS,
    () => prefixesOf(cutOff).all().length === 1,
  );
});

test("a change of which no node was notified spreads from the first node that reads it", () => {
  const [, node] = start();
  story.value(story.cluster.database.connect().settings.change(SETTING, null, '["games/"]'));
  story.value(prefixesOf(node).refresh());
  story.until("all nodes know it", 1_000, () => story.known.every((known) => known === "games/"));
});

test("running nodes store their prefixes again after the database has lost the setting", () => {
  const [leader, node] = start();
  story.value(prefixesOf(leader).add("games/"));
  story.cluster.database.deleteLockRow(settingRow(SETTING));
  story.value(prefixesOf(node).refresh());
  expect(story.cluster.database.locks.setting(settingRow(SETTING))).toBe('["games/"]');
});
