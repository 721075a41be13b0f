import { Code, ConnectError, type Transport } from "@connectrpc/connect";
import {
  type UniversalClientRequest,
  type UniversalClientResponse,
  universalClientResponseFromFetch,
} from "@connectrpc/connect/protocol";
import { createTransport } from "@connectrpc/connect/protocol-connect";
import { HedgerowError } from "../errors.ts";
import {
  errorFromFetch,
  errorFromResponse,
  fromConnectError,
  toConnectError,
} from "../rpc/errors.ts";
import { shownUrl } from "../runtime/text.ts";
import type { CheckedClientOptions } from "./options.ts";

interface ConnectionOptions
  extends
    Pick<CheckedClientOptions, "fetch" | "headers">,
    Partial<Pick<CheckedClientOptions, "interceptors" | "graceMs">> {
  /** URL of the node's listener, such as `http://127.0.0.1:9090`. */
  readonly url: string;
}

/** Maximum bytes of a message: the maximum that a node accepts, plus the message's other fields. */
const MAX_BYTES = 64 * 1024 * 1024 + 64 * 1024;

/**
 * A Connect transport to one node, over the platform's fetch. Only requests that are streams are streamed: browsers
 * must send all others in one piece.
 */
export function connectionTo(options: ConnectionOptions): Transport {
  const transportWith = (isStreamed: boolean) =>
    createTransport({
      baseUrl: options.url,
      httpClient: (request) => exchange(options, request, isStreamed),
      useBinaryFormat: true,
      interceptors: [...(options.interceptors ?? [])],
      acceptCompression: [],
      sendCompression: null,
      compressMinBytes: Number.MAX_SAFE_INTEGER,
      readMaxBytes: MAX_BYTES,
      writeMaxBytes: MAX_BYTES,
    });
  const whole = transportWith(false);
  const streamed = transportWith(true);
  return {
    unary: whole.unary,
    stream: (method, ...call) =>
      (method.methodKind === "server_streaming" ? whole : streamed).stream(method, ...call),
  };
}

/** The `cause` of a call's error if `fetch` failed. The call's code is `unavailable` if nothing was sent. */
export class FetchFailure extends Error {
  /** `url`: the node's listener. `cause`: the runtime's error. */
  constructor(
    readonly url: string,
    cause: unknown,
  ) {
    super("fetch failed", { cause });
  }
}

/** The `cause` of a call's error if the node lacks the method. */
export class UnknownMethod extends Error {
  constructor(
    readonly method: string,
    cause: unknown,
  ) {
    super(`unknown method ${method}`, { cause });
  }
}

/**
 * The text by which nodes of every release refuse an unknown method. Its code does not tell: `not_supported` also
 * stands for a feature that is switched off, and the first release sends `not_found`.
 */
const UNKNOWN_METHOD = /^nothing is served at \S*\/(\w*)/;

/** Converts a call's error into a HedgerowError. */
export function failureOf(thrown: unknown): HedgerowError {
  if (thrown instanceof HedgerowError) return thrown;
  const error = ConnectError.from(thrown);
  const ended = error.code === Code.Canceled || error.code === Code.DeadlineExceeded;
  if (error.isWireError || ended || error.details.length > 0) {
    const told = fromConnectError(error);
    if (error.cause instanceof FetchFailure) return withCause(told, error.cause);
    const method = UNKNOWN_METHOD.exec(told.message)?.[1];
    if (method === undefined) return told;
    const cause = new UnknownMethod(method, error);
    return new HedgerowError("not_supported", `${told.message}: update the node`, { cause });
  }
  const unsent = unsentError(error);
  if (unsent !== null) return unsent;
  // The node did not send this error: its response broke off or is unreadable.
  const message = `the response is incomplete or unreadable: ${error.rawMessage}`;
  return new HedgerowError("outcome_unknown", message, { cause: error });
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

async function exchange(
  { url, fetch, headers, graceMs = 0 }: ConnectionOptions,
  request: UniversalClientRequest,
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
  const init: RequestInit & { duplex?: "half"; timeout?: boolean } = {
    method: request.method,
    headers: all,
    redirect: "error",
    timeout: false, // no idle timeout in Bun: a stream may be quiet
    signal: request.signal ?? null,
    body: null,
  };
  if (request.body !== undefined && isStreamed) {
    init.body = streamOf(request.body);
    init.duplex = "half";
  } else if (request.body !== undefined) {
    init.body = await bytesOf(request.body);
  }
  try {
    const response = universalClientResponseFromFetch(await fetch(request.url, init));
    const isAnswer = CONNECT.test(response.header.get("content-type") ?? "");
    if (response.status === 200 && !isAnswer) throw noNode(url);
    if (response.status === 200) return { ...response, header: decodedHeader(response.header) };
    const body = await bytesOf(response.body);
    throw errorFromResponse(response.status, response.header, body, url);
  } catch (thrown) {
    if (request.signal?.aborted) throw thrown;
    const reason = reasonOf(thrown);
    if (reason instanceof HedgerowError) throw toConnectError(reason);
    const error = errorFromFetch(reason, shownUrl(url));
    throw toConnectError(withCause(error, new FetchFailure(url, reason)));
  }
}

function withCause({ code, message }: HedgerowError, cause: FetchFailure): HedgerowError {
  return new HedgerowError(code, message, { cause });
}

const CONNECT = /^application\/(connect\+)?proto\b/;

function noNode(url: string): HedgerowError {
  const fix = "name a node's http listener, or let the proxy there forward this host name to one";
  return new HedgerowError("outcome_unknown", `${url} answered, but is no node: ${fix}`);
}

/** Removes the headers of a compressed body. `fetch` decompresses the body, but keeps these headers. */
function decodedHeader(header: Headers): Headers {
  const decoded = new Headers(header);
  decoded.delete("content-encoding");
  decoded.delete("content-length");
  return decoded;
}

/** Node puts the actual reason into the error's cause. */
function reasonOf(thrown: unknown): unknown {
  return thrown instanceof TypeError && thrown.cause !== undefined ? thrown.cause : thrown;
}

async function bytesOf(body: AsyncIterable<Uint8Array>): Promise<Uint8Array<ArrayBuffer>> {
  const chunks: BlobPart[] = [];
  for await (const chunk of body) chunks.push(chunk as Uint8Array<ArrayBuffer>);
  return new Uint8Array(await new Blob(chunks).arrayBuffer());
}

/** A stream that reads the next chunk only when the reader has capacity. */
function streamOf(body: AsyncIterable<Uint8Array>): ReadableStream<Uint8Array> {
  const chunks = body[Symbol.asyncIterator]();
  return new ReadableStream(
    {
      async pull(controller) {
        const { done, value } = await chunks.next();
        if (done) controller.close();
        else controller.enqueue(value);
      },
      async cancel() {
        await chunks.return?.();
      },
    },
    { highWaterMark: 0 },
  );
}
