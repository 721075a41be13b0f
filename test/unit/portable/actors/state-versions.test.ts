import { expect, test } from "bun:test";
import { actor, type KeyState, method, Rejected, textOf } from "../../../../src/index.ts";
import { versionOfState } from "../../../../src/portable/actors/state-version.ts";
import { failureOf } from "../../../kit/wait.ts";
import { stepsOf } from "./actor-kit.ts";

type State = Record<string, unknown>;

/** A message has the fields to set, or is "alarm". The reply is the state that the handler got. */
function showsOf(options: Partial<KeyState<State>> = {}) {
  const shows: KeyState<State> = {
    initial: { takings: 0 },
    onMessage(show, data, step) {
      const seen = JSON.stringify(show);
      if (textOf(data) === "alarm") step.setAlarm(1);
      else Object.assign(show, JSON.parse(textOf(data)));
      return seen;
    },
    onAlarm() {},
    ...options,
  };
  return stepsOf({ keyStates: { "a/": shows } });
}

const V3 = {
  version: 3,
  migrate: (json: State, from: number) => ({ takings: json.revenue, from, had: Object.keys(json) }),
};

test.each([
  ['{"revenue":5}', 1],
  ['{"revenue":5,"__hedgerow_version":"9"}', 1],
  ['{"revenue":5,"__hedgerow_version":2}', 2],
])("%s is migrated from version %d, and stored only with a change", async (stored, from) => {
  const { send, warnings } = showsOf(V3);
  expect(await send("{}", stored)).toEqual({
    reply: `{"takings":5,"from":${from},"had":["revenue"]}`,
  });
  const { state = "" } = await send('{"takings":6}', stored);
  expect(state).toBe(`{"__hedgerow_version":3,"takings":6,"from":${from},"had":["revenue"]}`);
  expect((await send("{}", state)).reply).toBe(`{"takings":6,"from":${from},"had":["revenue"]}`);
  expect(warnings).toEqual([]);
});

test("the initial state that is stored for an alarm has the version", async () => {
  expect((await showsOf({ ...V3, initial: {} }).send("alarm")).state).toBe(
    '{"__hedgerow_version":3}',
  );
});

test("a newer state reaches no handler", async () => {
  expect(await failureOf(showsOf().send("{}", '{"__hedgerow_version":2}'))).toMatchObject({
    code: "no_handler",
    message: expect.stringMatching(
      /has version 2, but its owner's handler has version 1: .* the old code as version 3 with a migrate that undoes/,
    ),
  });
});

test("the version counts for the size, and a step cannot set it", async () => {
  const fill = JSON.stringify({ x: "x".repeat(65_536 - '{"takings":0,"x":""}'.length) });
  expect((await showsOf().send(fill)).state).toHaveLength(65_536);
  await expect(showsOf(V3).send(fill)).rejects.toThrow("the limit is 65536");
  await expect(showsOf().send('{"__hedgerow_version":2}')).rejects.toThrow("reserved field");
});

test.each<[() => unknown, string]>([
  [
    () => {
      throw new Rejected("no");
    },
    "has failed: no",
  ],
  [() => undefined, "is undefined: return the new state"],
  [async () => ({}), "an instance of Promise"],
  [() => ({ takings: "5" }), "where the initial state has a number: correct migrate"],
  [() => ({ __hedgerow_version: 2 }), "reserved field"],
])("a faulty migrate fails the step (%#)", async (migrate, problem) => {
  const { send } = showsOf({ version: 2, migrate: migrate as () => object });
  const message = expect.stringContaining(problem);
  expect(await failureOf(send("{}", "{}"))).toMatchObject({ code: "handler_failed", message });
});

test("a keyState gets no warning for an unknown field, and fails beside a missing one", async () => {
  const { send, warnings } = showsOf();
  await send("{}", '{"takings":1,"optional":1}');
  await expect(send("{}", '{"revenue":500}')).rejects.toThrow('the unknown field "revenue"');
  expect(warnings).toEqual([]);
});

test("a second rename without a new version fails too", async () => {
  const step = showsOf(V3).send("{}", '{"__hedgerow_version":3,"income":500}');
  await expect(step).rejects.toThrow('the unknown field "income"');
});

test("an actor warns of each unknown field, up to 100", async () => {
  const initial = { takings: 0, note: undefined };
  const Show = actor({ prefix: "a/", initial, methods: { read: method(() => {}) } });
  const { send, warnings } = stepsOf({ actors: [Show] });
  await send('{"method":"read"}', '{"takings":1,"note":"","revenue":1}');
  expect(warnings).toMatchObject([{ field: "revenue" }]);
  await send('{"method":"read"}', JSON.stringify({ takings: 1, ...Array(500).fill(0) }));
  expect(warnings).toHaveLength(100);
});

test.each([
  ['{"__hedgerow_version":2}', 2],
  ['{"__hedgerow_version":12,"a":1}', 12],
  ['{"__hedgerow_version":2.5,"a":1}', 1],
  ['{"__hedgerow_version":2,"__hedgerow_version":3}', 3],
  ['{"__hedgerow_version":2,"a":{"__hedgerow_version":3}}', 2],
  ['{"a":{"__hedgerow_version":3}}', 1],
  ['{"a":1, "__hedgerow_version": 4}', 4],
])("the stored text %s has version %d", (state, version) => {
  expect(versionOfState(state)).toBe(version);
});
