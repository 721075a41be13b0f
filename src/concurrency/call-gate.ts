import { HedgerowError } from "../errors.ts";
import type { Clock } from "../runtime/runtime.ts";

/** Maximum bytes of all calls in progress. Calls that report no size count as 0. */
const MAX_BYTES = 256 * 1024 * 1024;
/** Calls of at most this average size are small. */
const SMALL_CALL_BYTES = 1024;

/** Marks the options of a call that has passed a gate. No later limit of this node rejects the call. */
export const IS_ADMITTED = Symbol("isAdmitted");

export interface Admission {
  readonly [IS_ADMITTED]?: boolean;
}

/** The size of a request that carries several calls or a large payload. */
export interface Load {
  readonly calls: number;
  readonly bytes: number;
}

const ONE_CALL: Load = { calls: 1, bytes: 0 };

/** Counts the calls in progress. Rejects calls beyond `maxCalls` or 256 MiB with `overloaded` before they start. */
export class CallGate {
  #count = 0;
  #bytes = 0;
  #idle: (() => void) | null = null;

  /** `maxLargeBytes` returns a lower limit of bytes, which small calls may exceed. */
  constructor(
    private readonly maxCalls = Infinity,
    private readonly maxLargeBytes = (): number => Infinity,
  ) {}

  get count(): number {
    return this.#count;
  }

  /** Counts a call until the caller calls the returned function. A request without calls always passes. */
  enter(load: Load = ONE_CALL): () => void {
    const isFull =
      this.#count >= this.maxCalls || (load.bytes > 0 && this.#bytes >= this.#maxBytesFor(load));
    if (isFull && load.calls > 0) throw this.#overloadedError(load);
    this.#count += load.calls;
    this.#bytes += load.bytes;
    return load === ONE_CALL ? this.#leaveOne : () => this.#leave(load);
  }

  async run<T>(work: () => Promise<T>, load?: Load): Promise<T> {
    const leave = this.enter(load);
    try {
      return await work();
    } finally {
      leave();
    }
  }

  /** Like `run`, for a stream of replies. */
  async *runAll<T>(replies: () => AsyncIterable<T>): AsyncGenerator<T, void, undefined> {
    const leave = this.enter();
    try {
      yield* replies();
    } finally {
      leave();
    }
  }

  /** Resolves when no call is in progress, or after `boundMs` milliseconds. */
  drained(clock: Clock, boundMs: number): Promise<void> {
    if (this.#count === 0) return Promise.resolve();
    return new Promise((resolve) => {
      const bound = clock.schedule(boundMs, resolve);
      this.#idle = () => {
        bound.cancel();
        resolve();
      };
    });
  }

  #maxBytesFor({ calls, bytes }: Load): number {
    return bytes > calls * SMALL_CALL_BYTES ? Math.min(MAX_BYTES, this.maxLargeBytes()) : MAX_BYTES;
  }

  #overloadedError(load: Load): HedgerowError {
    const problem = `${this.#count} calls are in progress here already`;
    const message =
      this.#count >= this.maxCalls
        ? `${problem}: try again later, or raise maxCalls (--max-calls)`
        : `${problem}, with the maximum of ${Math.round(this.#maxBytesFor(load) / 2 ** 20)} MiB: try again later`;
    return new HedgerowError("overloaded", message);
  }

  readonly #leaveOne = (): void => this.#leave(ONE_CALL);

  #leave({ calls, bytes }: Load): void {
    this.#count -= calls;
    this.#bytes -= bytes;
    if (this.#count === 0) this.#idle?.();
  }
}
