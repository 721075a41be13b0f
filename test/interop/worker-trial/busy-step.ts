import type { Node } from "../../process/processes.ts";
import type { Service } from "../attach-trial/pod.ts";
import type { WorkerScene } from "./worker-scene.ts";

/** Milliseconds of the steps that a fault interrupts. */
const SLOW_STEP_MS = 1_500;

/** The processes on the way of a slow step. The owner is neither the home nor the leader. */
export interface BusyStep {
  readonly worker: Service;
  readonly home: Node;
  readonly owner: Node;
  readonly leader: Node;
}

/** Finds the processes for a step in this worker of the games. `newKey` returns a key of `owner` whose steps run there. */
export async function findWay({ trial }: WorkerScene, worker: Service) {
  const leader = await trial.leader();
  const home = await trial.until(`${worker.name} has a home`, async () => {
    const statuses = await Promise.all(trial.nodes.map((node) => node.status()));
    return trial.nodes.find((_, i) => JSON.stringify(statuses[i]).includes(`/${worker.pid}"`));
  });
  // The sender outlives the fault, so its result is checked.
  const sender = trial.serving.find((each) => each !== worker) as Service;
  const owner = trial.nodes.find((node) => node !== home && node !== leader) as Node;
  const newKey = () =>
    trial.until(`${worker.name} gets a key of ${owner.address}`, async () => {
      const key = await trial.newKeyAt([owner]);
      if (key === null) return null;
      return (await trial.untilReplied(sender, key, { verb: "read" })) === worker ? key : null;
    });
  return { leader, home, owner, sender, newKey };
}

/** Begins two slow steps in this worker of the games: one of an alarm, and one of a message. */
export async function beginSlowStep(scene: WorkerScene, worker: Service): Promise<BusyStep> {
  const { trial } = scene;
  const { leader, home, owner, sender, newKey } = await findWay(scene, worker);
  const [alarm, message] = await Promise.all([newKey(), newKey()]);
  await trial.untilReplied(sender, alarm, { verb: "set", nextWaitMs: SLOW_STEP_MS });
  let hasEnded = false;
  void trial.calls
    .send(sender, message, { verb: "set", waitMs: SLOW_STEP_MS })
    .then(() => (hasEnded = true));
  const hasBegun = () => trial.runs.some(({ key, verb }) => key === message && verb === "set");
  await trial.until(`the step of ${message} begins`, () => hasBegun() || hasEnded);
  return { worker, home, owner, leader };
}
