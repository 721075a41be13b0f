import { HedgerowError } from "../errors.ts";
import type { Logger } from "../observe/logger.ts";
import { joinAddress, splitAddress } from "../node/address.ts";
import type { Server } from "../rpc/bind.ts";
import { pathOfUrl } from "../rpc/base-route.ts";
import { RenewableServer } from "../rpc/renewable-server.ts";
import { Operation, sleep } from "../runtime/operation.ts";
import type { Clock } from "../runtime/runtime.ts";
import { DEFAULT_SHUTDOWN_DELAY_MS, MAX_SOCKET_BYTES } from "./limits.ts";
import { FLAG_NAMES } from "./setting-names.ts";
import { line } from "./text-response.ts";

/** A certificate, optionally followed by its chain, and its key, both PEM. */
export interface ListenerTls {
  readonly cert: string;
  readonly key: string;
}

/** The service behind a listener. */
export interface Served {
  fetch(request: Request, server: Server): Response | Promise<Response>;
  /** Ends streams, since they have no end of their own. */
  stop(): void;
}

export interface ListenerOptions {
  /** `host:port`, or `:port` for all IPv4 interfaces. Port 0 selects a free one. */
  readonly address: string;
  /** Default: plain text. */
  readonly tls?: ListenerTls | undefined;
  readonly clock: Clock;
}

/** Milliseconds for requests in progress at stop. */
const STOP_GRACE_MS = 3_000;
/**
 * Steps of the notice. A stalled process sends no responses, so a stall must use up only one step. More steps would
 * delay the stop of a program that blocks each tick of its event loop.
 */
const CLOSE_NOTICE_STEPS = 4;
/** Milliseconds in which the last connections that were established before a stop can send their requests. */
const LAST_CONNECTIONS_MS = 20;
const PROBE_PATHS = ["/livez", "/readyz", "/servingz"];

/** The HTTP listener. While the node starts, calls wait for a moment, and probes get a response. */
export class HttpListener {
  /** Without brackets; `0.0.0.0` for all IPv4 interfaces. */
  readonly host: string;
  /** The bound `host:port`. */
  readonly address: string;
  /** URL such as `http://127.0.0.1:9090`. */
  readonly url: string;
  readonly #server: RenewableServer;
  readonly #clock: Clock;
  readonly #startup: Startup<Served>;
  #isLeaving = false;

  /** Opens the listener. If that fails, throws a HedgerowError in one line with the setting's `name` and the fix. */
  constructor(options: ListenerOptions & { readonly name?: string; readonly logger?: Logger }) {
    const { address, tls, clock, logger, name = FLAG_NAMES.httpAddr } = options;
    const { host, port } = splitAddress(address);
    this.host = host === "" ? "0.0.0.0" : host;
    this.#clock = clock;
    this.#startup = new Startup(clock);
    try {
      this.#server = new RenewableServer({
        host: this.host,
        port,
        tls: tls && { cert: tls.cert, key: tls.key },
        maxUnsentBytes: MAX_SOCKET_BYTES,
        logger,
        fetch: (request, server) => {
          const reply = lacksHost(request)
            ? this.#fetchWithoutHost(request, server)
            : this.#fetch(request, server);
          return reply instanceof Response ? this.#withNotice(reply) : reply.then(this.#withNotice);
        },
      });
    } catch (error) {
      const { code, message } = HedgerowError.from(error);
      throw new HedgerowError(code, `${name} ${address}: ${message}`, { cause: error });
    }
    this.address = joinAddress(this.host, this.#server.port);
    this.url = `${tls === undefined ? "http" : "https"}://${this.address}`;
  }

  /** See `Startup.reportStoreWait`. */
  reportStoreWait(hasFailed: boolean): void {
    this.#startup.reportStoreWait(hasFailed);
  }

  serve(served: Served): void {
    this.#startup.start(served);
  }

  /** Uses another certificate for new connections. See `RenewableServer.renew`. */
  renew({ cert, key }: ListenerTls): void {
    this.#server.renew({ cert, key });
  }

  /** See `RenewableServer.pause`. */
  pause(): void {
    this.#server.pause();
  }

  /** See `RenewableServer.resume`. */
  resume(): void {
    this.#server.resume();
  }

  /**
   * Serves for at least `delayMs`, and asks clients to close their connections. The node must still accept all calls. A request
   * on a connection that `drain` closes at the same time fails, and over HTTP/1.1 its client cannot know whether it was executed.
   */
  async askClientsToClose(delayMs: number = DEFAULT_SHUTDOWN_DELAY_MS): Promise<void> {
    this.#isLeaving = true;
    for (let step = 0; step < CLOSE_NOTICE_STEPS; step++)
      await sleep(this.#clock, delayMs / CLOSE_NOTICE_STEPS);
  }

  /** Accepts no more connections, ends streams, and waits for requests in progress, up to the limit. */
  async drain(): Promise<void> {
    this.#startup.stop();
    this.#startup.served?.stop();
    // Closing the port resets the connections that wait in the kernel, and their callers cannot know whether a call was
    // executed. A proxy safely passes a refused connection on to another node.
    const isRefusing = this.#server.refuseNewConnections();
    // Reads arrived requests, whose connections would otherwise count as idle.
    await sleep(this.#clock, isRefusing ? LAST_CONNECTIONS_MS : 0);
    await this.#server.drain(this.#clock, STOP_GRACE_MS);
  }

  /** Like `drain`, then ends the remaining requests. Idempotent. */
  async stop(): Promise<void> {
    this.#startup.stop();
    this.#startup.served?.stop();
    await this.#server.stop(this.#clock, STOP_GRACE_MS);
  }

  /** Asks the client of a stopping node to close the connection. HTTP/2 ignores this header, since a frame announces the end. */
  readonly #withNotice = (response: Response): Response => {
    if (this.#isLeaving) response.headers.set("connection", "close");
    return response;
  };

  #fetch(request: Request, server: Server): Response | Promise<Response> {
    return this.#startup.served?.fetch(request, server) ?? this.#fetchEarly(request, server);
  }

  /** Serves the probes, which a balancer such as HAProxy sends in HTTP/1.0. All other routes check the host's name. */
  #fetchWithoutHost(request: Request, server: Server): Response | Promise<Response> {
    const { method, headers, signal } = request;
    const url = `http://localhost${request.url}`;
    if (PROBE_PATHS.includes(pathOfUrl(url)))
      return this.#fetch(new Request(url, { method, headers, signal }), server);
    const fix = `send one, or call one of the probes ${PROBE_PATHS.join(" ")}`;
    return line(400, `the request has no Host header: ${fix}`);
  }

  async #fetchEarly(request: Request, server: Server): Promise<Response> {
    const path = pathOfUrl(request.url);
    if (path === "/livez") return line(200, "ok");
    if (path === "/readyz" || path === "/servingz")
      return line(503, this.#startup.notStartedError().message);
    const served = await this.#startup.wait();
    if (!(served instanceof HedgerowError)) return served.fetch(request, server);
    const { refuse } = await import("./error-responses.ts"); // a large module that is rarely needed before the start
    return refuse(request, served);
  }
}

/** Without a host, Bun gives only the path as the URL. */
function lacksHost(request: Request): boolean {
  return request.url.startsWith("/") && !request.headers.has("host");
}

/** Milliseconds that a call waits for a starting node. */
const WAIT_MS = 1_000;
/** Retry delay of a node that waits for its store. Any delay keeps `attach` waiting, and a short one slows no failover. */
const STORE_WAIT_RETRY_MS = 50;

/** The service behind a listener, available once the node has started. */
export class Startup<Served> {
  #served: Served | null = null;
  #waitsForStore = false;
  #hasStoreFailed = false;
  readonly #started = Promise.withResolvers<Served>();
  readonly #stopped = new AbortController();

  constructor(private readonly clock: Clock) {}

  /** null while the node is starting. */
  get served(): Served | null {
    return this.#served;
  }

  start(served: Served): void {
    this.#served = served;
    this.#started.resolve(served);
  }

  /** From now on errors name the database. Once it has failed, calls are refused at once, since an outage may be long. */
  reportStoreWait(hasFailed: boolean): void {
    this.#waitsForStore = true;
    this.#hasStoreFailed = hasFailed;
  }

  /** Omits the store's own error, since no token or host name is checked before the start. */
  notStartedError(): HedgerowError {
    if (!this.#waitsForStore)
      return new HedgerowError("unavailable", "the node is starting: try again");
    const message = "the node is waiting for its database: see the node's log for the cause";
    return new HedgerowError("unavailable", message, { retryDelayMs: STORE_WAIT_RETRY_MS });
  }

  /** Fails all waiting calls with `stopped`. */
  stop(): void {
    this.#stopped.abort();
  }

  /** Waits a short time for the start. Returns `unavailable` or `stopped` if there is no service. */
  async wait(): Promise<Served | HedgerowError> {
    if (this.#hasStoreFailed) return this.#served ?? this.notStartedError();
    const { clock } = this;
    using operation = new Operation(clock, "start", {}, WAIT_MS, this.#stopped.signal);
    try {
      return await operation.race(this.#started.promise);
    } catch (error) {
      if (!HedgerowError.is(error, "timeout")) return HedgerowError.from(error);
      return this.notStartedError();
    }
  }
}
