import { refuseNewConnections } from "../runtime/listening-sockets.ts";
import type { Clock } from "../runtime/runtime.ts";
import { bind, type BindOptions, type Server } from "./bind.ts";

/** Milliseconds between two checks for requests in progress, during a stop. */
const POLL_INTERVAL_MS = 20;

/** A server on one port. Its certificate can be renewed while it runs. */
export class RenewableServer {
  readonly port: number;
  #current: Server | null;
  /** Servers that accept no more connections, but have calls in progress. */
  readonly #ending = new Map<Server, Promise<void>>();
  #isPaused = false;
  #isStopping = false;
  #stopped: Promise<void> | null = null;

  /** Throws like `bind`. */
  constructor(private options: BindOptions) {
    this.#current = bind(options);
    this.port = this.#current.port as number;
  }

  /**
   * Uses `tls` for new connections. Existing connections close after their calls. A connection that is just being
   * opened may break. Throws like `bind` if another process took the port. The caller can then retry.
   */
  renew(tls: Bun.TLSOptions): void {
    if (this.#isStopping) return;
    this.options = { ...this.options, tls };
    if (this.#isPaused) return;
    // Bun.serve cannot change its certificate, so this opens another server. stop() closes the port before it returns.
    // Clients retry a refused connection (peers/peer-session.ts).
    this.#retire();
    this.#current = bind({ ...this.options, port: this.port });
  }

  /** Closes the port and idle connections. Running calls finish. */
  pause(): void {
    this.#isPaused = true;
    this.#retire();
  }

  /** Opens the port again. Throws like `bind`. */
  resume(): void {
    if (this.#isStopping || !this.#isPaused) return;
    this.#current = bind({ ...this.options, port: this.port });
    this.#isPaused = false;
  }

  /** Call it shortly before `drain`. Returns whether the kernel now refuses new connections, while established ones are served. */
  refuseNewConnections(): boolean {
    return this.#current !== null && refuseNewConnections(this.port);
  }

  /** Calls `drain`, then aborts the remaining calls. Idempotent. */
  stop(clock: Clock, graceMs: number): Promise<void> {
    this.#stopped ??= this.#stop(clock, graceMs);
    return this.#stopped;
  }

  async #stop(clock: Clock, graceMs: number): Promise<void> {
    await this.drain(clock, graceMs);
    await Promise.all([...this.#ending.keys()].map((server) => server.stop(true)));
  }

  /** Accepts no more connections. Resolves when all calls have ended, or after `graceMs` milliseconds. */
  async drain(clock: Clock, graceMs: number): Promise<void> {
    this.#isStopping = true;
    this.#retire();
    const ended = Promise.withResolvers<void>();
    // Counts requests, since Bun would also wait for connections that have sent half of a request's head.
    const poll = () => {
      const busy = [...this.#ending.keys()].some((server) => server.pendingRequests > 0);
      if (busy) pollTimer = clock.schedule(POLL_INTERVAL_MS, poll);
      else ended.resolve();
    };
    let pollTimer = clock.schedule(POLL_INTERVAL_MS, poll);
    const grace = clock.schedule(graceMs, () => ended.resolve());
    Promise.all(this.#ending.values()).then(() => ended.resolve(), ended.reject);
    await ended.promise;
    pollTimer.cancel();
    grace.cancel();
  }

  #retire(): void {
    const server = this.#current;
    if (server === null) return;
    this.#current = null;
    const ended = server.stop().then(() => void this.#ending.delete(server));
    this.#ending.set(server, ended);
  }
}
