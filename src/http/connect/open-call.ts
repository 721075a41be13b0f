import { ConnectError, type ContextValues, type MethodImplSpec } from "@connectrpc/connect";
import { HedgerowError } from "../../errors.ts";
import { HedgerowService } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { Logger } from "../../observe/logger.ts";
import type { Clock } from "../../runtime/runtime.ts";
import type { ChunkSource } from "./chunks.ts";
import { fromConnectError, handlerError, toConnectError } from "../../rpc/errors.ts";
import { MAX_STREAM_TIMEOUT_MS } from "../../rpc/limits.ts";
import type { MessageWires } from "../../rpc/message-wire.ts";
import { REPLY_RESERVATION, type ReplyReservation } from "../../rpc/unsent-replies.ts";
import { type Format, pathOf, refusedAtStopError } from "../../rpc/server.ts";
import { SERVER_BUFFER_BYTES } from "../limits.ts";
import type { ResumableStream } from "../memory/blocked-streams.ts";
import type { CallMeters } from "../memory/call-meters.ts";
import { StreamCodec } from "./stream-codec.ts";
import { CallContext } from "./call-context.ts";
import { StreamRequests } from "./stream-requests.ts";
import { CallRunner } from "./call-runner.ts";
import { EventLoopBudget } from "../../concurrency/event-loop-budget.ts";

/** A request's protocol and encoding, by its content type. */
export interface MediaType {
  readonly protocol: "connect" | "grpc" | "grpc-web";
  readonly format: Format;
}

const MEDIA_TYPE =
  /^application\/(connect|grpc|grpc-web)(?:\+\b|$)(proto|json)?(?:; ?charset=utf-?8)?$/;

/** Returns null for other content types, also those of unary calls in Connect's protocol. */
export function mediaTypeOf(contentType: string | null): MediaType | null {
  const [, protocol, format] = MEDIA_TYPE.exec(contentType?.toLowerCase() ?? "") ?? [];
  if (protocol === "grpc" || protocol === "grpc-web") {
    return { protocol, format: format === "json" ? "json" : "proto" };
  }
  if (format !== "proto" && format !== "json") return null;
  return { protocol: "connect", format };
}

export interface ClientCallOptions {
  readonly clock: Clock;
  /** Logs handlers' defects. Callers only see `internal`. */
  readonly logger: Logger;
  /** Maximum bytes of one message, in either direction. */
  readonly maxBytes: number;
  /** Faster codecs for some messages. Default: none. */
  readonly wires?: MessageWires | undefined;
  /** Limits the memory of calls. Default: no limit. */
  readonly meterOf?: CallMeters | undefined;
}

interface ClientRequest extends MediaType {
  readonly spec: MethodImplSpec;
  readonly url: string;
  readonly headers: Headers;
  readonly chunks: ChunkSource;
  readonly caller: AbortSignal;
  /** Ends the call with the signal's reason. A unary call or a broadcast that has begun finishes. */
  readonly shutdown: AbortSignal;
  readonly values: ContextValues;
  /** Limits the replies that wait to be sent. Default: no limit. */
  readonly reservation?: ReplyReservation | undefined;
  /** Called when the single request has arrived, or at once for a stream of requests. */
  readonly onRequestReceived?: () => void;
  readonly cut: ResumableStream["cut"];
}

/**
 * Prepares a stream in Connect's protocol (connectrpc.com/docs/protocol), or any call in gRPC or gRPC-Web
 * (github.com/grpc/grpc, doc/PROTOCOL-HTTP2.md and PROTOCOL-WEB.md). Connect's own handlers need ten times as many steps per message.
 */
export function openCall(request: ClientRequest, options: ClientCallOptions) {
  const { spec, protocol, format, url, headers, caller, shutdown, reservation } = request;
  const { clock, logger, maxBytes, wires } = options;
  const { method } = spec;
  const budget = EventLoopBudget.ofStreams(clock);
  const meter = options.meterOf?.(pathOf(method));
  const abort = (error: HedgerowError): void => context.abort(toConnectError(error));
  const upload =
    spec.kind === "client_streaming" || spec.kind === "bidi_streaming"
      ? meter?.openUpload({
          chunks: request.chunks,
          serverBufferBytes: SERVER_BUFFER_BYTES[protocol === "grpc" ? "grpc" : "http"],
          abort,
        })
      : undefined;
  const chunks = upload ?? request.chunks;
  let timeoutMs: number | undefined;
  try {
    checkEncoding(request);
    timeoutMs = timeoutOf(request);
  } catch (error) {
    chunks.fail(error); // the handler gets the error instead of its request
  }
  const endsByItself = spec.kind === "unary" || method === HedgerowService.method.broadcast;
  const context: CallContext = new CallContext({
    meter,
    method,
    protocolName: protocol,
    url,
    requestHeader: headers,
    caller,
    shutdown,
    onShutdown: (reason) => chunks.fail(endsByItself ? refusalError(reason) : reason),
    clock,
    timeoutMs,
    values:
      reservation === undefined
        ? request.values
        : request.values.set(REPLY_RESERVATION, reservation),
  });
  // The handler of a stream counts its replies itself.
  const counted = spec.kind === "unary" ? reservation : undefined;
  const codec = new StreamCodec(method, format, { maxBytes, wires, reservation: counted });
  const requests = new StreamRequests<never>(
    chunks,
    maxBytes,
    (data) => codec.read(data),
    budget,
    upload === undefined ? meter : undefined,
    upload,
  );
  const publicError = (error: unknown) => handlerError(error, method.name, logger);
  const { cut } = request;
  const onRequestReceived = (): void => {
    if (endsByItself) context.ignoreShutdown();
    meter?.onBodyReceived();
    request.onRequestReceived?.();
  };
  const run = new CallRunner({
    spec,
    requests,
    context,
    clock,
    budget,
    onRequestReceived,
    publicError,
  });
  return {
    context,
    run,
    /**
     * Runs the handler, and sends its replies after `opened`. `send` must copy the bytes. If it returns a promise, the
     * connection is full until that resolves. Returns the error with which the call ended, or undefined.
     */
    async reply(
      opened: Promise<void>,
      send: (bytes: Uint8Array) => Promise<unknown> | undefined,
    ): Promise<HedgerowError | undefined> {
      const add = (reply: never) => codec.add(reply);
      const sendCounted: typeof send = (bytes) => {
        const sent = send(bytes);
        if (sent === undefined || reservation !== undefined) return sent;
        meter?.countBlockedWrite(method, sent, bytes.length, { abort, cut });
        return sent;
      };
      const write = meter === undefined ? send : sendCounted;
      const error = await run.into({ opened, add, flush: () => codec.sendTo(write) });
      await opened;
      void codec.sendTo(send); // the end of the response follows, which sends it
      return error;
    },
  };
}

type RequestHead = Pick<ClientRequest, "protocol" | "headers">;

/** Throws `not_supported` for a compressed request. */
export function checkEncoding({ protocol, headers }: RequestHead): void {
  const prefix = protocol === "connect" ? "connect-content" : "grpc";
  const encoding = headers.get(`${prefix}-encoding`) ?? "identity";
  if (encoding === "identity") return;
  const message = `unknown compression "${encoding}": send messages uncompressed`;
  throw new HedgerowError("not_supported", message);
}

const UNIT_MS = { H: 3_600_000, M: 60_000, S: 1_000, m: 1, u: 1e-3, n: 1e-6 } as const;

/** The caller's timeout. Some clients send years instead of none, which is longer than a timer can run. */
export function timeoutOf({ protocol, headers }: RequestHead): number | undefined {
  const [kind, header, valid] =
    protocol === "connect"
      ? ["connect", "connect-timeout-ms", /^(\d+)$/]
      : ["grpc", "grpc-timeout", /^(\d{1,8})([HMSmun])$/];
  const given = headers.get(header);
  if (given === null) return undefined;
  const [, digits, unit = "m"] = valid.exec(given) ?? [];
  if (digits === undefined) {
    const message = `protocol error: invalid ${kind} timeout value: ${given}`;
    throw new HedgerowError("invalid_argument", message);
  }
  return Math.min(Number(digits) * UNIT_MS[unit as keyof typeof UNIT_MS], MAX_STREAM_TIMEOUT_MS);
}

/** The error of a call that `shutdown` ends before its request has arrived. */
function refusalError(reason: unknown): HedgerowError {
  const error = fromConnectError(ConnectError.from(reason));
  return error.code === "stopped" ? refusedAtStopError() : error;
}
