import type { ScheduledJob, ScheduledRun } from "../../api/schedules.ts";
import { awaitingTags, StackTag } from "./stack-tag.ts";

/**
 * The running jobs, tasks and handlers of a client or node. A stop waits for them, so one that awaits the stop would wait
 * for itself.
 */
export class ProgramWork {
  readonly #tag = new StackTag();
  /** The tag of each attempt's job. */
  readonly #jobTags = new WeakMap<ScheduledRun, StackTag>();

  /** Calls `work`. `keep` gets the result of async work before any other code runs, for example to copy a buffer. */
  run<T>(work: () => T, keep?: (result: Awaited<T>) => Awaited<T>): T {
    return this.#tag.run(work, keep);
  }

  /** Returns a task that calls `work` by `run`. */
  wrap<Argument, T>(work: (argument: Argument) => T): (argument: Argument) => T {
    return (argument) => this.run(() => work(argument));
  }

  /** The same for a job, which `isCalledBy` can then tell from other work. */
  wrapJob(job: ScheduledJob): ScheduledJob {
    const tag = new StackTag();
    return (run) => {
      this.#jobTags.set(run, tag);
      return tag.run(() => this.run(() => job(run)));
    };
  }

  /** Whether the running code belongs to the job of this attempt. */
  isCalledBy(run: ScheduledRun): boolean {
    return this.#jobTags.get(run)?.isCaller === true;
  }

  /** Resolves with `stopped`, or at once if this work awaits the caller. */
  async awaitStop(stopped: Promise<void>): Promise<void> {
    await null; // the callers reach their awaits
    if (!awaitingTags().includes(this.#tag.digits)) await stopped;
  }
}
