// What a fault must leave alone: the shards if it hits only workers, and the calls if it is planned.
import type { Service } from "../attach-trial/pod.ts";
import { PREFIX } from "../state-trial/drivers.ts";
import { HOT_KEYS } from "../state-trial/step-load.ts";
import { beginSlowStep } from "./busy-step.ts";
import type { WorkerFault } from "./faults.ts";
import type { WorkerScene } from "./worker-scene.ts";

const SAMPLE_KEYS = Array.from({ length: 24 }, (_, i) => `${PREFIX}sample-${i}`);

/** Runs the fault during slow steps, and waits for the recovery. `turn` chooses the workers. Returns the disturbances. */
export async function runFault(
  scene: WorkerScene,
  fault: WorkerFault,
  turn: number,
): Promise<string[]> {
  const workers = scene.services.map((service) => {
    return [service, service.workers[turn % service.workers.length] as Service] as const;
  });
  const before = fault.keepsShards ? await readPlacement(scene) : null;
  // Earlier calls may still fail because of the last fault.
  const readFailures = fault.isPlanned ? recordFailures(scene) : null;
  const step = await beginSlowStep(scene, workers[0]?.[1] as Service);
  await fault.run(scene, { ...step, workers });
  await scene.recovered();
  const failures = (await readFailures?.()) ?? [];
  const after = before && (await readPlacement(scene));
  return after === before ? failures : [...failures, `moved shards: from ${before} to ${after}`];
}

/** Waits until all nodes own shards. The fencing tokens of some keys also show a shard that has left and returned. */
function readPlacement({ trial }: WorkerScene): Promise<string> {
  const tokenOf = async (key: string): Promise<string | undefined> => {
    const { owner } = await trial.call<{ owner?: string }>("Owner", { key });
    const node = trial.nodes.find(({ address }) => address === owner);
    const answer = await node?.call<{ token?: string }>("Owner", { key });
    return answer?.ok ? answer.value.token : undefined;
  };
  return trial.until("each node has its shards", async () => {
    const { owners = [] } = await trial.call<{ owners?: object[] }>("Shards", {});
    const tokens = await Promise.all(SAMPLE_KEYS.map(tokenOf));
    const isSettled = owners.length === trial.nodes.length && tokens.every(Boolean);
    return isSettled ? JSON.stringify({ owners, tokens }) : null;
  });
}

/** The returned function waits for the calls that have begun since now, and lists those with an error that the load has not ordered. */
function recordFailures({ trial, ledgerCalls }: WorkerScene): () => Promise<string[]> {
  const [since, firstAttempt] = [Date.now(), ledgerCalls.attempts.length];
  return async () => {
    const attempts = ledgerCalls.attempts.slice(firstAttempt);
    await trial.calls.settled();
    await trial.until("the calls end", () => attempts.every(({ outcome }) => outcome !== "open"));
    const thrown = new Set(trial.runs.flatMap((run) => (run.verb === "throw" ? run.message : [])));
    const messages = trial.calls.messages
      .filter(
        ({ sentAt, outcome }) => sentAt >= since && !["replied", "rejected"].includes(outcome),
      )
      .filter(({ id, code }) => !(code === "handler_failed" && thrown.has(id)))
      // The load writes these keys directly, also during their steps.
      .filter(({ key, code }) => !(code === "conflict" && HOT_KEYS.includes(key)));
    return [
      ...messages.map((each) => `${JSON.stringify(each)} ${trial.calls.errors.get(each.id)}`),
      ...attempts.flatMap(({ call, error }) => (error ? `${call.label} ${error}` : [])),
    ].map((failure) => `failed call: ${failure}`);
  };
}
