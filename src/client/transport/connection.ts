import type { DescMethod, DescMethodStreaming, DescMethodUnary, Message } from "@bufbuild/protobuf";
import { Code, ConnectError, type Transport } from "@connectrpc/connect";
import {
  createMethodSerializationLookup,
  encodeEnvelope,
  readAllBytes,
  type Serialization,
  type UniversalClientRequest,
  type UniversalClientResponse,
} from "@connectrpc/connect/protocol";
import { createTransport, endStreamFlag } from "@connectrpc/connect/protocol-connect";
import { HedgerowError, isError, messageOf } from "../../errors.ts";
import { HedgerowService, RunService } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import {
  errorFromFetch,
  errorFromResponse,
  fromConnectError,
  isCertificateRejected,
  isRedirect,
  isUnknownMethod,
  toConnectError,
} from "../../rpc/errors.ts";
import { lacksRoute } from "../../rpc/proxy-error.ts";
import type { Operation } from "../../runtime/operation.ts";
import { shownUrl } from "../../runtime/text.ts";
import { withOneCopy } from "./batch-request.ts";
import { bytesOf } from "./http-client.ts";
import { ResponseDecoder } from "./response-decoder.ts";
import type { CheckedClientOptions } from "../client-options.ts";

export interface NodeConnectionOptions
  extends
    Pick<CheckedClientOptions, "http" | "headers">,
    Partial<Pick<CheckedClientOptions, "interceptors" | "graceMs">> {
  /** URL of the node's listener, such as `http://127.0.0.1:9090`. */
  readonly url: string;
}

/** Maximum bytes of a message: the maximum that a node accepts, plus the message's other fields. */
const MAX_BYTES = 64 * 1024 * 1024 + 64 * 1024;
const LIMITS = { readMaxBytes: MAX_BYTES, writeMaxBytes: MAX_BYTES };

/** A Connect transport to one node. */
export function connectionTo(options: NodeConnectionOptions): Transport {
  const transportWith = (isStreamed: boolean) =>
    createTransport({
      baseUrl: options.url,
      httpClient: (request) => sendRequest(options, request, isStreamed),
      useBinaryFormat: true,
      interceptors: [...(options.interceptors ?? [])],
      acceptCompression: [],
      sendCompression: null,
      compressMinBytes: Number.MAX_SAFE_INTEGER,
      ...LIMITS,
    });
  const whole = transportWith(false);
  const streamed = transportWith(true);
  return {
    unary: whole.unary,
    stream: (method, ...call) =>
      (method.methodKind === "server_streaming" ? whole : streamed).stream(method, ...call),
  };
}

/** Encodes a method's requests and decodes its responses, with Connect's errors. */
interface Codec {
  readonly request: Serialization<Message>;
  readonly response: Serialization<Message>;
}

const codecs = new WeakMap<DescMethod, Codec>();

export function codecOf(method: DescMethod): Codec {
  let codec = codecs.get(method);
  if (codec === undefined) {
    const lookup = createMethodSerializationLookup(method, undefined, undefined, LIMITS);
    codec = { request: withOneCopy(method.input, lookup.getI(true)), response: lookup.getO(true) };
    codecs.set(method, codec);
  }
  return codec;
}

/** A call's own headers. Node's `Headers` checks and sorts its entries, so a map is cheaper. */
type RequestHeader = Headers | Map<string, string>;

export interface PlainResponse<T = Message> {
  readonly header: Headers;
  readonly message: T;
}

/**
 * Makes a unary call without headers and trailers. Without interceptors it skips Connect's transport, whose signals and
 * pipes are slow on Node. `request` is encoded.
 */
export async function plainCall(
  options: NodeConnectionOptions,
  method: DescMethodUnary,
  request: Uint8Array,
  attempt: Operation,
): Promise<PlainResponse> {
  const header = new Map<string, string>();
  header.set("content-type", "application/proto");
  header.set("connect-timeout-ms", `${Math.max(1, Math.ceil(attempt.remainingMs()))}`);
  try {
    if (options.interceptors?.length) {
      const message = codecOf(method).request.parse(request);
      const { unary } = connectionTo(options);
      return await unary(method, attempt.signal, undefined, [...header], message);
    }
    const response = await post(options, method, header, request, attempt.signal);
    // With the length, each chunk is garbage at once, which is cheaper to collect.
    const bytes = await readAllBytes(
      response.body,
      MAX_BYTES,
      response.header.get("content-length"),
    );
    return { header: response.header, message: codecOf(method).response.parse(bytes) };
  } catch (error) {
    const { ended } = attempt;
    attempt.abandon(); // ends a response that is not read to its end
    throw ended ?? error;
  }
}

/** Like `plainCall`, for a stream of responses. The caller must abort `signal` unless it reads the stream to its end. */
export async function plainStream(
  options: NodeConnectionOptions,
  method: DescMethod,
  request: Message,
  signal: AbortSignal,
  header?: Headers,
): Promise<PlainResponse<AsyncIterable<Message>>> {
  const response = await openPlainStream(options, method, request, signal, header);
  return { header: response.header, message: messagesOf(response.body, codecOf(method).response) };
}

/** Like `plainStream`, but leaves the response's body to the caller. */
export function openPlainStream(
  options: NodeConnectionOptions,
  method: DescMethod,
  request: Message,
  signal: AbortSignal,
  header = new Headers(),
): Promise<Pick<UniversalClientResponse, "header" | "body">> {
  if (options.interceptors?.length) {
    return connectionTo(options)
      .stream(method as DescMethodStreaming, signal, undefined, header, onlyChunk(request))
      .then(({ header, message }) => ({ header, body: bodyOf(message, codecOf(method).response) }));
  }
  header.set("content-type", "application/connect+proto");
  const body = encodeEnvelope(0, codecOf(method).request.serialize(request));
  return post(options, method, header, body, signal);
}

/** Encodes the responses that have passed the interceptors, since a feed counts their bytes. */
async function* bodyOf(
  messages: AsyncIterable<Message>,
  codec: Serialization<Message>,
): AsyncGenerator<Uint8Array> {
  for await (const message of messages) yield encodeEnvelope(0, codec.serialize(message));
  yield encodeEnvelope(endStreamFlag, new TextEncoder().encode("{}"));
}

/** Yields the messages in the body of a stream's response. */
export async function* messagesOf<T>(
  body: AsyncIterable<Uint8Array>,
  codec: Pick<Serialization<T>, "parse">,
): AsyncGenerator<T> {
  const reader = new ResponseDecoder(codec, MAX_BYTES);
  try {
    for await (const chunk of body) for (const message of reader.read(chunk)) yield message;
  } catch (error) {
    throw ConnectError.from(error); // as from Connect's transport
  }
  reader.end();
}

function post(
  options: NodeConnectionOptions,
  { parent, name }: DescMethod,
  header: RequestHeader,
  bytes: Uint8Array,
  signal: AbortSignal,
): Promise<UniversalClientResponse> {
  header.set("connect-protocol-version", "1");
  const url = `${options.url}/${parent.typeName}/${name}`;
  const body = onlyChunk(bytes);
  return sendRequest(options, { url, method: "POST", header, body, signal }, false);
}

export async function* onlyChunk<T>(chunk: T): AsyncGenerator<T> {
  yield chunk;
}

/** The `cause` of a call's error if its connection failed. The call's code is `unavailable` if nothing was sent. */
export class FetchFailure extends Error {
  /** Origin of the node's listener. The whole URL may have a password, and programs log causes. */
  readonly origin: string;

  /** `cause`: the runtime's error. */
  constructor(url: string, cause: unknown) {
    super("fetch failed", { cause });
    this.origin = new URL(url).origin;
  }
}

/** Converts a call's error into a HedgerowError. */
export function failureOf(thrown: unknown): HedgerowError {
  if (thrown instanceof HedgerowError) return thrown;
  const error = ConnectError.from(thrown);
  const ended = error.code === Code.Canceled || error.code === Code.DeadlineExceeded;
  if (error.isWireError || ended || error.details.length > 0) {
    const reported = fromConnectError(error);
    if (error.cause instanceof FetchFailure) return withCause(reported, error.cause);
    if (!isUnknownMethod(reported)) return reported;
    const { message, reason, facts } = reported;
    const extras = { cause: error, reason, facts };
    return new HedgerowError("not_supported", `${message}: update the node`, extras);
  }
  const unsent = unsentError(error);
  if (unsent !== null) return unsent;
  // The node did not send this error: its response broke off or is unreadable.
  const message = `the response is incomplete or unreadable: ${error.rawMessage}`;
  return new HedgerowError("outcome_unknown", message, { cause: error });
}

/** Whether a node has sent an attempt's error. That has only its detail, while the error of a proxy or connection has a cause. */
export function isSentByNode(thrown: unknown): boolean {
  return thrown instanceof ConnectError && thrown.details.length > 0 && thrown.cause === undefined;
}

/** Whether the error is a timeout whose message names neither a cause nor a fix. */
export function isBareTimeout(error: unknown): boolean {
  return HedgerowError.is(error, "timeout") && error.reason === "deadline" && !error.facts?.why;
}

/** Adds the fix to the error of a failed connection or a timeout. Returns other errors unchanged. */
export function withFix(error: unknown): unknown {
  if (isBareTimeout(error)) {
    const message = `${messageOf(error)}: see \`hedgerow doctor\`, or raise timeoutMs`;
    return new HedgerowError("timeout", message, { cause: error });
  }
  if (!HedgerowError.is(error) || !(error.cause instanceof FetchFailure)) return error;
  const { code, message, cause } = error;
  const fix = isCertificateRejected(cause.cause)
    ? "give its authority as tls.ca, and use a host name of its certificate"
    : code === "unavailable"
      ? 'start a node there, as with "hedgerow dev", or correct the address'
      : "if it happens again, check that the address is a node's http listener, with https if that has TLS";
  return new HedgerowError(code, `${message}: ${fix}`, { cause: error });
}

/** The error for a request that Connect could not encode; null for other errors. */
function unsentError(cause: ConnectError): HedgerowError | null {
  const { rawMessage } = cause;
  if (rawMessage.startsWith("serialize binary: ")) {
    const problem = rawMessage.replace("serialize binary: ", "");
    return new HedgerowError("invalid_argument", `${problem}: correct the request`, { cause });
  }
  if (!rawMessage.includes("larger than configured writeMaxBytes")) return null;
  return new HedgerowError("too_large", "the request exceeds 64 MiB: split it", { cause });
}

async function sendRequest(
  { url, http, headers, graceMs = 0 }: NodeConnectionOptions,
  request: Omit<UniversalClientRequest, "header"> & { readonly header: RequestHeader },
  isStreamed: boolean,
): Promise<UniversalClientResponse> {
  const all = await headers().catch((error) => {
    throw toConnectError(HedgerowError.from(error));
  });
  for (const [name, value] of request.header) all.set(name, value);
  all.delete("user-agent"); // the browser sets its own; a custom one would need a CORS permission
  const timeoutMs = all.get("connect-timeout-ms");
  if (timeoutMs !== null)
    all.set("connect-timeout-ms", String(Math.max(1, Number(timeoutMs) - graceMs)));
  try {
    const response = await http({ ...request, header: all }, isStreamed);
    const isFromNode = CONNECT.test(response.header.get("content-type") ?? "");
    if (response.status === 200 && !isFromNode) throw notANodeError(url);
    if (response.status === 200) return response;
    const body = await bytesOf(response.body);
    throw errorFromResponse(response.status, response.header, body, url);
  } catch (thrown) {
    if (request.signal?.aborted) throw thrown;
    const reason = reasonOf(thrown);
    if (reason instanceof HedgerowError)
      throw toConnectError(reason.cause ? withRouteFix(reason, request.url) : reason);
    const error = errorFromFetch(reason, shownUrl(url));
    const explained = isRedirect(reason) ? withRouteFix(asWrongRoute(error), request.url) : error;
    throw toConnectError(withCause(explained, new FetchFailure(url, reason)));
  }
}

/** Adds a fix to a proxy's error, unless the call is one of HedgerowService. A proxy may pass only that service by mistake. */
function withRouteFix(error: HedgerowError, requestUrl: string): HedgerowError {
  const service = requestUrl.split("/").at(-2);
  if (service === HedgerowService.typeName || lacksRoute(error)) return error;
  const { message, cause, retryDelayMs, reason } = error;
  // Each schedule then makes its own calls, so these are not retried.
  const isRefused = service === RunService.typeName && reason === "wrong_route";
  const code = isRefused ? "not_supported" : error.code;
  const fix = `if other calls work, route /${service}/ to a node too`;
  return new HedgerowError(code, `${message}; ${fix}`, { cause, retryDelayMs, reason });
}

function asWrongRoute({ code, message }: HedgerowError): HedgerowError {
  return new HedgerowError(code, message, { reason: "wrong_route" });
}

function withCause({ code, message, reason }: HedgerowError, cause: FetchFailure): HedgerowError {
  return new HedgerowError(code, message, { cause, reason });
}

const CONNECT = /^application\/(connect\+)?proto\b/;

function notANodeError(url: string): HedgerowError {
  const fix = "name a node's http listener, or let the proxy there forward this host name to one";
  return new HedgerowError("outcome_unknown", `${url} responded, but is not a node: ${fix}`, {
    cause: new Error("HTTP status 200"),
    reason: "wrong_route",
  });
}

/** Node's fetch puts the actual reason into the error's cause. */
function reasonOf(thrown: unknown): unknown {
  return isError(thrown) && thrown.name === "TypeError" ? (thrown.cause ?? thrown) : thrown;
}
