import { once } from "node:events";
import { connect, isIP } from "node:net";
import type { Clock } from "../../../runtime/runtime.ts";
import type { PostgresHost } from "./address.ts";

/** Milliseconds for which Bun keeps the addresses of a name, for all sockets of the process. */
const BUN_CACHE_MS = 30_000;
/** Milliseconds for which connection attempts share one lookup. */
const LOOKUP_MS = 1_000;

/** Resolves the name of a failed host without Bun's cache, since a failover may have moved the name. */
export class HostResolver {
  readonly #failedAt = new Map<PostgresHost, number>();
  readonly #lookups = new Map<PostgresHost, { addresses: Promise<string[]>; expiresAt: number }>();

  constructor(private readonly clock: Clock) {}

  /** Called when a host did not lead to a writable primary. */
  onFailure(host: PostgresHost): void {
    const isName = isIP(host.host) === 0 && !host.host.startsWith("/");
    if (isName) this.#failedAt.set(host, this.clock.now());
  }

  /** The host's current IP address; null if the connection should use the name, and so report any error itself. */
  async resolve(host: PostgresHost, signal: AbortSignal): Promise<string | null> {
    const failedAt = this.#failedAt.get(host);
    if (failedAt === undefined || this.clock.now() - failedAt > BUN_CACHE_MS) return null;
    const addresses = await this.#lookUp(host);
    return addresses.length > 1
      ? firstReachable(addresses, host.port, signal)
      : (addresses[0] ?? null);
  }

  /** A host has at most one pending lookup, since each blocks a thread. */
  #lookUp(host: PostgresHost): Promise<string[]> {
    const last = this.#lookups.get(host);
    if (last !== undefined && this.clock.now() < last.expiresAt) return last.addresses;
    const addresses = Bun.dns.lookup(host.host, { backend: "system", socketType: "tcp" }).then(
      (found) => found.map(({ address }) => address),
      () => [],
    );
    const lookup = { addresses, expiresAt: Infinity };
    void addresses.then(() => (lookup.expiresAt = this.clock.now() + LOOKUP_MS));
    this.#lookups.set(host, lookup);
    return addresses;
  }
}

/** The first address that accepts a TCP connection; null if none does. */
async function firstReachable(
  addresses: readonly string[],
  port: number,
  signal: AbortSignal,
): Promise<string | null> {
  using sockets = new DisposableStack();
  const attempts = addresses.map(async (address) => {
    const socket = sockets.adopt(connect(port, address), (opened) => void opened.destroy());
    socket.on("error", () => {}); // `once` reports those before the connection
    await once(socket, "connect", { signal });
    return address;
  });
  return await Promise.any(attempts).catch(() => null);
}
