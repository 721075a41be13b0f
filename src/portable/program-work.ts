import type { ScheduledJob, ScheduledRun } from "../api/schedules.ts";
import { awaitingTags, StackTag } from "./stack-tag.ts";

/**
 * The running jobs, tasks and handlers of a client or node. A stop waits for them, so one that awaits the stop would wait
 * for itself.
 */
export class ProgramWork {
  readonly #tag = new StackTag();
  /** The tag of each attempt's job. */
  readonly #jobTags = new WeakMap<ScheduledRun, StackTag>();
  /** The digits of the tags whose work has awaited the stop. */
  readonly #stoppers = new Set<string>();

  /** Calls `work`. `keep` gets the result of async work before any other code runs, for example to copy a buffer. */
  run<T>(work: () => T, keep?: (result: Awaited<T>) => Awaited<T>): T {
    return this.#tag.run(work, keep);
  }

  /** Returns a task that calls `work` by `run`. */
  wrap<Argument, T>(work: (argument: Argument) => T): (argument: Argument) => T {
    return (argument) => this.run(() => work(argument));
  }

  /** The same for a job, which `isCalledBy` and `wasStoppedBy` can then tell from other work. */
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

  /** Whether the job of this attempt has awaited the stop. That is known before the first timer of the stop can fire. */
  wasStoppedBy(run: ScheduledRun): boolean {
    const tag = this.#jobTags.get(run);
    return tag !== undefined && this.#stoppers.has(tag.digits);
  }

  /** Resolves with `stopped`, or at once if this work awaits the caller. */
  async awaitStop(stopped: Promise<void>): Promise<void> {
    await null; // the callers reach their awaits
    const callers = awaitingTags();
    if (!callers.includes(this.#tag.digits)) return await stopped;
    for (const caller of callers) this.#stoppers.add(caller);
  }
}
