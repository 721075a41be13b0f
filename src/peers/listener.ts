import type { Runtime } from "../runtime/runtime.ts";
import { type EndpointOptions, PeerEndpoint } from "./endpoint.ts";
import { RenewableServer } from "../rpc/renewable-server.ts";
import { serverTls, type TlsMaterial } from "../tls/tls.ts";

export interface PeerListenerOptions extends Omit<EndpointOptions, "clock"> {
  readonly runtime: Runtime;
  /** Name or address to bind; "" for all interfaces. */
  readonly host: string;
  /** 0 for any free port. */
  readonly port: number;
  /** null: plain text. */
  readonly tls: TlsMaterial | null;
  /** Milliseconds for calls in progress to finish at a stop. Default 2,000. */
  readonly graceMs?: number | undefined;
}

const DEFAULT_GRACE_MS = 2_000;

/** Binds the peer listener. Throws a HedgerowError of one line with the fix. */
export function startPeerListener(options: PeerListenerOptions): PeerListener {
  return new PeerListener(options);
}

export class PeerListener {
  readonly port: number;
  readonly endpoint: PeerEndpoint;
  readonly #server: RenewableServer;

  constructor(private readonly options: PeerListenerOptions) {
    const { host, port, tls, runtime } = options;
    this.endpoint = new PeerEndpoint({ ...options, clock: runtime.clock });
    this.#server = new RenewableServer({
      host,
      port,
      tls: tls === null ? undefined : serverTls(tls),
      fetch: this.endpoint.fetchUnlimited,
    });
    this.port = this.#server.port;
  }

  /** See `RenewableServer.renew`. */
  renew(tls: TlsMaterial): void {
    this.#server.renew(serverTls(tls));
    this.endpoint.retireLinks();
  }

  /** Rejects new calls and ends streams. Aborts calls that are still in progress after `graceMs`. Idempotent. */
  stop(): Promise<void> {
    const { runtime, graceMs = DEFAULT_GRACE_MS } = this.options;
    this.endpoint.drainLinks();
    return this.#server.stop(runtime.clock, graceMs);
  }
}
