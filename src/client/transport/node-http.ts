import { Agent as HttpAgent } from "node:http";
import { type ClientHttp2Stream, connect, constants, type OutgoingHttpHeaders } from "node:http2";
import { Agent as HttpsAgent } from "node:https";
import { ConnectError } from "@connectrpc/connect";
import type {
  UniversalClientFn,
  UniversalClientRequest,
  UniversalClientResponse,
} from "@connectrpc/connect/protocol";
import { createNodeHttpClient } from "@connectrpc/connect-node";
import { HedgerowError, isError } from "../../errors.ts";
import { errorFromFetch, toConnectError } from "../../rpc/errors.ts";
import { onAbort } from "../../runtime/abort.ts";
import { Operation } from "../../runtime/operation.ts";
import type { Clock } from "../../runtime/runtime.ts";
import type { ConnectTls, OpenHttp } from "../connect-options.ts";
import { NodeHttp2Connection, RESPONSE_MS, silentServerError } from "./node-http2-connection.ts";
import { NodeHttp2Request } from "./node-http2-request.ts";

/** Sends requests by HTTP/2, or by HTTP/1.1 to servers without it. Idle connections do not keep a process alive. */
export class NodeHttp implements OpenHttp {
  readonly #servers = new Map<string, ServerConnections>();

  constructor(
    private readonly clock: Clock,
    private readonly tls: ConnectTls = {},
  ) {}

  readonly send = (
    request: UniversalClientRequest,
    isStreamed: boolean,
  ): Promise<UniversalClientResponse> => {
    const origin = request.url.slice(0, request.url.indexOf("/", "https://".length));
    let server = this.#servers.get(origin);
    if (server === undefined) {
      server = new ServerConnections(this.clock, new URL(origin).origin, this.tls);
      this.#servers.set(origin, server);
    }
    return server.send(request, isStreamed);
  };

  close(): void {
    for (const server of this.#servers.values()) server.close();
  }
}

interface OpenedStream {
  readonly stream: ClientHttp2Stream;
  readonly connection: NodeHttp2Connection;
}

/** The connections to one server. */
class ServerConnections {
  /** As many HTTP/2 connections as the calls need. */
  readonly #connections = new Set<NodeHttp2Connection>();
  readonly #agent: HttpAgent;
  readonly #http1: UniversalClientFn;
  readonly #closed = new AbortController();
  /** Null while the server's protocol is unknown. */
  #hasHttp2: boolean | null = null;
  #probing: Promise<boolean> | null = null;

  constructor(
    private readonly clock: Clock,
    private readonly origin: string,
    private readonly tls: ConnectTls,
  ) {
    const Agent = origin.startsWith("https:") ? HttpsAgent : HttpAgent;
    this.#agent = new Agent({ ...tls, keepAlive: true });
    this.#http1 = createNodeHttpClient({ httpVersion: "1.1", nodeOptions: { agent: this.#agent } });
  }

  async send(
    request: UniversalClientRequest,
    isStreamed: boolean,
  ): Promise<UniversalClientResponse> {
    const hasHttp2 = this.#hasHttp2 ?? (await this.#findProtocol(request.signal));
    try {
      if (hasHttp2 && !isStreamed) return await this.#sendWhole(request);
      const response = await (hasHttp2 ? this.#sendStreamed(request) : this.#http1(request));
      return { ...response, body: this.#wholeBody(response, request.signal) };
    } catch (error) {
      this.#hasHttp2 = null; // another server may listen there next
      throw request.signal?.aborted ? error : reasonOf(error);
    }
  }

  close(): void {
    this.#closed.abort();
    for (const connection of this.#connections) connection.destroy(closedClientError());
    this.#agent.destroy();
  }

  async #sendWhole(request: UniversalClientRequest): Promise<UniversalClientResponse> {
    const { url, method, header, body, signal } = request;
    const bytes = await joined(body);
    const { pathname, search } = new URL(url);
    const opening = this.#openStream(method, pathname + search, headersOf(header), signal);
    const { stream, connection } = await unlessAborted(opening, signal);
    return await new NodeHttp2Request(stream, {
      signal,
      onChunk: () => connection.noteAlive(),
      bodyError: (reason) => this.#bodyError(reason),
    }).send(bytes);
  }

  #sendStreamed(request: UniversalClientRequest): Promise<UniversalClientResponse> {
    let opened: OpenedStream | undefined;
    const sessions = {
      authority: this.origin,
      request: async (method: string, path: string, headers: OutgoingHttpHeaders) => {
        opened = await this.#openStream(method, path, headers, request.signal);
        return opened.stream;
      },
      notifyResponseByteRead: () => opened?.connection.noteAlive(),
    };
    return createNodeHttpClient({ httpVersion: "2", sessionProvider: () => sessions })(request);
  }

  async #openStream(
    method: string,
    path: string,
    headers: OutgoingHttpHeaders,
    signal: AbortSignal | undefined,
  ): Promise<OpenedStream> {
    for (;;) {
      const connection = this.#freeConnection();
      const all = { ...headers, ":method": method, ":path": path };
      const stream = await connection.openStream(all, signal);
      if (stream !== null) return { stream, connection };
    }
  }

  #freeConnection(): NodeHttp2Connection {
    for (const connection of this.#connections) if (connection.takesCalls) return connection;
    if (this.#closed.signal.aborted) throw closedClientError();
    const onEnd = () => void this.#connections.delete(added);
    const added = new NodeHttp2Connection(this.clock, this.origin, this.tls, onEnd);
    this.#connections.add(added);
    return added;
  }

  #bodyError(reason: unknown): ConnectError {
    return toConnectError(errorFromFetch(reasonOf(reason), this.origin));
  }

  /** Resolves with whether the server speaks HTTP/2. */
  async #findProtocol(signal: AbortSignal | undefined): Promise<boolean> {
    this.#probing ??= this.#speaksHttp2()
      .then((speaks) => (this.#hasHttp2 = speaks))
      .finally(() => (this.#probing = null));
    using waiting = new Operation(this.clock, "connect", { signal }, Infinity);
    return await waiting.race(this.#probing).catch((error: unknown) => {
      throw signal?.aborted ? signal.reason : error;
    });
  }

  /** Sends no request, so any failure means that nothing was done. */
  async #speaksHttp2(): Promise<boolean> {
    using probe = new Operation(this.clock, "connect", {}, RESPONSE_MS, this.#closed.signal);
    const session = connect(this.origin, this.tls);
    const speaks = new Promise<boolean>((resolve, reject) => {
      session.once("remoteSettings", () => resolve(true));
      session.once("close", () => resolve(false));
      session.on("error", (error) => {
        if (errorFromFetch(error, this.origin).code === "unavailable") reject(error);
        else resolve(false);
      });
    });
    try {
      return await probe.race(speaks);
    } catch (error) {
      throw HedgerowError.is(error, "timeout") ? silentServerError(this.origin) : error;
    } finally {
      session.destroy();
    }
  }

  /** Fails with `outcome_unknown` if the body breaks off. connect-node reports a killed server as `canceled`. */
  async *#wholeBody({ header, body }: UniversalClientResponse, signal: AbortSignal | undefined) {
    let missing = Number(header.get("content-length"));
    try {
      for await (const chunk of body) {
        missing -= chunk.length;
        yield chunk;
      }
      if (missing > 0) throw new Error("the response is incomplete");
    } catch (error) {
      throw signal?.aborted ? error : this.#bodyError(error);
    }
  }
}

function closedClientError(): Error {
  return new Error("the client is closed");
}

async function joined(body: UniversalClientRequest["body"]): Promise<Uint8Array> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of body ?? []) chunks.push(chunk);
  return chunks.length === 1 ? (chunks[0] as Uint8Array) : Buffer.concat(chunks);
}

function headersOf(header: Headers): OutgoingHttpHeaders {
  const headers: OutgoingHttpHeaders = {};
  header.forEach((value, name) => {
    headers[name] = value;
  });
  return headers;
}

/** Rejects when the signal aborts, since a connection may take long. A stream that opens later is closed. */
function unlessAborted(
  opening: Promise<OpenedStream>,
  signal: AbortSignal | undefined,
): Promise<OpenedStream> {
  if (signal === undefined) return opening;
  return new Promise((resolve, reject) => {
    const abort = () => reject(signal.reason);
    const unfollow = onAbort(signal, abort);
    if (signal.aborted) abort();
    const open = (opened: OpenedStream) => {
      if (signal.aborted) opened.stream.close(constants.NGHTTP2_CANCEL);
      else resolve(opened);
    };
    opening.then(open, reject).finally(unfollow);
  });
}

/** Node's own error within connect-node's, whose code does not show whether the request was sent. */
function reasonOf(thrown: unknown): unknown {
  if (!(thrown instanceof ConnectError)) return thrown;
  return isError(thrown.cause) ? thrown.cause : new Error(thrown.rawMessage);
}
