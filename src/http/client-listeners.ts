import { hostname } from "node:os";
import { usageError } from "../errors.ts";
import { advertisedIp, machineInterfaces, splitAddress } from "../node/address.ts";
import type { HedgerowNode } from "../api/node.ts";
import type { ClientParts } from "../node/client-parts.ts";
import type { Logger } from "../observe/logger.ts";
import { sleep } from "../runtime/operation.ts";
import type { Clock } from "../runtime/runtime.ts";
import { findAdapter, shownStore } from "../store/open.ts";
import type { ClientLimits } from "./access/client-address.ts";
import type { NodeTokens } from "./access/tokens.ts";
import type { HttpAppOptions } from "./app.ts";
import type { Dismissal } from "./dismissal.ts";
import type { GrpcListener } from "./grpc/listener.ts";
import { HttpListener, type ListenerTls } from "./listener.ts";
import type { SettingNames } from "./setting-names.ts";

/** Settings of the listeners and of their node, named as the flags of `hedgerow serve`. */
export interface ListenersConfig extends ClientLimits {
  readonly httpAddr: string;
  /** null: no listener for native gRPC. */
  readonly grpcAddr: string | null;
  readonly httpHosts: readonly string[];
  readonly corsOrigin: readonly string[];
  readonly clientTokenFile: string | null;
  readonly clientTokens: string | null;
  readonly clientTlsCert: string | null;
  readonly clientTlsKey: string | null;
  /** Milliseconds; undefined: the default. */
  readonly shutdownDelay: number | undefined;
  readonly peerAddr: string;
  readonly store: string;
  readonly lockTable: string;
  readonly lockName: string;
  readonly logTable: string | null;
}

export interface ListenersContext {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly names: SettingNames;
}

/** What only the nodes of `hedgerow dev` and `hedgerow test-node` serve. */
export type DevelopmentRoutes = Pick<HttpAppOptions, "controlUrl" | "testRoutes">;

interface Opened {
  readonly http: HttpListener;
  readonly grpc: GrpcListener | null;
  readonly tokens: NodeTokens | undefined;
  readonly services: Awaited<ReturnType<typeof loadServices>>;
  readonly resources: AsyncDisposableStack;
}

/**
 * Milliseconds to answer probes that have waited for the port, before the next import blocks the event loop for 50 ms.
 */
const FIRST_PROBES_MS = 2;

/**
 * A node's listeners for clients, with their certificate and tokens, for `hedgerow serve` and the option `http`.
 *
 * `open` binds the ports before the node starts, so nothing has started if a port is taken, and probes get a response.
 * `serve` puts the started node behind them. A stop calls `askClientsToClose`, then `drain`, and disposes of the listeners
 * after the node has stopped.
 */
export class ClientListeners implements AsyncDisposable {
  /** URL of the HTTP listener, such as `http://127.0.0.1:9090`. */
  readonly url: string;
  readonly all: readonly (HttpListener | GrpcListener)[];
  #dismissal: Dismissal | null = null;
  #parts: ClientParts | null = null;
  #askingToClose: Promise<void> | null = null;

  private constructor(
    private readonly config: ListenersConfig,
    private readonly context: ListenersContext,
    private readonly opened: Opened,
  ) {
    const { http, grpc } = opened;
    this.url = http.url;
    this.all = grpc === null ? [http] : [http, grpc];
  }

  /** Throws `unavailable` for a port in use, and `invalid_argument` for a file or an address. Nothing then stays open. */
  static async open(config: ListenersConfig, context: ListenersContext): Promise<ClientListeners> {
    const { clock, logger, names } = context;
    await using opening = new AsyncDisposableStack();
    const tls = await readTls(config, context);
    const address = bindAddress(config.httpAddr, config.peerAddr);
    const http = new HttpListener({ address, tls, clock, logger, name: names.httpAddr });
    opening.defer(() => http.stop());
    const grpc = await openGrpc(config, tls, clock);
    // In parallel, since each gives its work in progress some time.
    opening.defer(async () => void (await Promise.all([grpc?.stop(), http.stop()])));
    await sleep(clock, FIRST_PROBES_MS);
    const tokens = await openTokens(config, context);
    opening.defer(() => tokens?.close());
    const renew = (renewed: ListenerTls) => {
      http.renew(renewed);
      grpc?.renew(renewed);
    };
    if (tls !== undefined) opening.defer(tls.follow(renew));
    const services = await loadServices(config);
    const opened = { http, grpc, tokens, services, resources: opening.move() };
    return new ClientListeners(config, context, opened);
  }

  /** See `Startup.reportStoreWait`. */
  reportStoreWait(hasFailed: boolean): void {
    for (const listener of this.all) listener.reportStoreWait(hasFailed);
  }

  /** Passes the calls of clients to the node. */
  serve(node: HedgerowNode, parts: ClientParts, development: DevelopmentRoutes = {}): void {
    const { config } = this;
    const { clock, logger, names } = this.context;
    const { http, grpc, tokens, services } = this.opened;
    const settings = reportedSettings(config);
    const api = services.createClientApi(node, clock, config, parts, settings, tokens);
    if (tokens !== undefined) parts.followTokens(tokens);
    this.#dismissal = api.dismissal;
    this.#parts = parts;
    const served = { node, api, tokens, maxMessageBytes: config.maxMessage, logger, clock };
    const host = hostname();
    const hosts = [host.toLowerCase(), ...config.httpHosts];
    const rules = { boundHost: http.host, hosts, origins: config.corsOrigin, names };
    http.serve(services.createHttpApp({ ...served, ...development, hostname: host, rules }));
    if (services.grpc !== null) grpc?.serve(services.grpc.createGrpcService(served));
    logger.info("serving", {
      http: http.url,
      ...(grpc !== null && { grpc: grpc.address }),
      peer: node.address,
    });
  }

  /**
   * See `HttpListener.askClientsToClose`. During its delay the node is no longer ready, and other nodes' spilled records
   * already move away. Idempotent.
   */
  askClientsToClose(): Promise<void> {
    this.#parts?.announceStop();
    this.#parts?.spill.leave();
    this.#askingToClose ??= this.opened.http.askClientsToClose(this.config.shutdownDelay);
    return this.#askingToClose;
  }

  /** From now on serves only attached processes, until `drain`. */
  dismissOtherClients(): void {
    this.#dismissal?.begin();
  }

  /** See `HttpListener.drain`. */
  async drain(): Promise<void> {
    await Promise.all(this.all.map((listener) => listener.drain()));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.opened.resources.disposeAsync();
  }
}

/** On a node whose peer address is IPv6, `:port` includes the IPv6 interfaces, since probes and clients use that address. */
function bindAddress(address: string, peerAddr: string): string {
  if (!address.startsWith(":")) return address;
  const host = peerAddr === "" ? "" : splitAddress(peerAddr).host;
  const isIpv6 = (host || advertisedIp(machineInterfaces()))?.includes(":") === true;
  return isIpv6 ? `[::]${address}` : address;
}

/**
 * The listeners' certificate; undefined for plain text. `follow` reloads changed files, until the caller calls the returned
 * function.
 */
async function readTls(config: ListenersConfig, context: ListenersContext) {
  const { clientTlsCert: cert, clientTlsKey: key } = config;
  const { clock, logger, names } = context;
  if (cert === null && key === null) return undefined;
  if (cert === null || key === null) {
    throw usageError(`${names.clientTlsCert} and ${names.clientTlsKey} go together: give both`);
  }
  const files = { cert, key, names };
  const { readClientTls, followClientTls } = await import("./access/client-tls.ts");
  const { warning, ...tls } = await readClientTls(files, clock);
  const follow = (renew: (tls: ListenerTls) => void) => {
    if (warning !== null) logger.warn(warning);
    return followClientTls(files, tls, context, renew);
  };
  return { ...tls, follow };
}

/** The clients' tokens; undefined if none are required. */
async function openTokens(config: ListenersConfig, context: ListenersContext) {
  const { clientTokenFile: path, clientTokens: list } = config;
  const { names } = context;
  if (path === null && list === null) return undefined;
  if (path !== null && list !== null) {
    const both = `${names.clientTokenFile} ${path} and ${names.clientTokens}`;
    throw usageError(`both ${both} list client tokens: give one of them`);
  }
  if (path !== null) {
    const { openTokenFile } = await import("./access/token-file.ts");
    return openTokenFile(path, context, names.clientTokenFile);
  }
  const { parseTokenList, scopeWarnings, tokensOf } = await import("./access/tokens.ts");
  const listed = parseTokenList(list ?? "", names.clientTokens);
  for (const warning of scopeWarnings(listed)) context.logger.warn(warning);
  return { ...tokensOf(listed), close() {} };
}

/** Loads 2 MB of modules, which only a node with gRPC needs. */
async function openGrpc(
  { grpcAddr, peerAddr }: ListenersConfig,
  tls: ListenerTls | undefined,
  clock: Clock,
): Promise<GrpcListener | null> {
  if (grpcAddr === null) return null;
  const { GrpcListener } = await import("./grpc/listener.ts");
  return GrpcListener.open({ address: bindAddress(grpcAddr, peerAddr), tls, clock });
}

/** Loads the handlers after the ports are bound, since that takes longer than probes should wait. */
async function loadServices({ grpcAddr }: ListenersConfig) {
  const { createHttpApp } = await import("./app.ts");
  const { createClientApi } = await import("./api/client-api.ts");
  const grpc = grpcAddr === null ? null : await import("./grpc/service.ts");
  return { createHttpApp, createClientApi, grpc };
}

/** The settings that a node reports to `doctor`, which may run in another directory. */
function reportedSettings({ store, lockTable, lockName, logTable }: ListenersConfig) {
  const adapter = findAdapter(store);
  const reported = adapter?.reported ?? adapter?.absolute ?? shownStore;
  return { store: reported(store), lockTable, lockName, logTable: logTable ?? "" };
}
