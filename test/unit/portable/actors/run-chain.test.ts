import { expect, test } from "bun:test";
import type { Follower, StepRequest } from "../../../../src/api/step-runner.ts";
import { messageOf } from "../../../../src/errors.ts";
import {
  actor,
  type KeyStep,
  keyState,
  method,
  Rejected,
  silentLogger,
  textOf,
} from "../../../../src/index.ts";
import { checkedPrefixes } from "../../../../src/portable/actors/checked-prefixes.ts";
import { KeyStateRunner } from "../../../../src/portable/actors/run-step.ts";
import { webRandom } from "../../../../src/runtime/web.ts";
import { stepRunnerOf } from "../../../kit/step-runner.ts";
import { TIME_MS } from "./actor-kit.ts";

interface Counter {
  count: number;
}
type Script = (counter: Counter, step: KeyStep, clock: { nowMs: number }) => unknown;

const add: Script = (counter) => ++counter.count;
const read: Script = (counter) => counter.count;
const take =
  (ms: number): Script =>
  (_, _step, clock) => {
    clock.nowMs += ms;
  };
const NODE = { name: "the node" };
const ACTIVITY_ID = "01234567-89ab-cdef-0123-456789abcdef";

/** Runs these scripts as a chain of an actor's calls. `shown` has each step's reply or error. */
async function chainOf(
  pure: boolean,
  scripts: readonly Script[],
  options: {
    readonly request?: Partial<StepRequest>;
    readonly follower?: (index: number) => Partial<Follower>;
    readonly signal?: AbortSignal;
  } = {},
) {
  const clock = { nowMs: 0 };
  const declared = actor({
    prefix: "a/",
    pure,
    initial: { count: 0 },
    methods: {
      run: method(
        [Number],
        (counter, step, i) => scripts[i]?.(counter, step as KeyStep, clock) as null,
      ),
    },
    onAlarm: () => {},
    alarms: { renew: () => {} },
    activities: { mail: { input: String, run: () => {} } },
  });
  const runner = new KeyStateRunner(checkedPrefixes("", { actors: [declared] }), {
    node: () => NODE,
    clock: { now: () => clock.nowMs, wallMicros: () => 0 },
    random: webRandom(),
    logger: silentLogger,
  });
  const dataOf = (i: number) => Buffer.from(`{"method":"run","args":[${i}]}`);
  const followers = scripts.slice(1).map((_, i) => ({
    ...{ data: dataOf(i + 1), id: "", attempt: i + 2, from: "", traceparent: "", tracestate: "" },
    remainingMs: () => 1_000,
    ...options.follower?.(i + 1),
  }));
  const request = { prefix: "a/", state: '{"count":0}', data: dataOf(0), alarmAt: null };
  const { signal = new AbortController().signal } = options;
  const { chain = [] } = await runner.run(
    { ...request, timeMs: TIME_MS, followers, ...options.request },
    { key: "a/7", attempt: 1, signal },
  );
  const shown = chain.map(({ outcome, error }) =>
    outcome ? textOf(outcome.reply) : messageOf(error),
  );
  return { chain, shown, states: chain.map(({ outcome }) => outcome?.state) };
}

test("a pure actor's calls build on each other, and only the first and the last change keep a state", async () => {
  const { shown, states } = await chainOf(true, [add, add, add, read]);
  expect(shown).toEqual(["1", "2", "3", "3"]);
  expect(states).toEqual(['{"count":1}', undefined, '{"count":3}', undefined]);
});

test.each<[string, Script]>([
  ["the state", add],
  ["the alarm", (_, step) => step.setAlarm(1_000)],
  ["a canceled alarm", (_, step) => step.cancelAlarm()],
  ["a named alarm", (_, step) => step.setAlarm(1_000, "renew")],
  ["a started activity", (_, step) => step.start("mail", "")],
  ["a canceled activity", (_, step) => step.cancel(ACTIVITY_ID)],
])("a change of %s ends the chain unless the actor is pure", async (_, change) => {
  expect((await chainOf(false, [read, change, read])).chain).toHaveLength(2);
  expect((await chainOf(true, [read, change, read])).chain).toHaveLength(3);
});

test.each<[string, Script, string]>([
  ["throws", () => Promise.reject(new Error("broken")), "broken"],
  ["throws undefined", () => Promise.reject(undefined), "undefined"],
  ["rejects", () => Promise.reject(new Rejected("low", "too low")), "too low"],
  ["returns too much", () => "x".repeat(2_000), "reply"],
  ["returns no JSON", () => new Map(), "the result of run"],
  ["stores too much", (each) => void Object.assign(each, { text: "x".repeat(70_000) }), "limit"],
])("a call that %s fails alone, and changes nothing for the next", async (_, fail, text) => {
  const failing: Script = (counter, step, clock) => {
    counter.count += 100;
    step.setAlarm(1_000);
    return fail(counter, step, clock);
  };
  const look: Script = (counter, step) => [counter.count, step.alarmTime];
  const request = { maxReplyBytes: 1_000 };
  const { chain, shown } = await chainOf(true, [add, failing, look], { request });
  expect(shown).toEqual(["1", expect.stringContaining(text), "[1,null]"]);
  expect(chain[1]?.outcome).toBeUndefined();
});

test("each call has its own attempt, the delivery's time, and the alarms that earlier ones have left", async () => {
  const offset = (time: Date | null) => time && time.getTime() - TIME_MS;
  const look: Script = (_, step) => [
    step.attempt,
    ...[step.time, step.alarmTime, step.alarmTimeOf("renew")].map(offset),
  ];
  const set: Script = (_, step) => {
    step.setAlarm(500);
    step.setAlarmAt(new Date(TIME_MS + 700), "renew");
  };
  const scripts: Script[] = [look, set, look, (_, step) => step.cancelAlarm("renew"), look];
  const request = { alarmAt: TIME_MS + 9, namedAlarmTimes: new Map([["renew", TIME_MS + 8]]) };
  const { shown } = await chainOf(true, scripts, { request });
  expect(shown).toEqual(["[1,0,9,8]", "null", "[3,0,500,700]", "null", "[5,0,500,null]"]);
});

test.each<[string, Script]>([
  ["a deletion", (_, step) => step.delete()],
  ["an alarm without a delay", (_, step) => step.setAlarm(0)],
  ["a named alarm in the past", (_, step) => step.setAlarmAt(new Date(0), "renew")],
  ["20 ms", take(20)],
  ["256 KiB of replies", () => "x".repeat(256 * 1024)],
  [
    "256 KiB of inputs",
    (_, step) => Array.from({ length: 5 }, () => step.start("mail", "x".repeat(60_000))),
  ],
])("a pure actor's chain ends after %s", async (_, last) => {
  const { chain } = await chainOf(true, [add, last, add]);
  expect(chain.map(({ outcome }) => outcome !== undefined)).toEqual([true, true]);
});

test("no call begins after its timeout, or after the signal", async () => {
  const follower = (i: number) => (i === 2 ? { remainingMs: () => 0 } : {});
  expect((await chainOf(true, [add, add, add, add], { follower })).shown).toEqual(["1", "2"]);
  const stop = new AbortController();
  const scripts: Script[] = [add, () => stop.abort(), add];
  expect((await chainOf(true, scripts, { signal: stop.signal })).chain).toHaveLength(2);
});

test("each step reports its own duration", async () => {
  const { chain } = await chainOf(true, [take(3), take(0), take(7)]);
  expect(chain.map(({ durationMs }) => durationMs)).toEqual([3, 0, 7]);
});

test("step.node fails in a pure actor's method, but its alarms, done and failed have it", async () => {
  const seen: unknown[] = [];
  const note = (_: object, step: KeyStep) => void seen.push(step.node);
  const declared = actor({
    prefix: "a/",
    pure: true,
    initial: {},
    methods: { use: method(note) },
    onAlarm: note,
    alarms: { renew: note },
    activities: { mail: { run: () => {}, done: note, failed: note } },
  });
  const runner = stepRunnerOf({ actors: [declared] }, { node: NODE });
  const context = { key: "a/7", attempt: 1, signal: new AbortController().signal };
  const run = (request: Partial<StepRequest>) =>
    runner.run({ prefix: "a/", state: "{}", data: null, alarmAt: null, ...request }, context);
  const data = Buffer.from('{"method":"use"}');
  await expect(run({ data })).rejects.toThrow("in an activity or an alarm, or remove pure");
  await expect(run({ data, isQueued: true })).rejects.toThrow("remove pure");
  const started = { id: "1", name: "mail", input: "null" };
  const failure = {
    reason: "canceled",
    message: "",
    code: "",
    hasBegun: false,
    attempts: 0,
  } as const;
  await run({});
  await run({ alarmName: "renew" });
  await run({ data: new Uint8Array(), endedActivity: { ...started, result: "null" } });
  await run({ data: new Uint8Array(), endedActivity: { ...started, failure } });
  expect(seen).toEqual([NODE, NODE, NODE, NODE]);
});

test("a pure that is no boolean is refused", () => {
  const declared = keyState({ initial: {}, onMessage: () => {}, pure: "false" as never });
  expect(() => stepRunnerOf({ keyStates: { "a/": declared } })).toThrow("give true or false");
});
