import { HedgerowError, isError, usageError } from "../../errors.ts";
import type { Logger } from "../../observe/logger.ts";
import { thrownFields } from "../../observe/thrown-fields.ts";
import { anySignal } from "../../runtime/abort.ts";
import { sleep } from "../../runtime/operation.ts";
import { backoffMs, type Clock, type Runtime } from "../../runtime/runtime.ts";

/** Pauses before a failed task runs again, in milliseconds. */
const PAUSE_MS = { first: 1_000, longest: 60_000 };
/** Number of failures in a row, under one claim, from which a task keeps failing. Their pauses last up to 15 s, which outlasts a short fault. */
const KEEPS_FAILING_FROM = 5;
/** Milliseconds after which an attempt resets the count of failures, and the back-off. It equals the longest pause. */
const STABLE_MS = 60_000;

/** The back-off of a failed task. */
export interface TaskBackoff {
  /** Milliseconds until the next attempt. */
  readonly pauseMs: number;
  /** Number of pauses so far, including this one. */
  readonly pauses: number;
}

export interface HeldTaskOptions {
  readonly runtime: Runtime;
  readonly logger: Logger;
  /** Called each time the task throws before its signal has aborted. */
  readonly onFailure?: () => void;
  /** Called after `onFailure` at the fifth failure in a row under one claim, and at each further one. */
  readonly onKeepsFailing?: (backoff: TaskBackoff) => void;
}

/**
 * Runs a task while this process holds a claim. A failed task runs again. Each attempt has its own signal, which its
 * failure aborts. Attempts never overlap, even if the task ignores its signal.
 */
export class HeldTask {
  readonly #end = new AbortController();
  #running: Promise<void> = Promise.resolve();
  /** The claim under which the task keeps failing; null if it does not. */
  #failingUnder: AbortSignal | null = null;
  /** Time at which the running attempt began; null between attempts. */
  #attemptBegan: number | null = null;

  constructor(
    /** Name of the task in the log. */
    private readonly name: string,
    private readonly options: HeldTaskOptions,
    /** The task should end soon after its signal has aborted. */
    private readonly task: (signal: AbortSignal) => unknown,
  ) {}

  /** Whether the task has failed five times in a row under its claim, and has neither returned nor run for a minute since. */
  get keepsFailing(): boolean {
    return this.#failingUnder?.aborted === false && !this.#isStable();
  }

  /**
   * Starts the task. The claim is held until the signal aborts. `pauses` continues the back-off of an earlier claim.
   * Resolves when the task has ended for good.
   */
  begin(held: AbortSignal, pauses = 0): Promise<void> {
    this.#running = this.#running.then(() => this.#run(held, pauses));
    return this.#running;
  }

  end(): void {
    this.#end.abort();
  }

  async #run(held: AbortSignal, earlierPauses: number): Promise<void> {
    const { runtime, onFailure, onKeepsFailing } = this.options;
    // No `leave`: a task that has returned may have started a timer, so its signal must still abort.
    const { signal } = anySignal(held, this.#end.signal);
    let failures = 0;
    let pauses = earlierPauses;
    while (!signal.aborted) {
      this.#attemptBegan = runtime.clock.now();
      const hasFailed = await this.#attempt(signal);
      if (this.#isStable()) [failures, pauses] = [0, 0];
      this.#attemptBegan = null;
      if (!hasFailed) break;
      const pauseMs = backoffMs(runtime.random, pauses++, PAUSE_MS.first, PAUSE_MS.longest);
      this.#failingUnder = ++failures >= KEEPS_FAILING_FROM ? signal : null;
      onFailure?.();
      if (this.keepsFailing) onKeepsFailing?.({ pauseMs, pauses });
      await sleep(runtime.clock, pauseMs, signal).catch(() => {}); // the claim has ended
    }
    this.#failingUnder = null;
  }

  /** Runs the task once. Returns whether it has thrown while the claim was held. */
  async #attempt(held: AbortSignal): Promise<boolean> {
    const failed = new AbortController();
    const { signal } = anySignal(held, failed.signal);
    try {
      rejectGenerator("task", await this.task(signal));
      return false;
    } catch (error) {
      const wasHeld = !signal.aborted;
      if (!wasHeld && isAbortError(signal, error)) return false;
      failed.abort(new HedgerowError("canceled", "the task has failed"));
      this.options.logger.error("task failed", { task: this.name, ...thrownFields(error) });
      return wasHeld;
    }
  }

  #isStable(): boolean {
    const began = this.#attemptBegan;
    return began !== null && this.options.runtime.clock.now() - began >= STABLE_MS;
  }
}

/** Whether the error only reports that the signal has aborted, or that the claim has ended. Never throws. */
export function isAbortError({ reason }: AbortSignal, error: unknown): boolean {
  try {
    return (
      error === reason ||
      (isError(error) && (error.name === "AbortError" || error.cause === reason)) ||
      HedgerowError.is(error, "canceled", "stopped", "claim_lost", "fenced", "outcome_unknown") ||
      HedgerowError.is(error, "not_leader", "moved") // of `whileLeader` and `whileOwner`
    );
  } catch {
    return false; // a getter of the error has thrown
  }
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
