import type { Peers, Received, PeerStreamInput, ServedStream } from "../../rpc/port.ts";
import type { Operation } from "../../runtime/operation.ts";
import type { Runtime } from "../../runtime/runtime.ts";
import type { Application } from "../application.ts";
import { BufferAccount, type BufferBudget } from "../buffer-budget.ts";
import { Destinations } from "../destinations.ts";
import type { OwnerSearch } from "../owner-search.ts";
import { HTTP2_ROUTE, PeerPipe, type RouteOpeningInit } from "../peer-pipe.ts";
import type { Pipe } from "../pipe.ts";
import type { RequestKeys } from "../request-keys.ts";
import type { RefusedRequest, Stoppable } from "../rules.ts";
import { Http2Application } from "./application.ts";
import { Http2Call, type Http2CallOptions } from "./call.ts";
import { Http2Connection } from "./connection.ts";
import { PeerStream } from "./peer-stream.ts";
import type { Stream } from "./stream.ts";

interface Http2RelayOptions {
  readonly runtime: Runtime;
  readonly budget: BufferBudget;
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
  readonly key: string;
  /** Id of the client's connection. */
  readonly client: string;
  readonly input: Received;
  readonly stream: ServedStream;
}

/** The resources of one client's connection at this node. */
interface ClientRoute {
  readonly account: BufferAccount;
  readonly application: Http2Application;
  readonly destinations: Destinations<Stream>;
}

/** A client's connection to another node, from which calls arrive here. */
interface RemoteClient extends ClientRoute {
  calls: number;
}

/**
 * Relays HTTP/2 calls, including gRPC, to the application of their key's owner. Each call finds its own owner.
 *
 * Each stream of a client's `Http2Connection` becomes an `Http2Call`. The client's `Destinations` leads it to the
 * client's own `Http2Application`, or as a `PeerStream` to the owner's router.
 */
export class Http2Relay {
  /** By the id of the client's connection. */
  readonly #remoteClients = new Map<string, RemoteClient>();

  constructor(private readonly options: Http2RelayOptions) {}

  /** Takes over a client's connection, which is paused. `first`: bytes received already. */
  accept(pipe: Pipe, address: string, first: Buffer): void {
    if (pipe.isClosed) return;
    const { runtime, budget, keys, onOpened, onClosed } = this.options;
    const account = new BufferAccount(budget, () => pipe.abort());
    pipe.meter.charge(account);
    const { application, destinations: finder } = this.#routeClient(runtime.random.id(), account);
    const connection = new Http2Connection({
      pipe,
      account,
      onStream: (client) => this.#startCall({ client, address, account, keys, finder, onClosed }),
      onClosed: () => {
        application.close();
        onClosed(client);
      },
    });
    const client = { endStream: () => connection.leave(), abort: () => connection.abort() };
    onOpened(client);
    pipe.resume();
    connection.data(first);
  }

  /** Handles a call from another node's router. */
  async serve({ key, client: id, input, stream }: ForwardedCall): Promise<PeerStreamInput> {
    const client = this.#remoteClient(id);
    client.calls++;
    const endCall = () => {
      client.calls--;
      this.#forgetIfUnused(id);
    };
    const finder = await client.destinations.accept(key, stream.signal).catch((error: unknown) => {
      endCall();
      throw error;
    });
    const pipe = PeerPipe.accept(input, stream);
    pipe.meter.charge(client.account);
    this.#startCall({
      client: this.#peerStream(pipe, true),
      address: null,
      account: client.account,
      keys: this.options.keys.fixed(key),
      finder,
      onClosed: (call) => {
        this.options.onClosed(call);
        finder[Symbol.dispose]();
        endCall();
      },
    });
    return pipe.output;
  }

  close(): void {
    for (const { application } of this.#remoteClients.values()) application.close();
  }

  #routeClient(id: string, account: BufferAccount, onEmpty?: () => void): ClientRoute {
    const { runtime, search } = this.options;
    const application = new Http2Application({
      clock: runtime.clock,
      application: this.options.application,
      account,
      onEmpty,
    });
    const destinations = new Destinations<Stream>({
      search,
      application,
      forward: (address, key, operation) =>
        this.#forward(address, { key, client: id }, account, operation),
    });
    return { account, application, destinations };
  }

  #remoteClient(id: string): RemoteClient {
    let client = this.#remoteClients.get(id);
    if (client === undefined) {
      const account = new BufferAccount(this.options.budget);
      client = { ...this.#routeClient(id, account, () => this.#forgetIfUnused(id)), calls: 0 };
      this.#remoteClients.set(id, client);
    }
    return client;
  }

  #forgetIfUnused(id: string): void {
    const client = this.#remoteClients.get(id);
    if (client?.calls === 0 && client.application.isEmpty) this.#remoteClients.delete(id);
  }

  #startCall(options: Omit<Http2CallOptions, "onRefused">): void {
    const { onOpened, onRefused } = this.options;
    onOpened(new Http2Call({ ...options, onRefused }));
  }

  async #forward(
    address: string,
    opening: RouteOpeningInit,
    account: BufferAccount,
    operation: Operation,
  ): Promise<Stream> {
    const request = { address, kind: HTTP2_ROUTE, opening };
    const pipe = await PeerPipe.open(this.options.peers, request, operation);
    pipe.meter.charge(account);
    return this.#peerStream(pipe, false);
  }

  #peerStream(pipe: PeerPipe, isOwner: boolean): PeerStream {
    return new PeerStream({ pipe, isOwner, clock: this.options.runtime.clock });
  }
}
