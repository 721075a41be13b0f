// Hedgerow's own RPC between nodes: calls on a link, with and without TLS.
import { LogService } from "../../src/gen/hedgerow/v1/log_pb.ts";
import { PeerService } from "../../src/gen/hedgerow/v1/peer_pb.ts";
import { silentLogger } from "../../src/observe/logger.ts";
import { ClusterId } from "../../src/peers/cluster-id.ts";
import { createAuthority, issueCertificate } from "../../src/tls/certificates.ts";
import { startPeerListener } from "../../src/peers/listener.ts";
import { connectPeers } from "../../src/peers/peer-clients.ts";
import { type PeerRoute, type Peers, type StreamRoute, serve } from "../../src/rpc/port.ts";
import type { TlsMaterial } from "../../src/tls/tls.ts";
import { systemClock, systemRuntime } from "../../src/runtime/system.ts";
import { keyOf, VALUE } from "../harness/keys.ts";
import { closedLoop } from "../harness/load.ts";
import { type Info, playRole } from "../harness/roles.ts";

const HOUR_MS = 3_600_000;
const LABEL = "locktable/bench";

/** Certificates with which two processes trust each other. */
export function makeTls(): { server: TlsMaterial; client: TlsMaterial } {
  const validity = { notBeforeMs: Date.now() - HOUR_MS, notAfterMs: Date.now() + HOUR_MS };
  const authority = createAuthority(validity);
  const issue = (name: string) => ({
    ...issueCertificate(authority, `hedgerow://bench/${name}`, validity),
    ca: [authority.cert],
  });
  return { server: issue("server"), client: issue("client") };
}

/** Serves the routes on a free port. Returns the data that `peersFrom` needs. */
export function servePeers(
  routes: readonly PeerRoute[],
  tls: boolean,
  streamRoutes: readonly StreamRoute[] = [],
): Info {
  const material = tls ? makeTls() : null;
  const listener = startPeerListener({
    runtime: systemRuntime(),
    logger: silentLogger,
    host: "127.0.0.1",
    port: 0,
    tls: material?.server ?? null,
    routes,
    streamRoutes,
    cluster: new ClusterId(LABEL),
  });
  const { key, cert, ca } = material?.client ?? { key: "", cert: "", ca: [""] };
  return { port: listener.port, key, cert, ca: ca[0] ?? "" };
}

/** The calling side. */
export function peersFrom(server: Info): Peers {
  const { key, cert, ca } = server;
  const tls = key === "" ? null : { key: String(key), cert: String(cert), ca: [String(ca)] };
  return connectPeers({
    clock: systemClock(),
    tls: () => tls,
    cluster: new ClusterId(LABEL),
  });
}

const { deliver, deliverBroadcast } = PeerService.method;
const { commit } = LogService.method;
const LARGE_BYTES = 4 * 1024 * 1024;
const LARGE_CALLERS = 4;

if (import.meta.main) {
  const large = new Uint8Array(LARGE_BYTES);
  await playRole({
    server: async ({ tls }) => {
      const echo = serve(deliver, async ({ data }) => ({ data }));
      const sized = serve(deliverBroadcast, async ({ maxReplyBytes }) => ({
        data: large.subarray(0, maxReplyBytes),
      }));
      const nested = serve(commit, async ({ writes }) => ({
        timestamps: writes.map(({ validUntil }) => validUntil),
      }));
      return servePeers([echo, sized, nested], tls === true);
    },
    load: async (server) => {
      const peers = peersFrom(server);
      const address = `127.0.0.1:${server.port}`;
      if (server.nested === true) {
        const changes = [{ key: keyOf(0), value: VALUE }];
        const writes = [{ id: "-", changes, timeoutMs: 3_000, validUntil: Date.now() * 1e3 }];
        return (options) => closedLoop(() => peers.unary(address, commit, { writes }), options);
      }
      const data = new Uint8Array(64);
      const small = () => peers.unary(address, deliver, { data });
      if (server.large === undefined || server.large === "nothing") {
        return (options) => closedLoop(small, options);
      }
      const request = {
        data: server.large === "replies" ? data : large,
        maxReplyBytes: server.large === "requests" ? 0 : LARGE_BYTES,
      };
      const callLarge = () => peers.unary(address, deliverBroadcast, request);
      return async ({ callers, seconds }) => {
        const [load] = await Promise.all([
          closedLoop(small, { callers, seconds }),
          closedLoop(callLarge, { callers: LARGE_CALLERS, seconds }),
        ]);
        return load;
      };
    },
  });
}
