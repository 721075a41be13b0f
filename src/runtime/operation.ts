import { deadlineError, HedgerowError } from "../errors.ts";
import { onAbort } from "./abort.ts";
import { backoffMs, type CallOptions, type Clock, type Runtime, type Timer } from "./runtime.ts";

/** Milliseconds by which a caller's timeout may exceed the owner's, since each hop keeps a margin for its response. */
export const CALLER_MARGIN_MS = 1_000;

/**
 * One call that waits. It combines the call's deadline, the caller's signal and the node's shutdown. Timer and
 * listeners are only created when the signal is first read, since most calls end without it. Use it with `using`:
 * disposing detaches everything.
 */
export class Operation {
  /** Only `restart` changes it. */
  deadline: number;
  readonly timeoutMs: number;
  readonly #caller: AbortSignal | undefined;
  #controller: AbortController | null = null;
  #reason: HedgerowError | null = null;
  #armed = false;
  #disposed = false;
  /** Functions that end the races in progress. They avoid a signal, which would cost as much as the rest of a call. */
  #racing: Set<(reason: HedgerowError) => void> | null = null;
  #timer: Timer | null = null;
  #unfollowCaller: (() => void) | null = null;
  #unfollowShutdown: (() => void) | null = null;

  /** `what` names the call in errors, as in "put". */
  constructor(
    private readonly clock: Clock,
    readonly what: string,
    options: CallOptions,
    defaultTimeoutMs: number,
    private readonly shutdown?: AbortSignal,
  ) {
    this.timeoutMs = options.timeoutMs ?? defaultTimeoutMs;
    this.deadline = clock.now() + this.timeoutMs;
    this.#caller = options.signal;
  }

  /** The caller's own signal, for code that handles deadline and shutdown by itself. */
  get callerSignal(): AbortSignal | undefined {
    return this.#caller;
  }

  /** Aborts with a HedgerowError as its reason: `timeout`, `canceled` or `stopped`. */
  get signal(): AbortSignal {
    if (this.#controller === null) {
      this.#controller = new AbortController();
      this.#arm();
      if (this.#reason !== null) this.#controller.abort(this.#reason);
    }
    return this.#controller.signal;
  }

  /** The reason why the operation has ended: `timeout`, `canceled` or `stopped`; null while it runs. */
  get ended(): HedgerowError | null {
    if (this.#reason !== null || this.#disposed) return this.#reason;
    if (this.#caller?.aborted) return givenReason(this.#caller) ?? this.#canceled();
    if (this.shutdown?.aborted) return givenReason(this.shutdown) ?? this.#stopped();
    return this.clock.now() >= this.deadline ? this.#timedOut() : null;
  }

  /** Remaining milliseconds, at least 0. */
  remainingMs(): number {
    return Math.max(0, this.deadline - this.clock.now());
  }

  /** The options of a call that is part of this operation: the remaining time, and the caller's signal. */
  limits(): { readonly timeoutMs: number; readonly signal: AbortSignal | undefined } {
    return { timeoutMs: this.remainingMs(), signal: this.#caller };
  }

  /** An operation with the same signals that ends at an earlier `deadline`; null if this one ends first. */
  endingAt(deadline: number): Operation | null {
    if (deadline >= this.deadline) return null;
    const options = { signal: this.#caller };
    return new Operation(
      this.clock,
      this.what,
      options,
      deadline - this.clock.now(),
      this.shutdown,
    );
  }

  /** Lets the whole timeout begin again, after `afterMs` milliseconds. Does nothing if the operation has ended. */
  restart(afterMs: number): void {
    if (this.#reason !== null || this.#disposed) return;
    this.deadline = this.clock.now() + afterMs + this.timeoutMs;
    this.#timer?.cancel();
    if (this.#armed)
      this.#timer = this.clock.schedule(this.remainingMs(), () => this.#end(this.#timedOut()));
  }

  /** Throws the reason if the operation has ended. */
  check(): void {
    const { ended } = this;
    if (ended !== null) throw ended;
  }

  /** The result of `work`, or the operation's reason if the operation ends first. */
  race<T>(work: Promise<T>): Promise<T> {
    this.#arm();
    return new Promise((resolve, reject) => {
      if (this.#reason !== null) {
        work.catch(() => {}); // no caller reads the outcome any more
        return reject(this.#reason);
      }
      this.#racing ??= new Set();
      const racing = this.#racing;
      racing.add(reject);
      work.then(
        (value) => {
          racing.delete(reject);
          resolve(value);
        },
        (error) => {
          racing.delete(reject);
          reject(error);
        },
      );
    });
  }

  /** Calls `run` with the reason when the operation ends, unless it is disposed before. It costs less than the signal. */
  onEnd(run: (reason: HedgerowError) => void): void {
    this.#arm();
    this.#racing ??= new Set();
    if (this.#reason === null) this.#racing.add(run);
    else run(this.#reason);
  }

  /** Ends everything still in progress, since no caller waits. Does nothing if the operation has ended. */
  abandon(): void {
    if (this.#reason !== null || !this.#armed) return;
    this.#end(new HedgerowError("canceled", `${this.what}: no caller waits any more`));
  }

  /** Ends the operation like an abort of the caller's signal, which costs more. Does nothing if it has ended. */
  cancel(reason: HedgerowError): void {
    if (this.#reason === null && !this.#disposed) this.#end(this.ended ?? reason);
  }

  [Symbol.dispose](): void {
    this.#disposed = true;
    this.#timer?.cancel();
    this.#unfollowCaller?.();
    this.#unfollowShutdown?.();
  }

  #arm(): void {
    if (this.#armed) return;
    this.#armed = true;
    this.#reason = this.ended;
    if (this.#reason !== null || this.#disposed) return;
    if (this.deadline < Infinity) {
      this.#timer = this.clock.schedule(this.remainingMs(), () => this.#end(this.#timedOut()));
    }
    const { shutdown } = this;
    const caller = this.#caller;
    if (caller !== undefined) {
      this.#unfollowCaller = onAbort(caller, () =>
        this.#end(givenReason(caller) ?? this.#canceled()),
      );
    }
    if (shutdown !== undefined) {
      this.#unfollowShutdown = onAbort(shutdown, () =>
        this.#end(givenReason(shutdown) ?? this.#stopped()),
      );
    }
  }

  #end(reason: HedgerowError): void {
    this.#reason = reason;
    for (const reject of this.#racing ?? []) reject(reason);
    this.#controller?.abort(reason);
    this[Symbol.dispose]();
  }

  #timedOut(): HedgerowError {
    return deadlineError(Math.max(0, this.timeoutMs), this.what);
  }

  #canceled(): HedgerowError {
    return new HedgerowError("canceled", `${this.what}: canceled by the caller`);
  }

  #stopped(): HedgerowError {
    return new HedgerowError("stopped", `${this.what}: the node is stopping`);
  }
}

/** The signal's reason if it is a HedgerowError, which is more specific than `canceled`. */
function givenReason(signal: AbortSignal): HedgerowError | null {
  const reason: unknown = signal.reason;
  return reason instanceof HedgerowError ? reason : null;
}

/** Waits `ms` milliseconds. Rejects with the signal's reason if the signal aborts first. */
export function sleep(clock: Clock, ms: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    if (signal?.aborted) return reject(signal.reason as Error);
    const timer = clock.schedule(ms, () => {
      unfollow?.();
      resolve();
    });
    const unfollow =
      signal &&
      onAbort(signal, () => {
        timer.cancel();
        reject(signal.reason as Error);
      });
  });
}

/** Sleeps before a retry, for `backoffMs` between `first` and `longest` milliseconds. Attempts count from 0. Rejects like `sleep`. */
export function sleepWithBackoff(
  { clock, random }: Runtime,
  attempt: number,
  { first, longest }: { readonly first: number; readonly longest: number },
  signal?: AbortSignal,
): Promise<void> {
  return sleep(clock, backoffMs(random, attempt, first, longest), signal);
}
