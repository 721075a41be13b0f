import type { ProcessStateHandlers } from "../../attach/state-handlers.ts";

/** Maximum names for each version of a prefix, so a report stays short with hundreds of workers. */
const MAX_NAMES = 3;

// These three types are those of the protocol.

interface VersionWorkers {
  readonly version: number;
  readonly count: number;
  readonly names: string[];
}

interface PrefixWorkers {
  readonly prefix: string;
  readonly versions: VersionWorkers[];
  readonly hasSidecars: boolean;
}

export interface WorkerReport {
  readonly prefixes: PrefixWorkers[];
  readonly cutLinks: { readonly owner: string; readonly home: string }[];
}

interface NodeWorkers {
  readonly address: string;
  readonly statePrefixes: readonly string[];
  /** The workers that are attached to the node, and take steps. */
  readonly workers: readonly {
    readonly process: string;
    readonly stateHandlers: Pick<ProcessStateHandlers, "versionOf">;
  }[];
  readonly unreachedHomes: readonly string[];
}

/** The report of one node. It lists each state prefix, also without a worker. */
export function reportNodeWorkers(node: NodeWorkers): WorkerReport {
  const prefixes = node.statePrefixes.map((prefix) => {
    const single = node.workers.flatMap(({ process, stateHandlers }) => {
      const version = stateHandlers.versionOf(prefix);
      return version === null ? [] : { version, count: 1, names: [process] };
    });
    return { prefix, versions: sumByVersion(single), hasSidecars: false };
  });
  return { prefixes, cutLinks: node.unreachedHomes.map((home) => ({ owner: node.address, home })) };
}

/** Adds up the reports of nodes. `sidecarPrefixes` are those that a process of a node without `--workers` serves. */
export function mergeWorkerReports(
  reports: readonly WorkerReport[],
  sidecarPrefixes: ReadonlySet<string>,
): WorkerReport {
  const byPrefix = Map.groupBy(
    reports.flatMap(({ prefixes }) => prefixes),
    ({ prefix }) => prefix,
  );
  const prefixes = [...byPrefix].map(([prefix, parts]) => ({
    prefix,
    versions: sumByVersion(parts.flatMap(({ versions }) => versions)),
    hasSidecars: sidecarPrefixes.has(prefix),
  }));
  return {
    prefixes: prefixes.sort((a, b) => (a.prefix < b.prefix ? -1 : 1)),
    cutLinks: reports.flatMap(({ cutLinks }) => cutLinks),
  };
}

function sumByVersion(parts: readonly VersionWorkers[]): VersionWorkers[] {
  const sums = [...Map.groupBy(parts, ({ version }) => version)].map(([version, alike]) => ({
    version,
    count: alike.reduce((sum, { count }) => sum + count, 0),
    names: alike
      .flatMap(({ names }) => names)
      .sort()
      .slice(0, MAX_NAMES),
  }));
  return sums.sort((a, b) => a.version - b.version);
}
