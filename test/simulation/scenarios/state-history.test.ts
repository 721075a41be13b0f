// The trimming under state prefixes, and what readers see of it.
import { afterEach, describe, expect, setDefaultTimeout, test } from "bun:test";
import type { ListOptions, ListPage } from "../../../src/api/keys.ts";
import { TRIM_PROGRESS_KEY } from "../../../src/keys/expiry/trim-progress.ts";
import type { NodeConfig } from "../../../src/node/config.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { actor, method } from "../../../src/portable/actors/actor.ts";
import { listActors } from "../../../src/portable/actors/actor-list.ts";
import { scan } from "../../../src/portable/keys/key-scans.ts";
import type { CallOptions } from "../../../src/runtime/runtime.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { MINUTE_MS } from "./lifetime-kit.ts";
import { PrefixWatcher } from "./prefix-watcher.ts";
import { gameOf, StateStory, TRIMMED_MS } from "./state-history-kit.ts";
import { Watcher } from "./watcher.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

/** Rings in the year 2286. */
const alarm = (n: number) => `{"at":${1e13 + n}}`;
/** The leader leaves it alone, although it has no actor. */
const HELD_ACTIVITY = { name: "reply", life: "a", startedAt: 0, heldUntil: 1e13 };
const RETENTION = { retention: { keepVersions: 1, keepAgeMs: null } };

let story: StateStory;
afterEach(() => expect(story.wrong).toEqual([]));

function start(config: Partial<NodeConfig> = {}, nodes = 2) {
  story = new StateStory(config, { nodes });
  const nodesFromLeader = story.leaderFirst();
  story.pass(100);
  return nodesFromLeader;
}

describe("the leader", () => {
  test("keeps each version of a state and its alarm for a minute after the next one, and all versions of other keys", () => {
    const [, node] = start();
    story.putAll(node, "games/1", "a");
    story.pass(2 * MINUTE_MS);
    story.putAll(node, "games/1", "b", "c");
    story.putAll(node, "__alarms/games/1", alarm(1), alarm(2));
    for (const key of ["game", "__alarms/other/1"]) story.putAll(node, key, "a", "b");
    story.pass(30_000);
    story.putAll(node, "games/1", "d");
    story.pass(29_000);
    expect(story.history("games/1")).toEqual(["a", "b", "c", "d"]);
    story.pass(TRIMMED_MS - 59_000);
    expect(story.history("games/1")).toEqual(["c", "d"]);
    story.pass(30_000);
    expect(
      ["games/1", "__alarms/games/1", "game", "__alarms/other/1"].map((key) => story.history(key)),
    ).toEqual([["d"], [alarm(2)], ["a", "b"], ["a", "b"]]);
    expect(story.warnings).toEqual([]);
  });

  test("trims the rows of activities and erases their tombstones, also in the next term, but only once it has seen one", () => {
    const [leader, node] = start();
    const id = "#0b5f1c9e-7a52-4c1e-9d3b-6f0a8e2d4c71";
    const [row, input] = [`__activities/games/1${id}`, `__inputs/games/1${id}`];
    const held = (value: string) => JSON.stringify({ ...HELD_ACTIVITY, error: value });
    const progress = () => story.rows.find(({ key }) => key === TRIM_PROGRESS_KEY)?.value;
    story.putAll(leader, "games/1", "a", "b");
    story.pass(TRIMMED_MS);
    expect(progress()).not.toMatch(/__activities|__inputs/);

    story.putAll(leader, row, held("a"), held("b"));
    story.putAll(leader, input, "1", "2");
    story.pass(1_000);
    story.failOver();
    story.pass(TRIMMED_MS);
    expect([story.history(row), story.history(input)]).toEqual([[held("b")], ["2"]]);
    story.value(node.core.log.writer.transact({ delete: [row, input] }));
    story.pass(63 * MINUTE_MS);
    expect(story.rows.filter(({ key }) => key.endsWith(id))).toEqual([]);
  });

  test("trims a state prefix although keepVersions and keepAge keep more", () => {
    const [leader] = start({ retention: { keepVersions: 5, keepAgeMs: 600_000 } }, 1);
    for (const key of ["games/1", "other"]) story.putAll(leader, key, "a", "b");
    story.pass(TRIMMED_MS);
    expect([story.history("games/1"), story.history("other")]).toEqual([["b"], ["a", "b"]]);
  });

  test("trims the earlier history of a confirmed prefix, and nothing after the prefix's removal", () => {
    const [leader] = start({ statePrefixes: [] }, 1);
    for (const value of ["a", "b"]) story.putGames(leader, 450, value);
    story.pass(2 * MINUTE_MS);
    const hidden = () => story.rows.filter(({ value }) => value === "a").length;
    expect(hidden()).toBe(450);
    story.value(leader.core.log.statePrefixes.add("games/", { trimHistory: true }));
    story.pass(5_000);
    expect(hidden()).toBe(0);
    story.putAll(leader, gameOf(0), "c");
    story.value(leader.core.log.statePrefixes.remove("games/"));
    story.pass(2 * MINUTE_MS);
    expect(story.history(gameOf(0))).toEqual(["b", "c"]);
  });

  test("of the next term continues at the stored position, without a sweep", () => {
    const [leader, node] = start();
    for (const value of ["a", "b"]) story.putGames(leader, 300, value);
    story.pass(TRIMMED_MS);
    story.putAll(leader, gameOf(0), "c");
    story.recordTrace();
    story.failOver();
    story.pass(59_000);
    expect([node.core.isLeader, story.history(gameOf(0))]).toEqual([true, ["b", "c"]]);
    story.pass(TRIMMED_MS - 59_000);
    expect(story.history(gameOf(0))).toEqual(["c"]);
    expect([story.count(/store keys$/), story.count(/store trim$/)]).toEqual([0, 1]);
  });

  test("deletes nothing early after the database's clock has jumped forward", () => {
    const [leader] = start({}, 1);
    story.pass(2 * MINUTE_MS);
    story.putAll(leader, "games/1", "a");
    story.pass(50_000);
    story.putAll(leader, "games/1", "b");
    story.jumpDatabaseClock(10 * MINUTE_MS);
    story.pass(55_000);
    expect(story.history("games/1")).toEqual(["a", "b"]);
  });

  test("trims nothing while a member cannot read the new prefix", () => {
    const configure = (address: string) => (address === "a:1" ? { sharding: undefined } : {});
    story = new StateStory({ statePrefixes: [] }, { nodes: 1, configure });
    const leader = story.settledLeader();
    story.cluster.add("a:1");
    story.settledLeader();
    story.cluster.storeFaults.lateMs = (at, what) =>
      at === "a:1" && what === "read a setting" ? 9_000 : 0;
    story.value(leader.core.log.statePrefixes.add("games/"));
    story.putAll(leader, "games/1", "a", "b");
    story.pass(2 * MINUTE_MS);
    expect([story.known, story.history("games/1")]).toEqual([
      ["games/", ""],
      ["a", "b"],
    ]);
    expect(story.warnings).toEqual([
      expect.stringContaining("has not confirmed the state prefixes"),
    ]);
    story.cluster.storeFaults.lateMs = () => 0;
    story.pass(40_000);
    expect([story.known, story.history("games/1")]).toEqual([["games/", "games/"], ["b"]]);
  });
});

describe("a list", () => {
  /** Reads the first page of each prefix. Returns a function that reads the second ones. */
  function beginLists(node: SimulatedNode, prefixes: readonly string[]) {
    const { reader } = node.core.log;
    const firsts = prefixes.map((prefix) => story.value(reader.list({ prefix, limit: 1 })));
    return () =>
      prefixes.map((prefix, i) => {
        const pageToken = (firsts[i] as ListPage).nextPageToken as string;
        const { value, error } = story.outcome(reader.list({ prefix, limit: 1, pageToken }));
        return error?.code ?? value?.entries.map(({ key, value }) => `${key}=${value}`).join();
      });
  }

  test("of states expires once its versions are trimmed, also after the prefix's removal, and other lists last", () => {
    const [leader, node] = start();
    const keys = ["games/1", "games/2", "other/1", "other/2"];
    for (const key of keys) story.putAll(leader, key, "a");
    const nextPages = beginLists(node, ["", "games/", "other/"]);
    const whole = ["games/2=a", "games/2=a", "other/2=a"];
    story.pass(3 * MINUTE_MS);
    for (const key of keys) story.putAll(leader, key, "b");
    story.pass(59_000);
    expect(nextPages()).toEqual(whole);
    story.pass(TRIMMED_MS - 59_000);
    expect(nextPages()).toEqual(["expired", "expired", "other/2=a"]);
    story.value(node.core.log.statePrefixes.remove("games/"));
    expect(nextPages()).toEqual(["expired", "expired", "other/2=a"]);

    // Control: without the check, the page would lack its key.
    const at = story.rows.find(({ key }) => key === "other/2")?.timestamp as number;
    const size = { count: 10, bytes: 1_000 };
    expect(story.value(story.log.newest("games/", at, "games/1", size)).entries).toEqual([]);
  });

  /** Lists 14 actors in pages of two. After each page all states change, and the snapshot expires. */
  function listBesideWrites() {
    const [leader, node] = start();
    const methods = { skip: method(() => {}) };
    const Game = actor({ prefix: "games/", initial: { round: 0 }, methods });
    let pages = 0;
    const list = (options: ListOptions = {}) => {
      pages++;
      return node.core.log.reader.list({ ...options, limit: 2 });
    };
    const cluster = { scan: (prefix: string, call?: CallOptions) => scan({ list }, prefix, call) };
    const actors = listActors(cluster, silentLogger, Game);
    const listed: string[] = [];
    for (let round = 0; round < 7; round++) {
      story.putGames(leader, 14, JSON.stringify({ round }));
      story.pass(TRIMMED_MS);
      for (const _ of [1, 2]) {
        const { id, state } = story.value(actors.next()).value;
        listed.push(`games/${id} ${state.round}`);
      }
    }
    expect(story.value(actors.next()).done).toBe(true);
    expect(listed).toEqual(Array.from({ length: 14 }, (_, i) => `${gameOf(i)} ${i >> 1}`));
    return pages;
  }

  test("of actors that outlasts its snapshots returns each actor once, and reads each page once", () => {
    expect(listBesideWrites()).toBe(7);
  });
});

describe("a watch", () => {
  test.each([
    ["", {}],
    [", also with keepVersions", RETENTION],
  ])(
    "of a state prefix outlasts the trimming of its snapshot, and is synced with the newest states%s",
    (_, config) => {
      const [leader, node] = start(config);
      story.putGames(leader, 1_100, "a");
      const paused = Promise.withResolvers<void>();
      const watcher = new PrefixWatcher(node, "games/", undefined, () => paused.promise);
      story.pass(1_000);
      story.putAll(leader, gameOf(1_050), "b", "c");
      story.delete(leader, gameOf(1_051));
      story.delete(leader, gameOf(0));
      story.pass(2 * MINUTE_MS);
      expect([watcher.entries.length, story.history(gameOf(1_050))]).toEqual([1_000, ["c"]]);
      paused.resolve();
      story.until("the watch is synced", 1_000, () => watcher.synced);
      const last = new Map(
        watcher.entries.map(({ key, value, deleted }) => [key, deleted ? null : value]),
      );
      expect([0, 1_049, 1_050, 1_051].map((i) => last.get(gameOf(i)))).toEqual([
        null,
        "a",
        "c",
        null,
      ]);
      expect(last.size).toBe(1_100);
    },
  );

  test("of one state goes on after a trimmed version, where that of another key fails", () => {
    const [leader, node] = start(RETENTION);
    const keys = ["games/1", "other"];
    for (const key of keys) story.putAll(leader, key, "a");
    const paused = Promise.withResolvers<void>();
    const late = keys.map((key) => new Watcher(node, "", key, () => paused.promise));
    story.pass(1_000);
    for (const key of keys) story.putAll(leader, key, "b", "c");
    story.pass(2 * MINUTE_MS);
    paused.resolve();
    const resumed = keys.map((key) => new Watcher(node, "a", key));
    story.pass(1_000);
    story.putAll(leader, "games/1", "d");
    story.pass(1_000);
    expect([...late, ...resumed].map(({ values, error }) => error?.code ?? values.join())).toEqual([
      "a,c,d",
      "expired",
      "c,d",
      "invalid_argument",
    ]);
  });
});
