// The waits of a test node's `runSchedule`, in simulated time. test/interop/test-nodes has all calls at real nodes.
import { expect, test } from "bun:test";
import type { RunInfo } from "../../../src/api/schedules.ts";
import { HedgerowError } from "../../../src/errors.ts";
import { TestNodeCalls, type TestNodeParts } from "../../../src/http/test-node/calls.ts";
import { ManualClock } from "../../kit/manual-clock.ts";

/** Runs a schedule that is declared, and whose job ends, after these times. Returns the result and its seconds. */
async function runSchedule(declaredAfterMs: number, endsAfterMs: number): Promise<unknown[]> {
  const clock = new ManualClock();
  const began = clock.now();
  const elapsedMs = () => clock.now() - began;
  const earlier = { time: new Date(1), manual: true, outcome: "failed" };
  const own = () => ({
    time: new Date(2),
    manual: true,
    outcome: elapsedMs() < endsAfterMs ? null : "ok",
  });
  const admin = {
    async runNow() {
      if (elapsedMs() < declaredAfterMs) throw new HedgerowError("not_found", "no schedule");
      return own();
    },
    runs: async () => [own(), earlier],
  };
  const calls = new TestNodeCalls({ schedules: { admin } } as unknown as TestNodeParts, clock);
  const result = calls.runSchedule("report", new AbortController().signal).then(
    ({ outcome }: RunInfo) => outcome,
    ({ code }: HedgerowError) => code,
  );
  while (Bun.peek.status(result) === "pending") {
    clock.pass(20);
    await new Promise(setImmediate);
  }
  return [await result, Math.round(elapsedMs() / 1_000)];
}

test.each([
  ["is declared late and ends later", 2_000, 30_000, ["ok", 30]],
  ["is never declared", Infinity, 0, ["not_found", 3]],
  ["never ends", 0, Infinity, ["timeout", 60]],
])("a schedule that %s has its result in time", async (_, declaredMs, endsMs, expected) => {
  expect(await runSchedule(declaredMs, endsMs)).toEqual(expected);
});
