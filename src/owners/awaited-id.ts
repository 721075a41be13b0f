import { MAX_TIMEOUT_MS } from "../rpc/limits.ts";
import type { Operation } from "../runtime/operation.ts";
import type { Clock } from "../runtime/runtime.ts";

/** Times its own timeout for which the step of a call with an id may go on for other callers. */
const MAX_TIMEOUTS = 10;
/** Milliseconds between two checks whether another caller still waits. */
const CHECK_MS = 25;

/**
 * Keeps the step of a call with an id running after its sender has left, while another call with that id waits. Otherwise
 * callers that retry a slow call would each begin it again with too little time left.
 */
export class AwaitedId {
  /** Milliseconds for which the step may outlast its sender's timeout. */
  readonly extraMs: number;
  readonly #ended = new AbortController();
  #isRunning = true;

  constructor(
    private readonly clock: Clock,
    private readonly sender: Operation,
    private readonly isAwaited: () => boolean,
  ) {
    const { timeoutMs } = sender;
    this.extraMs = Math.max(0, Math.min(MAX_TIMEOUTS * timeoutMs, MAX_TIMEOUT_MS - timeoutMs));
  }

  /** Aborts when no caller waits any more. */
  get signal(): AbortSignal {
    return this.#ended.signal;
  }

  /** Whether the step still runs, and may be stored. */
  get goesOn(): boolean {
    return this.#isRunning && !this.#ended.signal.aborted;
  }

  /** Returns the result of the step, or throws when its own sender's wait ends. */
  async race<T>(step: Promise<T>): Promise<T> {
    const settled = step.finally(() => (this.#isRunning = false));
    try {
      return await this.sender.race(settled);
    } catch (error) {
      this.#endUnlessAwaited(error);
      throw error;
    }
  }

  #endUnlessAwaited(reason: unknown): void {
    if (!this.#isRunning) return;
    if (this.isAwaited()) this.clock.schedule(CHECK_MS, () => this.#endUnlessAwaited(reason));
    else this.#ended.abort(reason);
  }
}
