// Hedgerow's own RPC between nodes: calls on a link, with and without TLS.
import { PeerService } from "../../src/gen/hedgerow/v1/peer_pb.ts";
import { silentLogger } from "../../src/observe/logger.ts";
import { ClusterId } from "../../src/peers/cluster-id.ts";
import { createAuthority, issueCertificate } from "../../src/tls/certificates.ts";
import { startPeerListener } from "../../src/peers/listener.ts";
import { connectPeers } from "../../src/peers/peer-clients.ts";
import { type PeerRoute, type Peers, type StreamRoute, serve } from "../../src/rpc/port.ts";
import type { TlsMaterial } from "../../src/tls/tls.ts";
import { systemClock, systemRuntime } from "../../src/runtime/system.ts";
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

if (import.meta.main) {
  const { deliver } = PeerService.method;
  await playRole({
    server: async ({ tls }) =>
      servePeers([serve(deliver, async ({ data }) => ({ data }))], tls === true),
    client: async (server) => {
      const peers = peersFrom(server);
      const address = `127.0.0.1:${server.port}`;
      const data = new Uint8Array(64);
      return () => peers.unary(address, deliver, { data });
    },
  });
}
