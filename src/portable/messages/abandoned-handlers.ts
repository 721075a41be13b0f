import type { LogFields, Logger } from "../../observe/logger.ts";
import { RateLimitedWarner } from "../../observe/rate-limited-warner.ts";
import { onAbort } from "../../runtime/abort.ts";
import { Operation } from "../../runtime/operation.ts";
import type { Runtime } from "../../runtime/runtime.ts";

/** Milliseconds after which an abandoned handler counts as stuck. */
const STUCK_AFTER_MS = 5_000;
/** Maximum stuck handlers that each have their own warning. Further ones share warnings. */
const MAX_NAMED = 32;
const STUCK = `a handler still runs ${STUCK_AFTER_MS} ms after its signal aborted: end it when the signal aborts`;

export interface AbandonedHandlersOptions {
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly shutdown: AbortSignal;
}

export interface StuckObserver {
  /** Called when the handler continues long after its signal has aborted. */
  readonly markStuck: () => void;
  /** Whether the work only waits for a worker that is out of reach. Meanwhile it does not count as stuck. */
  readonly awaitsLostWorker?: (() => Promise<boolean> | undefined) | undefined;
}

/**
 * The application's handlers and tasks that still run although their signal has aborted. Nothing can end them, so the
 * node counts them against its limits, and names the stuck ones in the log.
 */
export class AbandonedHandlers {
  readonly #warner: RateLimitedWarner;
  #count = 0;
  #stuck = 0;

  constructor(private readonly options: AbandonedHandlersOptions) {
    this.#warner = new RateLimitedWarner(options.runtime.clock, options.logger);
  }

  get count(): number {
    return this.#count;
  }

  /** Counts a handler until `work` settles, and resolves then. `fields` name the handler in the log. */
  async track(work: Promise<unknown>, fields: LogFields, observer?: StuckObserver): Promise<void> {
    const { shutdown } = this.options;
    const ended = work.catch(() => {}); // no caller reads the outcome any more
    this.#count++;
    let hasEnded = await this.#endsSoon(ended);
    while (!hasEnded && !shutdown.aborted) {
      const isLost = observer?.awaitsLostWorker?.();
      if (isLost === undefined || !(await Promise.race([isLost, ended.then(() => true)]))) break;
      hasEnded = await this.#endsSoon(ended);
    }
    if (!hasEnded) {
      if (!shutdown.aborted) {
        this.#warn(fields);
        observer?.markStuck();
      }
      this.#stuck++;
      await ended;
      this.#stuck--;
    }
    this.#count--;
  }

  /** Returns false after `STUCK_AFTER_MS`, or when the node stops. */
  async #endsSoon(ended: Promise<unknown>): Promise<boolean> {
    const { runtime, shutdown } = this.options;
    using grace = new Operation(runtime.clock, "handler", {}, STUCK_AFTER_MS, shutdown);
    try {
      await grace.race(ended);
      return true;
    } catch {
      return false;
    }
  }

  #warn(fields: LogFields): void {
    if (this.#stuck < MAX_NAMED) this.options.logger.warn(STUCK, fields);
    else this.#warner.warn("stuck", STUCK, fields);
  }
}

/** Runs a task of the application. The log names the task if it continues long after its signal has aborted. */
export async function runTask<Result>(
  abandoned: AbandonedHandlers,
  name: string,
  signal: AbortSignal,
  task: () => Result | Promise<Result>,
): Promise<Result> {
  const work = (async () => task())();
  const unfollow = onAbort(signal, () => void abandoned.track(work, { handler: name }));
  return await work.finally(unfollow);
}
