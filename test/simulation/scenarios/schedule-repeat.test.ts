// An operator repeats a past time of a schedule.
import { expect, setDefaultTimeout, test } from "bun:test";
import { withdrawRun } from "../../../src/schedules/end-run.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { type Declaration, MINUTE_MS, ScheduleStory, untilAborted } from "./schedule-story.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const at = (time: string) => Date.parse(`2023-11-14T${time}Z`);

/** The job of each minute fails until `isBroken` is false. */
class RepeatStory extends ScheduleStory {
  isBroken = true;
  readonly end: () => void;

  constructor(declaration: Declaration = {}) {
    super();
    const job = () => {
      if (this.isBroken) throw new Error("no paper");
    };
    this.end = this.declare({ job, ...declaration });
  }

  get admin() {
    return this.anyNode.core.schedules.admin;
  }

  afterCalls(count: number): void {
    this.untilCalls(count);
    this.pass(500);
  }

  /** Returns the error; null if the run has begun. */
  repeat(time: string) {
    const { error } = this.outcome(this.admin.repeat("job", at(time)));
    this.pass(500);
    return error;
  }

  /** The condition of the alert HedgerowScheduleFails. */
  get isFailing(): boolean {
    const [report] = this.value(this.admin.reports());
    return (report?.lastFailure ?? 0) > Number(report?.info.lastSuccess);
  }

  get storedState() {
    const [entry] = this.value(this.anyNode.core.log.get("__schedule/state/job"));
    return JSON.parse(entry?.value ?? "null");
  }
}

test("the job gets the repeated time and its next attempt, and the schedule goes on", () => {
  const story = new RepeatStory({ retries: 1 });
  story.afterCalls(2);
  expect([story.repeat("22:14"), story.isFailing]).toEqual([null, true]);
  story.pass(5_000); // a repetition has no retry
  story.isBroken = false;
  expect([story.repeat("22:14"), story.isFailing]).toEqual([null, false]);
  story.afterCalls(5);
  expect(story.attempts).toEqual(["22:14 #1", "22:14 #2", "22:14 #3", "22:14 #4", "22:15 #1"]);
  expect(story.runs().map(({ manual }) => manual)).toEqual([false, false, true, true, false]);
});

test("the outcome of an older time neither ends nor raises the alert of the latest time", () => {
  const story = new RepeatStory();
  story.afterCalls(2);
  story.isBroken = false;
  expect([story.repeat("22:14"), story.isFailing]).toEqual([null, true]);
  expect([story.repeat("22:15"), story.isFailing]).toEqual([null, false]);
  story.isBroken = true;
  expect([story.repeat("22:14"), story.isFailing]).toEqual([null, false]);
  expect(story.runs().slice(2)).toMatchObject([
    { outcome: "ok", superseded: true },
    { outcome: "ok" },
    { outcome: "failed", superseded: true },
  ]);
});

test("during a pause, repeating the failed time ends the alert, and a skipped time gets attempt 1", () => {
  const story = new RepeatStory();
  story.afterCalls(1);
  story.value(story.admin.pause("job"));
  story.pass(2 * MINUTE_MS);
  story.isBroken = false;
  expect([story.repeat("22:14"), story.isFailing]).toEqual([null, false]);
  expect(story.repeat("22:15")).toBeNull();
  story.pass(MINUTE_MS);
  expect(story.attempts).toEqual(["22:14 #1", "22:14 #2", "22:15 #1"]);
});

test("if a paused time has failed by hand, the success of an earlier time does not end its alert", () => {
  const story = new RepeatStory();
  story.afterCalls(1);
  story.value(story.admin.pause("job"));
  story.pass(2 * MINUTE_MS);
  story.repeat("22:15");
  story.isBroken = false;
  expect([story.repeat("22:14"), story.isFailing]).toEqual([null, true]);
  expect([story.repeat("22:15"), story.isFailing]).toEqual([null, false]);
});

test("a time of the expression that the history lacks counts as tried", () => {
  const story = new RepeatStory();
  story.afterCalls(1);
  expect(story.repeat("03:00")).toBeNull();
  expect(story.attempts).toEqual(["22:14 #1", "03:00 #2"]);
});

test.each([
  ["between two times", "22:13:30", "invalid_argument"],
  ["in the future", "22:20", "invalid_argument"],
  ["with a pending retry", "22:14", "taken"],
])("a time %s is refused, and starts nothing", (_, time, code) => {
  const story = new RepeatStory({ retries: 9 });
  story.afterCalls(4);
  expect(story.repeat(time)?.code).toBe(code as never);
  expect(story.runs().filter(({ manual }) => manual)).toEqual([]);
});

test("without a worker, a due time is refused, and the request for a finished one is withdrawn", () => {
  const story = new RepeatStory();
  story.afterCalls(1);
  story.end();
  story.pass(MINUTE_MS);
  expect([story.repeat("22:15")?.code, story.repeat("22:14")?.code]).toEqual([
    "taken",
    "no_handler",
  ]);
  story.declare();
  story.pass(5_000);
  expect(story.attempts).toEqual(["22:14 #1", "22:15 #1"]);
});

test("a request whose caller has left expires after five minutes", () => {
  const story = new RepeatStory();
  story.afterCalls(1);
  story.end();
  story.outcome(story.admin.repeat("job", at("22:14"), { timeoutMs: 1_000 }));
  expect(story.storedState.repeat).toMatchObject({ time: at("22:14") });
  story.leap(5 * MINUTE_MS);
  story.declare();
  story.pass(5_000);
  expect(story.runs().filter(({ manual }) => manual)).toEqual([]);
});

test("a withdrawn repetition becomes the same request again, and no request for the present", () => {
  const story = new RepeatStory({ job: untilAborted });
  story.pass(2_000);
  story.repeat("22:00");
  const withdrawn = withdrawRun(story.storedState);
  expect(withdrawn.repeat).toMatchObject({ time: at("22:00"), attempt: 2, superseded: true });
  expect(withdrawn.requestedAt).toBeUndefined();
});
