// The entry `hedgerow-client/socket.io`.
import type { Adapter } from "socket.io-adapter";
import { usageError } from "../errors.ts";
import { type AdapterOptions, settingsOf, type TopicClient } from "./adapter-options.ts";
import { ClusteredServer } from "./clustered-server.ts";
import { failCloseAfterLoss } from "./failing-close.ts";
import { NamespaceAdapter } from "./namespace-adapter.ts";

export type { AdapterOptions };

/**
 * Returns an adapter that connects Socket.IO servers through the cluster's topics. It connects in the background, so a server
 * also starts while the nodes are down. Await `io.close()` before you close the client. Throws `invalid_argument`.
 *
 * @example
 * const io = new Server(3000, { adapter: createAdapter(connect("http://127.0.0.1:9090"), { prefix: "chat" }) });
 */
export function createAdapter(
  cluster: TopicClient,
  options: AdapterOptions,
): (namespace: Adapter["nsp"]) => Adapter {
  const settings = settingsOf(cluster, options);
  const servers = new WeakMap<object, ClusteredServer>();
  // Socket.IO calls it with `new`, which an arrow function would refuse.
  return function adapterOf(namespace) {
    if (namespace.server.opts?.connectionStateRecovery) {
      const problem = "createAdapter: topics store no events for connectionStateRecovery";
      throw usageError(`${problem}: remove that option of the server`);
    }
    let server = servers.get(namespace.server);
    if (server === undefined && settings.emitOnly)
      failCloseAfterLoss(
        namespace.server,
        () => servers.get(namespace.server)?.takeLossError() ?? null,
      );
    // A namespace that a listener creates during `io.close()` must not start the server again.
    if (server === undefined || (server.isClosed && namespace.name === "/")) {
      server = new ClusteredServer(settings);
      servers.set(namespace.server, server);
    }
    return new NamespaceAdapter(namespace, server);
  };
}
