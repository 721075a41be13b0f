// The declaration of an actor, and the owner's side of its calls.
import { expect, test } from "bun:test";
import { z } from "zod";
import { actor, Integer, keyState, method } from "../../../../src/index.ts";
import { failureOf } from "../../../kit/wait.ts";
import { stepsOf, TIME_MS } from "./actor-kit.ts";

const DECLARATION = {
  prefix: "a/",
  initial: { count: 0 },
  methods: {
    all: method([String, Number, Integer, Boolean], (_state, _step, ...args) => args),
    order: method(
      [z.object({ seats: z.array(z.string()) }), z.number().default(3)],
      (_state, _step, ...args) => args,
    ),
    slow: method(
      [z.string().refine(async (text) => text === "ok"), Integer],
      async (_state, _step, _text, n) => n,
    ),
    quiet: method((state: { count: number }) => void state.count++),
    date: method((_state, step): unknown => step.time),
    at: method([Number], (_state, step, ms) =>
      step.setAlarmAt(new Date(step.time.setTime(0) + ms)),
    ),
    now: method((_state, step) => step.time.getTime()),
  },
  onAlarm() {},
};
const { send } = stepsOf({ actors: [actor(DECLARATION)] });
const call = (name: string, args: string) => send(`{"method":"${name}","args":${args}}`);

test("a method gets its arguments as their schemas return them, and replies with JSON", async () => {
  expect(await call("all", '["é",1.5,2,true]')).toEqual({ reply: '["é",1.5,2,true]' });
  expect(await call("order", '[{"seats":["A"],"other":null}]')).toEqual({
    reply: '[{"seats":["A"]},3]',
  });
  expect(await call("slow", '["ok",4]')).toEqual({ reply: "4" });
  expect(await send('{"method":"quiet","id":12345678901234567891}')).toEqual({
    reply: "null",
    state: '{"count":1}',
  });
});

test.each([
  ["all", "[1,1,1,true]", "all: argument 1: expected a string, got a number"],
  ["all", '["",null,1,true]', "argument 2: expected a number, got null"],
  ["all", '["",1e999,1,true]', "argument 2: expected a number"],
  ["all", '["",1,1.5,true]', "argument 3: expected an integer"],
  ["all", '["",1,1,"true"]', "argument 4: expected a boolean"],
  ["all", '["",9007199254740993,1,true]', 'would round in the field "args.1"'],
  ["all", '[""]', "expected 4 arguments, got 1"],
  ["quiet", "[1]", "expected 0 arguments, got 1"],
  ["quiet", "{}", "no call"],
  ["quiet", "null", "no call"],
  ["order", '[{"seats":[1]}]', 'argument 1, field "seats.0": Invalid input: expected string'],
  ["slow", '["no",1]', "slow: argument 1"],
  ["slow", '["ok",""]', "slow: argument 2"],
])("%s with %s is an invalid call", async (name, args, problem) => {
  const text = expect.stringContaining(problem);
  expect(await failureOf(call(name, args))).toMatchObject({ code: "hedgerow.invalid_call", text });
});

test("a message that is no call, or no UTF-8, is an invalid call", async () => {
  const latin = Buffer.from('{"method":"all","args":["é",1,1,true]}', "latin1");
  const misnamed = '{"method":"quiet","Args":[1]}';
  for (const message of ["", "quiet", "null", "[]", '{"method":1}', misnamed, latin])
    expect(await failureOf(send(message))).toMatchObject({ code: "hedgerow.invalid_call" });
});

test.each(["Quiet", "onAlarm", "constructor", "toString", "__proto__"])(
  "%s is an unknown method",
  async (name) => {
    const text = `no method "${name}": there are all, order, slow, quiet, date, at, now`;
    expect(await failureOf(call(name, "[]"))).toMatchObject({
      code: "hedgerow.unknown_method",
      text,
    });
  },
);

test("a result that is not JSON fails the step", async () => {
  await expect(call("date", "[]")).rejects.toThrow("the result of date is an instance of Date");
});

test("an alarm at a time also has a delay, and needs a valid time within 50 years", async () => {
  expect((await call("now", "[]")).reply).toBe(`${TIME_MS}`);
  expect(await call("at", `[${TIME_MS + 5}]`)).toMatchObject({
    alarmAtMs: TIME_MS + 5,
    alarmInMs: 5,
    state: '{"count":0}',
  });
  expect(await call("at", "[7]")).toMatchObject({ alarmAtMs: 7, alarmInMs: 0 });
  for (const ms of [TIME_MS + 51 * 365 * 86_400_000, 1e30])
    await expect(call("at", `[${ms}]`)).rejects.toThrow("setAlarmAt: the time is invalid");
});

test.each<[object, string]>([
  [{ prefix: undefined }, "actor.prefix is undefined"],
  [{ prefix: "" }, "actor.prefix"],
  [{ methods: {} }, "has no method"],
  [{ methods: { plain() {} } }, "plain declares no parameters"],
  ...["key", "state", "watch", "with", "then", "toString", "onAlarm"].map(
    (name): [object, string] => [
      { methods: { [name]: method(() => {}) } },
      `the name ${name} is reserved`,
    ],
  ),
  [{ onMessage() {} }, 'no option "onMessage"'],
  [{ initial: { __hedgerow_version: 2 } }, "the reserved field"],
  [{ version: 2 }, "migrate is undefined"],
  [{ migrate: () => ({}) }, "migrate has no effect"],
  [{ version: 1e9, migrate: () => ({}) }, "version is invalid"],
])("an invalid declaration is refused (%#)", (change, problem) => {
  expect(() => actor({ ...DECLARATION, ...change })).toThrow(problem);
});

test("invalid parameters and overlapping prefixes are refused", () => {
  expect(() => method([String, Date as never], () => {})).toThrow("parameter 2 has no type");
  const keyStates = { "a/b/": keyState({ initial: {}, onMessage() {} }) };
  expect(() => stepsOf({ keyStates, actors: [DECLARATION] })).toThrow("overlap");
  expect(() => stepsOf({ actors: [DECLARATION, DECLARATION] })).toThrow("overlap");
  expect(() => stepsOf({ actors: DECLARATION })).toThrow("give an array");
});
