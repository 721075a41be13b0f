// What a node stores of an error that has a secret.
import { expect, setDefaultTimeout, test } from "bun:test";
import { HandlerFailures } from "../../../src/attach/handler-failures.ts";
import { defineSchedule } from "../../../src/schedules/schedule-definition.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { MINUTE_MS, ScheduleStory } from "./schedule-story.ts";
import { StepStory } from "./step-story.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const ERROR = "cannot reach postgres://app:hunter2@db/shop with token=abc123";
const MASKED = "cannot reach postgres://app:...@db/shop with token=...";

function fail(): never {
  throw new Error(ERROR);
}

test("the history masks the error of a library's job, and of a client's", () => {
  const story = new ScheduleStory({ nodes: 1 });
  const end = story.declare({ job: fail });
  story.pass(MINUTE_MS);
  end();
  const { clients } = story.anyNode.core.schedules;
  const definition = defineSchedule("job", "* * * * *", { timeZone: "UTC" });
  const request = { definition, worker: "client", isDeclared: false, waitMs: MINUTE_MS };
  const { token } = story.value(clients.acquire(request, {})).leased ?? expect.unreachable();
  story.value(clients.finish("job", token, { outcome: "failed", error: ERROR }, {}));
  expect(story.runs().map(({ error }) => error)).toEqual([MASKED, MASKED]);
});

test("an alarm's row masks the error of its handler", () => {
  const story = new StepStory();
  story.handlers.onAlarm = fail;
  story.send("alarm:0");
  story.untilAttempts(1, 2_000);
  story.pass(200);
  expect(story.alarm?.error).toEndWith(MASKED);
});

test("the dashboard's report masks the last error of an attached process", () => {
  const failures = new HandlerFailures(new ScheduleStory({ nodes: 1 }).anyNode.machine);
  failures.add({ kind: "send", process: "shop", error: ERROR });
  expect(failures.reportLast()?.error).toBe(MASKED);
});
