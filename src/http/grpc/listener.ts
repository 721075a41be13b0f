import {
  createSecureServer,
  createServer,
  type Http2SecureServer,
  type Http2Server,
  type Http2ServerRequest,
  type Http2ServerResponse,
} from "node:http2";
import { HedgerowError } from "../../errors.ts";
import { joinAddress, splitAddress } from "../../node/address.ts";
import { bindError } from "../../rpc/bind.ts";
import { Operation } from "../../runtime/operation.ts";
import type { Clock } from "../../runtime/runtime.ts";
import { limitUnsentBytes } from "../../runtime/listening-sockets.ts";
import { MAX_SOCKET_BYTES } from "../limits.ts";
import { type ListenerOptions, type ListenerTls, Startup } from "../listener.ts";
import { Connections } from "./connections.ts";

/** The service behind the listener. */
export interface GrpcServed {
  /** Handles the request. Always sends a response. */
  handle(request: Http2ServerRequest, response: Http2ServerResponse): Promise<void>;
  /** Ends streams, since they have no end of their own. */
  stop(): void;
}

/** Milliseconds for calls in progress at stop. */
const STOP_GRACE_MS = 3_000;
/** Maximum concurrent calls and streams per connection. */
const MAX_CONCURRENT_STREAMS = 4_096;
/**
 * Maximum memory of a connection in megabytes. With the default of 10, node:http2 ends a connection with many large
 * waiting replies (ENHANCE_YOUR_CALM).
 */
const MAX_SESSION_MEMORY = 1_000;
/** Milliseconds without data after which a connection is pinged. */
const KEEP_ALIVE_MS = 60_000;

/**
 * The listener for native gRPC. Each response needs trailers, which node:http2 supports and Bun.serve does not. While
 * the node starts, calls wait for a moment.
 */
export class GrpcListener {
  readonly #connections: Connections;
  readonly #startup: Startup<GrpcServed>;
  #isPaused = false;
  #closed: Promise<void> | null = null;

  private constructor(
    /** The bound `host:port`. */
    readonly address: string,
    private readonly server: Http2Server | Http2SecureServer,
    private readonly clock: Clock,
  ) {
    this.#connections = new Connections(clock);
    this.#startup = new Startup(clock);
    server.on("request", (request, response) => {
      this.#connections.trackCall(response.stream);
      const { served } = this.#startup;
      void (served?.handle(request, response) ?? this.#handleEarly(request, response));
    });
    server.on("session", (session) => this.#connections.add(session));
    server.on("connection", (socket) => {
      if (this.#isPaused) socket.destroy();
      else socket.setKeepAlive(true, KEEP_ALIVE_MS);
    });
  }

  /** Closes new connections at once until `resume`. */
  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
  }

  /** Opens the listener. If that fails, throws a HedgerowError in one line with the fix. */
  static async open({ address, tls, clock }: ListenerOptions): Promise<GrpcListener> {
    const { host: given, port } = splitAddress(address);
    const host = given === "" ? "0.0.0.0" : given;
    const options = {
      maxSessionMemory: MAX_SESSION_MEMORY,
      settings: { maxConcurrentStreams: MAX_CONCURRENT_STREAMS },
    };
    const server =
      tls === undefined
        ? createServer(options)
        : createSecureServer({ ...options, cert: tls.cert, key: tls.key });
    try {
      const listening = Promise.withResolvers<void>();
      server.on("error", listening.reject); // also reports later failures to accept a connection
      server.listen(port, host, listening.resolve);
      await listening.promise;
    } catch (error) {
      const { code, message } = bindError(host, port, error);
      throw new HedgerowError(code, `--grpc-addr ${address}: ${message}`, { cause: error });
    }
    const bound = server.address();
    const boundPort = typeof bound === "object" && bound !== null ? bound.port : port;
    limitUnsentBytes(boundPort, MAX_SOCKET_BYTES); // the HTTP listener warns if the kernel refuses
    return new GrpcListener(joinAddress(host, boundPort), server, clock);
  }

  /** See `Startup.reportStoreWait`. */
  reportStoreWait(hasFailed: boolean): void {
    this.#startup.reportStoreWait(hasFailed);
  }

  serve(served: GrpcServed): void {
    this.#startup.start(served);
  }

  /** Uses another certificate for new connections. */
  renew({ cert, key }: ListenerTls): void {
    if ("setSecureContext" in this.server) this.server.setSecureContext({ cert, key });
  }

  /** Accepts no more connections and calls, ends streams, and waits for calls in progress, up to the limit. */
  async drain(): Promise<void> {
    this.#closed ??= this.#close();
    using grace = new Operation(this.clock, "stop", {}, STOP_GRACE_MS);
    await grace.race(this.#closed).catch(() => {}); // some calls are still in progress
  }

  /** Like `drain`, then ends the remaining calls. */
  async stop(): Promise<void> {
    await this.drain();
    this.#connections.destroy();
  }

  #close(): Promise<void> {
    this.#startup.stop();
    this.#startup.served?.stop();
    const closed = Promise.withResolvers<void>();
    this.server.close(() => closed.resolve());
    this.#connections.close();
    return closed.promise;
  }

  async #handleEarly(request: Http2ServerRequest, response: Http2ServerResponse): Promise<void> {
    const served = await this.#startup.wait();
    if (!(served instanceof HedgerowError)) return served.handle(request, response);
    const { refuseCall } = await import("./status.ts"); // a large module that is rarely needed before the start
    refuseCall(response, served);
  }
}
