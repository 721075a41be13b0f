// The suite starts this program as `server.ts client` or `server.ts peer`, to test that listener.
import { GrpcListener } from "../../../src/http/grpc/listener.ts";
import { createGrpcService } from "../../../src/http/grpc/service.ts";
import { HttpListener } from "../../../src/http/listener.ts";
import { splitAddress } from "../../../src/node/address.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { PeerEndpoint } from "../../../src/peers/endpoint.ts";
import { systemRuntime } from "../../../src/runtime/system.ts";
import { Protocol } from "../gen/connectrpc/conformance/v1/config_pb.ts";
import {
  type ServerCompatRequest,
  ServerCompatRequestSchema,
  ServerCompatResponseSchema,
} from "../gen/connectrpc/conformance/v1/server_compat_pb.ts";
import { fakeNode } from "../../kit/http/fake-node.ts";
import { appFor } from "../../kit/http/serve-node.ts";
import { conformanceApi, UNARY_ROUTES, withMetadata } from "./api.ts";
import { knowTypesOfSuite, showDetailsOfSuite } from "./errors.ts";
import { readMessages, writeMessage } from "./framing.ts";

const { clock } = systemRuntime();
const logger = silentLogger;

/** Starts the listener. Returns its address. */
async function start({ protocol, serverCreds, messageReceiveLimit }: ServerCompatRequest) {
  const text = (bytes: Uint8Array) => new TextDecoder().decode(bytes);
  const tls = serverCreds && { cert: text(serverCreds.cert), key: text(serverCreds.key) };
  const address = "127.0.0.1:0";
  const api = conformanceApi(clock);
  const node = fakeNode();
  if (protocol === Protocol.GRPC) {
    const listener = await GrpcListener.open({ address, tls, clock });
    listener.serve(createGrpcService({ node, api, clock, logger }));
    return listener.address;
  }
  const listener = new HttpListener({ address, tls, clock });
  if (process.argv[2] === "peer") {
    const endpoint = new PeerEndpoint({
      clock,
      logger,
      routes: UNARY_ROUTES,
      maxCallBytes: messageReceiveLimit || undefined,
    });
    listener.serve({
      fetch: (request, server) => withMetadata(request, () => endpoint.fetch(request, server)),
      stop: () => endpoint.stop(),
    });
    return listener.address;
  }
  const app = appFor(node, { api });
  listener.serve({
    fetch: (request, server) => withMetadata(request, () => app.fetch(request, server)),
    stop: () => app.stop(),
  });
  return listener.address;
}

showDetailsOfSuite();
knowTypesOfSuite();
for await (const request of readMessages(ServerCompatRequestSchema)) {
  const { host, port } = splitAddress(await start(request));
  const pemCert = request.serverCreds?.cert;
  writeMessage(ServerCompatResponseSchema, { host, port, ...(pemCert && { pemCert }) });
}
