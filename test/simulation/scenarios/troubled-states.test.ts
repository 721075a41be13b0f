// States that a handler must not get, states that grow, and alarms that keep failing.
import { expect, setDefaultTimeout, spyOn, test } from "bun:test";
import { ALARM_ROWS } from "../../../src/actors/alarms/stored-alarm.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { KEY, StepStory } from "./step-story.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const NEWER = '{"__hedgerow_version":2,"turns":5}';

/** A story whose handler checks nothing, as an older client. It stores `state` in each step. */
function uncheckedStory(state: string) {
  const story = new StepStory({ nodes: 1 });
  const run = spyOn(story.handlers.runner, "run").mockImplementation(async () => ({
    reply: new Uint8Array(),
    state,
  }));
  Object.assign(story.handlers.runner, { versionOf: () => 1 });
  return { story, run };
}

async function counterOf(story: StepStory, name: string) {
  return (await story.owner.core.metrics()).find((family) => family.name === name)?.samples[0]
    ?.value;
}

test("a newer state reaches no older handler, and its alarm waits for a newer one", () => {
  const { story, run } = uncheckedStory(NEWER);
  const alarm = { at: Math.floor(story.wallMs) };
  story.put(NEWER);
  story.put(alarm, ALARM_ROWS + KEY);
  story.pass(3_000);
  expect(story.errorOf("move")).toMatchObject({
    code: "no_handler",
    message: expect.stringMatching(/version 2, .* version 1/),
  });
  expect([run.mock.calls.length, story.alarm, story.versions()]).toEqual([0, alarm, 1]);
  Object.assign(story.handlers.runner, { versionOf: () => 2 });
  story.pass(2_000);
  expect([run.mock.calls.length, story.alarm]).toEqual([1, null]);
});

test("a nested field or a text with the reserved name is no version", () => {
  const story = new StepStory({ nodes: 1 });
  story.put(
    JSON.stringify({ moves: 0, rings: 0, version: 3, inner: JSON.parse(NEWER), text: NEWER }),
  );
  expect(story.send("move")).toBe("1");
});

test.each([
  [1, NEWER],
  [2, "{}"],
])("a handler of version %d cannot store %s", (version, state) => {
  const { story } = uncheckedStory(state);
  Object.assign(story.handlers.runner, { versionOf: () => version });
  expect([story.errorOf("move")?.code, story.game]).toEqual(["handler_failed", null]);
});

test.each([
  [40_000, 0],
  [50_000, 1],
])("a state of %d bytes causes %d warnings, and the metric agrees", async (bytes, count) => {
  const { story } = uncheckedStory(JSON.stringify({ text: "x".repeat(bytes) }));
  story.send("move");
  const warnings = story.warnings.filter(
    ({ text, fields }) => text.includes("nears the limit") && fields?.key === KEY,
  );
  expect([warnings.length, await counterOf(story, "hedgerow_large_states_total")]).toEqual([
    count,
    count,
  ]);
});

test("a failing alarm keeps its count and back-off while each message sets it to a past time", () => {
  const story = new StepStory({ nodes: 1 });
  story.handlers.onAlarm = () => Promise.reject(new Error("broken"));
  for (let i = 0; i < 50; i++) {
    story.send("move past");
    story.pass(500);
  }
  expect(story.handlers.attempts).toEqual([1, 2, 3, 4, 5]);
});

test("a message that sets a failed alarm to a due time restarts it, and a metric counts that", async () => {
  const story = new StepStory({ nodes: 1 });
  story.send("move");
  story.put({ attempts: 10, error: "broken" }, ALARM_ROWS + KEY);
  story.send("alarm:0");
  story.untilAttempts(1, 2_000);
  expect(await counterOf(story, "hedgerow_alarms_restarted_total")).toBe(1);
});
