import type { KeyStateRunner } from "../../../src/portable/actors/run-step.ts";
import { restartFailedNodes } from "../attach/restart-failed-nodes.ts";
import type { SimulatedCluster } from "../world/cluster.ts";
import { Balancer } from "./balancer.ts";
import { OverlapChecker } from "./overlap-checker.ts";
import { SimulatedWorker } from "./simulated-worker.ts";

/** The workers of one service in a run with random faults. */
export class WorkerFleet {
  readonly balancer: Balancer;
  readonly overlaps: OverlapChecker;
  /** All workers that were ever started. */
  readonly all: SimulatedWorker[] = [];

  constructor(
    readonly cluster: SimulatedCluster,
    /** Returns new handlers for each worker. */
    public stepsOf: (worker: SimulatedWorker) => KeyStateRunner,
  ) {
    this.balancer = new Balancer(cluster);
    this.overlaps = new OverlapChecker(cluster.scheduler);
    restartFailedNodes(cluster);
  }

  get running(): SimulatedWorker[] {
    return this.all.filter(({ isRunning }) => isRunning);
  }

  start(): SimulatedWorker {
    const name = `worker ${this.all.length + 1}`;
    const steps = (own: SimulatedWorker) => this.overlaps.follow(own, this.stepsOf(own));
    const worker = new SimulatedWorker(this.cluster, this.balancer, name, steps);
    this.all.push(worker);
    return worker;
  }

  /** Kills a worker, and starts another after a pause. */
  crash(worker: SimulatedWorker, pauseMs: number): void {
    worker.crash();
    this.cluster.scheduler.after(pauseMs, () => void this.start());
  }

  scaleUpTo(count: number): void {
    while (this.running.length < count) this.start();
  }
}
