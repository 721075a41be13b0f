// What only TypeScript's steps have. test/client-rules has the rules of all clients.
import { expect, test } from "bun:test";
import { runInNewContext } from "node:vm";
import * as fc from "fast-check";
import type { KeyStep } from "../../../../src/api/key-states.ts";
import { stepRunnerOf } from "../../../kit/step-runner.ts";
import { random } from "../../../kit/seeds.ts";
import { failureOf } from "../../../kit/wait.ts";

type State = Record<string, unknown>;
type Change = (state: State, step: KeyStep<string>) => unknown;

const INITIAL = { count: 0, any: null };
const CONTEXT = { key: "games/7", attempt: 1, signal: new AbortController().signal };

function runnerOf(change: Change, initial: State = INITIAL) {
  const handlers = {
    initial,
    onMessage: (state: State, _: Uint8Array, step: KeyStep<string>) => void change(state, step),
    onAlarm() {},
  };
  const runner = stepRunnerOf({ keyStates: { "games/": handlers } }, { node: "the node" });
  return (state: string | null = null) =>
    runner.run({ prefix: "games/", state, data: new Uint8Array(), alarmAt: null }, CONTEXT);
}

const setting = (fields: State) => runnerOf((state) => Object.assign(state, fields));

function cycle(): object {
  const value: State = {};
  value.self = value;
  return value;
}

test.each<[unknown, string]>([
  [Number.NaN, 'NaN in the field "any"'],
  [{ a: [1, -Infinity] }, '-Infinity in the field "any.a.1"'],
  [new Map([["a", 1]]), 'an instance of Map in the field "any"'],
  [[new Set()], 'an instance of Set in the field "any.0"'],
  [new Date(0), 'an instance of Date in the field "any"'],
  [new Uint8Array(1), 'an instance of Uint8Array in the field "any"'],
  [new (class Board {})(), 'an instance of Board in the field "any"'],
  [1n, 'a bigint in the field "any"'],
  [{ toJSON: () => 1 }, 'a function in the field "any.toJSON"'],
  [[undefined], 'undefined in the field "any.0"'],
  [new Array(1), 'undefined in the field "any.0"'],
  [cycle(), 'a cycle in the field "any.self"'],
])("a value that JSON would change fails the step (%#)", async (any, problem) => {
  expect(await failureOf(setting({ any })())).toMatchObject({
    code: "handler_failed",
    message: expect.stringContaining(`the new state of "games/7" has ${problem}: use only`),
  });
});

test("a Map in the place of an empty object fails the step, although the JSON is the same", async () => {
  await expect(setting({ any: new Map([[1, 2]]) })('{"any":{}}')).rejects.toThrow("Map");
});

test("shared objects, undefined fields, and objects without a prototype or of another realm are stored", async () => {
  const shared = { a: undefined };
  const any = [shared, shared, Object.create(null), runInNewContext("({ b: [1] })")];
  expect((await setting({ any })()).state).toBe('{"count":0,"any":[{},{},{},{"b":[1]}]}');
});

test("each JSON value that a step stores is what the next step gets", async () => {
  const seed = Math.floor(random() * 2 ** 31);
  const isKept = fc.property(fc.jsonValue(), async (any) => {
    const { state } = await setting({ any, count: 1 })();
    let read: unknown;
    const next = await runnerOf((stored) => (read = stored.any))(state);
    expect([JSON.stringify(read), next.state]).toEqual([JSON.stringify(any), undefined]);
  });
  await fc.assert(isKept, { seed, numRuns: 300 });
});

test.each<[Change, string]>([
  [(state) => delete state.count, 'lacks the field "count"'],
  [(state) => Object.assign(state, { any: undefined }), 'lacks the field "any"'],
  [(state) => Object.assign(state, { count: "1" }), 'has a string in the field "count"'],
])(
  "a state that the next step would not get back fails its own step (%#)",
  async (change, problem) => {
    await expect(runnerOf(change)()).rejects.toThrow(problem);
  },
);

test("any field may become null, and one that starts as null takes any kind", async () => {
  const { state } = await setting({ count: null })('{"any":"text"}');
  expect(state).toBe('{"count":null,"any":"text"}');
  expect((await setting({ any: 1 })(state)).state).toBe('{"count":null,"any":1}');
});

test.each(["9007199254740993", "-9007199254740993", "1152921504606846976", `1${"0".repeat(21)}`])(
  "the stored integer %s, which JavaScript would write differently, fails the step",
  async (integer) => {
    await expect(setting({})(`{"a":"\\"","b":[0,{"id":${integer}}]}`)).rejects.toThrow(
      'would round in the field "b.1.id": store that number as a string',
    );
  },
);

test.each([
  "9007199254740992",
  "1152921504606847000",
  "0.9007199254740993",
  '"\\" 9007199254740993"',
])("the long value %s is kept exactly", async (value) => {
  const { state } = await setting({ count: 1 })(`{"count":0,"any":${value}}`);
  expect(state).toBe(`{"count":1,"any":${value}}`);
});

test("a stored field named __proto__ is an ordinary field", async () => {
  const { state } = await setting({ count: 1 })('{"count":0,"any":null,"__proto__":{"count":5}}');
  expect(state).toBe('{"count":1,"any":null,"__proto__":{"count":5}}');
});

test("the error of an invalid stored value does not quote it", async () => {
  const error = (await failureOf(setting({})("secret"))) as Error;
  expect(error.message).toContain("is no JSON object");
  expect([error.message.includes("secret"), error.cause]).toEqual([false, undefined]);
});

test("the limit of a state counts bytes", async () => {
  await expect(setting({ any: "é".repeat(33_000) })()).rejects.toThrow(
    'is 66020 bytes, the limit is 65536: shorten its largest field, "any"',
  );
});

test("a change of the program's initial object reaches no later step", async () => {
  const initial = { moves: [] as number[] };
  const seen: string[] = [];
  const run = runnerOf((state) => {
    seen.push(JSON.stringify(state));
    Object.assign(state, initial).moves.push(1);
  }, initial);
  await run();
  await run("{}");
  expect(seen).toEqual(['{"moves":[]}', '{"moves":[]}']);
});

test.each([Number.NaN, Infinity, -Infinity, "5", undefined, new Date(0)].map((delay) => [delay]))(
  "the delay %p fails the step",
  async (delay) => {
    const run = runnerOf((_, { setAlarm }) => setAlarm(delay as number));
    await expect(run()).rejects.toThrow("setAlarm: the delay is invalid");
  },
);

test("the methods of a step throw after its end, and its node is not enumerable", async () => {
  let kept!: KeyStep<string>;
  await runnerOf((_, step) => (kept = step))();
  for (const method of ["setAlarm", "cancelAlarm", "delete"] as const)
    expect(() => kept[method](1 as never)).toThrow(`${method}: the step has ended`);
  expect([kept.node, Object.keys(kept).includes("node")]).toEqual(["the node", false]);
});

const VALID = { initial: {}, onMessage() {} };
const WITH_ALARM = { ...VALID, onAlarm() {} };

test.each<[unknown, string]>([
  [[VALID], "keyStates is an array"],
  [new Map([["a/", VALID]]), "keyStates is a collection"],
  [{ "": VALID }, "keyStates: a prefix is empty"],
  [{ "a/b/": VALID, "a/": VALID }, 'the prefixes "a/b/" and "a/" overlap'],
  [{ "a/": () => {} }, 'keyStates["a/"] is a function'],
  [{ "a/": { ...VALID, onalarm() {} } }, 'no option "onalarm"'],
  [{ "a/": { ...VALID, initial: [] } }, 'keyStates["a/"].initial is an array'],
  [{ "a/": { ...VALID, initial: new Map() } }, "initial is an instance of Map"],
  [{ "a/": { ...VALID, initial: { at: new Date(0) } } }, 'of Date in the field "at"'],
  [{ "a/": { ...VALID, initial: { a: "a".repeat(65_536) } } }, "the limit is 65536"],
  [{ "a/": { initial: {} } }, "onMessage is undefined"],
  [{ "a/": { ...VALID, onAlarm: null } }, "onAlarm is null"],
  [{ "a/": { ...VALID, alarmTimeoutMs: 1 } }, "has no effect without onAlarm"],
  ...[0, Number.NaN, 2 ** 31, "5", null].map((alarmTimeoutMs): [unknown, string] => [
    { "a/": { ...WITH_ALARM, alarmTimeoutMs } },
    "alarmTimeoutMs is invalid",
  ]),
])("invalid keyStates are refused (%#)", (keyStates, problem) => {
  expect(() => stepRunnerOf({ keyStates })).toThrow(problem);
});

test("an alarm's timeout is whole milliseconds, by default 30 s, and null without a handler", () => {
  const keyStates = { a: VALID, b: WITH_ALARM, c: { ...WITH_ALARM, alarmTimeoutMs: 0.5 } };
  const runner = stepRunnerOf({ keyStates });
  const timeouts = [..."abcd"].map((prefix) => runner.alarmTimeoutMs(prefix));
  expect(timeouts).toEqual([null, 30_000, 1, null]);
});
