import { Agent as HttpAgent } from "node:http";
import type { ClientHttp2Stream, OutgoingHttpHeaders } from "node:http2";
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
import { Operation } from "../../runtime/operation.ts";
import type { Clock } from "../../runtime/runtime.ts";
import type { ConnectTls, OpenHttp } from "../connect-options.ts";
import { bytesOf } from "./http-client.ts";
import { FailedHandshake, type NodeHttp2Connection } from "./node-http2-connection.ts";
import { NodeHttp2Pool } from "./node-http2-pool.ts";
import { NodeHttp2Request } from "./node-http2-request.ts";

/** Minimum milliseconds between two reconnects, since many calls may time out at a node that is only slow. */
const MIN_RECONNECT_MS = 1_000;
/** Maximum bytes of a body that takes the main connections whatever their backlog. */
const MAX_SMALL_BYTES = 64 * 1024;
/** Bytes of backlog from which larger bodies take other connections. */
const MAX_BACKLOG_BYTES = 1024 * 1024;
/** The methods of renewals and of shared small calls. Their bodies count as small at any size. */
const SMALL_CALLS_URL = /\/(Renew|Batch)\w+$/;
const SERVICE_UNAVAILABLE = 503;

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
    const origin = originOf(request.url);
    let server = this.#servers.get(origin);
    if (server === undefined) {
      server = new ServerConnections(this.clock, new URL(origin).origin, this.tls);
      this.#servers.set(origin, server);
    }
    return server.send(request, isStreamed);
  };

  readonly reconnect = (url: string, minIntervalMs = MIN_RECONNECT_MS): void =>
    this.#servers.get(originOf(`${url}/`))?.reconnect(minIntervalMs);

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
  readonly #mainPool: NodeHttp2Pool;
  /** Node sends the bodies of a connection in order. Without this pool, a renewal would wait for all earlier uploads. */
  readonly #overflowPool: NodeHttp2Pool;
  /** Bytes of the large bodies in the main pool that have no response yet. */
  #backlogBytes = 0;
  readonly #agent: HttpAgent;
  readonly #http1: UniversalClientFn;
  /** Null while the server's protocol is unknown. */
  #hasHttp2: boolean | null = null;
  #probing: Promise<boolean> | null = null;
  #reconnectedAt = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly clock: Clock,
    private readonly origin: string,
    tls: ConnectTls,
  ) {
    this.#mainPool = new NodeHttp2Pool(clock, origin, tls);
    this.#overflowPool = new NodeHttp2Pool(clock, origin, tls);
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
      if (request.signal?.aborted) throw error;
      this.#hasHttp2 = null; // another server may listen there next
      throw reasonOf(error);
    }
  }

  reconnect(minIntervalMs: number): void {
    if (this.clock.now() < this.#reconnectedAt + minIntervalMs) return;
    this.#reconnectedAt = this.clock.now();
    this.#mainPool.retire();
    this.#overflowPool.retire();
    for (const socket of Object.values(this.#agent.freeSockets).flat()) socket?.destroy();
  }

  close(): void {
    this.#mainPool.close();
    this.#overflowPool.close();
    this.#agent.destroy();
  }

  async #sendWhole(request: UniversalClientRequest): Promise<UniversalClientResponse> {
    const bytes = request.body === undefined ? new Uint8Array() : await bytesOf(request.body);
    if (bytes.length <= MAX_SMALL_BYTES || SMALL_CALLS_URL.test(request.url))
      return await this.#sendBytes(this.#mainPool, request, bytes);
    if (this.#backlogBytes >= MAX_BACKLOG_BYTES) {
      const response = await this.#sendBytes(this.#overflowPool, request, bytes);
      // Behind a Service this pool may be at a failing pod, which no watch or renewal would notice.
      if (response.status === SERVICE_UNAVAILABLE) this.#overflowPool.retire();
      return response;
    }
    this.#backlogBytes += bytes.length;
    try {
      return await this.#sendBytes(this.#mainPool, request, bytes);
    } finally {
      this.#backlogBytes -= bytes.length;
    }
  }

  async #sendBytes(
    pool: NodeHttp2Pool,
    { url, method, header, signal }: UniversalClientRequest,
    bytes: Uint8Array,
  ): Promise<UniversalClientResponse> {
    const { pathname, search } = new URL(url);
    const headers = headersOf(header);
    // A node reads a body of known length without a stream, and can refuse it before it stores a part.
    headers["content-length"] = bytes.length;
    const opened = await openStream(pool, method, pathname + search, headers, signal);
    try {
      return await new NodeHttp2Request(opened.stream, {
        signal,
        onChunk: () => opened.connection.noteAlive(),
        bodyError: (reason) => this.#bodyError(reason),
      }).send(bytes);
    } catch (error) {
      throw this.#refusalError(opened) ?? error;
    }
  }

  #sendStreamed(request: UniversalClientRequest): Promise<UniversalClientResponse> {
    let opened: OpenedStream | undefined;
    const sessions = {
      authority: this.origin,
      request: async (method: string, path: string, headers: OutgoingHttpHeaders) => {
        opened = await openStream(this.#mainPool, method, path, headers, request.signal);
        return opened.stream;
      },
      notifyResponseByteRead: () => opened?.connection.noteAlive(),
    };
    const send = createNodeHttpClient({ httpVersion: "2", sessionProvider: () => sessions });
    return send(request).catch((error: unknown) => {
      throw (opened && this.#refusalError(opened)) ?? error;
    });
  }

  /** Null if the server may have processed the failed stream. */
  #refusalError({ stream, connection }: OpenedStream): HedgerowError | null {
    if (!connection.hasRefused(stream)) return null;
    const problem = `${this.origin} has refused the request, as a stopping node does`;
    return new HedgerowError("unavailable", `${problem}: try again`);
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
    try {
      return await this.#mainPool.withConnection(undefined, () => true);
    } catch (error) {
      if (isError(error) && error.cause instanceof FailedHandshake) return false;
      throw error;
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

function openStream(
  pool: NodeHttp2Pool,
  method: string,
  path: string,
  headers: OutgoingHttpHeaders,
  signal: AbortSignal | undefined,
): Promise<OpenedStream> {
  const all = { ...headers, ":method": method, ":path": path };
  return pool.withConnection(signal, (connection) => ({
    stream: connection.openStream(all),
    connection,
  }));
}

/** `url` must have a path. */
function originOf(url: string): string {
  return url.slice(0, url.indexOf("/", "https://".length));
}

function headersOf(header: Headers): OutgoingHttpHeaders {
  const headers: OutgoingHttpHeaders = {};
  header.forEach((value, name) => {
    headers[name] = value;
  });
  return headers;
}

/** Node's own error within connect-node's, whose code does not show whether the request was sent. */
function reasonOf(thrown: unknown): unknown {
  if (!(thrown instanceof ConnectError)) return thrown;
  return isError(thrown.cause) ? thrown.cause : new Error(thrown.rawMessage);
}
