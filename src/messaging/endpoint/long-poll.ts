import type { ConditionVariable } from "../../concurrency/condition-variable.ts";
import { HedgerowError } from "../../errors.ts";
import { STREAM_WAIT_MS } from "../../rpc/limits.ts";
import type { ServedCall } from "../../rpc/port.ts";
import type { Clock } from "../../runtime/runtime.ts";

/** Share of a short timeout for which a call waits, so the response still arrives in time. */
const MAX_WAIT_SHARE = 0.9;

/** The time for which one call of WriteStream or ReadStream may wait. */
export class LongPoll {
  readonly #until: number;

  constructor(
    private readonly clock: Clock,
    private readonly call: Pick<ServedCall, "timeoutMs" | "signal">,
  ) {
    this.#until = clock.now() + Math.min(STREAM_WAIT_MS, MAX_WAIT_SHARE * call.timeoutMs);
  }

  get isOver(): boolean {
    return this.clock.now() >= this.#until;
  }

  get remainingMs(): number {
    return Math.max(0, this.#until - this.clock.now());
  }

  /** Resolves at a change, when the time is over, or when the caller leaves. Throws `canceled` if it has left before. */
  waitFor(change: ConditionVariable): Promise<void> {
    const { signal } = this.call;
    if (signal?.aborted) throw new HedgerowError("canceled", "the caller left");
    return change.wait(this.remainingMs, signal);
  }
}
