// The leader's metrics of schedules, which must not depend on a living worker.
import { expect, setDefaultTimeout, test } from "bun:test";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { MINUTE_MS, ScheduleStory, untilAborted } from "./schedule-story.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

/** A gauge of the schedule at the second of two scrapes. */
async function gauge(story: ScheduleStory, name: string): Promise<unknown> {
  const { core } = story.settledLeader();
  story.pass(10_000);
  await core.metrics();
  story.pass(1_000);
  const family = (await core.metrics()).find((each) => each.name === `hedgerow_schedule_${name}`);
  return family?.samples[0]?.value;
}

test("after the only worker of a failing job has died, the leader reports the failure and the overdue time", async () => {
  const story = new ScheduleStory();
  const [, worker] = story.leaderFirst();
  story.declare({ job: () => Promise.reject(new Error("no paper")) }, [worker]);
  story.untilCalls(1);
  expect(await gauge(story, "overdue_seconds")).toBe(0);
  story.cluster.crash(worker);
  story.pass(3 * MINUTE_MS);
  expect(await gauge(story, "last_failure_timestamp_seconds")).toBeGreaterThan(0);
  expect(await gauge(story, "overdue_seconds")).toBeWithin(120, 180);
});

test("a run that hangs over its next times overruns, and is overdue when its only worker dies", async () => {
  const story = new ScheduleStory();
  const [, worker] = story.leaderFirst();
  story.declare({ job: untilAborted }, [worker]);
  story.untilCalls(1);
  expect(await gauge(story, "overrun_seconds")).toBe(0);
  story.pass(3 * MINUTE_MS);
  expect(await gauge(story, "overrun_seconds")).toBeWithin(120, 180);
  expect(await gauge(story, "overdue_seconds")).toBe(0);
  story.cluster.crash(worker);
  story.pass(MINUTE_MS);
  expect(await gauge(story, "overdue_seconds")).toBeWithin(50, 90);
});

test("a paused schedule is neither overdue nor counts as skipped, also without a worker", async () => {
  const story = new ScheduleStory();
  const end = story.declare();
  const { admin } = story.anyNode.core.schedules;
  story.value(admin.pause("job"));
  story.pass(MINUTE_MS);
  end();
  story.pass(3 * MINUTE_MS);
  expect(story.history()).toEqual(["22:14 #0 skipped"]);
  expect(await gauge(story, "paused")).toBe(1);
  expect(await gauge(story, "overdue_seconds")).toBe(0);
  expect(await gauge(story, "last_skip_timestamp_seconds")).toBe(0);
  story.value(admin.resume("job"));
  expect(await gauge(story, "paused")).toBe(0);
  expect(await gauge(story, "overdue_seconds")).toBeLessThan(15);
  story.pass(3 * MINUTE_MS);
  expect(await gauge(story, "overdue_seconds")).toBeGreaterThan(120);
});
