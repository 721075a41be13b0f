import { HedgerowError } from "../../errors.ts";
import type { Peers, Received, PeerStreamInput } from "../../rpc/port.ts";
import type { Operation } from "../../runtime/operation.ts";
import type { Clock } from "../../runtime/runtime.ts";
import type { Application } from "../application.ts";
import { Destinations } from "../destinations.ts";
import type { OwnerSearch } from "../owner-search.ts";
import { HTTP2_ROUTE, HTTP2_ROUTE_V1, PeerPipe, type RouteKind } from "../peer-pipe.ts";
import type { Pipe } from "../pipe.ts";
import type { RequestKeys } from "../request-keys.ts";
import type { RefusedRequest, Stoppable } from "../rules.ts";
import { Http2Application } from "./application.ts";
import { Http2Call, type Http2CallOptions } from "./call.ts";
import { Http2Connection } from "./connection.ts";
import { PeerStream, PeerStreamV1 } from "./peer-stream.ts";
import type { Stream } from "./stream.ts";

interface Http2RelayOptions {
  readonly clock: Clock;
  readonly search: OwnerSearch;
  readonly peers: Pick<Peers, "stream">;
  readonly application: Application;
  readonly keys: RequestKeys;
  /** Called for each connection of a client, and for each call. */
  readonly onOpened: (client: Stoppable) => void;
  readonly onClosed: (client: Stoppable) => void;
  readonly onRefused: (error: RefusedRequest) => void;
}

/** A stream that another node's router has opened. */
interface ForwardedCall {
  readonly kind: RouteKind;
  readonly key: string;
  readonly input: Received;
  readonly signal: AbortSignal;
}

/**
 * Relays HTTP/2 calls, including gRPC, to the application of their key's owner. Each call finds its own owner.
 *
 * Each stream of a client's `Http2Connection` becomes an `Http2Call`. `Destinations` leads it to this node's
 * `Http2Application`, or as a `PeerStream` to the owner's router.
 */
export class Http2Relay {
  readonly #application: Http2Application;
  readonly #destinations: Destinations<Stream>;

  constructor(private readonly options: Http2RelayOptions) {
    this.#application = new Http2Application(options.clock, options.application);
    this.#destinations = new Destinations({
      search: options.search,
      application: this.#application,
      forward: (address, key, operation) => this.#forward(address, key, operation),
    });
  }

  /** Takes over a client's connection, which is paused. `first`: bytes received already. */
  accept(pipe: Pipe, address: string, first: Buffer): void {
    if (pipe.isClosed) return;
    const { keys, onOpened, onClosed } = this.options;
    const finder = this.#destinations;
    const connection = new Http2Connection({
      pipe,
      onStream: (client) => this.#startCall({ client, address, keys, finder, onClosed }),
      onClosed: () => onClosed(client),
    });
    const client = { endStream: () => connection.leave(), abort: () => connection.abort() };
    onOpened(client);
    pipe.resume();
    connection.data(first);
  }

  /** Handles a call from another node's router. */
  async serve({ kind, key, input, signal }: ForwardedCall): Promise<PeerStreamInput> {
    const finder = await this.#destinations.accept(key, signal);
    const pipe = PeerPipe.accept(input, signal);
    this.#startCall({
      client: this.#peerStream(kind, pipe, true),
      address: null,
      keys: this.options.keys.fixed(key),
      finder,
      onClosed: (call) => {
        this.options.onClosed(call);
        finder[Symbol.dispose]();
      },
    });
    return pipe.output;
  }

  close(): void {
    this.#application.close();
  }

  #startCall(options: Omit<Http2CallOptions, "onRefused">): void {
    const { onOpened, onRefused } = this.options;
    onOpened(new Http2Call({ ...options, onRefused }));
  }

  async #forward(address: string, key: string, operation: Operation): Promise<Stream> {
    const open = async (kind: RouteKind) => {
      const pipe = await PeerPipe.open(this.options.peers, { address, kind, key }, operation);
      return this.#peerStream(kind, pipe, false);
    };
    try {
      return await open(HTTP2_ROUTE);
    } catch (error) {
      if (!HedgerowError.is(error, "not_supported")) throw error;
      return open(HTTP2_ROUTE_V1);
    }
  }

  #peerStream(kind: RouteKind, pipe: PeerPipe, isOwner: boolean): PeerStream {
    const options = { pipe, isOwner, clock: this.options.clock };
    return kind === HTTP2_ROUTE ? new PeerStream(options) : new PeerStreamV1(options);
  }
}
