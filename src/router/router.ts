import { HedgerowError } from "../errors.ts";
import type { Logger } from "../observe/logger.ts";
import { RateLimitedWarner } from "../observe/rate-limited-warner.ts";
import type { Owners } from "../owners/owners.ts";
import { bindError } from "../rpc/bind.ts";
import { type Peers, type StreamRoute, serveStream } from "../rpc/port.ts";
import { sleep } from "../runtime/operation.ts";
import type { Runtime } from "../runtime/runtime.ts";
import { Application, type HostPort } from "./application.ts";
import { BufferBudget, MAX_BUFFERED_BYTES } from "./buffer-budget.ts";
import { ClientConnection, type ClientConnectionOptions } from "./client-connection.ts";
import { Destinations } from "./destinations.ts";
import type { Http2Relay } from "./http2/relay.ts";
import { IdleClients } from "./idle-clients.ts";
import { DEFAULT_KEY_SOURCES, type KeySource } from "./key-source.ts";
import { OwnerSearch } from "./owner-search.ts";
import { HTTP1_ROUTE, HTTP2_ROUTE, PeerPipe } from "./peer-pipe.ts";
import { type Pipe, SOCKET_HANDLERS, SocketPipe } from "./pipe.ts";
import { RequestKeys } from "./request-keys.ts";
import { DEFAULT_DRAIN_MS, type RefusedRequest, type Stoppable } from "./rules.ts";

const MAX_IDLE_CLIENTS = 4_096;
/** Minimum milliseconds for requests in progress when the router stops. A process has 8 s for its whole stop. */
const DEFAULT_GRACE_MS = 5_000;

export interface RouterOptions {
  /** Address for clients. Port 0: any free port. */
  readonly listen: HostPort;
  /** Address of the application behind this router. The application must support HTTP/1.1. */
  readonly to: HostPort;
  /** Parts of a request that may have its key. Default: the header or query parameter `x-shard-key`. */
  readonly keySources?: readonly KeySource[] | undefined;
  readonly owners: Pick<Owners, "shardHolder" | "keyShards" | "messages">;
  readonly peers: Pick<Peers, "stream">;
  readonly runtime: Runtime;
  readonly logger: Logger;
  /** Milliseconds that requests may continue after their key has moved. Default 1 s. */
  readonly drainMs?: number | undefined;
  /** Milliseconds for requests in progress when the router stops. Default 5 s, or `drainMs` if that is longer. */
  readonly graceMs?: number | undefined;
  /** Maximum memory of all buffered data. Default 96 MiB. */
  readonly maxBufferedBytes?: number | undefined;
}

/**
 * Accepts HTTP requests at any node, and relays each to the application of the node that owns its key.
 *
 * A `ClientConnection` reads requests of HTTP/1.1, and `RequestKeys` takes each request's key. `OwnerSearch` finds the
 * key's owner. `Destinations` then opens a pipe: to this node's `Application`, or a `PeerPipe` to the owner's router,
 * which serves it like a client. An `Exchange` relays the request and its response, and `Dispatch` repeats the request
 * where the rules allow. `Http2Relay` does the same for HTTP/2, and loads at first use.
 */
export class Router {
  /** Handlers for the routers of other nodes. */
  readonly streamRoutes: readonly StreamRoute[];
  readonly keys: RequestKeys;
  readonly #application: Application;
  readonly #budget: BufferBudget;
  readonly #search: OwnerSearch;
  readonly #idle: IdleClients;
  readonly #clientOptions: Omit<ClientConnectionOptions, "pipe">;
  readonly #clients = new Set<Stoppable>();
  readonly #shutdown = new AbortController();
  #listener: Bun.TCPSocketListener<SocketPipe> | null = null;
  #http2: Promise<Http2Relay> | null = null;
  #isStopping = false;

  constructor(private readonly options: RouterOptions) {
    const { to, owners, peers, runtime, logger } = options;
    const { keySources = DEFAULT_KEY_SOURCES, drainMs = DEFAULT_DRAIN_MS } = options;
    this.keys = new RequestKeys(keySources, logger);
    const application = new Application(runtime.clock, to);
    this.#application = application;
    const { maxBufferedBytes = MAX_BUFFERED_BYTES } = options;
    const warner = new RateLimitedWarner(runtime.clock, logger);
    this.#budget = new BufferBudget(maxBufferedBytes, (bytes) => {
      const message =
        "the route's buffers are full, so the client with the most data was reset: check for slow readers";
      warner.warn("reset", message, { bytes, maxBytes: maxBufferedBytes });
    });
    this.#idle = new IdleClients(runtime.clock, MAX_IDLE_CLIENTS);
    this.#search = new OwnerSearch({ runtime, owners, drainMs, shutdown: this.#shutdown.signal });
    const destinations = new Destinations<Pipe>({
      search: this.#search,
      application: {
        take: () => application.take(),
        connect: () => application.connect(),
        put: (pipe) => (pipe instanceof SocketPipe ? application.put(pipe) : pipe.end()),
      },
      forward: (address, key, operation) =>
        PeerPipe.open(peers, { address, kind: HTTP1_ROUTE, opening: { key } }, operation),
    });
    this.#clientOptions = {
      address: null,
      clock: runtime.clock,
      budget: this.#budget,
      keys: this.keys,
      finder: destinations,
      onHttp2: async (pipe, address, first) =>
        (await this.#loadHttp2()).accept(pipe, address, first),
      onRefused: (error) => this.#logRefusal(error),
      onIdle: (client) => this.#idle.add(client),
      onBusy: (client) => this.#idle.delete(client),
      onClosed: (client) => {
        this.#idle.delete(client);
        this.#clients.delete(client);
      },
    };
    this.streamRoutes = [
      serveStream(HTTP1_ROUTE, async ({ key }, input, stream) => {
        const finder = await destinations.accept(key, stream.signal);
        const pipe = PeerPipe.accept(input, stream);
        const onClosed = (client: ClientConnection) => {
          this.#clients.delete(client);
          finder[Symbol.dispose]();
        };
        this.#connect(pipe, { keys: this.keys.fixed(key), finder, onClosed });
        return pipe.output;
      }),
      serveStream(HTTP2_ROUTE, async ({ key, client }, input, stream) =>
        (await this.#loadHttp2()).serve({ key, client, input, stream }),
      ),
    ];
  }

  get port(): number {
    return this.#listener?.port ?? 0;
  }

  /** Starts to listen. Throws if the port cannot be bound. */
  start(): void {
    const { host, port } = this.options.listen;
    const open = (socket: Bun.Socket<SocketPipe>) => {
      const pipe = new SocketPipe(socket);
      socket.data = pipe;
      this.#idle.add(this.#connect(pipe, { address: pipe.remoteAddress }));
    };
    try {
      this.#listener = Bun.listen<SocketPipe>({
        hostname: host === "" ? "::" : host,
        port,
        allowHalfOpen: true,
        socket: { ...SOCKET_HANDLERS, open },
      });
    } catch (error) {
      throw bindError(host, port, error);
    }
  }

  /** Accepts no more requests, and gives current requests some time to finish. */
  async stop(): Promise<void> {
    const { runtime, drainMs = 0, graceMs = Math.max(DEFAULT_GRACE_MS, drainMs) } = this.options;
    this.#listener?.stop();
    this.#idle.close();
    this.#isStopping = true;
    for (const client of [...this.#clients]) client.endStream();
    const end = runtime.clock.now() + graceMs;
    while (this.#clients.size > 0 && runtime.clock.now() < end) await sleep(runtime.clock, 10);
    this.#shutdown.abort(new HedgerowError("stopped", "the node is stopping"));
    for (const client of [...this.#clients]) client.abort();
    this.#application.close();
    (await this.#http2)?.close();
  }

  /** Loads the HTTP/2 relay at first use, since the relay needs memory, and few applications use HTTP/2. */
  #loadHttp2(): Promise<Http2Relay> {
    this.#http2 ??= import("./http2/relay.ts").then(({ Http2Relay }) => {
      return new Http2Relay({
        runtime: this.options.runtime,
        peers: this.options.peers,
        application: this.#application,
        budget: this.#budget,
        search: this.#search,
        keys: this.keys,
        onOpened: (client) => this.#add(client),
        onClosed: (client) => this.#clients.delete(client),
        onRefused: (error) => this.#logRefusal(error),
      });
    });
    return this.#http2;
  }

  #connect(pipe: Pipe, options: Partial<ClientConnectionOptions>): ClientConnection {
    const client = new ClientConnection({ ...this.#clientOptions, ...options, pipe });
    this.#add(client);
    return client;
  }

  #add(client: Stoppable): void {
    this.#clients.add(client);
    if (this.#isStopping) client.endStream();
  }

  #logRefusal({ status, message }: RefusedRequest): void {
    this.options.logger.debug("rejected a request", { status, problem: message });
  }
}
