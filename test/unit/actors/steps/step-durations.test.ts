import { expect, test } from "bun:test";
import type { StepRunner } from "../../../../src/api/step-runner.ts";
import { HandlerCalls } from "../../../../src/actors/steps/handler-calls.ts";
import {
  MAX_NAMED,
  MAX_PREFIXES,
  StepDurations,
} from "../../../../src/actors/steps/step-durations.ts";
import { stepNameOf } from "../../../../src/portable/actors/step-names.ts";
import { HedgerowError } from "../../../../src/errors.ts";
import { RelayError } from "../../../../src/messaging/relay-error.ts";
import type { Histogram } from "../../../../src/observe/call-counts.ts";
import { actor, method } from "../../../../src/index.ts";
import type { Clock } from "../../../../src/runtime/runtime.ts";
import { systemClock } from "../../../../src/runtime/system.ts";
import { stepRunnerOf } from "../../../kit/step-runner.ts";

const Plan = actor({ prefix: "plans/", initial: {}, methods: { start: method(() => {}) } });

/** Runs a call of each method, and returns the counts of the histograms by their names. */
async function countsAfter(runner: StepRunner, methods: readonly string[]) {
  const durations = new StepDurations();
  const calls = new HandlerCalls({ clock: systemClock(), runner, durations });
  const context = { key: "plans/7", signal: new AbortController().signal, heldForMs: 60_000 };
  for (const name of methods) {
    const data = new TextEncoder().encode(JSON.stringify({ method: name, args: [] }));
    const request = { prefix: "plans/", state: null, alarmAt: null, data };
    await Promise.allSettled([calls.run(request, context as never)]);
  }
  expect(calls.open.size).toBe(0);
  const countOf = ({ counts }: Histogram) => counts.reduce((sum, count) => sum + count, 0);
  return Object.fromEntries(
    durations.samples().map(({ labels, value }) => [labels.name, countOf(value as Histogram)]),
  );
}

test("calls of methods that the service lacks share one histogram, and take no place from a real method", async () => {
  const unknown = Array.from({ length: 500 }, (_, at) => `typo${at}`);
  const counts = await countsAfter(stepRunnerOf({ actors: [Plan] }), [...unknown, "start"]);
  expect(counts).toEqual({ "(other)": 500, start: 1 });
});

test.each([
  ["a method", 60_000, '{"method":"hang"}', "hang"],
  ["an alarm", 0, null, "sync"],
  ["a method that the service may lack", 0, '{"method":"typo"}', "(other)"],
])("%s that its worker's stop interrupts after %d ms is counted", async (_, ms, message, name) => {
  let now = 0;
  const run = () => {
    now += ms;
    return Promise.reject(new RelayError(new HedgerowError("moved", "the step was interrupted")));
  };
  const durations = new StepDurations();
  const clock = { now: () => now } as Clock;
  const calls = new HandlerCalls({ clock, runner: { alarmTimeoutMs: () => null, run }, durations });
  const data = message === null ? null : new TextEncoder().encode(message);
  const request = { prefix: "plans/", state: null, alarmAt: null, data, alarmName: "sync" };
  await expect(calls.run(request, {} as never)).rejects.toThrow("interrupted");
  expect(durations.samples().map(({ labels }) => labels.name)).toEqual([name]);
});

test("a call that reaches no handler has no duration", async () => {
  const error = new RelayError(new HedgerowError("unavailable", "no worker"));
  const runner = { alarmTimeoutMs: () => null, run: () => Promise.reject(error) };
  expect(await countsAfter(runner, ["start"])).toEqual({});
});

test("any number of prefixes and accepted names give a bounded number of histograms, which count all steps", () => {
  const durations = new StepDurations();
  for (let prefix = 0; prefix < 200; prefix++)
    for (let name = 0; name < 200; name++)
      for (const kind of ["call", "alarm", "queued_call"] as const)
        durations.histogramOf(`p${prefix}/`, kind, `m${name}`, true).observe(1);
  const samples = durations.samples();
  expect(samples).toHaveLength(MAX_NAMED.all + 3 * (MAX_PREFIXES + 1));
  expect(samples.reduce((sum, { value }) => sum + (value as Histogram).sum, 0)).toBe(120_000);
  const ofFirst = samples.filter(({ labels }) => labels.prefix === "p0/");
  expect(ofFirst).toHaveLength(MAX_NAMED.prefix + 3);
});

test.each([
  ['{"method":"pay","args":[1]}', false, "pay"],
  ['{"args": [{"method": "card"}], "method": "pay"}', true, "pay"],
  ['{"args": [], "method": "ann@example.com"}', true, ""],
  [`{"method":"${"m".repeat(65)}"}`, true, ""],
  ["move", false, ""],
])("the step of the message %s (queued: %p) has the name %p", (message, isQueued, name) => {
  expect(stepNameOf({ data: new TextEncoder().encode(message), isQueued })).toBe(name);
});
