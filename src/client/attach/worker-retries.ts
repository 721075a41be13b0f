import { HedgerowError } from "../../errors.ts";
import type { Clock, Timer } from "../../runtime/runtime.ts";
import type { NodeAddresses } from "../transport/node-addresses.ts";
import { mayRepeat } from "../transport/retry-rules.ts";

/** Milliseconds after which a worker sends its results or `Detach` again, beside the slow request. The keys wait meanwhile. */
export const SLOW_RESULT_MS = 250;
/** Milliseconds that a worker waits for `Attach`, or for a stream's first response, before it tries another node. */
export const SLOW_OPENING_MS = 500;
/** Those two times double after this many attempts. A balancer may choose the paused node several times in a row. */
const ATTEMPTS_PER_DOUBLING = 3;
/** Milliseconds without a byte after which a worker's stream is broken. Heartbeats come each second. */
export const WORKER_IDLE_MS = 2_000;
/** Number of leases without a renewal after which a worker gives its attachment up. After one, the node may still have it. */
export const UNRENEWED_LEASES = 2;
/** A timer that is this many milliseconds late shows that this process is busy. */
const BUSY_MS = 50;
/** Milliseconds for which a worker retries a call before it reports the failure. */
const PATIENCE_MS = 3_000;
/** Minimum milliseconds between two reconnects after misrouted calls. */
const MISROUTED_RECONNECT_MS = 100;

type Method = "attach" | "renewAttachment" | "watchAttachment" | "finishDeliveries" | "detach";

/** Gets a worker's calls past nodes that are paused, are stopping, or lack `--workers`. See "Workers" in DESIGN.md. */
export class WorkerRetries {
  /** The methods whose last call has failed, each with the time of its first failure in a row. */
  readonly #failing = new Map<Method, { readonly since: number; readonly isMisrouted: boolean }>();

  constructor(
    private readonly clock: Clock,
    readonly addresses: NodeAddresses,
  ) {}

  /** Counts a failure that another node may not have. Returns false if it is another failure, or if it is time to report it. */
  tolerates(method: Method, error: HedgerowError): boolean {
    const misrouted = isMisrouted(error);
    if (!misrouted && !mayRepeat(error, "read") && error.code !== "claim_lost") return false;
    const since = this.#failing.get(method)?.since ?? this.clock.now();
    this.#failing.set(method, { since, isMisrouted: misrouted });
    const { addresses } = this;
    addresses.reconnect(addresses.current, misrouted ? MISROUTED_RECONNECT_MS : undefined);
    if (misrouted) addresses.leave(addresses.current); // after a transient error the call itself has done so
    return this.#isRecent(since);
  }

  /** Whether the method's next attempt needs no back-off, since the last one has only reached the wrong node. */
  isSearching(method: Method): boolean {
    const failure = this.#failing.get(method);
    return failure?.isMisrouted === true && this.#isRecent(failure.since);
  }

  onSuccess(method: Method): void {
    this.#failing.delete(method);
  }

  /** Forgets the calls of the previous attachment. */
  onAttached(): void {
    for (const method of this.#failing.keys()) if (method !== "attach") this.onSuccess(method);
  }

  /**
   * Times a request that is about to be sent. After `ms`, later requests get the next address or a new connection, and
   * `onSilence` is called. A busy process waits as long again, since it may only not have read the response.
   */
  afterSilence(ms: number, onSilence?: () => void): Pick<Timer, "cancel"> {
    const { clock, addresses } = this;
    const url = addresses.current;
    const wait = (): Timer => {
      const lateAt = clock.now() + ms + BUSY_MS;
      return clock.schedule(ms, () => {
        if (clock.now() > lateAt) {
          timer = wait();
          return;
        }
        addresses.reconnect(url);
        addresses.leave(url);
        onSilence?.();
      });
    };
    let timer = wait();
    return { cancel: () => timer.cancel() };
  }

  /**
   * Calls `send`, and again elsewhere after each `slowMs(delayMs, …)`. Ends like the
   * first call that ends. The others go on, and `onUnused` gets their responses.
   */
  race<T>(delayMs: number, send: () => Promise<T>, onUnused?: (response: T) => void): Promise<T> {
    return new Promise((resolve, reject) => {
      let timer: Pick<Timer, "cancel">;
      let hasEnded = false;
      const end = <V>(settle: (value: V) => void, value: V) => {
        hasEnded = true;
        timer.cancel();
        settle(value);
      };
      const attempt = (earlier: number) => {
        timer = this.afterSilence(slowMs(delayMs, earlier), () => attempt(earlier + 1));
        send().then(
          (response) => (hasEnded ? onUnused?.(response) : end(resolve, response)),
          (error: unknown) => end(reject, error),
        );
      };
      attempt(0);
    });
  }

  #isRecent(since: number): boolean {
    return this.clock.now() - since < PATIENCE_MS;
  }
}

/** Milliseconds after which an attempt counts as slow, if `earlier` ones were. They grow, since all nodes may be slow. */
export function slowMs(firstMs: number, earlier: number): number {
  return firstMs * 2 ** Math.floor(earlier / ATTEMPTS_PER_DOUBLING);
}

/** Whether a worker's call has reached a node without `--workers`. */
export function isMisrouted(error: unknown): boolean {
  return HedgerowError.is(error, "not_supported", "wrong_node");
}
