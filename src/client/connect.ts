import type { ConnectedClient } from "../api/connected-client.ts";
import { usageError } from "../errors.ts";
import { RemoteCluster } from "./cluster/remote-cluster.ts";
import { type ConnectOptions, connectOptionsOf, type Platform } from "./connect-options.ts";

export const WEB_PLATFORM: Platform = {
  worker: "",
  processZone: (runtimeZone) => runtimeZone,
  openHttp(_, tls) {
    if (tls === undefined) return null;
    throw usageError("connect: tls works only on Node and Bun: give a fetch that trusts the node");
  },
};

/**
 * Returns a client with the library's methods, for Node, Deno, Bun and browsers. It connects at its first call, and
 * uses the next address when a node fails. Throws `invalid_argument` for invalid options.
 *
 * @example
 * await using cluster = connect("http://127.0.0.1:9090"); // or an array of URLs, or { addresses, token, tls }
 * await cluster.withLock("orders", (held) => cluster.put("orders", "42", { fence: held }));
 */
export function connect(
  addresses: ConnectOptions | ConnectOptions["addresses"],
  options?: Omit<ConnectOptions, "addresses">,
): ConnectedClient {
  return new RemoteCluster(connectOptionsOf(addresses, options), WEB_PLATFORM);
}
