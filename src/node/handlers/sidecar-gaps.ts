import type { ProcessHandlers } from "./handler-comparisons.ts";
import { type HandlerGap, nameOf, shortList } from "./handler-gaps.ts";

/** Maximum processes and prefixes that one gap names. */
const MAX_NAMED = 2;

const OWN_CLUSTER_FIX =
  "give that service its own cluster with --lock-name, and start nodes for tools with --passive";
const SECOND_WORKERS_FIX =
  "stop the workers of a second service until the first service's last sidecar has gone";

/** The processes that offer to run steps or to own keys, in a cluster that has a node with `--workers`. */
export interface MixedOwners {
  readonly workers: readonly ProcessHandlers[];
  /** The processes of the nodes without that flag. */
  readonly sidecars: readonly ProcessHandlers[];
  /** Addresses of the nodes that route requests. */
  readonly routers: readonly string[];
}

/**
 * Each node owns keys of all prefixes. So sidecars and nodes with `--workers` can share a cluster only while one service
 * moves between them, and only if it has nothing but actors. Returns what breaks that rule.
 */
export function findSidecarGaps({ workers, sidecars, routers }: MixedOwners): HandlerGap[] {
  const { immovable = [], moving = [] } = Object.groupBy(
    sidecars,
    ({ address, handlers, states }) =>
      handlers.includes("onKey") || states.length === 0 || routers.includes(address)
        ? "immovable"
        : "moving",
  );
  const gaps: HandlerGap[] = [];
  const add = (problem: string, fix: string) =>
    gaps.push({ role: "keys", cause: "services", problem, fix });
  if (immovable.length > 0) {
    const problem = `the keys of ${namesOf(immovable)} are not only actors, as with onKey, whileOwner or routing`;
    add(`${problem}, but nodes with --workers take a part of all keys`, OWN_CLUSTER_FIX);
  }
  if (workers.length === 0 || moving.length === 0) return gaps;
  const different = prefixesOf(workers).symmetricDifference(prefixesOf(moving));
  if (different.size > 0) {
    const prefixes = [...different].sort().map((prefix) => JSON.stringify(prefix));
    const problem = `actors run both in workers and beside sidecars (${namesOf(moving)})`;
    add(`${problem}, but only one kind has ${shortList(prefixes, MAX_NAMED)}`, SECOND_WORKERS_FIX);
  }
  return gaps;
}

function namesOf(processes: readonly ProcessHandlers[]): string {
  return shortList(processes.map(nameOf), MAX_NAMED);
}

/** Leaves out the prefixes that the cluster lacks, which are gaps of their own. */
function prefixesOf(processes: readonly ProcessHandlers[]): Set<string> {
  const named = processes.flatMap(({ states }) => states.map(({ prefix }) => prefix));
  return new Set(named).difference(new Set(processes.flatMap((each) => each.missingPrefixes)));
}
