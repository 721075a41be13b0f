// The declaration of activities, with its types, and the steps that start and end them.
import { expect, test } from "bun:test";
import { z } from "zod";
import {
  type Activity,
  type Actors,
  actor,
  Integer,
  type KeyStep,
  keyState,
  method,
  Rejected,
} from "../../../../src/index.ts";
import { uuidOf } from "../../../../src/runtime/runtime.ts";
import { webRandom } from "../../../../src/runtime/web.ts";
import { stepRunnerOf } from "../../../kit/step-runner.ts";
import { failureOf } from "../../../kit/wait.ts";
import { stepsOf } from "../actors/actor-kit.ts";

const UUID = /^[\da-f]{8}-[\da-f]{4}-7[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/;
const run = () => null;

function declare(activities: unknown, go: (step: KeyStep) => void = () => {}) {
  const methods = { go: method((_state: object, step) => void go(step)) };
  return actor({ prefix: "a/", initial: {}, methods, activities: activities as never });
}

function outcomeOf(go: (step: KeyStep) => void, state: string | null = null) {
  const activities = { free: { run }, typed: { input: z.object({ n: z.number() }), run } };
  return stepsOf({ actors: [declare(activities, go)] }).send('{"method":"go"}', state);
}

test.each<[unknown, string]>([
  [[], "actor.activities is an array"],
  [{ work: run }, "actor.activities.work has no handler"],
  [{ "a b": { run } }, 'invalid name "a b"'],
  [{ work: { run, retries: 1 } }, 'no option "retries"'],
  [{ work: { run, done: true } }, "work.done is a boolean"],
  [{ work: { run, input: Date } }, "work.input is no type"],
  [{ work: { run, attempts: 0 } }, "work.attempts is invalid"],
  [{ work: { run, timeoutMs: 86_400_001 } }, "from 1 to 86400000"],
  [{ work: { run, maxConcurrent: 0 } }, "from 1 to 100000"],
  [Object.fromEntries(Array.from({ length: 65 }, (_, i) => [`a${i}`, { run }])), "at most 64"],
])("an invalid declaration is refused: %#", (activities, problem) => {
  expect(() => declare(activities)).toThrow(problem);
});

test("a plain handler of states has no activities", () => {
  const handlers = { ...keyState({ initial: {}, onMessage() {} }), activities: { work: { run } } };
  expect(() => stepRunnerOf({ keyStates: { "a/": handlers } })).toThrow('no option "activities"');
});

test("ids are UUIDs that differ, and sort by their start", () => {
  const random = webRandom();
  const ids = Array.from({ length: 5_000 }, () => uuidOf(random.id()));
  expect(ids.filter((id) => !UUID.test(id))).toEqual([]);
  expect([...new Set(ids)].sort()).toEqual(ids);
});

test("a start stores the unchanged state of a new key, and a deletion wins over it", async () => {
  const startedActivities = [{ id: expect.stringMatching(UUID), name: "free", input: "null" }];
  expect(await outcomeOf((step) => step.start("free"))).toEqual({
    reply: "null",
    state: "{}",
    startedActivities,
  });
  expect(await outcomeOf((step) => step.start("free"), "{}")).toEqual({
    reply: "null",
    startedActivities,
  });
  expect(
    await outcomeOf((step) => [step.start("free"), step.delete(), step.start("free")]),
  ).toEqual({ reply: "null", delete: true });
});

test("a cancellation ignores a text that is no id, and names each id once", async () => {
  const id = uuidOf(webRandom().id());
  expect(await outcomeOf((step) => ["", "7", id, id].map(step.cancel))).toEqual({
    reply: "null",
    canceledActivities: [id],
  });
});

test.each<[string, (step: KeyStep) => void]>([
  ['no activity has the name "other"', (step) => step.start("other")],
  ["is an instance of Map", (step) => step.start("free", new Map())],
  ['does not fit its type, field "n"', (step) => step.start("typed", { n: "1" })],
  ["the limit is 65536", (step) => step.start("free", "x".repeat(65_535))],
  ["at most 1000 unfinished", (step) => Array.from({ length: 1_001 }, () => step.start("free"))],
  [
    "at most 2097152 bytes",
    (step) => Array.from({ length: 33 }, () => step.start("free", "x".repeat(65_534))),
  ],
  ["the id is null", (step) => step.cancel(null as never)],
])("a step fails with: %s", async (problem, go) => {
  expect(await failureOf(outcomeOf(go))).toMatchObject({
    message: expect.stringContaining(problem),
  });
});

test("a start after the step's end throws", async () => {
  const steps: KeyStep[] = [];
  await outcomeOf((step) => steps.push(step));
  expect(() => steps[0]?.start("free")).toThrow("the step has ended");
});

test.each([
  ["a Rejected", "1", "no"],
  ["a stored result of another type", '"1"', "does not fit its type"],
  ["an integer that would be rounded", "9007199254740993", "would round"],
])("in done, %s is a failure", async (_, result, problem) => {
  const done = () => Promise.reject(new Rejected("no"));
  const runner = stepRunnerOf({ actors: [declare({ work: { result: Number, run, done } })] });
  const endedActivity = { id: "1", name: "work", input: "null", result };
  const request = {
    prefix: "a/",
    state: "{}",
    data: new Uint8Array(),
    isQueued: true,
    alarmAt: null,
    endedActivity,
  };
  const error = await failureOf(
    runner.run(request, { key: "a/7", attempt: 1, signal: new AbortController().signal }),
  );
  expect(error).toMatchObject({
    code: "handler_failed",
    message: expect.stringContaining(problem),
  });
});

test("the type checker knows the names, and each input and result that is declared or annotated", () => {
  const untypedHelper = (step: KeyStep) => step.start("loose");
  const annotated = async (_: Activity, { count }: { count: number }) => [count];
  const Typed = actor({
    prefix: "typed/",
    initial: { count: 0 },
    methods: {
      go: method([String], (_state, step, text) => {
        untypedHelper(step);
        step.start("declared", text);
        step.start("annotated", { count: 1 });
        step.start("loose", text);
        // @ts-expect-error an unknown name
        step.start("other", text);
        // @ts-expect-error a wrong input
        step.start("declared", 1);
        // @ts-expect-error a missing input
        step.start("declared");
        // @ts-expect-error a wrong input
        step.start("annotated", { count: text });
      }),
    },
    // @ts-expect-error a wrong input
    alarms: { later: (_state, step) => step.start("declared", 1) },
    activities: {
      declared: {
        input: String,
        result: Integer,
        run: ({ id }, text) => (id + text).length,
        done(state, step, length, { input }) {
          state.count += length;
          step.start("declared", input);
          step.setAlarm(0, "later");
          // @ts-expect-error the result is a number
          step.start("declared", length);
        },
      },
      // @ts-expect-error the result is an array
      annotated: { run: annotated, done: (state, _step, counts) => (state.count = counts) },
      loose: {
        run: ({ id }, text: string) => id + text,
        done: (_state, _step, text: string) => text,
      },
      // @ts-expect-error a wrong result
      wrong: { result: String, run: (_activity) => 5 },
    },
  });
  const Loose = actor({
    prefix: "loose/",
    initial: {},
    // @ts-expect-error an unknown name
    methods: { go: method((_state, step) => step.start("other")) },
    activities: { loose: { run: ({ id }) => id } },
  });
  const actors: Actors = [Typed, Loose];
  expect(stepRunnerOf({ actors }).offeredActivities()).toHaveLength(5);
});
