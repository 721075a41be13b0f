import { HedgerowError } from "../../../src/errors.ts";
import type { SimulatedCluster } from "../world/cluster.ts";

const EVERY_MS = 500;

/** A node with shards ends if the store does not respond at its start. Restarts such nodes from now on, as Kubernetes does. */
export function restartFailedNodes(cluster: SimulatedCluster): void {
  for (const node of cluster.nodes) {
    const hasFailed = HedgerowError.is(node.startError, "timeout", "unavailable");
    if (hasFailed && !node.machine.alive) cluster.restart(node);
  }
  cluster.scheduler.after(EVERY_MS, () => restartFailedNodes(cluster));
}
