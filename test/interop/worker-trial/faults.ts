import type { Node } from "../../process/processes.ts";
import type { Service } from "../attach-trial/pod.ts";
import type { BusyStep } from "./busy-step.ts";
import { LEASE_MS, type WorkerScene } from "./worker-scene.ts";
import type { WorkerService } from "./worker-service.ts";

/** Outlasts each lease. */
const OUTAGE_MS = 1.7 * LEASE_MS;
/** Milliseconds until a balancer learns that a node is not ready. */
const PROBE_MS = 1_000;
const ROLES = { home: "a home", owner: "an owner", leader: "the leader" } as const;

/** The processes that a fault may hit. */
export interface Victims extends BusyStep {
  /** A worker of each service. That of the games runs the slow step. */
  readonly workers: readonly (readonly [WorkerService, Service])[];
}

export interface WorkerFault {
  /** Whether no shard may move. */
  readonly keepsShards?: boolean;
  /** Whether no call may fail. */
  readonly isPlanned?: boolean;
  /** Acts on the victims, and ends its own effect. */
  run(scene: WorkerScene, victims: Victims): Promise<unknown>;
}

function ofWorkers(act: (service: WorkerService, worker: Service) => Promise<void>): WorkerFault {
  return {
    keepsShards: true,
    run: (_, { workers }) => Promise.all(workers.map(([service, worker]) => act(service, worker))),
  };
}

async function withoutNode({ balanced }: WorkerScene, node: Node, resume: () => void) {
  await Bun.sleep(PROBE_MS);
  await balanced.avoid(node);
  await Bun.sleep(OUTAGE_MS - PROBE_MS);
  resume();
  await balanced.useWhenReady(node);
}

function ofNode(role: keyof typeof ROLES): Record<string, WorkerFault> {
  return {
    [`${ROLES[role]} stops`]: {
      isPlanned: true,
      run: ({ balanced }, { [role]: node }) => balanced.replace(node),
    },
    [`${ROLES[role]} is killed`]: {
      run(scene, { [role]: node }) {
        node.signal("SIGKILL");
        return withoutNode(scene, node, () => node.start());
      },
    },
    [`${ROLES[role]} is paused`]: {
      run(scene, { [role]: node }) {
        node.signal("SIGSTOP");
        return withoutNode(scene, node, () => node.signal("SIGCONT"));
      },
    },
  };
}

export const WORKER_FAULTS: Readonly<Record<string, WorkerFault>> = {
  "workers stop": {
    ...ofWorkers(async (service, worker) => {
      await worker.stop();
      await service.addCopyOf(worker);
    }),
    isPlanned: true,
  },
  "workers are killed": ofWorkers(async (service, worker) => {
    await worker.kill();
    await service.addCopyOf(worker);
  }),
  "workers are paused": ofWorkers(async (_, worker) => {
    worker.signal("SIGSTOP");
    await Bun.sleep(OUTAGE_MS);
    worker.signal("SIGCONT");
  }),
  "workers are cut off": ofWorkers(async (_, { proxy }) => {
    proxy.blackHole();
    await Bun.sleep(OUTAGE_MS);
    proxy.heal(); // their connections stay silent
  }),
  "both services are rolled out": {
    ...ofWorkers(async (service) => {
      for (const worker of service.workers) await service.replace(worker);
    }),
    isPlanned: true,
  },
  "the nodes are rolled out": { isPlanned: true, run: ({ balanced }) => balanced.rollOut() },
  ...ofNode("home"),
  ...ofNode("owner"),
  ...ofNode("leader"),
};
