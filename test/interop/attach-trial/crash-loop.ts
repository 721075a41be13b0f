// The fault in which one pod's service crashes again and again.
import type { AttachTrial } from "./attach-trial.ts";
import { workLeftUndone } from "./checks.ts";
import { LEASE_MS } from "./faults.ts";
import type { Service } from "./pod.ts";

/** Time from a process's attachment to its crash. The next one attaches before the last attachment has expired. */
const LIFE_MS = LEASE_MS / 4;
/** The healthy processes must work without a break through this many restarts, and for at least this time. */
const STEADY = { restarts: 2, ms: 3 * LEASE_MS };
/** A node needs two crashes to know a loop. A busy machine needs many more for a time without an expired lease. */
const MAX_CRASHES = 40;

/**
 * Kills and restarts the service until the other pods' processes have done all the work for a while. Returns the work that
 * they have not done after the last crash. The last process stays.
 */
export async function crashLoop(trial: AttachTrial, first: Service): Promise<string[]> {
  const healthy = trial.services.filter(({ pod, isServing }) => pod !== first.pod && isServing);
  const restarts: number[] = [];
  let undone = ["the crash loop was too short"];
  for (let service = first; undone.length > 0 && restarts.length < MAX_CRASHES;) {
    await service.kill();
    service = await trial.addService(first.pod);
    const to = Date.now();
    const from = restarts.slice(0, 1 - STEADY.restarts).findLast((at) => at <= to - STEADY.ms);
    restarts.push(to);
    await Bun.sleep(LIFE_MS);
    if (from !== undefined) undone = workLeftUndone(healthy, trial.load.messages, from, to);
  }
  return undone;
}
