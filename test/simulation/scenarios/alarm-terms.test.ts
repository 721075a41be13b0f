import { expect, setDefaultTimeout, test } from "bun:test";
import { HedgerowError } from "../../../src/errors.ts";
import { ClaimService } from "../../../src/gen/hedgerow/v1/claims_pb.ts";
import { FAST_PROFILE } from "../../../src/members/timing.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { changedStore } from "../world/changed-store.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { AlarmStory, HOUR_MS } from "./alarm-story.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

/** The samples of `hedgerow_alarms`, as in "games/ late 0". */
function gauge(story: AlarmStory, node: SimulatedNode): string[] {
  const [family] = story.alarmsOf(node).metrics();
  return (family?.samples ?? []).map(
    ({ labels, value }) => `${labels.prefix} ${labels.phase} ${value}`,
  );
}

/** A store that counts the pages of alarms that the nodes read. */
function countingStore() {
  const reads = { pages: 0 };
  const store = changedStore({
    log: (log) => ({
      newest(prefix, ...rest) {
        if (prefix.startsWith("__alarms/")) reads.pages++;
        return log.newest(prefix, ...rest);
      },
    }),
  });
  return { reads, store };
}

test("only the leader has the gauge, with all phases of each prefix, and the next leader takes it over", () => {
  const story = new AlarmStory();
  const former = story.leader;
  story.setAlarms(["games/1", "games/2"], HOUR_MS);
  story.value(former.core.log.put("__alarms/games/2", "no JSON"));
  story.pass(100);
  const games = ["games/ pending 1", "games/ retrying 0", "games/ late 0", "games/ failed 1"];
  const samples = [
    ...games,
    "orders/ pending 0",
    "orders/ retrying 0",
    "orders/ late 0",
    "orders/ failed 0",
  ];
  expect([gauge(story, former), gauge(story, story.follower())]).toEqual([samples, []]);

  story.value(former.core.handover.stepDown({}));
  story.pass(1_000);
  expect([gauge(story, former), gauge(story, story.leader)]).toEqual([[], samples]);
  expect(former.core.log.stats.watching).toBe(0);
});

test("a leader that replaces its token does not read the alarms again", () => {
  const { reads, store } = countingStore();
  const story = new AlarmStory({ store });
  const { leader } = story;
  const at = story.setAlarms(["games/1"], 1_000);
  reads.pages = 0;
  for (let terms = 0; terms < 20; terms++) {
    const { lease } = leader.core.election ?? {};
    const token = Number(leader.core.token);
    story.value(lease?.replaceToken(token, "a test") as Promise<void>);
    story.pass(100);
    expect(Number(leader.core.token)).toBeGreaterThan(token);
  }
  expect([story.leader, reads.pages]).toEqual([leader, 0]);
  expect((story.rings[0]?.at as number) - at).toBeWithin(0, 50);
});

test("a former leader that finds no other stops its work, and a stopped node leaves no timer", () => {
  const story = new AlarmStory({ nodes: 1 });
  const { leader, cluster } = story;
  story.setAlarms(["games/1"], 20_000);
  cluster.storeFaults.down = true;
  story.pass(30_000);
  expect(leader.core.log.stats.watching).toBe(0);
  cluster.storeFaults.down = false;
  story.untilRung(["games/1"], 20_000);

  story.setAlarms(["games/2"], HOUR_MS);
  story.value(leader.core.stop());
  story.pass(10_000);
  const { events } = cluster.scheduler;
  story.pass(2 * HOUR_MS);
  expect(cluster.scheduler.events).toBe(events);
});

test("a prefix that is added during a term rings its stored alarms, and a removed one rings none", () => {
  const story = new AlarmStory();
  const { statePrefixes } = story.follower().core.log;
  story.setAlarms(["rooms/1"], 0);
  story.setAlarms(["games/1"], 2_000);
  story.value(statePrefixes.remove("games/"));
  story.pass(5_000);
  expect([story.rings, gauge(story, story.leader).length]).toEqual([[], 4]);

  story.value(statePrefixes.add(["games/", "rooms/"], { trimHistory: true }));
  story.untilRung(["games/1", "rooms/1"], 100);
  expect(gauge(story, story.leader).length).toBe(12);
});

test("an alarm of a follower's own commit rings at once", () => {
  const story = new AlarmStory();
  story.setAlarms(["games/1"], 0, story.follower(), true);
  story.untilRung(["games/1"], 100);
});

test("an alarm whose commit the leader never hears of rings after the watch's next poll", () => {
  const story = new AlarmStory();
  story.replaceRoute(story.leader, ClaimService.method.reportCommits, async () => ({}));
  story.setAlarms(["games/1"], 0, story.follower(), true);
  story.insert("games/2", { at: story.wallMs });
  story.untilRung(["games/1", "games/2"], FAST_PROFILE.syncIntervalMs + 100);
});

test("an alarm that was replaced unnoticed rings at its new time", () => {
  const gossip = { ...FAST_PROFILE, syncIntervalMs: 30_000 };
  const story = new AlarmStory({ configure: () => ({ gossip }) });
  story.setAlarms(["games/1"], 1_000);
  story.pass(100);
  const at = story.wallMs + 3_000;
  story.insert("games/1", { at });
  story.untilRung(["games/1"], 4_000);
  expect(story.wallMs - at).toBeWithin(0, 50);
});

test("after a lasting error of its watch the leader warns, and reads all alarms again", () => {
  let isBroken = false;
  const store = changedStore({
    log: (log) => ({
      async changes(prefix, ...rest) {
        if (isBroken && prefix === "__alarms/games/")
          throw new HedgerowError("store_failed", "broken");
        return await log.changes(prefix, ...rest);
      },
    }),
  });
  const story = new AlarmStory({ store });
  story.setAlarms(["games/1"], HOUR_MS);
  isBroken = true;
  story.setAlarms(["games/2"], 5_000);
  story.pass(100);
  expect(story.warningsOf("cannot read alarms")).toMatchObject([{ prefix: "games/" }]);
  expect(story.counts().partial).toBe(true);
  isBroken = false;
  story.untilRung(["games/2"], 5_000);
  story.pass(100);
  expect(story.counts()).toEqual({ pending: 1, late: 0, failed: 0, partial: false });
});

test("a cluster without state prefixes reads no alarms, even for the operator's calls", () => {
  const { reads, store } = countingStore();
  const story = new AlarmStory({ store, configure: () => ({ statePrefixes: [] }) });
  const alarms = story.alarmsOf(story.follower());
  const range = { prefix: "", after: "" };
  expect(story.value(alarms.count({}))).toEqual({ prefixes: [], partial: false });
  expect(story.value(alarms.admin.retry(range, {}))).toEqual({ retried: 0, next: "" });
  story.pass(60_000);
  expect([reads.pages, story.leader.core.log.stats.watching]).toEqual([0, 0]);
});
