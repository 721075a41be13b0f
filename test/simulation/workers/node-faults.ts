import type { SimulatedCluster, SimulatedNode } from "../world/cluster.ts";
import { NO_STORE_FAULTS } from "../world/store.ts";
import type { Fleet } from "./faults.ts";

/** Starts a fault of one node, and returns the function that ends it. */
export type NodeFault = (cluster: SimulatedCluster, victim: SimulatedNode) => () => void;

function restartAfterEnd(cluster: SimulatedCluster, node: SimulatedNode): void {
  // After the faults the cluster restarts a stopped node by itself. A second restart would leave two processes at its address.
  const restart = () => {
    if (!node.machine.alive) cluster.restart(node);
  };
  if (node.machine.alive) node.machine.onKilled.add(() => cluster.scheduler.after(0, restart));
  else restart();
}

function partition(isOneWay: boolean): NodeFault {
  return (cluster, victim) => {
    cluster.partition([victim], isOneWay);
    return () => cluster.network.healAll();
  };
}

/** Each name follows "the node". */
export const NODE_FAULTS = {
  "is killed"(cluster, victim) {
    cluster.crash(victim);
    return () => cluster.restart(victim);
  },
  stops(cluster, victim) {
    cluster.stop(victim);
    return () => restartAfterEnd(cluster, victim);
  },
  pauses(cluster, victim) {
    cluster.pause(victim);
    return () => cluster.resume(victim);
  },
  "is cut off from the other nodes": partition(false),
  "loses its packets to the other nodes": partition(true),
  "is cut off from the database"({ storeFaults }, { address }) {
    storeFaults.cutOff = new Set([address]);
    return () => {
      storeFaults.cutOff = NO_STORE_FAULTS.cutOff;
    };
  },
  "gives up its keys"(_, { core }) {
    void core.owners.participate(false);
    return () => void core.owners.participate(true);
  },
} as const satisfies Record<string, NodeFault>;

/**
 * Injects faults of nodes, with a recovery after each. A new worker replaces an old one at each fault, so many keys get
 * another worker too. Counts the faults by kind.
 */
export function injectSingleFaults(fleet: Fleet, untilMs: number): Map<string, number> {
  const { cluster } = fleet;
  const { scheduler, trace, nodes, options } = cluster;
  const prng = cluster.prng.fork();
  const counts = new Map<string, number>();
  const next = () => {
    const lastsMs = prng.pick([prng.between(0, 0.1), prng.between(0.1, 2)]) * options.leaseMs;
    if (scheduler.now + lastsMs >= untilMs) return;
    const [name, begin] = prng.pick(Object.entries(NODE_FAULTS));
    const victim = prng.pick(nodes);
    trace.add(scheduler.now, `${victim.address} ${name} for ${lastsMs.toFixed(0)} ms`);
    counts.set(name, (counts.get(name) ?? 0) + 1);
    scheduler.after(lastsMs, begin(cluster, victim));
    fleet.start();
    scheduler.after(lastsMs + 1.5 * options.leaseMs, () => void fleet.running[0]?.close());
    scheduler.after(lastsMs + 2 * options.leaseMs, next);
  };
  scheduler.after(prng.between(0.5, 1) * options.leaseMs, next);
  return counts;
}
