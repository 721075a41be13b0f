import { CallLimiter } from "../../concurrency/call-limiter.ts";
import type { HedgerowError } from "../../errors.ts";
import { Operation, sleep } from "../../runtime/operation.ts";
import type { Clock } from "../../runtime/runtime.ts";
import type { StoredLogOptions } from "../options.ts";
import { isOutage } from "./watch-target.ts";

/** Maximum reads in progress. They hide a remote store's round trips, and delay a `get` by only milliseconds. */
const MAX_RUNNING = 32;
/** Maximum milliseconds of `gather`. A full queue takes longer than that, and dozens of its reads end meanwhile. */
const GATHER_MS = 50;
/** Each watcher has at most one read, so the limit of watchers bounds the queue. */
const BOUNDS = {
  running: MAX_RUNNING,
  runningBytes: Infinity,
  waiting: Infinity,
  waitingBytes: Infinity,
} as const;

/**
 * Runs the reads that watchers cannot share, a few at a time. A read's timeout starts with its turn, so thousands of
 * reads at once are no outage.
 */
export class ReadQueue {
  readonly #clock: Clock;
  readonly #limiter: CallLimiter;
  /** The operation of all reads, which several watchers may share. */
  readonly #untilShutdown: Operation;
  #queued = 0;
  #ended = 0;
  #succeeded = 0;
  #gathering: Promise<void> | null = null;
  /** The last outage, and the number of reads that had been queued by then. */
  #outage: { readonly error: HedgerowError; readonly queued: number } | null = null;

  constructor({ runtime, shutdown }: Pick<StoredLogOptions, "runtime" | "shutdown">) {
    this.#clock = runtime.clock;
    this.#limiter = new CallLimiter(runtime.clock, shutdown, BOUNDS);
    this.#untilShutdown = new Operation(runtime.clock, "watch", {}, Infinity, shutdown);
  }

  /** Whether a further read would have to wait. */
  get isFull(): boolean {
    return this.#queued - this.#ended >= MAX_RUNNING;
  }

  /** Resolves for all callers at once. Watchers leave a full queue one by one, and would else share no further read. */
  gather(): Promise<void> {
    this.#gathering ??= sleep(this.#clock, GATHER_MS).then(() => {
      this.#gathering = null;
    });
    return this.#gathering;
  }

  /**
   * Runs a read in its turn. If a read fails by an outage and none has succeeded since its start, the waiting reads fail
   * with its error. Else the last of them would learn of the outage only after many timeouts.
   */
  async run<T>(read: () => Promise<T>): Promise<T> {
    const number = this.#queued++;
    try {
      // The limiter's budget would cost a lone watcher a turn of the event loop for each read.
      if (number === this.#ended) return await this.#start(number, read);
      return await this.#limiter.run(this.#untilShutdown, 0, () => this.#start(number, read));
    } finally {
      this.#ended++;
    }
  }

  async #start<T>(number: number, read: () => Promise<T>): Promise<T> {
    if (this.#outage !== null && number < this.#outage.queued) throw this.#outage.error;
    const succeededBefore = this.#succeeded;
    try {
      const result = await read();
      this.#succeeded++;
      return result;
    } catch (error) {
      if (isOutage(error) && this.#succeeded === succeededBefore)
        this.#outage = { error, queued: this.#queued };
      throw error;
    }
  }
}
