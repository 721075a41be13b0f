import { createServer, type RequestListener } from "node:http";
import { leaseTiming } from "../../../src/lease/timing.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { ApplicationMonitor } from "../../../src/node/node-route.ts";
import type { Peers } from "../../../src/rpc/port.ts";
import { Owners } from "../../../src/owners/owners.ts";
import { Router, type RouterOptions } from "../../../src/router/router.ts";
import { MemoryDatabase } from "../../kit/memory-store/database.ts";
import { atEnd, listen, peers, runtime } from "../../kit/rpc/nodes.ts";
import { freePort } from "../../kit/ports.ts";
import { until } from "../../kit/wait.ts";

const SHARDS = 31;

export interface RoutedNode {
  readonly address: string;
  /** `host:port` of the router. */
  readonly at: string;
  readonly owners: Owners;
  readonly router: Router;
  readonly peers: Peers;
}

/** Nodes with a router each, on one database, connected by real sockets. */
export class RoutedCluster {
  readonly nodes: RoutedNode[] = [];
  readonly #database = new MemoryDatabase(runtime.clock);

  /** `to` is the port of the node's application. */
  async start(to: number, options: Partial<RouterOptions> = {}): Promise<RoutedNode> {
    const port = freePort();
    const address = `127.0.0.1:${port}`;
    const clients = peers();
    const shutdown = new AbortController();
    const owners = new Owners({
      runtime,
      logger: silentLogger,
      peers: clients,
      store: this.#database.connect(),
      lockName: "app",
      timing: leaseTiming(60_000),
      address,
      endpoint: null,
      incarnation: this.nodes.length + 1,
      shards: SHARDS,
      placement: "rendezvous",
      onKey: undefined,
      reached: () => this.nodes.map((node) => node.address),
      onFatal() {},
      shutdown: shutdown.signal,
    });
    const router = new Router({
      listen: { host: "127.0.0.1", port: 0 },
      to: { host: "127.0.0.1", port: to },
      owners,
      peers: clients,
      runtime,
      logger: silentLogger,
      graceMs: 100,
      ...options,
    });
    listen({ port, routes: owners.routes, streamRoutes: router.streamRoutes });
    await owners.participate(true);
    atEnd(() => owners.stop());
    router.start();
    atEnd(() => router.stop());
    const application = { host: "127.0.0.1", port: to };
    const monitor = new ApplicationMonitor(
      runtime.clock,
      application,
      (isUp) => void owners.setEndpoint(isUp ? address : null),
    );
    atEnd(() => monitor[Symbol.dispose]());
    const node = { address, at: `127.0.0.1:${router.port}`, owners, router, peers: clients };
    this.nodes.push(node);
    return node;
  }

  /** Resolves once each node has its share of the keys. */
  async settled(): Promise<void> {
    const shards = Array.from({ length: SHARDS }, (_, shard) => shard);
    await until("each node has its shards", () => {
      const holders = shards.map((shard) =>
        this.nodes.find(({ owners: { shardHolder } }) => shardHolder.claim(shard) !== null),
      );
      const isAgreed = shards.every((shard) =>
        this.nodes.every(({ owners: { shardHolder } }) => {
          const owner = shardHolder.ownerOf(shard)?.address;
          return owner !== undefined && owner === holders[shard]?.address;
        }),
      );
      return isAgreed && new Set(holders).size === this.nodes.length;
    });
  }

  /** A key that this node owns. */
  keyOf(node: RoutedNode): string {
    const { shardHolder, keyShards } = node.owners;
    for (let i = 0; ; i++) {
      const key = `key ${i}`;
      if (shardHolder.claim(keyShards.shardOf(key)) !== null) return key;
    }
  }
}

/** Two nodes that share the keys, in front of the applications at these ports. */
export async function twoNodes(
  first: number,
  second = first,
  options: Partial<RouterOptions> = {},
) {
  const cluster = new RoutedCluster();
  const a = await cluster.start(first, options);
  const b = await cluster.start(second, options);
  await cluster.settled();
  return { cluster, a, b };
}

/** The address at which tests start their applications. */
export const LOCAL = { hostname: "127.0.0.1", port: 0 };

/** Port of an application. Stops the application when the test is over. */
export function portOf(server: { port?: number | undefined; stop(now: boolean): unknown }): number {
  atEnd(() => server.stop(true));
  return server.port as number;
}

/** Starts an application on node:http until the test is over. Returns its port. */
export async function startServer(listener: RequestListener): Promise<number> {
  const server = createServer(listener);
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  atEnd(() => {
    server.closeAllConnections();
    server.close();
  });
  return (server.address() as { port: number }).port;
}
