// One service asks the shared nodes for many times their memory, while another makes small calls.
import { expect, test } from "bun:test";
import { missingForMemoryLimits } from "../../kit/memory-limit.ts";
import { describeWithPostgres } from "../../kit/postgres/rule.ts";
import { judgesTime, markTimed } from "../../kit/real-time.ts";
import { describeUnless } from "../../kit/root.ts";
import {
  type GreedyLoad,
  LIMIT_MIB,
  type NeighborCalls,
  runTrial,
  type TrialResult,
} from "./greedy-service/trial.ts";

const STATES: GreedyLoad = {
  keys: 20_000,
  stateBytes: 60_000,
  callers: 5_000,
  handlerMs: 5_000,
  messageBytes: 10,
  replyBytes: 10,
  hasBacklog: false,
  durationMs: 20_000,
};
const LOADS: Readonly<Record<string, GreedyLoad>> = {
  "states of 60 KB": STATES,
  "replies of 1 MB": { ...STATES, replyBytes: 1e6 },
  "messages of 1 MB": { ...STATES, messageBytes: 1e6 },
  "due alarms and queued calls": { ...STATES, hasBacklog: true },
};
const TIMEOUT_MS = 180_000;

function tenthOf(load: GreedyLoad): GreedyLoad {
  return { ...load, keys: load.keys / 10, callers: load.callers / 10, durationMs: 10_000 };
}

function percentileOf({ latenciesMs }: NeighborCalls, share: number): number {
  return latenciesMs.toSorted((a, b) => a - b)[Math.floor(share * latenciesMs.length)] ?? Infinity;
}

async function measure(name: string, load: GreedyLoad, ...flags: string[]): Promise<TrialResult> {
  const result = await runTrial(load, flags);
  const { killedNodes, peaksMib, usual, loaded, steps, outcomes } = result;
  const times = (calls: NeighborCalls): string =>
    `p50 ${percentileOf(calls, 0.5).toFixed(1)} ms, p99 ${percentileOf(calls, 0.99).toFixed(1)} ms`;
  console.log(
    [
      `${name}, ${load.keys} keys, ${load.callers} callers:`,
      `peaks ${peaksMib.join(", ")} of ${LIMIT_MIB} MiB; ${killedNodes} nodes killed`,
      `neighbor: usually ${times(usual)}; now ${times(loaded)}; ${loaded.latenciesMs.length} calls, ${loaded.failures.length} failures`,
      `greedy service: handlers ${JSON.stringify(steps)}, calls ${JSON.stringify(outcomes)}`,
    ].join("\n  "),
  );
  return result;
}

describeUnless(missingForMemoryLimits(), "three nodes with 512 MiB", () => {
  describeWithPostgres("a service with 20 prefixes and slow handlers", () => {
    markTimed(() => {
      const cases = Object.entries(LOADS).flatMap(([name, load]) => [
        { name, size: "full", load },
        { name, size: "a tenth of the", load: tenthOf(load) },
      ]);
      test.each(cases)(
        "with $name at $size size kills no node, and its neighbor's calls succeed at under twice their latency",
        async ({ name, load }) => {
          const { killedNodes, usual, loaded, steps } = await measure(name, load);
          expect([killedNodes, loaded.failures]).toEqual([0, []]);
          expect(steps.calls).toBeGreaterThan(0);
          if (load.hasBacklog) expect(Math.min(steps.alarms, steps.queued)).toBeGreaterThan(0);
          if (judgesTime())
            expect(percentileOf(loaded, 0.5)).toBeLessThan(2 * percentileOf(usual, 0.5));
        },
        TIMEOUT_MS,
      );
    });

    // Each call fails at once and is repeated, which takes all CPU time. So this test has no bound on latency.
    test(
      "with imported states of 1 MB kills no node, and its neighbor's calls succeed",
      async () => {
        const load = {
          ...STATES,
          keys: 2_000,
          callers: 2_000,
          stateBytes: 1e6,
          durationMs: 10_000,
        };
        const { killedNodes, loaded, outcomes } = await measure("imported states", load);
        expect([killedNodes, loaded.failures]).toEqual([0, []]);
        expect(outcomes.handler_failed).toBeGreaterThan(0);
      },
      TIMEOUT_MS,
    );

    test(
      "control: it kills a node whose budget exceeds its container",
      async () => {
        // On a busy machine, faster handlers would end before all calls have begun.
        const load = { ...STATES, handlerMs: 60_000, durationMs: 60_000 };
        const { killedNodes } = await measure("control", load, "--memory-limit", "64GiB");
        expect(killedNodes).toBeGreaterThan(0);
      },
      TIMEOUT_MS,
    );
  });
});
