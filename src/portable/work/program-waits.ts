import { HedgerowError } from "../../errors.ts";
import { onAbort } from "../../runtime/abort.ts";
import { joinSignals } from "../../runtime/iteration.ts";
import type { CallOptions, Clock, Timer } from "../../runtime/runtime.ts";

/**
 * Milliseconds after its signal, and after the last grace, from which work counts as stuck in a wait. It then has 2 s left
 * to return. An earlier end would fail the program's other waits whenever some work takes a moment to clean up.
 */
const END_WAITS_MS = 3_000;

/**
 * The program's waits that have no end of their own: those for locks, permits, watches, subscriptions and streams.
 *
 * A job that waits without passing its signal cannot return when its process stops, and would count as crashed. A wait
 * does not tell which work it belongs to, so the stop ends all waits while any work is stuck. A job within its grace
 * may need its waits, so no work counts as stuck before the last grace is over.
 */
export class ProgramWaits {
  #controller = new AbortController();
  /** Number of jobs, tasks and handlers that are stuck. */
  #stuck = 0;
  /** Number of running jobs that are not signaled. */
  #jobsInGrace = 0;
  /** Each starts a timer of `afterGraces`. */
  readonly #deferred = new Set<() => void>();

  /** `shutdown` ends all waits for good. `stopping` is the message of their errors, such as "the client is closed". */
  constructor(
    private readonly clock: Clock,
    private readonly shutdown: AbortSignal,
    private readonly stopping: string,
  ) {
    onAbort(shutdown, () => this.#controller.abort(shutdown.reason));
  }

  /** Aborts with `stopped` when a wait that begins now must end. */
  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** Call it when a job begins. No wait ends before `signal`, the job's, has aborted. */
  spareJob(signal: AbortSignal): void {
    this.#jobsInGrace++;
    onAbort(signal, () => {
      if (--this.#jobsInGrace > 0) return;
      for (const start of this.#deferred) start();
      this.#deferred.clear();
    });
  }

  /** Calls `run` when `ms` have passed since no job is within its grace, unless the caller calls the result first. */
  afterGraces(ms: number, run: () => void): () => void {
    let timer: Timer | undefined;
    const start = () => {
      timer = this.clock.schedule(ms, run);
    };
    if (this.#jobsInGrace === 0) start();
    else this.#deferred.add(start);
    return () => {
      this.#deferred.delete(start);
      timer?.cancel();
    };
  }

  /** Call it when a stop has signaled work. Ends the waits after END_WAITS_MS, unless the work calls the result first. */
  endIfStuck(): () => void {
    let isStuck = false;
    const cancel = this.afterGraces(END_WAITS_MS, () => {
      isStuck = true;
      this.#stuck++;
      this.#controller.abort(new HedgerowError("stopped", this.stopping));
    });
    return () => {
      cancel();
      // The work that the stop signals next may need locks to clean up.
      if (isStuck && --this.#stuck === 0 && !this.shutdown.aborted)
        this.#controller = new AbortController();
    };
  }

  /** Calls `acquire` with a signal that also aborts when the waits end. With a timeout of 0 it does not wait, and is left alone. */
  async acquire<Options extends CallOptions, Held>(
    options: Options | undefined,
    acquire: (options: Options | CallOptions | undefined) => Promise<Held>,
  ): Promise<Held> {
    if ((options?.timeoutMs ?? Infinity) <= 0) return await acquire(options);
    const { signal, leave } = joinSignals(options?.signal, this.signal);
    try {
      return await acquire({ ...options, timeoutMs: options?.timeoutMs, signal });
    } finally {
      leave();
    }
  }

  /** Returns the result of `read`. If the waits end first, it calls `cancel`, and throws `stopped`. */
  #race<T>(read: Promise<T>, cancel: () => void): Promise<T> {
    const { signal } = this;
    return new Promise((resolve, reject) => {
      const end = () => {
        if (this.shutdown.aborted) return; // the read ends by itself, with an error that names its call
        reject(signal.reason);
        cancel();
      };
      const unfollow = onAbort(signal, end);
      read.then(
        (value) => {
          unfollow();
          resolve(value);
        },
        (error: unknown) => {
          unfollow();
          reject(error);
        },
      );
      if (signal.aborted) end();
    });
  }

  /** Makes a read of the watch throw `stopped` when the waits end. The watch's `return` must end a read that waits. */
  watch<Watch extends AsyncIterableIterator<unknown>>(watch: Watch): Watch {
    const next = watch.next.bind(watch);
    const cancel = () => void watch.return?.();
    watch.next = () => this.#race(next(), cancel);
    return watch;
  }
}
