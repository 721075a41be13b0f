import { expect, test } from "bun:test";
import type { StepRunner } from "../../../../src/api/step-runner.ts";
import { PacedHandlers } from "../../../../src/node/handlers/paced-handlers.ts";
import { silentLogger } from "../../../../src/observe/logger.ts";
import { systemRuntime } from "../../../../src/runtime/system.ts";
import {
  AlarmCalls,
  type StoredAttempt,
} from "../../../../src/actors/alarms/attempts/alarm-calls.ts";
import { Outages } from "../../../../src/actors/alarms/attempts/outages.ts";
import { HandlerCalls } from "../../../../src/actors/steps/handler-calls.ts";
import { StepDurations } from "../../../../src/actors/steps/step-durations.ts";
import { StateVersions } from "../../../../src/actors/steps/state-versions.ts";

test("when one commit stores many attempts, the event loop turns between handlers that block it", async () => {
  const runtime = systemRuntime();
  const { signal } = new AbortController();
  const turns = { calls: 0, maxCalls: 0 };
  const paced = new PacedHandlers(runtime.clock);
  const block = async () => {
    turns.maxCalls = Math.max(turns.maxCalls, ++turns.calls);
    runtime.clock.schedule(0, () => {
      turns.calls = 0;
    });
    Bun.sleepSync(15);
    return { reply: new Uint8Array() };
  };
  const runner: StepRunner = {
    alarmTimeoutMs: () => 60_000,
    run: async (request, context) => await paced.runStep(request, context, block),
  };
  const versions = new StateVersions(runner);
  const options = { runtime, runner, versions, logger: silentLogger, shutdown: signal, self: "" };
  const calls = new AlarmCalls({
    ...options,
    handlerCalls: new HandlerCalls({
      clock: runtime.clock,
      runner,
      durations: new StepDurations(),
    }),
    outages: new Outages(runtime.clock, () => -Infinity),
  });
  const owned = { key: "games/7", signal, heldForMs: 60_000, timeoutMs: 60_000 };
  const attempt = {
    turn: {
      owned,
      memory: { countResult: () => null },
      run: (_: unknown, handler: (context: unknown) => unknown) => handler(owned),
    },
    ...{ prefix: "games/", name: "", number: 1, timeoutMs: 60_000, before: { at: 0 } },
    stored: { state: { value: "{}" }, alarm: { value: { at: 0 } } },
    slot: new DisposableStack(),
  } as unknown as StoredAttempt;
  const called = await Promise.all(Array.from({ length: 8 }, () => calls.call(attempt)));
  expect(called.map(({ end }) => end.kind)).toEqual(Array(8).fill("returned"));
  expect(turns.maxCalls).toBeLessThanOrEqual(2);
});

test("a queued call that has waited behind a handler that blocks the event loop goes back unused", async () => {
  const paced = new PacedHandlers(systemRuntime().clock);
  const request = {
    prefix: "games/",
    state: null,
    data: new Uint8Array(),
    alarmAt: null,
    isQueued: true,
  };
  const context = {
    signal: new AbortController().signal,
    heldForMs: 60_000,
    timeoutMs: 500,
  } as never;
  const block = async () => {
    Bun.sleepSync(60);
    return { reply: new Uint8Array() };
  };
  const steps = await Promise.allSettled(
    [1, 2, 3].map(() => paced.runStep(request, context, block)),
  );
  expect(steps[2]).toMatchObject({ reason: { error: { code: "overloaded" } } });
});
