// Bulk work takes nothing that locks, jobs, watches and leaders need, neither in a node with a memory limit nor in a client.
// Only a timed run has the default leases and timeouts, and judges missed runs.
import { expect } from "bun:test";
import { join } from "node:path";
import { LONG } from "../kit/long.ts";
import { missingForMemoryLimits } from "../kit/memory-limit.ts";
import { describeTimed, realTimeTests, throwWorst, TIMED } from "../kit/real-time.ts";
import { describeUnless } from "../kit/root.ts";
import { StallMeter } from "../kit/stall-meter.ts";
import { POSTGRES } from "../process/stores.ts";
import { type Client, NEIGHBOR_DRIVERS } from "./neighbor-trial/drivers.ts";
import { LOADS, type LoadName } from "./neighbor-trial/loads.ts";
import { Neighborhood, type Roles } from "./neighbor-trial/neighborhood.ts";
import type { Period } from "./neighbor-trial/period.ts";

const test = realTimeTests(900_000);
/** A stall from which a job of every second may miss a run. */
const TOLERATED_STALL_MS = 500;
const TWO_PROCESSES: Roles = { loader: "Go", neighbor: "Node" };
/** `TEST_LOADS=watches,topics` runs only these, to repeat a failure quickly. */
const LOAD_NAMES = (process.env.TEST_LOADS?.split(",") ?? Object.keys(LOADS)) as LoadName[];

async function expectNoHarm(roles: Roles): Promise<void> {
  const neighborhood = await Neighborhood.start(roles);
  using stalls = new StallMeter(() => []);
  const missedRunErrors: Error[] = [];
  const judge = (period: Period): void => {
    console.log(period.describe());
    expect([...period.harms], `${period.name}\n${neighborhood.log}`).toEqual([]);
    if (!TIMED || period.missedRuns === 0) return;
    const symptom = `${period.name}: the job missed ${period.missedRuns} runs`;
    // The last run may have been up to 2 s before the period.
    missedRunErrors.push(stalls.errorFor(symptom, TOLERATED_STALL_MS, period.startedAt - 2_000));
  };
  console.log(`${roles.neighbor} beside ${roles.loader ?? "its own load"}:`);
  expect([...neighborhood.period.harms], neighborhood.log).toEqual([]);
  judge(await neighborhood.observe("alone"));
  for (const name of LOAD_NAMES) {
    judge(await neighborhood.observe(name));
    // Only now, since those stores should pass through the memory too.
    if (name === "spill stores") await neighborhood.fillSpillMemory();
  }
  judge(await neighborhood.observeAftermath());
  throwWorst(missedRunErrors);
}

describeUnless(missingForMemoryLimits(), "at a node with a memory limit", () => {
  POSTGRES.describe("each kind of bulk work", () => {
    test("leaves another process its leases, runs and calls", () => expectNoHarm(TWO_PROCESSES));

    if (!LONG) return;

    for (const neighbor of Object.keys(NEIGHBOR_DRIVERS) as Client[])
      test(`in the same process leaves ${neighbor} its leases, runs and calls`, () =>
        expectNoHarm({ neighbor }));

    test("leaves another process its calls, also with more idle watches than fit", async () => {
      const neighborhood = await Neighborhood.start(TWO_PROCESSES);
      await neighborhood.fillWithWatches();
      const period = await neighborhood.observe("alone");
      console.log(`beside idle watches:\n${period.describe()}`);
      expect([...period.harms], neighborhood.log).toEqual([]);
    });
  });

  POSTGRES.describe("negative control", () => {
    describeTimed("a node without a budget for clients", () => {
      test("lets large streams harm another process", async () => {
        const program = [
          process.execPath,
          join(import.meta.dir, "neighbor-trial/unbounded-node.ts"),
        ];
        const neighborhood = await Neighborhood.start(TWO_PROCESSES, program);
        await neighborhood.fillSpillMemory();
        expect([...neighborhood.period.harms], neighborhood.log).toEqual([]);
        const period = await neighborhood.observe("large streams");
        console.log([period.describe(), ...period.harms].join("\n"));
        expect(period.harms.size + period.missedRuns).toBeGreaterThan(0);
      });
    });
  });
});
