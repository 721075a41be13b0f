import type { DescMethod } from "@bufbuild/protobuf";
import { HedgerowError } from "../../errors.ts";
import { pathOfUrl } from "../../rpc/base-route.ts";
import { decode } from "../../rpc/codec.ts";
import {
  END_OF_STREAM_FLAG,
  EnvelopeReader,
  envelope,
  HEADER_BYTES,
  writeHeader,
} from "../../rpc/envelopes.ts";
import { handlerError } from "../../rpc/errors.ts";
import {
  type IdleControl,
  LONG_CALL_MS,
  pathOf,
  stoppedError,
  type WireHandler,
} from "../../rpc/server.ts";
import { PIECE_BYTES, type ReplyReservation, SMALL_BYTES } from "../../rpc/unsent-replies.ts";
import { readBytes } from "../body.ts";
import { DirectResponse } from "../connect/direct-response.ts";
import { endOf } from "../connect/handlers.ts";
import { checkEncoding, timeoutOf } from "../connect/open-call.ts";
import { refuse } from "../error-responses.ts";
import type { CallMeters } from "../memory/call-meters.ts";
import { CallBatch, type BatchKind, type CallInBatch, type ResultInBatch } from "./call-batch.ts";
import { readCalls, RESULTS_WRITER } from "./batch-wires.ts";

export interface ConnectBatchOptions {
  /** Maximum bytes of a request's message. */
  readonly maxBytes: number;
  /** Fails incomplete and later requests with `stopped`. */
  readonly shutdown: AbortSignal;
  readonly reservationOf: (request: Request, server: IdleControl) => ReplyReservation;
  readonly meterOf?: CallMeters | undefined;
}

const CONTENT_TYPE = "application/connect+proto";
const WHOLE: ResponseInit = { headers: { "content-type": CONTENT_TYPE } };
/** Asks proxies such as nginx not to buffer the results. */
const STREAMED: ResponseInit = {
  headers: { "content-type": CONTENT_TYPE, "x-accel-buffering": "no" },
};
/** The last envelope of a stream without an error. */
const SUCCESS = envelope(Buffer.from("{}"), END_OF_STREAM_FLAG);

/**
 * Serves batches in Connect with protobuf, which the clients use. Reads the request whole, and sends a whole response if
 * all results are ready in one tick. Returns undefined for other requests.
 */
export function connectBatches(
  kinds: ReadonlyMap<DescMethod, BatchKind>,
  options: ConnectBatchOptions,
): WireHandler {
  const byPath = new Map(kinds.keys().map((method) => [pathOf(method), method]));
  return (request, server) => {
    const method = byPath.get(pathOfUrl(request.url));
    if (method === undefined || request.method !== "POST") return undefined;
    if (request.headers.get("content-type") !== CONTENT_TYPE) return undefined;
    return serve(method, kinds.get(method) as BatchKind, request, server, options);
  };
}

/** Reads the request, and starts its calls. An error of the whole request means that no call has started. */
async function serve(
  method: DescMethod,
  kind: BatchKind,
  request: Request,
  server: IdleControl,
  { maxBytes, shutdown, reservationOf, meterOf }: ConnectBatchOptions,
): Promise<Response> {
  const { headers, signal } = request;
  const reply = reservationOf(request, server);
  const meter = meterOf?.(pathOf(method));
  let batch: CallBatch;
  try {
    if (shutdown.aborted) throw stoppedError();
    checkEncoding({ protocol: "connect", headers });
    const timeoutMs = timeoutOf({ protocol: "connect", headers });
    const body = await readBytes(request, kind.clock, HEADER_BYTES + maxBytes, shutdown, meter);
    if (signal.aborted) throw new HedgerowError("canceled", "the caller left");
    const calls = callsOf(method, body, maxBytes);
    batch = new CallBatch(kind, { calls, timeoutMs, reply, headers });
  } catch (error) {
    meter?.release();
    return refuse(request, handlerError(error, method.name, kind.logger));
  }
  if (batch.timeoutMs > LONG_CALL_MS) server.timeout(request, 0); // Bun would end the quiet request
  if (batch.hasOnlyLongCalls) meter?.release();
  const release = (): void => {
    reply.release();
    meter?.release();
  };
  return respond(batch, release, signal, (thrown) =>
    handlerError(thrown, method.name, kind.logger),
  );
}

/** Converts a failure of the whole batch into the error for the client. */
type ErrorOf = (thrown: unknown) => HedgerowError;

/** A part of the response's body. */
interface Chunk {
  readonly bytes: Uint8Array;
  readonly isLast: boolean;
}

/** Responds in one piece if the first results are all, and are small. Else streams them. `left` aborts when the client leaves. */
async function respond(
  batch: CallBatch,
  release: () => void,
  left: AbortSignal,
  errorOf: ErrorOf,
): Promise<Response> {
  const end = () => {
    batch.end();
    release();
  };
  left.addEventListener("abort", end);
  const first = await nextChunk(batch, errorOf);
  if (first.isLast && first.bytes.length < SMALL_BYTES) {
    end();
    return new Response(first.bytes as Uint8Array<ArrayBuffer>, WHOLE);
  }
  const direct = new DirectResponse(end);
  // In pieces, so a client that reads a large reply slowly does not count as stalled.
  const write = async (bytes: Uint8Array): Promise<void> => {
    for (let at = 0; at < bytes.length; at += PIECE_BYTES) {
      if (at > 0) batch.countRead(PIECE_BYTES);
      await direct.write(bytes.subarray(at, at + PIECE_BYTES));
    }
  };
  void direct.opened.then(async () => {
    let chunk = first;
    await write(chunk.bytes);
    while (!chunk.isLast) {
      chunk = await nextChunk(batch, errorOf);
      await write(chunk.bytes);
    }
    end();
    direct.close();
  });
  return new Response(direct.body, STREAMED);
}

/** Waits for the next results. If the batch fails, cancels its calls, and ends the stream with the error. */
async function nextChunk(batch: CallBatch, errorOf: ErrorOf): Promise<Chunk> {
  try {
    const results = await batch.next();
    return { bytes: messageOf(results, batch.isDone), isLast: batch.isDone };
  } catch (thrown) {
    const error = errorOf(thrown);
    batch.end();
    return { bytes: endOf("connect", new Headers(), error), isLast: true };
  }
}

/** Throws `invalid_argument` unless the body is one plain message. */
function callsOf(method: DescMethod, body: Uint8Array, maxBytes: number): readonly CallInBatch[] {
  const reader = new EnvelopeReader(maxBytes);
  reader.push(body);
  const message = reader.next();
  if (message === null || message.flags !== 0 || !reader.empty) {
    const fix = "send exactly one uncompressed message";
    throw new HedgerowError("invalid_argument", `the request is malformed: ${fix}`);
  }
  const { data } = message;
  return (readCalls(data) ?? (decode(method.input, data) as never)).calls;
}

/** The envelope of the results, and after the last ones the end of the stream. */
function messageOf(results: readonly ResultInBatch[], isLast: boolean): Uint8Array {
  if (results.length === 0) return SUCCESS; // a batch without calls
  const size = RESULTS_WRITER.sizeOf({ results });
  const end = HEADER_BYTES + size;
  const bytes = Buffer.allocUnsafe(end + (isLast ? SUCCESS.length : 0));
  writeHeader(bytes, 0, size);
  RESULTS_WRITER.write({ results }, bytes, HEADER_BYTES);
  if (isLast) bytes.set(SUCCESS, end);
  return bytes;
}
