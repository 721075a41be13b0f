import type { KeyStateRunner, StepContext } from "../../../src/portable/actors/run-step.ts";
import type { Scheduler } from "../world/scheduler.ts";
import type { SimulatedWorker } from "./simulated-worker.ts";

interface RunningStep {
  readonly worker: SimulatedWorker;
  readonly context: StepContext;
}

/**
 * Checks promise 18 for workers: a key's step begins only when its other steps have ended, or have had their signal. A paused
 * worker runs no code, so its steps do not count.
 */
export class OverlapChecker {
  readonly violations: string[] = [];
  /** Number of steps that began beside a step with an aborted signal. */
  besideAborted = 0;
  readonly #running = new Set<RunningStep>();

  constructor(private readonly scheduler: Scheduler) {}

  /** Makes the runner report its steps, and returns it. No other worker may use it. */
  follow(worker: SimulatedWorker, runner: KeyStateRunner): KeyStateRunner {
    const run = runner.run.bind(runner);
    runner.run = (request, context) => {
      const step = { worker, context };
      this.#checkStart(step);
      this.#running.add(step);
      return run(request, context).finally(() => this.#running.delete(step));
    };
    return runner;
  }

  #checkStart({ worker, context: { key } }: RunningStep): void {
    for (const other of this.#running) {
      const { machine, name } = other.worker;
      if (!machine.alive) this.#running.delete(other);
      if (other.context.key !== key || !machine.alive || machine.paused) continue;
      const at = `${key} at ${this.scheduler.now.toFixed(1)}`;
      if (other.worker === worker) this.violations.push(`33 twice in a process: ${at} in ${name}`);
      else if (other.context.signal.aborted) this.besideAborted++;
      else this.violations.push(`18 no signal: ${at} in ${worker.name}, beside ${name}`);
    }
  }
}
