import {
  AttachedProcess,
  type AttachedProcessOptions,
  type Granted,
  usedTwice,
} from "../world/attached-process.ts";
import type { ClusterOptions, SimulatedNode } from "../world/cluster.ts";
import { Story } from "./world.ts";

export const SHARDS = 13;
export const SHARDING = { shards: SHARDS, placement: "rendezvous" } as const;

/** Nodes with `--attach` and shards. Checks after each event that no two processes use one grant. */
export class AttachStory extends Story {
  readonly processes: AttachedProcess[] = [];
  /** Everything that two processes have used at one moment. */
  readonly overlaps = new Set<Granted>();

  constructor(options: Partial<ClusterOptions> = {}, seed = 1) {
    super({ attach: () => true, configure: () => ({ sharding: SHARDING }), ...options }, seed);
    const { scheduler } = this.cluster;
    const check = scheduler.afterEach;
    scheduler.afterEach = () => {
      check?.();
      for (const what of usedTwice(this.processes)) this.overlaps.add(what);
    };
  }

  attach(node: SimulatedNode, options?: AttachedProcessOptions): AttachedProcess {
    const name = `process ${this.processes.length}`;
    const process = new AttachedProcess(this.cluster.scheduler, node, name, options);
    this.processes.push(process);
    return process;
  }

  /** Attaches a process to each node. Returns the process that leads, once the shards have settled. */
  attachAll(options?: AttachedProcessOptions): AttachedProcess {
    this.settledLeader();
    for (const node of this.cluster.nodes) this.attach(node, options);
    this.pass(3_000);
    this.untilServed(this.processes, 0);
    return this.leading as AttachedProcess;
  }

  get leading(): AttachedProcess | undefined {
    return this.processes.find((process) => process.token("leader") !== null);
  }

  /** Passes time until these processes have the leadership and all shards. Returns the milliseconds. */
  untilServed(processes: readonly AttachedProcess[], withinMs: number): number {
    const isServed = () =>
      processes.some((process) => process.token("leader") !== null) &&
      new Set(processes.flatMap(({ shards }) => shards)).size === SHARDS;
    return isServed() ? 0 : this.until("the processes lead and own all keys", withinMs, isServed);
  }

  except(process: AttachedProcess): AttachedProcess[] {
    return this.processes.filter((other) => other !== process);
  }
}
