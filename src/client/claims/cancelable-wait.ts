import { onAbort } from "../../runtime/abort.ts";
import type { Clock, Timer } from "../../runtime/runtime.ts";
import type { HedgerowClient } from "../api.ts";

/** Maximum milliseconds for which a canceled request stays open. Only a node that hangs needs them all. */
export const CANCELED_OPEN_MS = 1_000;

/**
 * Ends a request that waits at a node, without losing a grant that is on its way. When `canceled` aborts, CancelWait
 * makes the node respond at once.
 */
export class CancelableWait implements Disposable {
  readonly #request = new AbortController();
  readonly #unfollow: () => void;
  #timer: Timer | undefined;

  constructor(clock: Clock, client: HedgerowClient, waitId: string, canceled: AbortSignal) {
    const abort = () => this.#request.abort(canceled.reason);
    if (canceled.aborted) abort();
    this.#unfollow = onAbort(canceled, () => {
      this.#timer = clock.schedule(CANCELED_OPEN_MS, abort);
      // After a failure, the timer ends the request. A timeout also moves the client to its next address,
      // which the aborted request would not.
      client.cancelWait({ waitId }, { timeoutMs: CANCELED_OPEN_MS }).catch(() => {});
    });
  }

  /** Signal of the request. It aborts if no response follows the cancellation in time. */
  get signal(): AbortSignal {
    return this.#request.signal;
  }

  [Symbol.dispose](): void {
    this.#unfollow();
    this.#timer?.cancel();
  }
}
