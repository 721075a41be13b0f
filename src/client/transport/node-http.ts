import { Agent as HttpAgent } from "node:http";
import { type ClientHttp2Stream, connect, constants, type OutgoingHttpHeaders } from "node:http2";
import { Agent as HttpsAgent } from "node:https";
import { ConnectError } from "@connectrpc/connect";
import type {
  UniversalClientFn,
  UniversalClientRequest,
  UniversalClientResponse,
} from "@connectrpc/connect/protocol";
import { createNodeHttpClient, Http2SessionManager } from "@connectrpc/connect-node";
import { HedgerowError, isError } from "../../errors.ts";
import { errorFromFetch, toConnectError } from "../../rpc/errors.ts";
import { onAbort } from "../../runtime/abort.ts";
import { Operation } from "../../runtime/operation.ts";
import type { Clock } from "../../runtime/runtime.ts";
import type { ConnectTls, OpenHttp } from "../connect-options.ts";
import { NodeHttp2Request } from "./node-http2-request.ts";

/** Maximum calls of one connection. Nodes take 256, and proxies as few as 100. */
const MAX_STREAMS = 100;
const PINGS = { pingIntervalMs: 5_000, pingTimeoutMs: 5_000 };
/** Megabytes of a connection's buffers. Node's default of 10 refuses streams beside large messages. */
const MAX_SESSION_MEMORY = 1_000;
/** Milliseconds within which a server must respond to a first connection. */
const PROBE_MS = 5_000;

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

/** The connections to one server. */
class ServerConnections {
  readonly #sessions: SessionPool;
  readonly #agent: HttpAgent;
  readonly #http1: UniversalClientFn;
  readonly #http2: UniversalClientFn;
  readonly #closed = new AbortController();
  /** The client for the server's protocol; null while that is unknown. */
  #client: UniversalClientFn | null = null;
  #probing: Promise<UniversalClientFn> | null = null;

  constructor(
    private readonly clock: Clock,
    private readonly origin: string,
    private readonly tls: ConnectTls,
  ) {
    this.#sessions = new SessionPool(origin, tls);
    const Agent = origin.startsWith("https:") ? HttpsAgent : HttpAgent;
    this.#agent = new Agent({ ...tls, keepAlive: true });
    this.#http1 = createNodeHttpClient({ httpVersion: "1.1", nodeOptions: { agent: this.#agent } });
    this.#http2 = createNodeHttpClient({ httpVersion: "2", sessionProvider: () => this.#sessions });
  }

  async send(
    request: UniversalClientRequest,
    isStreamed: boolean,
  ): Promise<UniversalClientResponse> {
    const client = this.#client ?? (await this.#findClient(request.signal));
    try {
      if (client === this.#http2 && !isStreamed) return await this.#exchange(request);
      const response = await client(request);
      return { ...response, body: this.#wholeBody(response, request.signal) };
    } catch (error) {
      this.#client = null; // another server may listen there next
      throw request.signal?.aborted ? error : reasonOf(error);
    }
  }

  close(): void {
    this.#closed.abort();
    this.#sessions.close();
    this.#agent.destroy();
  }

  async #exchange(request: UniversalClientRequest): Promise<UniversalClientResponse> {
    const { url, method, header, body, signal } = request;
    const bytes = await joined(body);
    const { pathname, search } = new URL(url);
    const opening = this.#sessions.request(method, pathname + search, headersOf(header));
    const stream = await unlessAborted(opening, signal);
    return await new NodeHttp2Request(stream, {
      signal,
      onChunk: () => this.#sessions.notifyResponseByteRead(stream),
      bodyError: (reason) => this.#bodyError(reason),
    }).send(bytes);
  }

  #bodyError(reason: unknown): ConnectError {
    return toConnectError(errorFromFetch(reasonOf(reason), this.origin));
  }

  async #findClient(signal: AbortSignal | undefined): Promise<UniversalClientFn> {
    this.#probing ??= this.#speaksHttp2()
      .then((speaks) => (this.#client = speaks ? this.#http2 : this.#http1))
      .finally(() => (this.#probing = null));
    using waiting = new Operation(this.clock, "connect", { signal }, Infinity);
    return await waiting.race(this.#probing).catch((error: unknown) => {
      throw signal?.aborted ? signal.reason : error;
    });
  }

  /** Sends no request, so any failure means that nothing was done. */
  async #speaksHttp2(): Promise<boolean> {
    using probe = new Operation(this.clock, "connect", {}, PROBE_MS, this.#closed.signal);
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
      if (!HedgerowError.is(error, "timeout")) throw error;
      const problem = `${this.origin} does not respond to a connection`;
      throw new HedgerowError("unavailable", `${problem}: check the address and the network`);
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

/** As many HTTP/2 connections to one server as its calls need. */
class SessionPool {
  readonly #sessions: { readonly manager: Http2SessionManager; streams: number }[] = [];

  constructor(
    readonly authority: string,
    private readonly tls: ConnectTls,
  ) {}

  async request(method: string, path: string, headers: OutgoingHttpHeaders) {
    const session = this.#sessions.find(({ streams }) => streams < MAX_STREAMS) ?? this.#add();
    session.streams++;
    try {
      const stream = await session.manager.request(method, path, headers, {});
      return stream.once("close", () => session.streams--);
    } catch (error) {
      session.streams--;
      throw error;
    }
  }

  notifyResponseByteRead(stream: ClientHttp2Stream): void {
    for (const { manager } of this.#sessions) manager.notifyResponseByteRead(stream);
  }

  close(): void {
    for (const { manager } of this.#sessions) manager.abort();
  }

  #add() {
    const options = { ...this.tls, maxSessionMemory: MAX_SESSION_MEMORY };
    const session = {
      manager: new Http2SessionManager(this.authority, PINGS, options),
      streams: 0,
    };
    this.#sessions.push(session);
    return session;
  }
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
  opening: Promise<ClientHttp2Stream>,
  signal: AbortSignal | undefined,
): Promise<ClientHttp2Stream> {
  if (signal === undefined) return opening;
  return new Promise((resolve, reject) => {
    const abort = () => reject(signal.reason);
    const unfollow = onAbort(signal, abort);
    if (signal.aborted) abort();
    const open = (stream: ClientHttp2Stream) => {
      if (signal.aborted) stream.on("error", abort).close(constants.NGHTTP2_CANCEL);
      else resolve(stream);
    };
    opening.then(open, reject).finally(unfollow);
  });
}

/** Node's own error within connect-node's, whose code does not show whether the request was sent. */
function reasonOf(thrown: unknown): unknown {
  if (!(thrown instanceof ConnectError)) return thrown;
  return isError(thrown.cause) ? thrown.cause : new Error(thrown.rawMessage);
}
