import { onAbort } from "../runtime/abort.ts";
import type { Clock } from "../runtime/runtime.ts";

/** Lets callers wait for a change of some state. Each caller checks the state again when it wakes. */
export class ConditionVariable {
  readonly #waiters = new Set<() => void>();

  constructor(private readonly clock: Clock) {}

  /** Resolves at the next `wakeAll`, after `ms` milliseconds, or when `signal` aborts. `ms` may be Infinity. */
  async wait(ms: number, signal?: AbortSignal): Promise<void> {
    if (signal?.aborted) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    const timer = ms === Infinity ? null : this.clock.schedule(ms, resolve);
    const unfollow = signal && onAbort(signal, resolve);
    this.#waiters.add(resolve);
    await promise;
    this.#waiters.delete(resolve);
    unfollow?.();
    timer?.cancel();
  }

  wakeAll(): void {
    for (const wake of this.#waiters) wake();
  }
}
