import {
  type ConnectError,
  type ConnectRouter,
  type ContextValues,
  createContextValues,
  createMethodImplSpec,
  createServiceImplSpec,
  type MethodImplSpec,
} from "@connectrpc/connect";
import { endStreamToJson } from "@connectrpc/connect/protocol-connect";
import { setTrailerStatus } from "@connectrpc/connect/protocol-grpc";
import { trailerFlag, trailerSerialize } from "@connectrpc/connect/protocol-grpc-web";
import type { HedgerowError } from "../../errors.ts";
import { pathOfUrl } from "../../rpc/base-route.ts";
import { isBatchMethod } from "../batch/batch-methods.ts";
import { QUIET_SECONDS } from "../reply-reservations.ts";
import { chunksOf } from "./chunks.ts";
import { type ClientCallOptions, type MediaType, mediaTypeOf, openCall } from "./open-call.ts";
import { DirectResponse } from "./direct-response.ts";
import { END_OF_STREAM_FLAG, envelope } from "../../rpc/envelopes.ts";
import { toConnectError } from "../../rpc/errors.ts";
import { MAX_CALL_BYTES } from "../../rpc/limits.ts";
import type { ReplyReservation } from "../../rpc/unsent-replies.ts";
import { type IdleControl, pathOf, stoppedError, type WireHandler } from "../../rpc/server.ts";

/** Names of the methods whose streams have no end of their own. */
const ENDLESS_STREAM = /^(Watch|Hold|Subscribe)/;

export interface ConnectHandlersOptions extends Omit<ClientCallOptions, "maxBytes"> {
  /** Maximum bytes of one message. Default 4 MiB + 64 KiB. */
  readonly maxBytes?: number;
  /** Values for handlers besides the request's headers. Default: none. */
  readonly contextOf?: (request: Request, server: IdleControl) => ContextValues;
  /** Ends current and later calls with the signal's reason, a ConnectError. */
  readonly shutdown: AbortSignal;
  /** Replaces `shutdown` for the stream of a request. */
  readonly endOf?: ((request: Request) => AbortSignal) | undefined;
  /** See `UnaryOptions.reservationOf`. */
  readonly reservationOf?:
    ((request: Request, server: IdleControl) => ReplyReservation) | undefined;
}

/**
 * Serves the requests that `unaryRoutes` does not: streams, and all calls in gRPC-Web. `configure`
 * registers services on the router. Their handlers may throw HedgerowErrors.
 */
export function connectHandlers(
  configure: (router: ConnectRouter) => void,
  given: ConnectHandlersOptions,
): WireHandler {
  const methods = registeredMethods(configure);
  const options = { maxBytes: MAX_CALL_BYTES, ...given };
  return (request, server) => {
    const spec = methods.get(pathOfUrl(request.url));
    return spec && serve(spec, request, server, options);
  };
}

/** The methods that `configure` registers, by path. */
export function registeredMethods(
  configure: (router: ConnectRouter) => void,
): ReadonlyMap<string, MethodImplSpec> {
  const methods = new Map<string, MethodImplSpec>();
  const add = (spec: MethodImplSpec) => void methods.set(pathOf(spec.method), spec);
  const router: ConnectRouter = {
    handlers: [],
    rpc(method, implementation) {
      add(createMethodImplSpec(method, implementation));
      return router;
    },
    service(service, implementation) {
      const { methods: specs } = createServiceImplSpec(service, implementation);
      for (const spec of Object.values(specs)) add(spec);
      return router;
    },
  };
  configure(router);
  return methods;
}

export function stoppedReason(): ConnectError {
  return toConnectError(stoppedError());
}

async function serve(
  spec: MethodImplSpec,
  request: Request,
  server: IdleControl,
  options: ConnectHandlersOptions & ClientCallOptions,
): Promise<Response> {
  const { headers, method, signal, url } = request;
  const isUnary = spec.kind === "unary";
  const type = mediaTypeOf(headers.get("content-type"));
  // gRPC needs trailers, which Bun.serve cannot send.
  const isServed = type?.protocol === "grpc-web" || (type?.protocol === "connect" && !isUnary);
  if (method !== "POST") return new Response(null, { status: 405 });
  if (type === null || !isServed) return new Response(null, { status: 415 });
  const { contextOf, endOf, reservationOf, shutdown } = options;
  const body = request.body ?? (new Response("").body as ReadableStream<Uint8Array>);
  const isShort = isUnary || isBatchMethod(spec.method);
  const isSmall = !isShort && spec.kind !== "client_streaming";
  const reservation = isShort ? reservationOf?.(request, server) : undefined;
  const direct = new DirectResponse(() => call.run.leave());
  // Clients take a closed connection for a fault of the network, and resume. But other streams may keep it open.
  const cut = (attempt: number): void => {
    if (attempt === 1) server.timeout(request, QUIET_SECONDS);
    else
      direct.reset(
        `${spec.method.name} was reset, since its client does not read and memory is short`,
      );
  };
  const call: OpenCall = openCall(
    {
      ...type,
      spec,
      url,
      headers,
      chunks: chunksOf(body, isSmall ? "small" : "large"),
      caller: signal,
      shutdown: isShort ? shutdown : (endOf?.(request) ?? shutdown),
      values: contextOf?.(request, server) ?? createContextValues(),
      reservation,
      onRequestReceived: () => server.timeout(request, 0), // a quiet stream stays open
      cut,
    },
    options,
  );
  if (reservation !== undefined)
    signal.addEventListener("abort", () => reservation.release(), { once: true });
  // Asks proxies such as nginx not to buffer a stream.
  if (!isUnary) call.context.responseHeader.set("x-accel-buffering", "no");
  // A stop ends this stream and closes its connection together, so the client must not send its next request there.
  if (ENDLESS_STREAM.test(spec.method.name)) call.context.responseHeader.set("connection", "close");
  return answer(call, direct, type, reservation);
}

type OpenCall = ReturnType<typeof openCall>;

/** Responds when the first reply is ready. */
async function answer(
  { run, context, reply }: OpenCall,
  direct: DirectResponse,
  { protocol, format }: MediaType,
  reservation: ReplyReservation | undefined,
): Promise<Response> {
  void reply(direct.opened, (bytes) => direct.write(bytes)).then((error) => {
    reservation?.release();
    void direct.write(endOf(protocol, context.responseTrailer, error)); // `close` sends it
    direct.close();
  });
  await run.started;
  const headers = context.responseHeader;
  headers.set("content-type", `application/${protocol}+${format}`);
  return new Response(direct.body, { headers });
}

/** The last envelope of a response. */
export function endOf(
  protocol: MediaType["protocol"],
  trailer: Headers,
  error: HedgerowError | undefined,
): Uint8Array {
  const failure = error && toConnectError(error);
  if (protocol === "grpc-web") {
    return envelope(trailerSerialize(setTrailerStatus(trailer, failure)), trailerFlag);
  }
  const end = JSON.stringify(endStreamToJson(trailer, failure, undefined));
  return envelope(Buffer.from(end), END_OF_STREAM_FLAG);
}
