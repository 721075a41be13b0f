// Named alarms on simulated nodes: their attempts, their order, their rows, and what an operator sees.
import { expect, setDefaultTimeout, spyOn, test } from "bun:test";
import { StepRelay } from "../../../src/attach/step-relay.ts";
import { MAX_NAMES_LENGTH } from "../../../src/keys/watch/recent-commits.ts";
import { MAX_KEY_BYTES } from "../../../src/limits.ts";
import { NamedAlarmFinder } from "../../../src/actors/alarms/named-alarm-finder.ts";
import { ALARM_ROWS, type StoredAlarm } from "../../../src/actors/alarms/stored-alarm.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { HOUR_MS, NamesStory, ROW } from "./names-story.ts";
import { KEY, untilAborted } from "./step-story.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const ONE_NODE = { nodes: 1, leaseMs: 30_000 };
const ATTACHED = { nodes: 1, attach: () => true };

test("while one alarm fails, the key's other alarms fire on time, and each only once", () => {
  const story = new NamesStory();
  story.service.failing.add("charge");
  story.send("charge:0 renew:5000 plain:7000");
  expect(story.untilCount("renew", 1, 5_100)).toBeGreaterThan(4_900);
  expect(story.untilCount("plain", 1, 2_100)).toBeGreaterThan(1_900);
  story.pass(5_000);
  expect(["renew", "plain"].map((name) => story.service.count(name))).toEqual([1, 1]);
  expect(story.named).toEqual({
    charge: { at: expect.any(Number), attempts: 4, error: "charge is broken" },
  });
});

test("a step replaces, cancels and reads one name, and a delay of 0 ends its back-off", () => {
  const story = new NamesStory();
  story.send("charge:1000 renew:1000");
  story.send(`charge:${HOUR_MS}`);
  expect(story.send("time:charge")).toBe(`${story.named?.charge?.at}`);
  story.send("cancel:renew");
  story.pass(2_000);
  expect([story.service.count("charge"), story.send("time:renew")]).toEqual([0, "undefined"]);

  story.service.failing.add("charge");
  story.send("charge:0");
  story.untilCount("charge", 3, 6_000);
  story.send("charge:0");
  story.pass(1_000); // the third pause lasts at least 4 s
  expect([story.named?.charge?.attempts, story.service.count("charge")]).toEqual([4, 4]);
  story.send("cancel:charge");
  expect(story.named).toBeNull();
});

test("a step that sets an undeclared name fails, and stores nothing", () => {
  const story = new NamesStory();
  expect(story.errorOf("renew:5 chrage:5")).toMatchObject({
    code: "handler_failed",
    message: expect.stringContaining('"chrage"'),
  });
  expect([story.game, story.named]).toEqual([null, null]);
});

test("the declared attempts, pauses and timeout apply", () => {
  const story = new NamesStory(
    {
      charge: { attempts: 4, firstPauseMs: 10_000, longestPauseMs: 20_000 },
      slow: { attempts: 1, timeoutMs: 300 },
    },
    ONE_NODE,
  );
  story.service.failing.add("charge");
  story.service.onAlarm = (name) => name === "slow" && story.sleep(500);
  story.send("charge:0 slow:1000");
  story.untilCount("charge", 1, 200);
  const pauses = [2, 3, 4].map((count) => story.untilCount("charge", count, 21_000));
  expect(pauses[0]).toBeWithin(10_000, 15_200);
  for (const pause of pauses.slice(1)) expect(pause).toBeWithin(20_000, 20_200);
  story.pass(60_000);
  expect(story.named).toEqual({
    charge: { attempts: 4, error: "charge is broken" },
    slow: { attempts: 1, error: expect.stringContaining("within 300 ms") },
  });
  expect(story.counts).toMatchObject({ pending: 0, retrying: 0, failed: 2 });
});

test("an alarm is shown from its second failure, counts as failed after ten, goes on, and fires at once after a retry", () => {
  const story = new NamesStory(undefined, ONE_NODE);
  story.service.failing.add("charge").add("plain");
  story.send(`charge:0 plain:0 renew:${5 * HOUR_MS}`);
  story.pass(900);
  expect(story.list({ retrying: true }).alarms).toEqual([]);
  story.pass(900);
  const shown = { key: KEY, phase: "pending", retrying: true, attempts: 2 };
  expect(story.list({ retrying: true }).alarms).toMatchObject([
    { ...shown, name: "", error: "plain is broken" },
    { ...shown, name: "charge", error: "charge is broken" },
  ]);
  expect(story.counts).toMatchObject({ pending: 3, retrying: 2, failed: 0 });
  expect(story.retry()).toBe(2);
  story.until("the third attempts", 200, () => story.service.steps.length === 7);

  story.untilCount("charge", 12, HOUR_MS);
  story.pass(100);
  expect(story.service.count("plain")).toBeGreaterThan(10);
  expect(story.counts).toMatchObject({ pending: 1, retrying: 0, failed: 2 });
  expect(story.named?.charge?.at).toBeWithin(story.wallMs + 590_000, story.wallMs + 600_001);
  story.service.failing.clear();
  expect(story.retry()).toBe(2);
  story.pass(500);
  expect([story.alarm, Object.keys(story.named ?? {})]).toEqual([null, ["renew"]]);
});

test("a retry ends the pause after a first failure, and fires no alarm that has not failed", () => {
  const story = new NamesStory({ charge: { firstPauseMs: 600_000 }, renew: {} }, ONE_NODE);
  story.service.failing.add("charge");
  story.send(`charge:0 renew:${HOUR_MS}`);
  story.pass(2_000);
  story.service.failing.clear();
  expect(story.retry()).toBe(1);
  story.pass(500);
  expect(story.service.steps).toEqual(["message", "charge", "charge"]);
});

test("a row from which an operator has removed the last name has no alarm, and takes new ones", () => {
  const story = new NamesStory(undefined, ONE_NODE);
  story.send("charge:5000");
  story.put("{}", ROW);
  story.pass(6_000);
  expect([story.list({}).alarms, story.retry()]).toEqual([[], 0]);
  expect(story.counts).toMatchObject({ pending: 0, failed: 0 });
  story.send("renew:100");
  story.pass(1_000);
  expect([story.service.steps, story.named]).toEqual([["message", "message", "renew"], null]);
});

test("a retry of the alarm without a name waits for the step of a name that runs, and does not discard it", () => {
  const story = new NamesStory({ renew: {} });
  story.service.failing.add("plain");
  story.service.onAlarm = (name) => name === "renew" && story.sleep(500);
  story.send("plain:0");
  story.untilCount("plain", 4, 60_000);
  story.send("renew:200");
  story.untilCount("renew", 1, 1_000);
  expect(story.retry()).toBe(1);
  story.pass(2_000);
  expect([story.service.count("renew"), story.service.count("plain")]).toEqual([1, 5]);
});

test("a retry waits while another name of the key runs, and does not discard that step", () => {
  const story = new NamesStory({ charge: { attempts: 1 }, renew: {} });
  story.service.failing.add("charge");
  story.service.onAlarm = (name) => name === "renew" && story.sleep(3_000);
  story.send("charge:0 renew:200");
  story.untilCount("renew", 1, 1_000);
  expect(story.retry()).toBe(1);
  story.pass(10_000);
  expect([story.service.count("renew"), story.service.count("charge")]).toEqual([1, 2]);
});

test("a retry ends the pause after an attempt whose owner has crashed", () => {
  const story = new NamesStory(undefined, { nodes: 3 });
  story.service.onAlarm = (_, step) => untilAborted(step);
  story.put("{}");
  story.put(JSON.stringify({ charge: { at: story.wallMs, attempts: 7, error: "declined" } }), ROW);
  story.untilCount("charge", 1, 1_000);
  story.cluster.crash(story.owner);
  story.service.onAlarm = () => {};
  story.pass(20_000);
  expect(story.named).toMatchObject({ charge: { attempts: 8, unended: 1 } });
  expect([story.service.count("charge"), story.retry()]).toEqual([1, 1]);
  story.untilCount("charge", 2, 500);
});

/** A story in which the stored alarm "charge" of a service with this limit is due, and its handler never ends. */
function storyWithDueCharge(limit: number, stored: StoredAlarm): NamesStory {
  const story = new NamesStory(
    { charge: { attempts: limit, longestPauseMs: 1_000 } },
    { nodes: 4 },
  );
  story.service.onAlarm = () => new Promise(() => {});
  story.put("{}");
  story.put(JSON.stringify({ charge: { ...stored, at: story.wallMs } }), ROW);
  return story;
}

test.each([2, 10, 25])(
  "with %d attempts, the last one is retried if its owner crashes",
  (limit) => {
    const story = storyWithDueCharge(limit, { attempts: limit - 1, error: "declined" });
    story.untilCount("charge", 1, 1_000);
    story.cluster.crash(story.owner);
    story.service.onAlarm = () => {};
    story.untilCount("charge", 2, 10_000);
    story.pass(100);
    expect(story.named).toBeNull();
  },
);

test("three crashes in a row fail an alarm beyond its limit of attempts", () => {
  const story = storyWithDueCharge(10, { attempts: 9, error: "declined" });
  for (const count of [1, 2, 3]) {
    story.untilCount("charge", count, 10_000);
    story.cluster.crash(story.owner);
  }
  story.pass(10_000);
  expect(story.service.count("charge")).toBe(3);
  expect(story.named).toEqual({ charge: { attempts: 12, error: expect.any(String) } });
});

test("crashes beside other steps fail an alarm after ten runs of its last attempt", () => {
  const story = storyWithDueCharge(10, { attempts: 18, unended: 1 });
  story.untilCount("charge", 1, 1_000);
  story.cluster.crash(story.owner);
  story.pass(10_000);
  expect(story.service.count("charge")).toBe(1);
  expect(story.named).toEqual({ charge: { attempts: 19, error: expect.any(String) } });
});

test("a list merges both kinds of alarms by key, and a page has all alarms of its last key", () => {
  const story = new NamesStory();
  const messages = {
    "games/1": "renew:9000",
    "games/2": "plain:9000 charge:9000 renew:9000",
    "games/3": "plain:9000",
  };
  for (const [key, message] of Object.entries(messages)) story.value(story.start(message, {}, key));
  const first = story.list({ limit: 2 });
  const pages = [first, story.list({ limit: 2, after: first.next })];
  expect(pages.map(({ alarms }) => alarms.map(({ key, name }) => `${key} ${name}`))).toEqual([
    ["games/1 renew", "games/2 ", "games/2 charge", "games/2 renew"],
    ["games/3 "],
  ]);
});

test("each due alarm gets one attempt before a message, by time and then name, even if alarms set each other", () => {
  const story = new NamesStory({ a: {}, b: {}, c: {}, later: {} }, { nodes: 1 });
  story.steps.ring = async () => ({ kind: "deferred" }); // only a message fires alarms
  story.send(`b:20 c:10 plain:30 a:20 later:${HOUR_MS}`);
  story.pass(100);
  story.service.failing.add("a");
  story.service.onAlarm = (_, step) => step.setAlarm(0, "c");
  story.send("hello");
  expect(story.service.steps).toEqual(["message", "c", "a", "b", "plain", "message"]);
});

test("an attached process gets names and times, and its rollout changes the policy of a pending alarm", () => {
  const story = new NamesStory({}, ATTACHED);
  const first = story.attach({ charge: { longestPauseMs: 1_000 }, renew: {} });
  story.service.failing.add("charge");
  const seen: unknown[] = [];
  story.service.onAlarm = (_, step) =>
    seen.push([
      step.attempt,
      step.alarmTimeOf("charge"),
      step.alarmTimeOf("renew")?.getTime(),
      step.alarmTime?.getTime(),
    ]);
  story.send(`charge:0 renew:${HOUR_MS} plain:${2 * HOUR_MS}`);
  story.untilCount("charge", 2, 2_000);
  expect(seen).toEqual(
    [1, 2].map((attempt) => [attempt, null, story.named?.renew?.at, story.alarm?.at]),
  );
  story.pass(300);
  story.value(first.close());
  story.attach({ charge: { attempts: 3 }, renew: {} });
  story.pass(20_000);
  expect(story.named?.charge).toEqual({ attempts: 3, error: "charge is broken" });
});

test("a step that was loaded before its process's names were known begins again, behind their due alarms", () => {
  const story = new NamesStory({}, ATTACHED);
  story.attach({ charge: {} });
  story.send("charge:1000");
  story.steps.ring = async () => ({ kind: "deferred" });
  story.pass(11_000); // the cache expires
  const unknown = spyOn(StepRelay.prototype, "namedAlarms").mockReturnValue(undefined);
  const sent = story.start("cancel:charge");
  story.pass(100);
  unknown.mockRestore();
  story.value(sent);
  expect(story.service.steps).toEqual(["message", "charge", "message"]);
});

test("a name without a handler is kept and shown, blocks nothing, and fires once it has one", () => {
  const story = new NamesStory({}, ATTACHED);
  const first = story.attach({ charge: {}, renew: {} });
  story.send("charge:5000 renew:30000");
  story.value(first.close());
  const second = story.attach({ renew: {} });
  story.untilCount("renew", 1, 30_100);
  story.send("hello");
  expect(story.list().alarms).toMatchObject([
    {
      name: "charge",
      retrying: true,
      attempts: 0,
      error: expect.stringContaining("no alarm of this name"),
    },
  ]);
  expect(story.counts).toMatchObject({ retrying: 1, failed: 0 });
  story.value(second.close());
  story.attach({ charge: {} });
  story.untilCount("charge", 1, 60_000);
  story.pass(100);
  expect(story.named).toBeNull();
});

test("an old name whose handler sets the new name, as its error advises, keeps the work", () => {
  const story = new NamesStory({}, ATTACHED);
  const first = story.attach({ bill: {} });
  story.send("bill:5000");
  story.value(first.close());
  const second = story.attach({ charge: {} });
  story.until("the old name waits", 10_000, () => story.named?.bill?.error !== undefined);
  expect(story.named?.bill?.error).toContain("a handler that sets the new name");
  story.value(second.close());
  story.service.onAlarm = (name, step) => name === "bill" && step.setAlarm(0, "charge");
  story.attach({ bill: {}, charge: {} });
  story.pass(30_000);
  expect([story.service.steps, story.named]).toEqual([["message", "bill", "charge"], null]);
});

test("under a service without any name they wait as late alarms, and its deletion of the key drops them", () => {
  const story = new NamesStory({});
  story.put("{}");
  story.put(JSON.stringify({ charge: { at: story.wallMs } }), ROW);
  story.pass(12_000);
  expect(story.counts).toMatchObject({
    late: 1,
    lateCauses: [{ error: expect.stringContaining("declares no named alarms") }],
  });
  story.send("delete");
  expect([story.named, story.service.steps]).toEqual([null, ["message"]]);
});

test("a step and a direct deletion drop the names with the state, and no row is left after the trimming", () => {
  const story = new NamesStory(undefined, ONE_NODE);
  story.send("charge:1000");
  story.send("delete");
  expect(story.named).toBeNull();
  story.send("charge:1000");
  story.send("renew:1000");
  story.value(story.client.core.log.writer.remove("delete", KEY, {}));
  story.put("{}");
  story.pass(90_000);
  expect([story.service.count("charge"), story.named, story.versions(ROW)]).toEqual([0, null, 1]);
  story.pass(HOUR_MS + 120_000);
  expect(story.versions(ROW)).toBe(0);
});

test("the sweep drops names whose state an older leader has deleted, and a load does so before any fires", () => {
  const story = new NamesStory(undefined, ONE_NODE);
  story.put(JSON.stringify({ charge: { at: story.wallMs + HOUR_MS } }), ROW);
  story.put(JSON.stringify({ charge: { at: story.wallMs } }), `${ROW}0`);
  story.pass(1_000);
  expect([story.service.steps, story.list().alarms.length]).toEqual([[], 1]);
  story.pass(660_000);
  expect(story.named).toBeNull();
});

test("a prefix without names costs an idle leader no query, and a deletion no tombstone", () => {
  const idleQueries = () => {
    const story = new NamesStory({}, ONE_NODE);
    story.send("plain:1");
    story.value(story.client.core.log.writer.remove("delete", KEY, {}));
    story.pass(300_000);
    story.recordTrace();
    story.pass(1_200_000);
    const count = (call: string) => story.count(new RegExp(`store ${call}(?!.* answer$)`));
    return { story, pages: count("newest"), polls: count("changes") };
  };
  const { story, pages, polls } = idleQueries();
  expect([story.versions(ALARM_ROWS + KEY), story.versions(ROW)]).toEqual([1, 0]);
  using _ = spyOn(NamedAlarmFinder.prototype, "find").mockReturnValue(new Promise(() => {}));
  const withoutFinder = idleQueries();
  expect([pages, withoutFinder.pages]).toEqual([40, 40]);
  // The pauses between polls are random. A second watch would double them.
  expect(polls).toBeWithin(withoutFinder.polls - 2, withoutFinder.polls + 3);
});

test.each([
  ["the leader's commit", 100, (story: NamesStory, value: string) => story.put(value, ROW)],
  [
    "a follower's own commit",
    200,
    (story: NamesStory, value: string) =>
      story.value(story.follower().core.log.put(ROW, value, { directWrite: true })),
  ],
  [
    "a follower's own commit with too many keys for its report to name",
    200,
    (story: NamesStory, value: string) => {
      const { log } = story.follower().core;
      const others = Array.from({ length: MAX_NAMES_LENGTH / MAX_KEY_BYTES }, (_, i) =>
        `${i}`.padEnd(MAX_KEY_BYTES, "."),
      );
      story.value(
        Promise.all([ROW, ...others].map((key) => log.put(key, value, { directWrite: true }))),
      );
    },
  ],
  [
    "another program",
    31_000,
    (story: NamesStory, value: string) =>
      story.cluster.database.insertLogRow(ROW, "id", value, "elsewhere:1"),
  ],
])("the first named alarm of a prefix is found after %s", (_, withinMs, write) => {
  const story = new NamesStory();
  story.put("{}");
  write(story, JSON.stringify({ charge: { at: story.wallMs } }));
  story.untilCount("charge", 1, withinMs);
});

test("a leader whose service declares no names finds the first one of another program within 5 minutes", () => {
  const story = new NamesStory({}, ONE_NODE);
  story.put("{}");
  const value = JSON.stringify({ charge: { at: story.wallMs + HOUR_MS } });
  story.cluster.database.insertLogRow(ROW, "id", value, "elsewhere:1");
  story.pass(300_000);
  expect(story.counts).toMatchObject({ pending: 1 });
});

test("a new leader finds the stored names", () => {
  const story = new NamesStory(undefined, { nodes: 3 });
  story.send("charge:3000");
  story.cluster.crash(story.settledLeader());
  story.untilCount("charge", 1, 8_000);
});
