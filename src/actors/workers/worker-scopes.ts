// A token with a scope may serve the prefixes that it may write. The called node checks the token, and only the home
// knows the attachment. So each call takes its `WorkerScope` to the home.
import { isWithinShare } from "../../concurrency/service-shares.ts";
import { HedgerowError } from "../../errors.ts";
import type { Worker } from "./worker.ts";

/** The scope of a call's token, as the called node has checked it. */
export interface WorkerScope {
  readonly name: string;
  /** The scope may write all names that begin with one of these. */
  readonly prefixes: string[];
}

/** Whether the scope may write all keys under these prefixes. */
export function mayServe(scope: WorkerScope, prefixes: readonly string[]): boolean {
  return prefixes.every((prefix) => scope.prefixes.some((given) => prefix.startsWith(given)));
}

/**
 * Throws `claim_lost` unless the scope has attached this worker, and may still serve it. The error does not show
 * whether the attachment exists. A worker that has lost its right attaches again, and so learns which right it lacks.
 */
export function checkWorkerOf(scope: WorkerScope, worker: Worker | undefined): void {
  if (worker?.scope === scope.name && mayServe(scope, worker.attachment.stateHandlers.prefixes))
    return;
  const problem = `the attachment has ended, or the scope ${scope.name} may not use it`;
  throw new HedgerowError("claim_lost", `${problem}: attach again`);
}

/** Throws `overloaded` if the scope has its share of a node's `limit` of workers. */
export function checkWorkerShare(
  { name }: WorkerScope,
  workers: readonly Worker[],
  limit: number,
): void {
  const own = workers.filter(({ scope }) => scope === name).length;
  if (isWithinShare(own, workers.length, limit)) return;
  const problem = `${own} workers of the scope ${name} are attached to this node already`;
  throw new HedgerowError("overloaded", `${problem}: attach once per process, or add nodes`);
}
