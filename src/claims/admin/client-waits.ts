import { HedgerowError } from "../../errors.ts";
import { ClaimService } from "../../gen/hedgerow/v1/claims_pb.ts";
import { checkWaitId } from "../../lease/wait-ids.ts";
import { type Address, type PeerRoute, type Peers, serve } from "../../rpc/port.ts";
import { onAbort } from "../../runtime/abort.ts";
import { RecentMap } from "../../runtime/recent-map.ts";
import type { CallOptions } from "../../runtime/runtime.ts";

const { forwardCancelWait } = ClaimService.method;

/** Maximum number of canceled ids to remember. */
const MAX_CANCELED = 10_000;
const FORWARD_TIMEOUT_MS = 1_000;

/**
 * The calls of clients that wait for a lock, a permit or a run, by their `wait_id`. A client that aborted its request
 * would lose a grant that is on its way. So it cancels the wait by id, and reads the response.
 */
export class ClientWaits {
  readonly routes: readonly PeerRoute[] = [
    serve(forwardCancelWait, async ({ waitId }) => {
      this.#cancelHere(waitId);
      return {};
    }),
  ];
  /** An id has several calls if its client has repeated a broken one. */
  readonly #waiting = new Map<string, Set<AbortController>>();
  /** A cancellation can overtake its call. */
  readonly #canceled = new RecentMap<string, true>(MAX_CANCELED);

  /** `others` returns the addresses of all other members. */
  constructor(
    private readonly peers: Peers,
    private readonly others: () => readonly Address[],
  ) {}

  /** Runs `wait` with a signal that `cancel(id)` also aborts. An empty id cannot be canceled. */
  async run<T>(id: string, call: CallOptions, wait: (call: CallOptions) => Promise<T>): Promise<T> {
    if (id === "") return await wait(call);
    this.check(id);
    const { signal, timeoutMs } = call;
    signal?.throwIfAborted();
    const controller = new AbortController();
    const unfollow = signal && onAbort(signal, () => controller.abort(signal.reason));
    const calls = this.#waiting.get(id) ?? new Set();
    this.#waiting.set(id, calls.add(controller));
    try {
      return await wait({ timeoutMs, signal: controller.signal });
    } finally {
      unfollow?.();
      calls.delete(controller);
      if (calls.size === 0) this.#waiting.delete(id);
    }
  }

  /** Throws `invalid_argument` for an invalid id, and `canceled` if its cancellation has arrived. */
  check(id: string): void {
    if (id === "") return;
    checkWaitId(id);
    if (this.#canceled.has(id)) throw canceledError();
  }

  /** Behind a load balancer the call may wait at another node. A node that misses the cancellation continues to wait. */
  async cancel(id: string): Promise<void> {
    checkWaitId(id);
    if (this.#cancelHere(id)) return;
    const options = { timeoutMs: FORWARD_TIMEOUT_MS };
    const forward = (node: Address) =>
      this.peers.unary(node, forwardCancelWait, { waitId: id }, options);
    await Promise.allSettled(this.others().map(forward));
  }

  /** Returns whether a call with this id waits at this node. */
  #cancelHere(id: string): boolean {
    this.#canceled.set(id, true);
    const calls = this.#waiting.get(id);
    for (const controller of calls ?? []) controller.abort(canceledError());
    return calls !== undefined;
  }
}

function canceledError(): HedgerowError {
  return new HedgerowError("canceled", "CancelWait has ended this wait: use a new wait_id");
}
