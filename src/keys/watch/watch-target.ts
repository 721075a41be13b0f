import { HedgerowError } from "../../errors.ts";
import { type Operation, sleepWithBackoff } from "../../runtime/operation.ts";
import type { Clock, Runtime } from "../../runtime/runtime.ts";
import type { LookupOptions } from "../../store/ports.ts";
import { lastingOutageError } from "./lasting-outage.ts";

/** Options of one read. A watcher takes no missing row as final: it finds a late commit with a later read. */
export const READ_LIMITS: LookupOptions = { timeoutMs: 5_000, ignoresAbandonedCommits: true };
/** Pauses between reads while the store does not respond, in milliseconds. */
const PAUSE_MS = { first: 100, longest: 5_000 };

/** The reason for a read. `write`: a write of the target was reported. `poll`: any other, so the read seldom finds one. */
export type SignalKind = "write" | "poll";

/** Ends the work for a watcher that has left. No caller sees it, so all share one error and its stack trace. */
export const WATCHER_LEFT = new HedgerowError("canceled", "watch: the watcher has left");

/** The caller of a read. If the caller has ended before the read starts, the read fails with that reason and costs no query. */
export type ReadCaller = Pick<Operation, "ended">;

/** The watchers that share a read. It has ended when all of them have. */
class SharedCaller implements ReadCaller {
  constructor(readonly callers: ReadCaller[]) {}

  get ended(): HedgerowError | null {
    let reason: HedgerowError | null = null;
    for (const caller of this.callers) {
      reason = caller.ended;
      if (reason === null) break;
    }
    return reason;
  }
}

/** The versions of a key or prefix in the store. */
export interface PageSource<Position, Page> {
  read(after: Position, signal: SignalKind, caller: ReadCaller): Promise<Page>;
  /** Whether a read after the position `started` also serves a watcher at `wanted`. */
  serves(started: Position, wanted: Position): boolean;
}

export interface SharedPage<Page> {
  readonly page: Page;
  /** Number of change signals before the read. */
  readonly signals: number;
  /** Start of the read, by this node's clock. */
  readonly readAt: number;
}

interface RunningRead<Position, Page> {
  readonly after: Position;
  readonly caller: SharedCaller;
  readonly result: Promise<SharedPage<Page>>;
}

/** State that all watchers of one key or prefix on this node share: change signals, and the read in progress. */
export class WatchTarget<Position, Page, Source extends PageSource<Position, Page>> {
  #signals = 0;
  /** The reason for the next read. */
  #signal: SignalKind = "poll";
  /** null while no watcher waits. */
  #nextSignal: PromiseWithResolvers<void> | null = null;
  #reading: RunningRead<Position, Page> | null = null;
  #watchers = 0;
  /** null for a key, whose watchers report no outage. */
  #outageListeners: Set<(error: HedgerowError) => void> | null = null;

  constructor(
    readonly source: Source,
    private readonly clock: Clock,
  ) {}

  /** Not null when the last watcher has left. */
  get ended(): HedgerowError | null {
    return this.#watchers === 0 ? WATCHER_LEFT : null;
  }

  /** Adds a watcher. Its caller may know a write that the read in progress lacks. */
  enter(): void {
    this.#watchers++;
    this.closeRead();
  }

  /** Closes the read in progress to further watchers. */
  closeRead(): void {
    this.#reading = null;
  }

  /** Removes a watcher. Returns whether it was the last. */
  leave(): boolean {
    return --this.#watchers === 0;
  }

  /** Signals that the target was written, or may have been. */
  markChanged(signal: SignalKind): void {
    this.#signals++;
    if (signal === "write") this.#signal = signal;
    this.#nextSignal?.resolve();
    this.#nextSignal = null;
  }

  /** Rejects all calls of `unlessOutage` in progress with the error. */
  reportOutage(error: HedgerowError): void {
    for (const reject of this.#outageListeners ?? []) reject(error);
  }

  /** Waits for a watcher's step. Throws at once if an outage is reported meanwhile. */
  async unlessOutage<T>(step: Promise<T>): Promise<T> {
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    this.#outageListeners ??= new Set();
    this.#outageListeners.add(reject);
    step.then(resolve, reject);
    return await promise.finally(() => this.#outageListeners?.delete(reject));
  }

  /** Reads the versions after a position, or joins a read that has them. */
  read(after: Position, watcher: ReadCaller): Promise<SharedPage<Page>> {
    const running = this.#reading;
    // A read whose watchers have all left may have been dropped already.
    if (running?.caller.ended === null && this.source.serves(running.after, after)) {
      running.caller.callers.push(watcher);
      return running.result;
    }
    const caller = new SharedCaller([watcher]);
    const reading = { after, caller, result: this.#readPage(after, caller) };
    this.#reading = reading;
    const end = () => {
      if (this.#reading === reading) this.#reading = null;
    };
    reading.result.then(end, end);
    return reading.result;
  }

  /** Resolves at the first change signal after the start of a read, at the latest after `pollMs`. */
  changedSince({ signals }: Pick<SharedPage<Page>, "signals">): Promise<void> {
    if (this.#signals > signals) return Promise.resolve();
    this.#nextSignal ??= Promise.withResolvers();
    return this.#nextSignal.promise;
  }

  async #readPage(after: Position, caller: ReadCaller): Promise<SharedPage<Page>> {
    const signals = this.#signals;
    const signal = this.#signal;
    this.#signal = "poll";
    const readAt = this.clock.now();
    return { page: await this.source.read(after, signal, caller), signals, readAt };
  }
}

/** Whether a read failed because the store does not respond. */
export function isOutage(error: unknown): error is HedgerowError {
  return HedgerowError.is(error, "unavailable", "timeout", "overloaded");
}

/** Repeats a read while the store does not respond, for up to `maxOutageMs`. Throws its other errors. */
export async function readDespiteOutages<T>(
  runtime: Runtime,
  operation: Operation,
  read: () => Promise<T>,
  maxOutageMs = Infinity,
): Promise<T> {
  const giveUpAt = runtime.clock.now() + maxOutageMs;
  for (let attempt = 0; ; attempt++) {
    try {
      return await operation.race(read());
    } catch (error) {
      if (!isOutage(error)) throw error;
      // The first read may have spent that time in a queue.
      if (attempt > 0 && runtime.clock.now() >= giveUpAt) throw lastingOutageError(error);
      await sleepWithBackoff(runtime, attempt, PAUSE_MS, operation.signal);
    }
  }
}
