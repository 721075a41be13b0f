import type { LockTenure } from "../../api/locks.ts";
import { errorFields } from "../../errors.ts";
import { anySignal, onAbort } from "../../runtime/abort.ts";
import { sleep } from "../../runtime/operation.ts";
import { backoffMs, type CallOptions } from "../../runtime/runtime.ts";
import { HeldTask, type HeldTaskOptions, type TaskBackoff, untilEnded } from "./held-task.ts";
import { withClaim } from "./with-claim.ts";

/** Milliseconds that a stop waits for tasks. The wait for the work under their locks follows, and is longer. */
const STOP_MS = 1_000;
/** Pauses after a failed acquisition, in milliseconds. */
const PAUSE_MS = { first: 1_000, longest: 10_000 };
/** Minimum milliseconds between two releases by a task that keeps failing. If it fails everywhere, its lock must not circle. */
const YIELD_EVERY_MS = 300_000;

/** The part of a held lock that nodes and clients have in common. */
interface Releasable extends LockTenure {
  release(): Promise<void>;
}

interface Acquirable {
  readonly name: string;
  acquire(options: CallOptions): Promise<Releasable>;
}

/** The state that a task carries from one hold of its lock to the next. */
interface YieldState {
  /** Number of pauses of the task's back-off so far. */
  readonly pauses: number;
  /** Earliest time at which the task releases its lock because it keeps failing. */
  readonly mayYieldAt: number;
}

/**
 * The tasks of `whileLocked`. Each waits for its lock, runs as a `HeldTask` until the lock is lost, and waits again. A
 * task that keeps failing releases its lock, and waits again after its back-off.
 */
export class LockedTasks {
  /** The loops by the controller that ends each. */
  readonly #loops = new Map<AbortController, Promise<void>>();

  constructor(private readonly options: Omit<HeldTaskOptions, "onKeepsFailing">) {}

  /** The returned function aborts the task's signal. The lock is released when the task has ended. */
  add(lock: Acquirable, task: (held: LockTenure) => unknown): () => void {
    const end = new AbortController();
    const loop = this.#run(lock, task, end.signal).finally(() => this.#loops.delete(end));
    this.#loops.set(end, loop);
    return () => end.abort();
  }

  /** Ends all tasks. Resolves when they have ended, or after STOP_MS. Returns null without tasks. */
  stop(): Promise<void> | null {
    for (const end of this.#loops.keys()) end.abort();
    return untilEnded(this.options.runtime.clock, [...this.#loops.values()], STOP_MS);
  }

  async #run(
    lock: Acquirable,
    task: (held: LockTenure) => unknown,
    ended: AbortSignal,
  ): Promise<void> {
    const { runtime, logger } = this.options;
    const { clock, random } = runtime;
    const name = `whileLocked ${lock.name}`;
    const pause = (ms: number) => sleep(clock, ms, ended).catch(() => {}); // the loop checks the signal
    let state: YieldState = { pauses: 0, mayYieldAt: Number.NEGATIVE_INFINITY };
    for (let failures = 0; !ended.aborted;) {
      try {
        const work = (held: Releasable) => this.#runWhileHeld(name, held, task, ended, state);
        const backoff = await withClaim(lock.acquire({ signal: ended }), work);
        if (backoff === null) continue;
        state = { pauses: backoff.pauses, mayYieldAt: clock.now() + YIELD_EVERY_MS };
        failures = 0;
        await pause(backoff.pauseMs);
      } catch (error) {
        if (ended.aborted) return;
        const fields = { task: name, ...errorFields(error) };
        if (fields.code === "claim_lost") {
          logger.warn("a task has lost its lock: waiting for it again", fields);
          state = { ...state, pauses: 0 };
          failures = 0;
        } else {
          logger.warn("a task cannot acquire its lock: trying again", fields);
          await pause(backoffMs(random, failures++, PAUSE_MS.first, PAUSE_MS.longest));
        }
      }
    }
  }

  /**
   * Returns the task's back-off if it keeps failing and yields the lock. Else returns null when the lock is lost or the
   * task is ended, and the task has returned.
   */
  async #runWhileHeld(
    name: string,
    held: Releasable,
    task: (held: LockTenure) => unknown,
    ended: AbortSignal,
    { pauses, mayYieldAt }: YieldState,
  ): Promise<TaskBackoff | null> {
    const { runtime, logger } = this.options;
    const { signal, leave } = anySignal(held.signal, ended);
    let yielded: TaskBackoff | null = null;
    const onKeepsFailing = (backoff: TaskBackoff) => {
      if (runtime.clock.now() < mayYieldAt) return;
      logger.warn("a task keeps failing: releasing its lock for other waiters", { task: name });
      yielded = backoff;
      running.end();
    };
    const running = new HeldTask(name, { ...this.options, onKeepsFailing }, (signal) =>
      task({ name: held.name, token: held.token, signal }),
    );
    await running.begin(signal, pauses);
    if (yielded === null && !signal.aborted)
      await new Promise<void>((resolve) => onAbort(signal, resolve));
    leave();
    return yielded;
  }
}
