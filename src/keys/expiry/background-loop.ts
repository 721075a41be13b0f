import { errorFields } from "../../errors.ts";
import { onAbort } from "../../runtime/abort.ts";
import type { Timer } from "../../runtime/runtime.ts";
import type { ExpiryTerm } from "./expiry-term.ts";

// Times and moments here are milliseconds of `Clock.now`, the node's monotonic clock.

/** Pause after a failure, in milliseconds. */
export const RETRY_MS = 1_000;
/**
 * The pause after a step, as a multiple of the step's duration. A loop usually works for a tenth of the time, which
 * leaves the database to the users' calls. While it is behind with its work, it works for four fifths.
 */
export const REST = { usual: 9, behind: 0.25 } as const;
/** A loop is late if its oldest work has been due for this many milliseconds. */
const LATE_MS = 60_000;
/** Milliseconds between two warnings that a loop is late. */
const WARN_EVERY_MS = 600_000;

export interface BackgroundLoopOptions {
  /** Names the loop in log lines, as in "expire keys". */
  readonly what: string;
  /** Does a bounded piece of work. Resolves to the time of the next step, or to Infinity to wait for `runBy`. */
  readonly step: () => Promise<number>;
  /** Minimum pause after a step, as a multiple of the step's duration. Default 0. */
  readonly rest?: () => number;
  /** The moment at which the oldest unfinished work became due; Infinity without work. */
  readonly dueSince?: () => number;
}

/** Runs the steps of one kind of the leader's work, one at a time and with one timer, until the term ends. */
export class BackgroundLoop {
  #nextAt = Infinity;
  #restsUntil = -Infinity;
  #warnedAt = -Infinity;
  #isRunning = false;
  #timer: Timer | null = null;

  constructor(
    private readonly term: ExpiryTerm,
    private readonly options: BackgroundLoopOptions,
  ) {
    onAbort(term.signal, () => this.#timer?.cancel());
    term.loops.push(this);
  }

  /** Whether a step runs or is due. */
  get isBusy(): boolean {
    return this.#isRunning || this.#nextAt <= this.term.clock.now();
  }

  /** Milliseconds for which the oldest unfinished work has been due. */
  get backlogMs(): number {
    return Math.max(0, this.term.clock.now() - (this.options.dueSince?.() ?? Infinity));
  }

  /**
   * Schedules a step for `moment` at the latest. If the pause after the last step ends later, the step waits for that.
   */
  runBy(moment: number): void {
    const at = Math.max(moment, this.#restsUntil);
    if (at >= this.#nextAt || this.term.signal.aborted) return;
    this.#nextAt = at;
    if (this.#isRunning) return;
    const { clock } = this.term;
    this.#timer?.cancel();
    this.#timer = clock.schedule(Math.max(0, at - clock.now()), () => void this.#run());
  }

  async #run(): Promise<void> {
    if (this.term.isOver) return;
    const { clock } = this.term;
    const startedAt = clock.now();
    this.#nextAt = Infinity;
    this.#isRunning = true;
    let nextAt = startedAt;
    try {
      nextAt = await this.options.step();
      this.#restsUntil = clock.now() + (this.options.rest?.() ?? 0) * (clock.now() - startedAt);
    } catch (error) {
      this.#restsUntil = clock.now() + RETRY_MS;
      this.reportFailure(error);
    }
    this.#warnIfLate();
    nextAt = Math.min(nextAt, this.#nextAt);
    this.#nextAt = Infinity;
    this.#isRunning = false;
    this.runBy(nextAt);
  }

  /** Logs a failure. If the database has rejected the leader's fencing token, the term ends instead. */
  reportFailure(error: unknown): void {
    const { term } = this;
    const { what } = this.options;
    const fields = errorFields(error);
    if (fields.code === "fenced") term.options.leadership.invalidate(term.lease.token);
    else if (!term.isOver) term.warner.warn(what, `cannot ${what}: retrying`, fields);
  }

  #warnIfLate(): void {
    const now = this.term.clock.now();
    if (this.backlogMs < LATE_MS || now - this.#warnedAt < WARN_EVERY_MS) return;
    this.#warnedAt = now;
    const message = `cannot ${this.options.what} in time: write less, or check the database's speed and clock`;
    this.term.options.logger.warn(message, { lateSeconds: Math.round(this.backlogMs / 1e3) });
  }
}
