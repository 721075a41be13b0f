import type { Adapter, BroadcastOptions } from "socket.io-adapter";
import { BaseAdapter } from "./base-adapter.ts";
import {
  decodeOptions,
  MESSAGE_TYPE,
  type MessageData,
  type ServerMessage,
} from "./server-messages.ts";

/** Socket.IO's methods for the sockets of this server alone. */
const LOCAL = BaseAdapter.prototype;

interface LocalSocket {
  readonly id: string;
  readonly handshake: object;
  readonly rooms: ReadonlySet<string>;
  readonly data: unknown;
}

export type Respond = (type: ServerMessage["type"], data: MessageData) => void;

/**
 * The open namespaces of one server. Calls find them by name, since a closed namespace's listener may still emit when a
 * new namespace has taken its name.
 */
export class LocalNamespaces {
  /** A name has two adapters if a socket was in a middleware while Socket.IO replaced its namespace. */
  readonly #adapters = new Map<string, readonly Adapter[]>();

  get isEmpty(): boolean {
    return this.#adapters.size === 0;
  }

  get hasSockets(): boolean {
    return [...this.#adapters.values()].flat().some(({ sids }) => sids.size > 0);
  }

  has(name: string): boolean {
    return this.#adapters.has(name);
  }

  add(adapter: Adapter): void {
    const { name } = adapter.nsp;
    const others = this.#named(name).filter(({ nsp }) => nsp !== adapter.nsp);
    this.#adapters.set(name, [...others, adapter]);
  }

  remove(adapter: Adapter): void {
    const { name } = adapter.nsp;
    const others = this.#named(name).filter((each) => each !== adapter);
    if (others.length > 0) this.#adapters.set(name, others);
    else this.#adapters.delete(name);
  }

  /** Carries out a broadcast, a join, a leave or a disconnect. */
  apply({ nsp, type, data = {} }: ServerMessage, opts: BroadcastOptions): void {
    const { packet, rooms = [], close = false } = data;
    for (const adapter of this.#named(nsp)) {
      if (type === MESSAGE_TYPE.broadcast) LOCAL.broadcast.call(adapter, packet, opts);
      else if (type === MESSAGE_TYPE.join) LOCAL.addSockets.call(adapter, opts, rooms);
      else if (type === MESSAGE_TYPE.leave) LOCAL.delSockets.call(adapter, opts, rooms);
      else if (type === MESSAGE_TYPE.disconnect) LOCAL.disconnectSockets.call(adapter, opts, close);
    }
  }

  /** Returns the number of sockets that have got the packet. */
  broadcastWithAck(
    name: string,
    packet: unknown,
    opts: BroadcastOptions,
    onAck: (value: unknown) => void,
  ): number {
    let total = 0;
    for (const adapter of this.#named(name))
      LOCAL.broadcastWithAck.call(adapter, packet, opts, (count) => (total += count), onAck);
    return total;
  }

  async fetchSockets(name: string, opts: BroadcastOptions): Promise<LocalSocket[]> {
    const fetched = this.#named(name).map((adapter) => LOCAL.fetchSockets.call(adapter, opts));
    return (await Promise.all(fetched)).flat();
  }

  /** Carries out an event or a request of another server. */
  handle(message: ServerMessage, respond: Respond): void {
    const { nsp, type, data = {} } = message;
    const isRequest = data.requestId !== undefined;
    const adapter = this.#named(nsp).at(-1);
    if (adapter === undefined) {
      if (isRequest) respond(MESSAGE_TYPE.noNamespace, {});
      return;
    }
    const opts = decodeOptions(data.opts);
    if (type === MESSAGE_TYPE.fetchSockets) {
      void this.fetchSockets(nsp, opts).then((sockets) =>
        respond(MESSAGE_TYPE.sockets, { sockets: sockets.map(describeSocket) }),
      );
    } else if (type === MESSAGE_TYPE.serverSideEmit) {
      const ack = (packet: unknown) => respond(MESSAGE_TYPE.serverSideAck, { packet });
      const packet = data.packet as unknown[];
      adapter.nsp._onServerSideEmit(isRequest ? [...packet, onlyOnce(ack)] : packet);
    } else if (type === MESSAGE_TYPE.broadcast && isRequest) {
      const onAck = (packet: unknown) => respond(MESSAGE_TYPE.clientAck, { packet });
      const clientCount = this.broadcastWithAck(nsp, data.packet, opts, onAck);
      respond(MESSAGE_TYPE.clientCount, { clientCount });
    } else this.apply(message, opts);
  }

  #named(name: string): readonly Adapter[] {
    return this.#adapters.get(name) ?? [];
  }
}

/** Leaves out the store of express-session, which has cycles. */
function describeSocket({ id, handshake, rooms, data }: LocalSocket): object {
  return { id, handshake: { ...handshake, sessionStore: undefined }, rooms: [...rooms], data };
}

function onlyOnce(ack: (value: unknown) => void): (value: unknown) => void {
  let wasCalled = false;
  return (value) => {
    if (!wasCalled) ack(value);
    wasCalled = true;
  };
}
