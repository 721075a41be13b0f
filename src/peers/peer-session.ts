import { PEER_BASE } from "../rpc/base-route.ts";
import { isRefusedConnection } from "../rpc/errors.ts";
import type { Address } from "../rpc/port.ts";
import { sleep } from "../runtime/operation.ts";
import type { Clock } from "../runtime/runtime.ts";
import type { TlsMaterial } from "../tls/tls.ts";
import { CHUNK_HEADROOM, Http1Connection, type HttpRequest } from "./http1.ts";
import type { IdleConnections } from "./idle-connections.ts";
import type { LagMeter } from "./lag-meter.ts";
import { type PeerExchange, LateRequests } from "./late-requests.ts";
import { SILENCE_MS } from "./link/limits.ts";
import type { ReconnectPacer } from "./reconnect-pacer.ts";

/**
 * Milliseconds before a refused connection is retried. A peer closes its port for less time to renew its certificate.
 */
export const RENEWAL_MS = 25;
/** Milliseconds after an abandoned request in which a new connection to that peer counts as a replacement. */
const RECONNECT_WINDOW_MS = 30_000;

/** Data that all sessions of a node share. */
export interface SessionContext {
  readonly clock: Clock;
  readonly tls: () => TlsMaterial | null;
  readonly idleSockets: IdleConnections;
  readonly lag: LagMeter;
  readonly reconnects: ReconnectPacer;
}

export interface PeerRequest extends HttpRequest {
  /** Whether the request may finish after its signal has aborted, which keeps its connection. Default false. */
  readonly isContact?: boolean;
}

/** Sends requests to one peer. */
export interface RequestSender {
  /** Headroom: bytes that a request leaves free before each piece of its body. */
  readonly headroom: number;
  /** Resolves at the end of the response. `path` is as `pathOf` returns it. */
  send(path: string, request: PeerRequest): Promise<void>;
  /** Closes idle connections, and those of late requests. Others close after their request. */
  close(): void;
  /**
   * Called when a request that was sent at `sentAt` is canceled without a response. If no other response has arrived
   * since then, the connections may be broken, as after a partition. The next request then opens a new one,
   * unless one of the two nodes is known to be slow.
   */
  closeIfSilent(sentAt: number): void;
}

/** The connections to one peer. Each request uses the current certificate. Unary requests reuse connections. */
export class PeerSession implements RequestSender {
  readonly headroom = CHUNK_HEADROOM;
  #material: TlsMaterial | null = null;
  /** Idle connections, and the functions that close them. */
  readonly #idle = new Map<Http1Connection, () => void>();
  /** Grows with each `close`. Connections from before are not reused. */
  #generation = 0;
  /** Time of the peer's last response. */
  #lastReplyAt = Number.NEGATIVE_INFINITY;
  /** Time at which a caller last left a request without its response. */
  #abandonedAt = Number.NEGATIVE_INFINITY;
  readonly #late: LateRequests;

  constructor(
    private readonly address: Address,
    private readonly context: SessionContext,
  ) {
    this.#late = new LateRequests(context.clock);
  }

  async send(path: string, request: PeerRequest): Promise<void> {
    const material = this.context.tls();
    if (material !== this.#material) this.close();
    this.#material = material;
    const generation = this.#generation;
    const isCurrent = () => generation === this.#generation;
    let idle = this.#takeIdleFor(request);
    // A timeout during this wait abandons no connection, so the pacing cannot prolong itself.
    while (idle === undefined) {
      const waitMs = this.#reserveConnection(request);
      if (waitMs === 0) break;
      await this.#late.waitForEnd(waitMs, request.signal);
      idle = this.#takeIdleFor(request);
    }
    try {
      const exchange: PeerExchange = async (signal, onAccepted) => {
        const connection = idle ?? (await this.#connect(signal, onAccepted));
        await connection.send(`${PEER_BASE}${path}`, { ...request, signal });
        this.#lastReplyAt = this.context.clock.now();
        if (connection.isOpen && isCurrent()) this.#keep(connection);
        else connection.close();
      };
      if (!request.isContact) await exchange(request.signal);
      else await this.#late.run(exchange, request.signal, idle !== undefined, isCurrent);
    } catch (error) {
      if (request.signal.aborted) this.#abandonedAt = this.context.clock.now();
      throw error;
    }
  }

  close(): void {
    this.#generation++;
    this.#late.abortAll();
    this.#closeIdle();
  }

  closeIfSilent(sentAt: number): void {
    const { clock, lag } = this.context;
    if (lag.graceMs > 0 || this.#late.hasRecentReply) return;
    if (this.#lastReplyAt < sentAt && clock.now() - sentAt >= SILENCE_MS) this.#closeIdle();
  }

  /** Returns the milliseconds until the request may open a connection. After a result of 0 it opens one. */
  #reserveConnection({ isContact }: PeerRequest): number {
    const { clock, lag, reconnects } = this.context;
    if (isContact && this.#late.size > 0) {
      // A slow node waits for the late request's connection.
      const waitMs = lag.graceMs || this.#late.pauseMs(this.#lastReplyAt);
      if (waitMs > 0) return waitMs;
    }
    return clock.now() - this.#abandonedAt < RECONNECT_WINDOW_MS ? reconnects.reserve() : 0;
  }

  /** Retries a refused connection once. */
  async #connect(signal: AbortSignal, onAccepted?: () => void): Promise<Http1Connection> {
    const open = () => Http1Connection.open(this.address, this.#material, signal, onAccepted);
    try {
      return await open();
    } catch (error) {
      if (!(error instanceof Error && isRefusedConnection(error.cause))) throw error;
      await sleep(this.context.clock, RENEWAL_MS, signal);
      return open();
    }
  }

  #closeIdle(): void {
    for (const close of this.#idle.values()) close();
  }

  #keep(connection: Http1Connection): void {
    const close = () => {
      this.#release(connection);
      connection.close();
    };
    connection.onClose = close;
    this.#idle.set(connection, close);
    this.context.idleSockets.add(close);
  }

  /** Takes the newest idle connection, which lets the others expire. A link always opens its own. */
  #takeIdleFor({ body }: HttpRequest): Http1Connection | undefined {
    if (!(body instanceof Uint8Array)) return undefined;
    const connection = [...this.#idle.keys()].at(-1);
    if (connection !== undefined) this.#release(connection);
    return connection;
  }

  #release(connection: Http1Connection): void {
    const close = this.#idle.get(connection);
    if (close !== undefined) this.context.idleSockets.delete(close);
    this.#idle.delete(connection);
    connection.onClose = null;
  }
}
