import type { DescMethod, Message } from "@bufbuild/protobuf";
import { deadlineError, HedgerowError } from "../errors.ts";
import type { Logger } from "../observe/logger.ts";
import type { Clock } from "../runtime/runtime.ts";
import { pathOfUrl } from "./base-route.ts";
import { type BodyMeter, readBody } from "./read-body.ts";
import { decodeJson, encodeJson } from "./codec.ts";
import { Deadlines, type Expiring } from "../concurrency/deadlines.ts";
import { errorResponse, handlerError, unknownMethodError } from "./errors.ts";
import { DEFAULT_TIMEOUT_MS, MAX_CALL_BYTES, MAX_TIMEOUT_MS } from "./limits.ts";
import { decodeAndKeep, encodeKept } from "./kept-encoding.ts";
import type { PeerRoute, ServedCall } from "./port.ts";
import type { ReplyReservation } from "./unsent-replies.ts";
import type { MethodTraffic, Traffic } from "./traffic.ts";
import { type TraceHeaders, traceHeadersOf } from "../observe/trace-context.ts";

/** The methods of Bun.Server that handlers need. */
export interface IdleControl {
  requestIP?(request: Request): { readonly address: string; readonly port?: number } | null;
  /** Closes the request's connection after this many seconds without a byte; 0: never. */
  timeout(request: Request, seconds: number): void;
}

/** For requests that arrive without a server, whose idle timeout the node therefore cannot change. */
export const NO_IDLE_LIMIT: IdleControl = { timeout() {} };

/** Serves a request of Bun.serve. Returns undefined for other handlers' requests. */
export type WireHandler = (request: Request, server: IdleControl) => Promise<Response> | undefined;

export interface UnaryOptions {
  readonly routes: Iterable<PeerRoute>;
  readonly clock: Clock;
  /** Logs bugs in handlers. Callers only see `internal`. */
  readonly logger: Logger;
  /** Maximum bytes of a request, and of a reply. Default 4 MiB + 64 KiB. */
  readonly maxBytes?: number;
  /** Timeout of a call without its own. Default 10 s. */
  readonly timeoutMs?: number | undefined;
  /** Longest timeout that a caller may give. Default: MAX_TIMEOUT_MS. */
  readonly maxTimeoutMs?: number | undefined;
  /** Serves the same methods in other protocols, such as gRPC-Web. Default: they are rejected. */
  readonly next?: WireHandler;
  /** Returns the part of a URL that names a route. Default: the path. */
  readonly pathOf?: ((url: string) => string) | undefined;
  /** Counts the calls of `routes`. Default: not counted. */
  readonly traffic?: Traffic | undefined;
  /** Fails incomplete and later requests with `unavailable`. Default: never. */
  readonly shutdown?: AbortSignal | undefined;
  /** Limits the memory of requests. Default: no limit. */
  readonly meterOf?: ((path: string) => BodyMeter | undefined) | undefined;
  /** Limits the replies that wait to be sent. Default: no limit. */
  readonly reservationOf?:
    ((request: Request, server: IdleControl) => ReplyReservation) | undefined;
}

export type Format = "proto" | "json";

/** A received request, for its route. */
interface IncomingCall {
  readonly body: Uint8Array;
  readonly format: Format;
  readonly call: CallInProgress;
}

/** Serves one path. Takes and returns bytes. */
interface ByteRoute {
  readonly path: string;
  /** Counts the calls. Absent: they are not counted. */
  readonly traffic?: MethodTraffic | undefined;
  serve(call: IncomingCall): Promise<Uint8Array<ArrayBuffer>>;
  /** See `PeerRoute.handleDropped`. */
  readonly serveDropped?:
    ((call: Omit<IncomingCall, "body">) => Promise<Uint8Array<ArrayBuffer>>) | undefined;
}

/** Such as `/hedgerow.v1.PeerService/Append`. */
export function pathOf(method: DescMethod): string {
  return `/${method.parent.typeName}/${method.name}`;
}

/**
 * Serves unary calls of the Connect protocol (connectrpc.com/docs/protocol), in protobuf and JSON. It reads and writes
 * whole bodies, which is several times as fast as Connect's own handlers with their streams.
 */
export function unaryRoutes(options: UnaryOptions): WireHandler {
  const service = new UnaryService(options);
  return (request, server) => service.handle(request, server);
}

/** The response for an unknown path. */
export function noSuchRoute(request: Request): Response {
  const path = pathOfUrl(request.url);
  return errorResponse(unknownMethodError(path), 404);
}

export function replyTooLargeError(maxBytes: number): HedgerowError {
  return new HedgerowError("too_large", `the reply is over ${maxBytes} bytes: ask for less`);
}

const REPLY: Readonly<Record<Format, ResponseInit>> = {
  proto: { headers: { "content-type": "application/proto" } },
  json: { headers: { "content-type": "application/json" } },
};
const ACCEPTED = "application/proto, application/json";
const CONTENT_TYPE = /^application\/(proto|json)\s*(;|$)/i;
const TIMEOUT = /^\d{1,10}$/;
/** Calls with a longer timeout keep their connection open. The server would close it after IDLE_SECONDS (bind.ts). */
export const LONG_CALL_MS = 60_000;
/** Extra time for a handler to report its own timeout, before the call is ended. */
export const LATE_MS = 50;

class UnaryService {
  readonly #routes = new Map<string, ByteRoute>();
  readonly #deadlines: Deadlines<CallInProgress>;
  readonly #maxBytes: number;
  readonly #pathOf: (url: string) => string;

  constructor(private readonly options: UnaryOptions) {
    const { clock, routes, shutdown, traffic } = options;
    for (const route of routes) {
      this.#routes.set(pathOf(route.method), messageRoute(route, traffic?.served(route.method)));
    }
    this.#deadlines = new Deadlines(clock);
    shutdown?.addEventListener("abort", () => {
      for (const call of this.#deadlines.open) call.stop();
    });
    this.#maxBytes = options.maxBytes ?? MAX_CALL_BYTES;
    this.#pathOf = options.pathOf ?? pathOfUrl;
  }

  handle(request: Request, server: IdleControl): Promise<Response> | undefined {
    const route = this.#routes.get(this.#pathOf(request.url));
    if (route === undefined) return undefined;
    if (request.method !== "POST") return Promise.resolve(wrongMethod(request.method));
    const format = formatOf(request.headers.get("content-type"));
    if (format === null) {
      return this.options.next?.(request, server) ?? Promise.resolve(wrongContentType());
    }
    return this.#serve(route, format, request, server);
  }

  async #serve(
    route: ByteRoute,
    format: Format,
    request: Request,
    server: IdleControl,
  ): Promise<Response> {
    let body: Uint8Array | null = null;
    const reservation = this.options.reservationOf?.(request, server);
    const meter = this.options.meterOf?.(route.path);
    try {
      if (route.traffic !== undefined) route.traffic.started++;
      if (this.options.shutdown?.aborted) throw refusedAtStopError();
      const timeoutMs = checkHeaders(request.headers, this.options);
      if (timeoutMs > LONG_CALL_MS) server.timeout(request, 0);
      const deadline = this.options.clock.now() + timeoutMs + LATE_MS;
      const call = new CallInProgress(
        this.#deadlines,
        deadline,
        timeoutMs,
        request,
        reservation,
        server,
      );
      try {
        body = await call.within(() => readBody(request, "request", this.#maxBytes, meter));
      } catch (error) {
        if (route.serveDropped === undefined || !HedgerowError.is(error, "overloaded")) throw error;
        const reply = await route.serveDropped({ format, call });
        route.traffic?.succeeded(reply.length);
        return new Response(reply, REPLY[format]);
      }
      call.isWhole = true;
      if (meter !== undefined) call.releaseRequest = () => meter.release();
      if (route.traffic !== undefined) route.traffic.requestBytes += body.length;
      const reply = await route.serve({ body, format, call });
      if (reply.length > this.#maxBytes) throw replyTooLargeError(this.#maxBytes);
      const sent = reservation === undefined ? reply : reservation.bodyOf(reply, request);
      route.traffic?.succeeded(reply.length);
      return new Response(sent, REPLY[format]);
    } catch (error) {
      reservation?.release();
      return this.#refuse(route, body === null ? withoutBody(error) : error);
    } finally {
      meter?.release();
    }
  }

  #refuse(route: ByteRoute, error: unknown): Response {
    const seen = handlerError(error, route.path, this.options.logger);
    route.traffic?.failed(seen.code);
    return errorResponse(seen);
  }
}

function messageRoute(route: PeerRoute, traffic?: MethodTraffic): ByteRoute {
  const { method, handle, handleDropped } = route;
  const encode = (format: Format, reply: unknown) =>
    (format === "proto" ? encodeKept : encodeJson)(method.output, reply as Message);
  return {
    path: pathOf(method),
    traffic,
    async serve({ body, format, call }) {
      const message = (format === "proto" ? decodeAndKeep : decodeJson)(method.input, body);
      return encode(format, await call.within(() => handle(message, call)));
    },
    serveDropped:
      handleDropped &&
      (async ({ format, call }) => encode(format, await call.within(handleDropped))),
  };
}

function formatOf(contentType: string | null): Format | null {
  if (contentType === "application/proto") return "proto";
  return (CONTENT_TYPE.exec(contentType ?? "")?.[1]?.toLowerCase() as Format | undefined) ?? null;
}

/** Returns the caller's timeout in milliseconds. Throws for headers that the protocol rejects. */
function checkHeaders(
  headers: Headers,
  { timeoutMs = DEFAULT_TIMEOUT_MS, maxTimeoutMs = MAX_TIMEOUT_MS }: UnaryOptions,
): number {
  const encoding = headers.get("content-encoding");
  if (encoding !== null && encoding !== "identity") {
    throw new HedgerowError("not_supported", `content-encoding ${encoding}: send it uncompressed`);
  }
  const version = headers.get("connect-protocol-version");
  if (version !== null && version !== "1") {
    throw new HedgerowError("invalid_argument", `connect-protocol-version ${version}: only 1`);
  }
  const timeout = headers.get("connect-timeout-ms");
  if (timeout === null) return timeoutMs;
  if (!TIMEOUT.test(timeout)) {
    throw new HedgerowError("invalid_argument", "connect-timeout-ms: at most 10 digits");
  }
  return Math.min(Number(timeout), maxTimeoutMs);
}

/** An incomplete body is not a bug: its caller has disconnected. */
function withoutBody(cause: unknown): HedgerowError {
  if (cause instanceof HedgerowError) return cause;
  return new HedgerowError("canceled", "the caller left", { cause });
}

function wrongMethod(method: string): Response {
  const error = new HedgerowError("invalid_argument", `${method} is not allowed: use POST`);
  return errorResponse(error, 405, { allow: "POST" });
}

function wrongContentType(): Response {
  const error = new HedgerowError("invalid_argument", `send content-type ${ACCEPTED}`);
  return errorResponse(error, 415, { "accept-post": ACCEPTED });
}

/** A call on the serving side. It ends at its deadline, even if the handler hangs. */
export class CallInProgress implements ServedCall, Expiring {
  #controller: AbortController | null = null;
  #fail: (error: HedgerowError) => void = () => {};
  /** Whether the whole request has arrived. */
  isWhole = false;
  releaseRequest: (() => void) | undefined = undefined;

  /** `caller` aborts when the caller leaves. */
  constructor(
    private readonly deadlines: Deadlines,
    readonly deadline: number,
    readonly timeoutMs: number,
    private readonly caller?: Request,
    readonly reply?: ReplyReservation | undefined,
    private readonly server?: { requestIP?(request: Request): { readonly address: string } | null },
  ) {}

  /** Created at first use, since most handlers do not need it, and it costs as much as decoding the request. */
  get signal(): AbortSignal | undefined {
    if (this.caller === undefined) return undefined;
    if (this.#controller === null) {
      const controller = new AbortController();
      this.#controller = controller;
      const gone = () => controller.abort(new HedgerowError("canceled", "the caller left"));
      if (this.caller.signal.aborted) gone();
      else this.caller.signal.addEventListener("abort", gone, { once: true });
    }
    return this.#controller.signal;
  }

  get trace(): TraceHeaders | undefined {
    return this.caller && traceHeadersOf(this.caller.headers);
  }

  get headers(): Headers | undefined {
    return this.caller?.headers;
  }

  get remoteAddress(): string | undefined {
    return this.caller && this.server?.requestIP?.(this.caller)?.address;
  }

  /** Returns the result of `work`, or throws `timeout` at the deadline. */
  within<T>(work: (call: ServedCall) => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#fail = reject;
      this.deadlines.add(this);
      work(this).then(
        (result) => {
          this.deadlines.delete(this);
          resolve(result);
        },
        (error: unknown) => {
          this.deadlines.delete(this);
          reject(error as Error);
        },
      );
    });
  }

  /** Fails a call whose request is still incomplete, since the server stops. */
  stop(): void {
    if (!this.isWhole) this.#fail(refusedAtStopError());
  }

  expire(): void {
    const error = deadlineError(this.timeoutMs);
    this.#controller?.abort(error);
    this.#fail(error);
  }
}

/** The error of a call that has not begun. Not `stopped`, after which a client must assume that its call took effect. */
export function refusedAtStopError(): HedgerowError {
  return new HedgerowError("unavailable", "the node is stopping: call another node");
}

export function stoppedError(): HedgerowError {
  return new HedgerowError("stopped", "the node is stopping");
}
