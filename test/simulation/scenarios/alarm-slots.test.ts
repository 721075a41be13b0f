// The limits of concurrent alarms at one owner.
import { expect, setDefaultTimeout, test } from "bun:test";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { AlarmStory, HOUR_MS } from "./alarm-story.ts";
import { ALARM_TIMEOUT_MS, KEY, PREFIX, StepStory } from "./step-story.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

/** One node that runs one alarm at a time. */
class OneSlotStory extends StepStory {
  constructor() {
    super({ nodes: 1 });
    this.handlers.runner.maxConcurrentAlarms = () => 1;
  }

  /** Sets the alarms of further keys. */
  setAlarms(count: number, inMs = 0): string[] {
    const keys = Array.from({ length: count }, (_, i) => `${PREFIX}other/${i}`);
    this.value(Promise.all(keys.map((key) => this.start(`alarm:${inMs}`, {}, key))));
    return keys;
  }

  /** Takes the slot with an alarm that ends after `ms`. */
  block(ms: number): void {
    this.handlers.onAlarm = ({ key }) => key.endsWith("blocker") && this.sleep(ms);
    this.value(this.start("alarm:0", {}, `${PREFIX}blocker`));
    this.untilAttempts(1, 2_000);
  }
}

test("a handler keeps its slot past its timeout, and the waiting alarm is not charged", () => {
  const story = new OneSlotStory();
  story.block(3 * ALARM_TIMEOUT_MS);
  story.send("alarm:0");
  story.pass(3 * ALARM_TIMEOUT_MS - 500);
  expect([story.handlers.attempts, story.alarm]).toEqual([[1], { at: expect.any(Number) }]);
  expect(story.warnings.map(({ text }) => text)).toContainEqual(
    expect.stringContaining("maximum of alarm handlers"),
  );
  story.pass(2_000);
  expect([story.game?.rings, story.alarm]).toEqual([1, null]);
});

test("a message behind an alarm without a slot fails as not done, and other keys reply", () => {
  const story = new OneSlotStory();
  story.block(HOUR_MS);
  story.send("alarm:0");
  story.pass(10);
  expect(story.errorOf("cancel")).toMatchObject({
    code: "unavailable",
    message: expect.stringContaining("must run first"),
  });
  expect(story.outcome(story.start("move", {}, `${KEY}0`)).tookMs).toBeLessThan(100);
});

test("messages behind alarms without a slot do not take all of their sender's calls", () => {
  const story = new OneSlotStory();
  story.block(HOUR_MS);
  const keys = story.setAlarms(11);
  story.pass(100);
  for (const key of keys) for (let i = 0; i < 100; i++) story.start("", {}, key).catch(() => {});
  expect(story.outcome(story.start("move"))).toMatchObject({
    value: "1",
    tookMs: expect.closeTo(0, -3),
  });
});

test("an alarm for which a message waits passes the backlog", () => {
  const story = new OneSlotStory();
  story.handlers.onAlarm = () => story.sleep(200);
  story.setAlarms(20, 100);
  story.send("alarm:200");
  story.pass(300);
  expect(story.outcome(story.start("move cancel")).tookMs).toBeLessThan(800);
  expect(story.game).toEqual({ moves: 1, rings: 1 });
});

test("an alarm that awaits a message to a key with a due alarm does not wait for its own slot", () => {
  const story = new OneSlotStory();
  const [other] = story.setAlarms(1, 600) as [string];
  story.handlers.onAlarm = async ({ key }) => {
    if (key !== KEY) return;
    await new Promise<void>((resolve) => story.owner.machine.schedule(1_000, resolve));
    await story.start("move", {}, other);
  };
  story.send("alarm:0");
  story.pass(3_000);
  expect([story.handlers.attempts, story.game?.rings]).toEqual([[1, 1], 1]);
});

test("a prefix whose alarms all block leaves slots to the next, and both leave 32 handlers to messages", () => {
  const story = new AlarmStory({ nodes: 1 });
  story.handlerMs = () => HOUR_MS;
  for (const prefix of ["games/", "orders/"]) {
    story.setAlarms(story.keys(prefix, 200), 0);
    story.pass(4_000);
  }
  const byPrefix = Object.groupBy(story.rings, ({ key }) => key.split("/")[0] as string);
  expect([byPrefix.games?.length, byPrefix.orders?.length]).toEqual([192, 28]);
});
