import type { Clock, Timer } from "../runtime/runtime.ts";
import type { ClientConnection } from "./client-connection.ts";
import { RefusedRequest } from "./rules.ts";

/**
 * Maximum idle time of a client's connection. Load balancers close theirs after 600 s, and the side that sends
 * requests should close first.
 */
const KEEP_ALIVE_MS = 620_000;
const HEAD_TIMEOUT_MS = 60_000;
const SWEEP_MS = 5_000;

/** Connections without a request. If there are too many, the longest idle connections are closed. */
export class IdleClients {
  /** Number of sweeps before the connection became idle, the longest idle connection first. */
  readonly #since = new Map<ClientConnection, number>();
  #sweeps = 0;
  #isClosed = false;
  #timer: Timer | null = null;

  constructor(
    private readonly clock: Clock,
    private readonly maxClients: number,
  ) {}

  add(client: ClientConnection): void {
    if (this.#isClosed) {
      client.leave();
      return;
    }
    this.#timer ??= this.clock.schedule(SWEEP_MS, () => this.#sweep());
    this.#since.set(client, this.#sweeps);
    if (this.#since.size <= this.maxClients) return;
    const [oldest] = this.#since.keys();
    oldest?.leave();
  }

  delete(client: ClientConnection): void {
    this.#since.delete(client);
  }

  /** Closes all idle connections, and later each connection that becomes idle. */
  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    for (const client of [...this.#since.keys()]) client.leave();
  }

  #sweep(): void {
    this.#sweeps++;
    for (const [client, since] of this.#since) {
      const idleMs = (this.#sweeps - since) * SWEEP_MS;
      if (client.hasPartOfHead && idleMs > HEAD_TIMEOUT_MS) {
        client.refuse(new RefusedRequest(408, "the head did not arrive within a minute"));
      } else if (idleMs > KEEP_ALIVE_MS) {
        client.leave();
      }
    }
    this.#timer = this.clock.schedule(SWEEP_MS, () => this.#sweep());
  }
}
