import type { KeyStateRunner } from "../../../src/portable/actors/run-step.ts";
import { injectProcessFaults } from "../attach/process-faults.ts";
import { Services } from "../attach/services.ts";
import { injectWorkerFaults } from "../workers/faults.ts";
import { WorkerFleet } from "../workers/worker-fleet.ts";
import type { ClusterOptions, SimulatedCluster } from "../world/cluster.ts";
import type { Tempo } from "../world/tempo.ts";

/** The processes that have the handlers. */
export interface Service {
  /** Starts the processes that are missing. */
  start(): void;
  injectFaults(untilMs: number, tempo: Tempo): void;
}

/** Where the handlers of states run. */
export interface Deployment {
  readonly flags: Pick<ClusterOptions, "attach" | "workers">;
  /** false: the nodes run the handlers themselves. */
  readonly hasProcesses: boolean;
  serviceOf(cluster: SimulatedCluster, stepsOf: () => KeyStateRunner): Service;
}

export function besideNodes(hasProcesses: boolean): Deployment {
  return {
    flags: { attach: () => hasProcesses },
    hasProcesses,
    serviceOf(cluster, stepsOf) {
      const services = new Services(cluster, stepsOf);
      return {
        start: () => services.startWithHandlers(),
        injectFaults: (...time) => void injectProcessFaults(cluster, services, ...time),
      };
    },
  };
}

export const ON_WORKERS: Deployment = {
  flags: { workers: () => true },
  hasProcesses: true,
  serviceOf(cluster, stepsOf) {
    const fleet = new WorkerFleet(cluster, stepsOf);
    return {
      start: () => fleet.scaleUpTo(3),
      injectFaults: (...time) => void injectWorkerFaults(fleet, ...time),
    };
  },
};
