import { onAbort } from "../runtime/abort.ts";
import type { Clock, Timer } from "../runtime/runtime.ts";

/** Milliseconds for which a request continues after its caller has left. */
export const LATE_REQUEST_MS = 10_000;
/** Maximum late requests to one peer. */
export const MAX_LATE_REQUESTS = 8;
/** Number of late requests on new connections that show a slow peer, and the pause between further connections. */
const SLOW_PEER = { requests: 2, pauseMs: 1_000 } as const;

/** Sends a request, and resolves at the end of its response. `onAccepted`: the peer has accepted a new connection. */
export type PeerExchange = (signal: AbortSignal, onAccepted?: () => void) => Promise<void>;

interface RunningRequest {
  /** Closes the request's connection. */
  readonly abort: AbortController;
  /** Time at which the peer's system accepted a new connection for the request; null before, and for a reused one. */
  acceptedAt: number | null;
}

/** Lets the contacts with one peer finish after their timeouts, since canceling a request closes its connection. */
export class LateRequests {
  /** The late requests, oldest first, and the timers that abort them. */
  readonly #late = new Map<RunningRequest, Timer>();
  readonly #waiters = new Set<() => void>();
  #repliedAt = Number.NEGATIVE_INFINITY;

  constructor(private readonly clock: Clock) {}

  get size(): number {
    return this.#late.size;
  }

  /** Whether a late request has just got its response, so the peer is slow and its connections work. */
  get hasRecentReply(): boolean {
    return this.clock.now() - this.#repliedAt < LATE_REQUEST_MS;
  }

  /**
   * Runs an exchange, and rejects when `signal` aborts. The exchange then continues, if it has a connection that is
   * still wanted. `isReused`: it has a connection from the start.
   */
  run(
    exchange: PeerExchange,
    signal: AbortSignal,
    isReused: boolean,
    isWanted: () => boolean,
  ): Promise<void> {
    if (signal.aborted) return exchange(signal); // fails, and closes a reused connection
    const request: RunningRequest = { abort: new AbortController(), acceptedAt: null };
    return new Promise((resolve, reject) => {
      const unfollow = onAbort(signal, () => {
        if ((isReused || request.acceptedAt !== null) && isWanted()) this.#add(request);
        else request.abort.abort();
        reject(signal.reason);
      });
      const onReply = () => {
        if (this.#late.has(request)) this.#repliedAt = this.clock.now();
        resolve();
      };
      exchange(request.abort.signal, () => (request.acceptedAt = this.clock.now()))
        .then(onReply, reject)
        .finally(() => {
          unfollow();
          this.#delete(request);
          for (const wake of this.#waiters) wake();
        });
    });
  }

  /**
   * Milliseconds until another connection is worth its handshake. A peer that has accepted connections since its last
   * response is slow. Behind a partition no connection is accepted.
   */
  pauseMs(lastReplyAt: number): number {
    const accepted = [...this.#late.keys()]
      .flatMap(({ acceptedAt }) => acceptedAt ?? [])
      .filter((at) => at > lastReplyAt);
    if (accepted.length < SLOW_PEER.requests) return 0;
    return Math.max(0, Math.max(...accepted) + SLOW_PEER.pauseMs - this.clock.now());
  }

  /** Resolves after `ms`, or when an exchange has ended, whose connection may be idle then. Throws the signal's reason. */
  async waitForEnd(ms: number, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const timer = this.clock.schedule(Math.ceil(ms), resolve);
    const unfollow = onAbort(signal, () => reject(signal.reason));
    this.#waiters.add(resolve);
    try {
      await promise;
    } finally {
      this.#waiters.delete(resolve);
      unfollow();
      timer.cancel();
    }
  }

  abortAll(): void {
    for (const request of this.#late.keys()) this.#abort(request);
  }

  #add(request: RunningRequest): void {
    const [oldest] = this.#late.keys();
    if (oldest !== undefined && this.size >= MAX_LATE_REQUESTS) this.#abort(oldest);
    const timer = this.clock.schedule(LATE_REQUEST_MS, () => this.#abort(request));
    this.#late.set(request, timer);
  }

  #delete(request: RunningRequest): void {
    this.#late.get(request)?.cancel();
    this.#late.delete(request);
  }

  #abort(request: RunningRequest): void {
    this.#delete(request);
    request.abort.abort();
  }
}
