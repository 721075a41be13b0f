// The entry of `hedgerow-client` for Node and Bun. Only its `connect` and `attach` differ from those of index.ts.
import { hostname } from "node:os";
import { processZone } from "../runtime/process-zone.ts";
import type { attach as attachByFetch } from "./attach.ts";
import { AttachedCluster } from "./attach/attached-cluster.ts";
import type { connect as connectByFetch } from "./connect.ts";
import { connectOptionsOf, type Platform } from "./connect-options.ts";
import { NodeHttp } from "./transport/node-http.ts";
import { RemoteCluster } from "./cluster/remote-cluster.ts";

export * from "./index.ts";

const NODE: Platform = {
  worker: `${hostname()}/${process.pid}`,
  processZone,
  openHttp: (clock, tls) => new NodeHttp(clock, tls),
};

export const connect: typeof connectByFetch = (addresses, options) =>
  new RemoteCluster(connectOptionsOf(addresses, options), NODE);

export const attach: typeof attachByFetch = (address, options) =>
  AttachedCluster.open(address, options, NODE);
