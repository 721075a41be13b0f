// A request for a manual run is repeated with its id.
import { expect, setDefaultTimeout, test } from "bun:test";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { ScheduleStory } from "./schedule-story.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const NIGHTLY = { cron: "0 3 * * *" };

function startStory() {
  const story = new ScheduleStory();
  const end = story.declare(NIGHTLY);
  story.pass(1_000);
  const request = (id?: string) => story.anyNode.core.schedules.admin.runNow("job", {}, id);
  const run = (id?: string) => {
    const outcome = story.outcome(request(id));
    story.pass(50);
    return outcome;
  };
  return { story, end, request, run };
}

test("concurrent and later requests with one id get one run, and another id gets its own", () => {
  const { story, request, run } = startStory();
  const [first, second] = story.value(Promise.all([request("a"), request("a")]));
  expect(run("b").value?.time).not.toEqual(first.time);
  expect([second.time, run("a").value?.time]).toEqual([first.time, first.time]);
  expect(story.attempts).toHaveLength(2);
});

test("a request that no process has begun runs when it is repeated", () => {
  const { story, end, run } = startStory();
  end();
  expect(run("a").error?.code).toBe("no_handler");
  story.declare(NIGHTLY);
  story.pass(1_000);
  expect([run("a").error, story.attempts.length]).toEqual([null, 1]);
});

test("an id finds its run in the archive, and is refused once the history has dropped that run", () => {
  const { story, run } = startStory();
  const time = run("a").value?.time;
  for (let i = 0; i < 50; i++) run();
  expect(run("a").value?.time).toEqual(time);
  for (let i = 0; i < 50; i++) run();
  expect([run("a").error?.code, story.attempts.length]).toEqual(["conflict", 101]);
});
