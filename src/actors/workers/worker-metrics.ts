import { type Family, metrics } from "../../observe/families.ts";
import type { WorkerDirectory } from "./worker-directory.ts";

/** The metrics of a node with `--workers`. Each state prefix has a series, so an alert can find one without workers. */
export function workerMetrics(
  directory: Pick<WorkerDirectory, "groupsOf" | "unreachedHomes">,
  statePrefixes: readonly string[],
): Family[] {
  const countOf = (groups: readonly { readonly ids: readonly number[] }[]) =>
    groups.reduce((sum, { ids }) => sum + ids.length, 0);
  const byPrefix = statePrefixes.map((prefix) => ({
    labels: { prefix },
    value: countOf(directory.groupsOf(prefix)),
  }));
  const byVersion = statePrefixes.flatMap((prefix) =>
    Array.from(
      Map.groupBy(directory.groupsOf(prefix), ({ handlers }) => `${handlers.versionOf(prefix)}`),
      ([version, groups]) => ({ labels: { prefix, version }, value: countOf(groups) }),
    ),
  );
  return metrics`
    gauge hedgerow_prefix_workers ${byPrefix} Workers of a state prefix, on all nodes that this node reaches.
    gauge hedgerow_version_workers ${byVersion} Those workers, by the version of their states.
    gauge hedgerow_unreached_worker_nodes ${directory.unreachedHomes.length}
      Members whose workers this node cannot reach.`;
}
