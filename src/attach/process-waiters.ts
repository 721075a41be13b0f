import { ConditionVariable } from "../concurrency/condition-variable.ts";
import type { Clock } from "../runtime/runtime.ts";
import type { Grants } from "./grants.ts";

/** Share of its timeout for which a message or stream waits for a process. Its sender then still gets the cause in time. */
export const MAX_WAIT_SHARE = 0.9;

/** The messages and streams that wait for a change of the grants, of the leader, or of a process's stream. */
export class ProcessWaiters {
  readonly #changed: ConditionVariable;
  /** Whether the next change of the grants will wake the waiters. */
  #followsGrants = false;

  constructor(
    clock: Clock,
    private readonly grants: Pick<Grants, "changed">,
  ) {
    this.#changed = new ConditionVariable(clock);
  }

  /** Resolves at the next change, after `ms` milliseconds, or when `signal` aborts. */
  wait(ms: number, signal: AbortSignal): Promise<void> {
    void this.#followGrants();
    return this.#changed.wait(ms, signal);
  }

  /** Changes of grants wake the waiters by themselves. */
  wakeAll(): void {
    this.#changed.wakeAll();
  }

  /** All waiters share one reaction, since a promise keeps its reactions until it settles. */
  async #followGrants(): Promise<void> {
    if (this.#followsGrants) return;
    this.#followsGrants = true;
    await this.grants.changed();
    this.#followsGrants = false;
    this.wakeAll();
  }
}
