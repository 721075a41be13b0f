import type { KeyStateRunner, StepContext } from "../../../src/portable/run-step.ts";
import type { SimulatedCluster, SimulatedNode } from "../world/cluster.ts";
import type { SimulatedWorker } from "./simulated-worker.ts";

interface RunningStep {
  readonly worker: SimulatedWorker;
  readonly context: StepContext;
  /** The key's owner when the step began. */
  readonly owner: SimulatedNode | undefined;
}

/**
 * Checks promise 18 for workers: a key's step begins only when its other steps have ended, or have had their signal. A paused
 * worker runs no code, so its steps do not count. As guarantees.md says, the signal may come late if the key moves while the
 * worker's stream stalls.
 */
export class OverlapChecker {
  readonly violations: string[] = [];
  /** Number of steps that began beside a step with an aborted signal. */
  besideAborted = 0;
  readonly #running = new Set<RunningStep>();

  constructor(private readonly cluster: SimulatedCluster) {}

  /** Makes the runner report its steps, and returns it. No other worker may use it. */
  follow(worker: SimulatedWorker, runner: KeyStateRunner): KeyStateRunner {
    const run = runner.run.bind(runner);
    runner.run = (request, context) => {
      const owner = this.cluster.nodes.find(
        ({ machine, core }) => machine.alive && core.owners.messages.owned(context.key) !== null,
      );
      const step = { worker, context, owner };
      this.#checkStart(step);
      this.#running.add(step);
      return run(request, context).finally(() => this.#running.delete(step));
    };
    return runner;
  }

  #checkStart({ worker, context: { key }, owner }: RunningStep): void {
    for (const other of this.#running) {
      const { machine, name } = other.worker;
      if (!machine.alive) this.#running.delete(other);
      if (other.context.key !== key || !machine.alive || machine.paused) continue;
      const at = `${key} at ${this.cluster.scheduler.now.toFixed(1)}`;
      if (other.worker === worker) this.violations.push(`33 twice in a process: ${at} in ${name}`);
      else if (other.context.signal.aborted) this.besideAborted++;
      else if (other.owner !== owner && other.worker.isStreamCut) continue;
      else this.violations.push(`18 no signal: ${at} in ${worker.name}, beside ${name}`);
    }
  }
}
