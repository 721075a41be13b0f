// Every node keeps every other node's list of workers, and reads it in one call. So a list has a limit, and each
// service a share of it. Workers with equal handlers count once.
import { isWithinShare } from "../../concurrency/service-shares.ts";
import { HedgerowError } from "../../errors.ts";

/** Maximum bytes of the handlers in a node's list. With the workers' ids they fit into a call between nodes. */
const MAX_LIST_BYTES = 3 * 1024 * 1024;
/** Maximum of those bytes for one service. Ten versions of the largest handlers fit. */
const MAX_SERVICE_BYTES = 512 * 1024;

/** The handlers of a worker. */
export interface WorkerDeclaration {
  /** From `serviceNameOf`. */
  readonly service: string;
  readonly signature: string;
}

/** Names the workers that share a limit: those of a scope, or else those with the same first prefix. */
export function serviceNameOf(scope: string | null, prefixes: readonly string[]): string {
  if (scope !== null) return `the scope ${scope}`;
  return JSON.stringify(prefixes.toSorted()[0] ?? "");
}

/** Throws `too_large` if a new worker's service has no capacity for its handlers, and `overloaded` if the node has none. */
export function checkListLimits(
  added: WorkerDeclaration,
  attached: readonly WorkerDeclaration[],
): void {
  if (attached.some(({ signature }) => signature === added.signature)) return;
  const all = [added, ...attached];
  const own = bytesOf(all.filter(({ service }) => service === added.service));
  if (own > MAX_SERVICE_BYTES) {
    const problem = `the workers of ${added.service} at this node differ in their actors, methods or alarms, whose names would exceed ${MAX_SERVICE_BYTES / 1024} KiB`;
    const fix = "declare the same names in all workers, and pass what varies as an argument";
    throw new HedgerowError("too_large", `attach: ${problem}: ${fix}`);
  }
  const total = bytesOf(all);
  if (total <= MAX_LIST_BYTES && isWithinShare(own, total, MAX_LIST_BYTES)) return;
  const problem = `the names of all workers' actors, methods and alarms at this node leave no capacity for ${added.service}`;
  const fix = "declare the same names in all workers of a service, or add nodes";
  throw new HedgerowError("overloaded", `attach: ${problem}: ${fix}`);
}

/** A signature has four characters for three bytes. */
function bytesOf(declarations: readonly WorkerDeclaration[]): number {
  const signatures = new Set(declarations.map(({ signature }) => signature));
  return signatures.values().reduce((sum, { length }) => sum + 0.75 * length, 0);
}
