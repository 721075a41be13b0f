import { HedgerowError } from "../errors.ts";
import type { Logger } from "../observe/logger.ts";
import type { Clock } from "../runtime/runtime.ts";
import { peerPathOf } from "../rpc/base-route.ts";
import { ClusterId } from "./cluster-id.ts";
import { errorResponse } from "../rpc/errors.ts";
import type { Isolation } from "./isolation.ts";
import type { PeerRoute, StreamRoute } from "../rpc/port.ts";
import { type IdleControl, NO_IDLE_LIMIT, noSuchRoute, unaryRoutes } from "../rpc/server.ts";
import type { StreamLimits } from "./link/limits.ts";
import { LinkServer } from "./link/server.ts";
import { MAX_CALL_BYTES } from "../rpc/limits.ts";
import { Traffic } from "../rpc/traffic.ts";

export interface EndpointOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly routes: readonly PeerRoute[];
  /** Requests from other clusters are rejected. Default: all requests are accepted. */
  readonly cluster?: ClusterId | undefined;
  /** Routes for streams from other nodes. Default: none. */
  readonly streamRoutes?: readonly StreamRoute[] | undefined;
  readonly streamLimits?: StreamLimits | undefined;
  /** Maximum bytes of a request, and of a reply. Default 4 MiB + 64 KiB. */
  readonly maxCallBytes?: number | undefined;
  /** Maximum links from other nodes. Default 4,096. */
  readonly maxLinks?: number | undefined;
  /** Counts calls and streams. Default: not counted. */
  readonly traffic?: Traffic | undefined;
  /** Holds requests back while the node is cut off. Default: it never is. */
  readonly isolation?: Isolation | undefined;
}

/**
 * Serves requests from peers, which arrive at a listener, through another server or within the process.
 *
 * `ClusterId` first rejects requests of other clusters. Links then go to the `LinkServer`. Gossip and announcements
 * go to the unary routes.
 */
export class PeerEndpoint {
  readonly #respond: (
    request: Request,
    server: IdleControl,
    isEmbedded: boolean,
  ) => Response | Promise<Response>;
  readonly #links: LinkServer;
  readonly #cluster: ClusterId;
  #stopped = false;

  constructor(private readonly options: EndpointOptions) {
    const { clock, logger, routes, traffic = new Traffic() } = options;
    const shared = { clock, logger, traffic };
    const unary = unaryRoutes({
      ...shared,
      routes,
      pathOf: peerPathOf,
      ...(options.maxCallBytes !== undefined && { maxBytes: options.maxCallBytes }),
    });
    const { streamRoutes = [], streamLimits: limits, isolation } = options;
    const cluster = options.cluster ?? new ClusterId();
    this.#cluster = cluster;
    const { maxCallBytes = MAX_CALL_BYTES } = options;
    const links = new LinkServer({
      ...shared,
      cluster,
      routes,
      streamRoutes,
      limits,
      maxCallBytes,
      maxLinks: options.maxLinks,
      isolation,
    });
    this.#links = links;
    this.#respond = (request, server, isEmbedded) => {
      const refusal = cluster.refusal(request);
      if (refusal !== null) {
        traffic.foreignRequests++;
        return errorResponse(refusal);
      }
      return (
        unary(request, server) ?? links.handle(request, server, isEmbedded) ?? noSuchRoute(request)
      );
    };
  }

  /** Serves a request that a server of the program has received. */
  readonly fetch = (request: Request, server: IdleControl = NO_IDLE_LIMIT): Promise<Response> =>
    this.#serve(request, server, true);

  /** Serves a request whose body may have any size. */
  readonly fetchUnlimited = (
    request: Request,
    server: IdleControl = NO_IDLE_LIMIT,
  ): Promise<Response> => this.#serve(request, server, false);

  async #serve(request: Request, server: IdleControl, isEmbedded: boolean): Promise<Response> {
    const isolated = this.options.isolation?.refusal() ?? null;
    if (isolated !== null) return errorResponse(await isolated);
    const verified = this.#stopped ? null : this.#cluster.verify(request.headers);
    if (verified !== null) await verified;
    const reply = this.#stopped
      ? errorResponse(new HedgerowError("stopped", "the node has stopped"))
      : await this.#respond(request, server, isEmbedded);
    return this.#cluster.mark(reply);
  }

  /** Asks all callers to open new links. */
  retireLinks(): void {
    this.#links.retireLinks();
  }

  /** Ends all streams, and closes each link after its calls in progress. */
  drainLinks(): void {
    this.#links.stop();
  }

  /** Fails the calls on links whose handlers still run. */
  failCalls(error: HedgerowError): void {
    this.#links.failCalls(error);
  }

  /** Ends all streams, and rejects later requests with `stopped`. */
  stop(): void {
    this.#stopped = true;
    this.drainLinks();
  }
}
