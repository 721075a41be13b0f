// The attempts of an alarm at its owner. The leader's notices cause them, unless a test calls `ring`.
import { expect, setDefaultTimeout, spyOn, test } from "bun:test";
import { HedgerowError, Rejected } from "../../../src/errors.ts";
import { RelayError } from "../../../src/messaging/relay-error.ts";
import type { KeySteps } from "../../../src/actors/steps/key-steps.ts";
import { ALARM_ROWS, healthOf } from "../../../src/actors/alarms/stored-alarm.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { ALARM_TIMEOUT_MS, KEY, StepStory, untilAborted } from "./step-story.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const FORCE = { force: true };

function fail(): never {
  throw new Error("broken");
}

test("an alarm is not due before its time by the owner's clock, and then rings once", () => {
  const story = new StepStory();
  expect(story.value(story.steps.ring(KEY, 0))).toEqual({ kind: "no_alarm" });
  story.send("alarm:2000");
  story.cluster.jump(story.owner.machine, -3_000);
  story.pass(4_000);
  expect(story.value(story.steps.ring(KEY, 0))).toEqual({
    kind: "not_due",
    dueInMs: expect.closeTo(1_000, -2),
  });
  expect(story.handlers.attempts).toEqual([]);
  story.pass(5_000);
  expect([story.handlers.attempts, story.game, story.alarm]).toEqual([
    [1],
    { moves: 0, rings: 1 },
    null,
  ]);
});

test("a node that does not own the key throws moved", () => {
  const story = new StepStory();
  story.send("alarm:60000");
  const steps = story.client.core.keySteps as KeySteps;
  expect(story.outcome(steps.ring(KEY, 0, FORCE)).error?.code).toBe("moved");
});

test("a newer timestamp makes the owner load the alarm again", () => {
  const story = new StepStory();
  story.send("alarm:60000");
  const row = JSON.stringify({ at: story.wallMs + 30_000 });
  const { timestamp } = story.value(story.client.core.log.put(ALARM_ROWS + KEY, row));
  const results = [0, timestamp].map((known) => story.value(story.steps.ring(KEY, known)));
  expect(results).toMatchObject([
    { dueInMs: expect.closeTo(60_000, -3) },
    { dueInMs: expect.closeTo(30_000, -3) },
  ]);
});

test("an attempt is stored before it runs, a second notice joins it, and a message waits for it", () => {
  const story = new StepStory();
  story.handlers.onAlarm = () => story.sleep(3_000);
  story.send("alarm:0");
  story.untilAttempts(1, 2_000);
  expect(story.alarm).toMatchObject({ attempts: 1, unended: 1 });
  const joined = story.steps.ring(KEY, Number.MAX_SAFE_INTEGER);
  story.send("move");
  expect(story.value(joined)).toEqual({ kind: "ran" });
  expect([story.handlers.attempts, story.game, story.alarm]).toEqual([
    [1],
    { moves: 1, rings: 1 },
    null,
  ]);
});

test("an alarm that sets the next one begins again with its first attempt", () => {
  const story = new StepStory();
  story.handlers.onAlarm = (step) => (step.attempt === 1 ? fail() : step.setAlarm(60_000));
  story.send("alarm:0");
  story.pass(4_000);
  expect(story.handlers.attempts).toEqual([1, 2]);
  expect([story.game?.rings, story.alarm]).toEqual([1, { at: expect.any(Number) }]);
});

test("the pauses of a failing alarm double, ten attempts show it as failed, and a later setAlarm replaces it", () => {
  const story = new StepStory({ nodes: 1 });
  story.handlers.onAlarm = fail;
  story.send("alarm:0");
  story.untilAttempts(1, 2_000);
  for (let attempts = 1; attempts < 10; attempts++) {
    story.pass(50);
    const { at = 0, ...rest } = story.alarm ?? {};
    const pauseMs = 1_000 * 2 ** (attempts - 1);
    expect(rest).toEqual({ attempts, error: "broken" });
    expect(at - story.wallMs).toBeWithin(pauseMs - 100, 1.5 * pauseMs);
    story.cluster.jump(story.owner.machine, at - story.wallMs + 1);
    expect(story.value(story.steps.ring(KEY, 0))).toEqual({ kind: "failed", error: "broken" });
  }
  expect(story.alarm).toEqual({ at: expect.any(Number), attempts: 10, error: "broken" });
  expect(healthOf(story.alarm ?? {})).toBe("failed");
  expect(story.warnings.filter(({ fields }) => fields?.error === "broken")).toEqual([
    { text: "an alarm's attempt has failed", fields: { key: KEY, attempts: 1, error: "broken" } },
    {
      text: expect.stringContaining("an alarm has failed"),
      fields: { key: KEY, attempts: 10, error: "broken" },
    },
  ]);
  expect([story.send("move"), story.alarm?.attempts]).toEqual(["1", 10]);
  story.send("alarm:60000");
  expect([story.game?.rings, story.alarm]).toEqual([0, { at: expect.any(Number) }]);
});

test("an alarm whose provider is down for two hours is retried every ten minutes, and then succeeds", () => {
  const story = new StepStory({ nodes: 1 });
  const upAt = story.wallMs + 7_200_000;
  story.handlers.onAlarm = () => story.wallMs >= upAt || fail();
  story.send("alarm:0");
  story.pass(500);
  while (story.alarm !== null) {
    const pauseMs = (story.alarm.at ?? Infinity) - story.wallMs;
    expect(pauseMs).toBeLessThanOrEqual(600_001);
    story.cluster.jump(story.owner.machine, pauseMs + 1);
    story.value(story.steps.ring(KEY, 0));
  }
  expect(story.handlers.attempts.length).toBeGreaterThan(19);
  expect(story.game?.rings).toBe(1);
});

test("an alarm that has stopped gets no further attempt", () => {
  const story = new StepStory();
  story.put("{}");
  story.put({ attempts: 10, error: "broken" }, ALARM_ROWS + KEY);
  expect(story.value(story.steps.ring(KEY, 0, FORCE))).toEqual({ kind: "no_alarm" });
});

test("an alarm that keeps killing its node beside other steps stops after 19 crashes in a row, however often it has failed before", () => {
  const story = new StepStory({ nodes: 1 });
  const node = story.owner;
  story.handlers.onAlarm = () => new Promise(() => {});
  story.put("{}");
  story.put({ at: story.wallMs, attempts: 30, error: "broken" }, ALARM_ROWS + KEY);
  for (let crashes = 0; story.alarm?.at !== undefined && crashes < 25; crashes++) {
    story.untilAttempts(crashes + 1, 20_000);
    story.value(story.start("move", {}, `${KEY}0`));
    story.cluster.crash(node);
    story.cluster.jump(node.machine, 600_000);
    story.pass(10_000);
    story.cluster.restart(node);
    story.pass(10_000);
  }
  expect(story.alarm).toEqual({ attempts: 49, error: expect.stringContaining("without a result") });
});

test("a rejection fails an alarm's attempt, and a forced attempt leaves the alarm its time", () => {
  const story = new StepStory();
  story.handlers.onAlarm = () => Promise.reject(new Rejected("no", "never"));
  story.send("alarm:60000");
  const at = story.alarm?.at as number;
  expect(story.value(story.steps.ring(KEY, 0, FORCE))).toEqual({
    kind: "failed",
    error: "no: never",
  });
  expect(story.alarm).toEqual({ at, attempts: 1, error: "no: never" });
});

test("a message between two attempts may cancel the alarm", () => {
  const story = new StepStory();
  story.handlers.onAlarm = fail;
  story.send("alarm:0");
  story.untilAttempts(1, 2_000);
  story.send("cancel");
  story.pass(5_000);
  expect([story.handlers.attempts, story.alarm]).toEqual([[1], null]);
});

test("an attempt fails at its timeout, while its handler keeps the key's turn and changes nothing", () => {
  const story = new StepStory();
  let signal: AbortSignal | undefined;
  story.handlers.onAlarm = (step) => {
    ({ signal } = step);
    return story.sleep(ALARM_TIMEOUT_MS + 3_000);
  };
  story.send("alarm:60000");
  const { value, tookMs } = story.outcome(story.steps.ring(KEY, 0, FORCE));
  expect(value).toEqual({ kind: "failed", error: expect.stringContaining("within 8000 ms") });
  expect([tookMs, signal?.aborted]).toEqual([expect.closeTo(ALARM_TIMEOUT_MS, -2), true]);
  expect(story.outcome(story.start("move")).tookMs).toBeCloseTo(3_000, -2);
  expect(story.game).toEqual({ moves: 1, rings: 0 });
});

test("while a handler hangs, its alarm has no next attempt, and the error and the leader say so", () => {
  const story = new StepStory();
  const { promise, resolve } = Promise.withResolvers<void>();
  story.handlers.onAlarm = () => promise;
  story.send("alarm:0");
  story.pass(ALARM_TIMEOUT_MS + 15_000);
  expect(story.alarm).toMatchObject({
    attempts: 1,
    error: expect.stringContaining("its key waits"),
  });
  const late = story.warnings.filter(({ text }) => text.startsWith("alarms are late"));
  expect(late).toMatchObject([{ text: expect.stringContaining("has not ended: end it") }]);
  resolve();
  story.untilAttempts(2, 2_000);
});

test("an alarm that kills its owner three times has failed", () => {
  const story = new StepStory({ nodes: 4 });
  story.handlers.onAlarm = () => new Promise(() => {});
  story.send("alarm:0");
  for (const attempt of [1, 2, 3]) {
    story.untilAttempts(attempt, 20_000);
    story.cluster.crash(story.owner);
  }
  story.pass(20_000);
  expect(story.handlers.attempts).toEqual([1, 2, 3]);
  expect(story.alarm).toEqual({ attempts: 3, error: expect.stringContaining("without a result") });
});

test.each([9, 17])(
  "after %d attempts, one whose owner crashes is retried within 10 minutes",
  (attempts) => {
    const story = new StepStory({ nodes: 4 });
    story.handlers.onAlarm = () => new Promise(() => {});
    story.put("{}");
    const before = { at: story.wallMs, attempts, ...(attempts > 9 && { unended: 1 }) };
    story.put(JSON.stringify(before), ALARM_ROWS + KEY);
    story.untilAttempts(1, 2_000);
    story.cluster.crash(story.owner);
    story.handlers.onAlarm = () => {};
    story.pass(10_000);
    expect((story.alarm?.at ?? 0) - story.wallMs).toBeWithin(0, 600_000);
    expect(story.value(story.steps.ring(KEY, 0, FORCE))).toEqual({ kind: "ran" });
    expect([story.handlers.attempts, story.alarm]).toEqual([[attempts + 1, attempts + 2], null]);
  },
);

test("an alarm that kills its node fails alone, although other alarms are due with it each time", () => {
  const story = new StepStory({ nodes: 1 });
  const node = story.owner;
  const others = Array.from({ length: 10 }, (_, i) => `${KEY}${i}`);
  let isKilled = false;
  story.handlers.onAlarm = ({ key }) => {
    if (key !== KEY) return story.sleep(200);
    isKilled = true;
    return new Promise(() => {});
  };
  story.value(Promise.all([KEY, ...others].map((key) => story.start("alarm:500", {}, key))));
  for (let kills = 0; kills < 3; kills++) {
    story.until("the alarm kills the node", 20_000, () => isKilled);
    story.pass(20);
    story.cluster.crash(node);
    isKilled = false;
    story.pass(10_000);
    story.cluster.restart(node);
  }
  story.pass(20_000);
  const { entries } = story.value(story.client.core.log.reader.list({ prefix: ALARM_ROWS }));
  expect(entries.map(({ key }) => key)).toEqual([ALARM_ROWS + KEY]);
  expect(story.alarm).toEqual({ attempts: 3, error: expect.stringContaining("without a result") });
});

test("an attempt that the stop of the only node ends does not count", () => {
  const story = new StepStory({ nodes: 1 });
  const node = story.owner;
  story.handlers.onAlarm = untilAborted;
  story.send("alarm:0");
  story.untilAttempts(1, 2_000);
  story.cluster.stop(node);
  story.pass(10_000);
  story.cluster.restart(node);
  story.untilAttempts(2, 10_000);
  expect(story.handlers.attempts).toEqual([1, 1]);
});

test.each(["obeys", "ignores"])(
  "an attempt that %s its signal at a planned move does not count",
  (manner) => {
    const story = new StepStory();
    story.handlers.onAlarm = (step) =>
      manner === "obeys" ? untilAborted(step) : story.sleep(5_000);
    story.send("alarm:0");
    story.untilAttempts(1, 2_000);
    story.handlers.onAlarm = () => {};
    story.cluster.stop(story.owner);
    story.pass(7_000);
    expect([story.handlers.attempts, story.game?.rings, story.alarm]).toEqual([[1, 1], 1, null]);
  },
);

test("attempts that reach no handler do not count, keep the alarm's time, and come once a second at most", () => {
  const story = new StepStory();
  story.send("alarm:500");
  const { alarm } = story;
  const down = new RelayError(new HedgerowError("unavailable", "the service is down"));
  const run = spyOn(story.handlers.runner, "run").mockRejectedValue(down);
  story.pass(15_000);
  expect(run.mock.calls.length).toBeWithin(5, 16);
  expect(story.value(story.steps.ring(KEY, 0))).toEqual({
    kind: "no_handler",
    error: down.message,
  });
  const rows = story.value(story.client.core.log.get(ALARM_ROWS + KEY, { limit: 2 }));
  expect(rows.map(({ value }) => JSON.parse(value))).toContainEqual(alarm);
  run.mockRestore();
  story.pass(3_000);
  expect([story.handlers.attempts, story.alarm]).toEqual([[1], null]);
});

test("without an alarm handler an alarm waits, and nothing is written", () => {
  const story = new StepStory();
  using _ = spyOn(story.handlers.runner, "alarmTimeoutMs").mockReturnValue(null);
  story.send("alarm:0");
  story.pass(3_000);
  expect(story.value(story.steps.ring(KEY, 0)).kind).toBe("no_handler");
  expect(story.versions(ALARM_ROWS + KEY)).toBe(1);
});

test("a direct write before an alarm is seen by its first attempt", () => {
  const story = new StepStory();
  story.send("alarm:1000");
  story.put({ moves: 40 });
  story.pass(2_000);
  expect([story.handlers.attempts, story.game]).toEqual([[1], { moves: 40, rings: 1 }]);
});

test("a direct write during an attempt fails it, and the next attempt sees the new value", () => {
  const story = new StepStory();
  const { log } = story.client.core;
  story.handlers.onAlarm = ({ attempt }) => attempt > 1 || log.put(KEY, '{"moves":40}');
  story.send("alarm:0");
  story.untilAttempts(1, 2_000);
  story.pass(100);
  expect(story.alarm).toEqual({
    at: expect.any(Number),
    attempts: 1,
    error: expect.stringContaining("directly"),
  });
  story.pass(3_000);
  expect([story.handlers.attempts, story.game]).toEqual([[1, 2], { moves: 40, rings: 1 }]);
});

test("an alarm that is replaced directly during its attempt commits nothing", () => {
  const story = new StepStory();
  const { log } = story.client.core;
  const replaced = { at: Math.round(story.wallMs) + 60_000 };
  story.handlers.onAlarm = () => log.put(ALARM_ROWS + KEY, JSON.stringify(replaced));
  story.send("alarm:0");
  story.pass(4_000);
  expect([story.handlers.attempts, story.game?.rings, story.alarm]).toEqual([[1], 0, replaced]);
});

test("the alarm of a state that was deleted directly never rings", () => {
  const story = new StepStory();
  story.send("alarm:1000");
  story.value(story.client.core.log.writer.remove("delete", KEY));
  story.pass(3_000);
  expect([story.handlers.attempts, story.game, story.alarm]).toEqual([[], null, null]);
});

test("an alarm's handler that awaits a message to its own key fails with the cycle", () => {
  const story = new StepStory();
  const { messages } = story.owner.core.owners;
  story.handlers.onAlarm = async () => await messages.send(KEY, "move", { timeoutMs: 2_000 });
  story.send("alarm:60000");
  expect(story.value(story.steps.ring(KEY, 0, FORCE))).toEqual({
    kind: "failed",
    error: expect.stringContaining("wait in a cycle"),
  });
});

test("messages that set a failing alarm to a past time keep its count and its pauses", () => {
  const story = new StepStory({ nodes: 1 });
  story.handlers.onAlarm = fail;
  for (let i = 0; i < 48; i++) {
    story.send("past");
    story.pass(250);
  }
  expect(story.handlers.attempts).toEqual([1, 2, 3, 4]);
});

test("a crash does not decide against a slow third attempt once a message has run beside it", () => {
  const story = new StepStory({ nodes: 1 });
  const node = story.owner;
  story.handlers.onAlarm = () => story.sleep(4_000);
  story.send("alarm:60000");
  story.put({ at: 0, attempts: 2, unended: 2 }, ALARM_ROWS + KEY);
  story.untilAttempts(1, 2_000);
  expect(story.outcome(story.start("move", {}, `${KEY}0`)).tookMs).toBeWithin(900, 1_100);
  story.cluster.crash(node);
  story.cluster.restart(node);
  story.pass(20_000);
  expect([story.handlers.attempts, story.game?.rings, story.alarm]).toEqual([[3, 4], 1, null]);
});

test("three outages of the database during an alarm's handler use none of its attempts", () => {
  const story = new StepStory({ nodes: 1 });
  story.handlers.onAlarm = () => story.sleep(2_000);
  story.send("alarm:0");
  for (const attempts of [1, 2, 3]) {
    story.untilAttempts(attempts, 30_000);
    story.cluster.storeFaults.down = true;
    story.pass(18_000);
    story.cluster.storeFaults.down = false;
  }
  story.pass(30_000);
  expect([story.handlers.attempts, story.game?.rings, story.alarm]).toEqual([
    [1, 1, 1, 1],
    1,
    null,
  ]);
});
