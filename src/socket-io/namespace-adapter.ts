import type { Adapter, BroadcastOptions, Room, SocketId } from "socket.io-adapter";
import { BaseAdapter } from "./base-adapter.ts";
import type { ClusteredServer } from "./clustered-server.ts";
import {
  encodeOptions,
  MESSAGE_TYPE,
  type MessageData,
  type ServerMessage,
} from "./server-messages.ts";

/** The timeout of Socket.IO's own adapters. */
const DEFAULT_TIMEOUT_MS = 5_000;

/** Turns Socket.IO's calls for one namespace into messages. Its calls also work after `close`, which precedes the last `disconnect` listener. */
export class NamespaceAdapter extends BaseAdapter {
  #isOpen = true;

  constructor(
    namespace: Adapter["nsp"],
    private readonly server: ClusteredServer,
  ) {
    super(namespace);
    server.add(this);
  }

  /** A socket that was in a middleware still connects to a namespace that has closed meanwhile. */
  override addAll(id: SocketId, rooms: Set<Room>): Promise<void> | void {
    if (!this.#isOpen) this.server.add(this);
    this.#isOpen = true;
    this.server.onSocket();
    return super.addAll(id, rooms);
  }

  override close(): Promise<void> {
    this.#isOpen = false;
    return this.server.remove(this);
  }

  override async serverCount(): Promise<number> {
    return this.server.serverCount(this.nsp.name);
  }

  override broadcast(packet: unknown, opts: BroadcastOptions): Promise<void> {
    return this.#applyEverywhere(MESSAGE_TYPE.broadcast, opts, { packet });
  }

  override addSockets(opts: BroadcastOptions, rooms: Room[]): Promise<void> {
    return this.#applyEverywhere(MESSAGE_TYPE.join, opts, { rooms });
  }

  override delSockets(opts: BroadcastOptions, rooms: Room[]): Promise<void> {
    return this.#applyEverywhere(MESSAGE_TYPE.leave, opts, { rooms });
  }

  override disconnectSockets(opts: BroadcastOptions, close: boolean): Promise<void> {
    return this.#applyEverywhere(MESSAGE_TYPE.disconnect, opts, { close });
  }

  /** Socket.IO awaits `serverCount()` calls of `onClientCount`. Other servers may respond, so the last call has the sum of all. */
  override broadcastWithAck(
    packet: unknown,
    opts: BroadcastOptions,
    onClientCount: (clientCount: number) => void,
    onAck: (value: unknown) => void,
  ): void {
    const { name } = this.nsp;
    let total = 0;
    if (!opts.flags?.local) {
      const request = this.#messageOf(MESSAGE_TYPE.broadcast, opts, { packet });
      this.server.request(request, opts.flags?.timeout ?? 0, {
        onAck,
        onResponses(error, responses) {
          for (const { clientCount = 0 } of responses) total += clientCount;
          if (error === null) onClientCount(total);
        },
      });
    }
    total += this.server.namespaces.broadcastWithAck(name, packet, opts, onAck);
    for (let others = this.server.serverCount(name) - 1; others > 0; others--) onClientCount(0);
    if (opts.flags?.local) onClientCount(total);
  }

  override async fetchSockets(opts: BroadcastOptions): Promise<object[]> {
    const local = this.server.namespaces.fetchSockets(this.nsp.name, opts);
    if (opts.flags?.local) return await local;
    const request = this.#messageOf(MESSAGE_TYPE.fetchSockets, opts, {});
    const responses = await new Promise<readonly MessageData[]>((resolve, reject) =>
      this.server.request(request, opts.flags?.timeout || DEFAULT_TIMEOUT_MS, {
        onResponses: (error, responses) => (error === null ? resolve(responses) : reject(error)),
      }),
    );
    return [...(await local), ...responses.flatMap(({ sockets = [] }) => sockets)];
  }

  override async serverSideEmit(packet: unknown[]): Promise<void> {
    const ack = packet.at(-1);
    const message = { nsp: this.nsp.name, type: MESSAGE_TYPE.serverSideEmit, data: { packet } };
    if (typeof ack !== "function") return void this.server.send(message);
    packet.pop();
    this.server.request(message, DEFAULT_TIMEOUT_MS, {
      onResponses(error, responses) {
        const values = responses.map((response) => response.packet);
        ack(error, values);
      },
    });
  }

  /** The server's own sockets get the call at once. Otherwise `socket.emit("b")` would overtake an earlier `io.emit("a")`. */
  #applyEverywhere(
    type: ServerMessage["type"],
    opts: BroadcastOptions,
    fields: MessageData,
  ): Promise<void> {
    const message = this.#messageOf(type, opts, fields);
    if (!opts.flags?.local) this.server.send(message);
    this.server.namespaces.apply(message, opts);
    return Promise.resolve();
  }

  #messageOf(
    type: ServerMessage["type"],
    opts: BroadcastOptions,
    fields: MessageData,
  ): ServerMessage {
    return { nsp: this.nsp.name, type, data: { opts: encodeOptions(opts), ...fields } };
  }
}
