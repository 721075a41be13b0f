// The trimming under state prefixes over hours, and under load.
import { afterEach, expect, setDefaultTimeout, test } from "bun:test";
import { FAST_PROFILE } from "../../../../src/members/timing.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../../timeout.ts";
import { HOUR_MS, MINUTE_MS, statsOf } from "../lifetime-kit.ts";
import { PrefixWatcher } from "../prefix-watcher.ts";
import { gameOf, StateStory, TRIMMED_MS } from "../state-history-kit.ts";
import { Watcher } from "../watcher.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

let story: StateStory;
afterEach(() => expect(story.wrong).toEqual([]));

const usersKeys = () =>
  story.rows.map(({ key }) => key).filter((key) => !key.startsWith("__hedge"));

test("deleted states and rung alarms vanish after an hour, also across a restart, and an older cursor expires", () => {
  story = new StateStory({}, { nodes: 1 });
  const node = story.settledLeader();
  story.putGames(node, 450, "{}");
  const { timestamp } = story.put(node, `__alarms/${gameOf(0)}`, '{"error":"failed"}');
  story.put(node, "other", "v");
  story.value(node.core.log.writer.removePrefix("delete", "games/"));
  for (const key of [`__alarms/${gameOf(0)}`, "other"]) story.delete(node, key);
  story.pass(30 * MINUTE_MS);
  story.putAll(node, gameOf(1), "again");
  story.cluster.crash(node);
  story.cluster.restart(node);
  story.pass(29 * MINUTE_MS);
  expect([story.marked("deleted"), story.floor]).toEqual([900, 0]);
  story.pass(3 * MINUTE_MS);
  expect(usersKeys()).toEqual(["other", "other", gameOf(1)]);
  const watcher = new PrefixWatcher(node, "games/", String(timestamp));
  story.pass(100);
  expect(watcher.error?.code).toBe("expired");
});

test("a new leader of an idle cluster lists, trims and writes nothing, with one state and with 3,000", () => {
  const counts = [1, 3_000].map((states) => {
    story = new StateStory({}, { nodes: 1 });
    const node = story.settledLeader();
    for (const value of ["a", "b"]) story.putGames(node, states, value);
    story.pass(2 * MINUTE_MS);
    expect(usersKeys()).toHaveLength(states);
    story.recordTrace();
    story.cluster.crash(node);
    story.cluster.restart(node);
    story.pass(25 * MINUTE_MS);
    const count = story.count(/store (keys|trim|commit)$/);
    const { length } = story.cluster.database.logRows();
    const end = story.value(story.log.end());
    story.pass(25 * MINUTE_MS);
    expect([story.value(story.log.end()), story.cluster.database.logRows().length]).toEqual([
      end,
      length,
    ]);
    return count;
  });
  expect(counts).toEqual([0, 0]);
});

test("viewers that have been idle for hours get the next move, also of a game that did not exist", () => {
  // With this interval each of their reads is late.
  const gossip = { ...FAST_PROFILE, syncIntervalMs: 10 * MINUTE_MS };
  story = new StateStory({ gossip }, { nodes: 1 });
  const node = story.settledLeader();
  const keys = ["games/open", "games/new", "games/over"];
  const viewers = keys.map((key) => new Watcher(node, undefined, key));
  story.pass(100);
  for (const key of ["games/open", "games/over"]) story.putAll(node, key, "a", "b");
  story.delete(node, "games/over");
  story.pass(2 * HOUR_MS);
  expect(usersKeys()).toEqual(["games/open"]);
  viewers.push(new Watcher(node, "b", "games/open"));
  for (const key of keys) story.putAll(node, key, "c");
  story.pass(1_000);
  expect(viewers.map(({ values, error }) => error?.code ?? values.join())).toEqual([
    "a,b,c",
    "c",
    "a,b,,c",
    "c",
  ]);
});

test("a commit that bypasses the leader is trimmed within ten minutes more", () => {
  story = new StateStory({}, { nodes: 1 });
  story.putAll(story.settledLeader(), "games/1", "a");
  story.pass(2 * MINUTE_MS);
  story.cluster.database.insertLogRow("games/1", "b", "b", "x:1");
  story.pass(10 * MINUTE_MS + TRIMMED_MS);
  expect(story.history("games/1")).toEqual(["b"]);
});

test("trimming that falls behind warns, shows its backlog, and catches up", () => {
  story = new StateStory({}, { nodes: 1 });
  const node = story.settledLeader();
  story.cluster.storeFaults.lateMs = (_, what) => (what === "trim" ? 8_000 : 0);
  for (const value of ["a", "b"]) story.putGames(node, 1_500, value);
  story.pass(2.5 * MINUTE_MS);
  expect(story.warnings).toEqual([
    expect.stringContaining("cannot trim the history of states in time"),
  ]);
  expect(statsOf(node).backlogSeconds.cleaning).toBeGreaterThan(60);
  story.pass(4 * MINUTE_MS);
  expect([usersKeys().length, statsOf(node).backlogSeconds.cleaning]).toEqual([1_500, 0]);
});
