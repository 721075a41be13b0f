// One trial of faults for the steps and alarms of all languages: state-trial/DRIVER.md. state-controls.test.ts has its
// controls.
import { expect, test } from "bun:test";
import { seeds } from "../kit/seeds.ts";
import { POSTGRES } from "../process/stores.ts";
import { Prng } from "../simulation/world/prng.ts";
import { clusterPermit } from "./client-trial/cluster-permit.ts";
import { preparedDrivers } from "./client-trial/prepared-drivers.ts";
import { STATE_DRIVERS } from "./state-trial/drivers.ts";
import { FaultScene } from "./state-trial/fault-scene.ts";
import { STATE_FAULTS } from "./state-trial/faults.ts";
import { stepCounts } from "./state-trial/step-counts.ts";
import { StepLoad } from "./state-trial/step-load.ts";

/** A cluster with leases of 2 s needs about half a slow core. */
const MAX_CLUSTERS = 2;
/** Includes the wait for the other drivers' rounds. */
const TIMEOUT_MS = 1_800_000;
/** Longer than a takeover, so some alarms sleep through each fault. */
const MAX_DELAY_MS = 5_000;
/** The load runs at least until its history has these numbers of events. */
const MINIMUMS = {
  "stored steps": 300,
  "stored alarms": 100,
  "interrupted alarms": 5,
  "repeated alarms": 10,
  "repeated messages": 10,
  rejections: 20,
  "not done": 20,
  deletions: 20,
  "direct puts": 20,
  "direct deletions": 5,
  "moved keys": 6,
} as const;

const commandOf = preparedDrivers(STATE_DRIVERS);

/** Runs each fault once, under load. Successive seeds swap the faults of the leader and of followers. Returns their log. */
async function runFaults(scene: FaultScene, seed: number): Promise<string[]> {
  const { trial } = scene;
  const prng = new Prng(seed);
  using _ = new StepLoad(trial, new Prng(seed), MAX_DELAY_MS);
  const faults = [...Object.entries(STATE_FAULTS).entries()];
  faults.push(...faults.splice(0, prng.int(faults.length)));
  const log: string[] = [];
  for (const [i, [name, fault]] of faults) {
    const role = (seed + i) % 2 === 0 ? "leader" : "follower";
    try {
      const victim = await scene.victim(role);
      log.push(`at ${Date.now()}, ${victim.service.name}: ${name}`);
      await fault(scene, victim, prng);
      await scene.recovered();
    } catch (cause) {
      throw new Error(`with seed ${seed}, after\n${log.join("\n")}\n${cause}`, { cause });
    }
  }
  await trial.until("the load has made enough events", () => {
    const { runs, calls, watcher } = trial;
    const counts = stepCounts({
      runs,
      messages: calls.messages,
      commits: watcher.commits,
      ends: [],
    });
    return Object.entries(MINIMUMS).every(
      ([name, least]) => counts[name as keyof typeof MINIMUMS] >= least,
    );
  });
  return log;
}

POSTGRES.describe("steps and alarms", () => {
  for (const [i, driver] of Object.keys(STATE_DRIVERS).entries()) {
    test.concurrent(
      `${driver}: under each fault no step is lost, doubled or stale, no reply precedes its commit, and each alarm rings, but not early`,
      async () => {
        const seed = seeds(i + 1).at(-1) as number;
        using _ = await clusterPermit(MAX_CLUSTERS);
        await using scene = await FaultScene.start(commandOf(driver));
        const faults = await runFaults(scene, seed);
        const { violations, ...history } = await scene.trial.finish();
        const counts = { faults: faults.length, ...stepCounts(history) };
        console.log(`${driver} with seed ${seed}: ${JSON.stringify(counts)}`);
        expect(violations, `${faults.join("\n")}\n${scene.trial.report}`).toEqual([]);
      },
      TIMEOUT_MS,
    );
  }
});
