// The order of a due alarm and a later message. The owner drops the leader's notices, so only a message can fire an alarm.
import { expect, setDefaultTimeout, spyOn, test } from "bun:test";
import { HedgerowError } from "../../../src/errors.ts";
import { RelayError } from "../../../src/messaging/relay-error.ts";
import { DueAlarms } from "../../../src/actors/alarms/attempts/due-alarms.ts";
import { ALARM_ROWS } from "../../../src/actors/alarms/stored-alarm.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { KEY, StepStory } from "./step-story.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

class OrderStory extends StepStory {
  /** For each call of `onMessage`, the number of attempts before it. */
  readonly attemptsBefore: number[] = [];

  constructor(alarmInMs = 0) {
    super({ nodes: 1 });
    this.steps.ring = async () => ({ kind: "deferred" });
    this.send(`alarm:${alarmInMs}`);
    this.pass(100);
    this.handlers.beforeMessage = () => this.attemptsBefore.push(this.handlers.attempts.length);
  }
}

test("a due alarm fires before later messages, which keep their order", () => {
  const story = new OrderStory();
  const replies = story.value(Promise.all([1, 2, 3].map(() => story.start("move cancel"))));
  expect([replies, story.attemptsBefore]).toEqual([
    ["1", "2", "3"],
    [1, 1, 1],
  ]);
  expect(story.game).toEqual({ moves: 3, rings: 1 });
});

test("negative control: a message that does not give way cancels the due alarm", () => {
  using _ = spyOn(DueAlarms.prototype, "runBefore").mockReturnValue(false);
  const story = new OrderStory();
  story.send("move cancel");
  expect(story.game).toEqual({ moves: 1, rings: 0 });
});

test("a message that arrived before the alarm's time stays ahead, although its turn comes later", () => {
  const story = new OrderStory(1_000);
  story.handlers.beforeMessage = () => story.sleep(2_000);
  story.value(Promise.all([story.start("move"), story.start("move cancel")]));
  expect(story.game).toEqual({ moves: 2, rings: 0 });
});

test("a message does not get the alarm's error, and the next one passes during the back-off", () => {
  const story = new OrderStory();
  story.handlers.onAlarm = () => Promise.reject(new Error("broken"));
  expect([story.send("move"), story.send("move"), story.attemptsBefore]).toEqual([
    "1",
    "2",
    [1, 1],
  ]);
});

test("a message gives way only once to an alarm that sets itself again at once", () => {
  const story = new OrderStory();
  story.handlers.onAlarm = (step) => step.setAlarm(0);
  expect([story.send("move"), story.attemptsBefore]).toEqual(["1", [1]]);
});

test("a sender that gives up neither cancels the alarm nor has an effect", () => {
  const story = new OrderStory();
  story.handlers.onAlarm = () => story.sleep(7_000);
  const { error } = story.outcome(story.start("move", { timeoutMs: 500 }));
  expect(error?.message).toContain("not started in time");
  expect([story.send("move"), story.game, story.alarm]).toEqual([
    "1",
    { moves: 1, rings: 1 },
    null,
  ]);
});

test("a message waits while the alarm's attempts reach no handler", () => {
  const story = new OrderStory();
  story.handlers.onAlarm = () => {
    if (story.handlers.attempts.length < 3)
      throw new RelayError(new HedgerowError("unavailable", "down"));
  };
  expect([story.send("move"), story.attemptsBefore]).toEqual(["1", [3]]);
});

test("a message waits for the second attempt if the first has no result", () => {
  const story = new OrderStory(60_000);
  story.put({ at: story.wallMs + 1_200, attempts: 1, unended: 1 }, ALARM_ROWS + KEY);
  story.send("move cancel");
  expect([story.handlers.attempts, story.game]).toEqual([[2], { moves: 1, rings: 1 }]);
});

test("a message passes a due alarm if the service has no handler for alarms", () => {
  const story = new OrderStory();
  story.handlers.runner.alarmTimeoutMs = () => null;
  expect([story.send("move"), story.attemptsBefore]).toEqual(["1", [0]]);
});

test("a message waits for a due alarm while the node awaits a process, which may have a handler for it", () => {
  const story = new OrderStory();
  const { runner } = story.handlers;
  const { alarmTimeoutMs } = runner;
  Object.assign(runner, { awaitsProcess: () => true, alarmTimeoutMs: () => null });
  const reply = story.start("move cancel");
  story.pass(500);
  Object.assign(runner, { awaitsProcess: () => false, alarmTimeoutMs });
  story.value(reply);
  expect([story.attemptsBefore, story.game]).toEqual([[1], { moves: 1, rings: 1 }]);
});
