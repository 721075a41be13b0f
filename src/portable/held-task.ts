import { HedgerowError, messageOf, usageError } from "../errors.ts";
import type { Logger } from "../observe/logger.ts";
import { anySignal } from "../runtime/abort.ts";
import { sleep } from "../runtime/operation.ts";
import { backoffMs, type Clock, type Runtime } from "../runtime/runtime.ts";

/** Pauses before a failed task runs again, in milliseconds. */
const PAUSE_MS = { first: 1_000, longest: 60_000 };

export interface HeldTaskOptions {
  readonly runtime: Runtime;
  readonly logger: Logger;
  /** Called each time the task throws before its signal has aborted. */
  readonly onFailure?: () => void;
}

/**
 * Runs a task while this process holds a claim. A failed task runs again. Runs never overlap, even if the task ignores
 * its signal.
 */
export class HeldTask {
  readonly #end = new AbortController();
  #running: Promise<void> = Promise.resolve();

  constructor(
    /** Name of the task in the log. */
    private readonly name: string,
    private readonly options: HeldTaskOptions,
    /** The task should end soon after its signal has aborted. */
    private readonly task: (signal: AbortSignal) => unknown,
  ) {}

  /** Starts the task. The claim is held until the signal aborts. Resolves when the task has ended for good. */
  begin(held: AbortSignal): Promise<void> {
    this.#running = this.#running.then(() => this.#run(held));
    return this.#running;
  }

  end(): void {
    this.#end.abort();
  }

  async #run(held: AbortSignal): Promise<void> {
    const { runtime, logger, onFailure } = this.options;
    // No `leave`: a task that has returned may have started a timer, so its signal must still abort.
    const { signal } = anySignal(held, this.#end.signal);
    for (let failures = 0; !signal.aborted; failures++) {
      try {
        rejectGenerator("task", await this.task(signal));
        break;
      } catch (error) {
        if (!signal.aborted) onFailure?.();
        else if (isAbortError(signal, error)) break;
        logger.error("task failed", { task: this.name, error: messageOf(error) });
      }
      const pauseMs = backoffMs(runtime.random, failures, PAUSE_MS.first, PAUSE_MS.longest);
      await sleep(runtime.clock, pauseMs, signal).catch(() => {}); // the claim has ended
    }
  }
}

/** Whether the error only reports that the signal has aborted, or that the claim has ended. */
export function isAbortError({ reason }: AbortSignal, error: unknown): boolean {
  return (
    error === reason ||
    (error instanceof Error && (error.name === "AbortError" || error.cause === reason)) ||
    HedgerowError.is(error, "canceled", "stopped", "claim_lost", "fenced", "outcome_unknown") ||
    HedgerowError.is(error, "not_leader", "moved") // of `whileLeader` and `whileOwner`
  );
}

/** Throws for the result of a generator function, which returns before its first line has run. */
export function rejectGenerator(what: "job" | "task", result: unknown): void {
  if (!Object.prototype.toString.call(result).endsWith("Generator]")) return;
  throw usageError(`the ${what} returned a generator, which nobody runs: remove the * and yield`);
}

/** Resolves when all tasks have ended, or after `limitMs`. Returns null without tasks. */
export function untilEnded(
  clock: Clock,
  tasks: readonly Promise<unknown>[],
  limitMs: number,
): Promise<void> | null {
  if (tasks.length === 0) return null;
  return new Promise((resolve) => {
    const limit = clock.schedule(limitMs, resolve);
    void Promise.allSettled(tasks).then(() => {
      limit.cancel();
      resolve();
    });
  });
}
