// A promoted replica of PostgreSQL lacks the last writes.
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { LifetimeStory } from "./lifetime-kit.ts";
import { PrefixWatcher } from "./prefix-watcher.ts";
import { Watcher } from "./watcher.ts";
import { LEASE_MS } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

/** Runs `work`, and promotes a replica that lacks its writes. */
function loseWrites<T>(story: LifetimeStory, clockLagMs: number, work: () => T): T {
  const restore = story.cluster.database.snapshot();
  story.pass(1_000);
  const result = work();
  story.pass(100);
  story.jumpDatabaseClock(-clockLagMs);
  story.observer.promoted(restore(), story.now);
  story.cluster.postgres?.promote();
  return result;
}

describe.each([0, 30_000])("the replica's clock is %d ms behind", (clockLagMs) => {
  test("a key's watch that saw a lost version expires, and other watches go on", () => {
    const story = new LifetimeStory({}, { postgres: true });
    const [leader, follower] = story.leaderFirst();
    const keys = ["rewritten", "quiet", "new", "replaced", "kept"];
    const put = (key: string, value: string) =>
      story.put(leader, key, value, { noAppend: key === "replaced" });
    for (const key of keys) if (key !== "new") put(key, "old");
    const watchers = keys.map((key) => new Watcher(follower, "", key));
    loseWrites(story, clockLagMs, () => keys.slice(0, -1).map((key) => put(key, "lost")));
    for (const key of ["rewritten", "kept"]) put(key, "new");
    story.pass(3 * LEASE_MS);
    expect(watchers.map(({ error }) => error?.code)).toEqual([
      ...Array(4).fill("expired"),
      undefined,
    ]);
    expect(watchers.at(-1)?.values).toEqual(["old", "new"]);
    expect(story.warnings.filter((line) => line.includes("was promoted"))).toHaveLength(3);
  });

  test("if a key's only noAppend row is lost, a watch from its version expires, and a later one is refused", () => {
    const story = new LifetimeStory({}, { postgres: true });
    const [leader, follower] = story.leaderFirst();
    const [version, running] = loseWrites(story, clockLagMs, () => {
      const { version } = story.put(leader, "key", "lost", { noAppend: true });
      return [version, new Watcher(follower, version)] as const;
    });
    const resumed = new Watcher(leader, version);
    story.pass(3 * LEASE_MS);
    expect([running.error?.code, resumed.error?.code]).toEqual(["expired", "invalid_argument"]);
  });

  test("a mirror drops the lost values, and gets the new ones", () => {
    const story = new LifetimeStory({}, { postgres: true });
    const [leader, follower] = story.leaderFirst();
    story.put(leader, "p/a", "old");
    const mirror = story.value(follower.core.log.reader.mirror("p/"));
    loseWrites(story, clockLagMs, () =>
      ["p/a", "p/b"].map((key) => story.put(leader, key, "lost")),
    );
    story.put(leader, "p/c", "new");
    story.pass(3 * LEASE_MS);
    expect(["p/a", "p/b", "p/c"].map((key) => mirror.get(key)?.value)).toEqual([
      "old",
      undefined,
      "new",
    ]);
  });

  test("a minute later a new node refuses a lost cursor and page token, and continues the others", () => {
    const story = new LifetimeStory({}, { postgres: true });
    const [leader] = story.leaderFirst();
    const putAndList = (key: string) => {
      story.put(leader, key, "v");
      return story.value(leader.core.log.reader.list({ prefix: "p/", limit: 1 }));
    };
    const kept = putAndList("p/a");
    const lost = loseWrites(story, clockLagMs, () => putAndList("p/b"));
    const later = putAndList("p/c");
    story.pass(60_000);
    putAndList("p/d");
    const added = story.cluster.add("10.0.0.9:8080");
    story.pass(1_000);
    const watchers = [kept, lost, later].map(
      ({ cursor }) => new PrefixWatcher(added, "p/", cursor),
    );
    story.pass(1_000);
    expect(watchers.map(({ error, changes }) => error?.code ?? changes)).toEqual([
      ["p/c=v", "p/d=v"],
      "expired",
      ["p/d=v"],
    ]);
    const page = added.core.log.reader.list({ prefix: "p/", pageToken: lost.nextPageToken ?? "" });
    expect(story.outcome(page).error?.code).toBe("expired");
  });

  test("a promotion that loses nothing ends no watch", () => {
    const story = new LifetimeStory({}, { postgres: true });
    const [leader, follower] = story.leaderFirst();
    story.put(leader, "key", "old");
    const [ofKey, ofPrefix] = [new Watcher(follower, ""), new PrefixWatcher(follower, "k")];
    loseWrites(story, clockLagMs, () => {});
    story.put(leader, "key", "new");
    story.pass(3 * LEASE_MS);
    expect([ofKey.error, ofPrefix.error]).toEqual([null, null]);
    expect([ofKey.values, ofPrefix.changes]).toEqual([
      ["old", "new"],
      ["key=old", "key=new"],
    ]);
    expect(story.warnings.join()).not.toContain("lacks the last writes");
  });

  test("a key whose expiry was lost expires again", () => {
    const story = new LifetimeStory({}, { postgres: true });
    story.put(story.settledLeader(), "key", "v", { ttl: "2s" });
    loseWrites(story, clockLagMs, () => story.untilPurged(5_000));
    expect(story.history()).toEqual(["v"]);
    story.untilPurged(5 * LEASE_MS);
  });
});

test("if a node that never saw the former primary writes first, a lost cursor still expires", () => {
  const story = new LifetimeStory({}, { postgres: true, nodes: 1 });
  const { cluster } = story;
  const leader = story.settledLeader();
  story.put(leader, "p/a", "old");
  const lost = loseWrites(story, 30_000, () => story.put(leader, "p/a", "lost"));
  cluster.pause(leader);
  const added = cluster.add("10.0.0.9:8080");
  story.pass(1_000);
  expect(story.put(added, "p/b", "new").timestamp).toBeLessThan(lost.timestamp);
  cluster.resume(leader);
  story.pass(LEASE_MS);
  expect(story.put(added, "p/b", "newer").timestamp).toBeGreaterThan(lost.timestamp);
  const watcher = new PrefixWatcher(added, "p/", String(lost.timestamp));
  story.pass(1_000);
  expect(watcher.error?.code).toBe("expired");
});

test("a lost state prefix returns if a node declares it, and is otherwise forgotten", () => {
  const statePrefixes: string[] = [];
  const story = new LifetimeStory({ statePrefixes }, { postgres: true });
  const add = (...prefixes: string[]) =>
    story.value(story.settledLeader().core.log.statePrefixes.add(prefixes));
  add("kept/");
  statePrefixes.push("declared/");
  loseWrites(story, 0, () => add("declared/", "unused/"));
  story.pass(3 * LEASE_MS);
  for (const { core } of story.cluster.nodes)
    expect(core.log.statePrefixes.all()).toEqual(["declared/", "kept/"]);
});
