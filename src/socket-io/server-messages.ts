// The messages between servers. The types up to 13 are those of Socket.IO's cluster adapter.
import type { BroadcastFlags, BroadcastOptions, Room } from "socket.io-adapter";
import type { ErrorCode } from "../errors.ts";

export const MESSAGE_TYPE = {
  greeting: 1,
  heartbeat: 2,
  broadcast: 3,
  join: 4,
  leave: 5,
  disconnect: 6,
  fetchSockets: 7,
  sockets: 8,
  serverSideEmit: 9,
  serverSideAck: 10,
  clientCount: 11,
  clientAck: 12,
  closeNotice: 13,
  noNamespace: 14,
  failure: 15,
} as const;

/** In a greeting, a heartbeat or a close notice, it stands for the whole server. A namespace's name begins with a slash. */
export const WHOLE_SERVER = "*";

export interface EncodedOptions {
  readonly rooms: readonly Room[];
  readonly except: readonly Room[];
  readonly flags: BroadcastFlags | undefined;
}

/** Each type of message has some of these fields. */
export interface MessageData {
  /** The sockets that the message is for. */
  readonly opts?: EncodedOptions;
  /** An event, or the value of an acknowledgement. */
  readonly packet?: unknown;
  readonly rooms?: Room[];
  /** Whether a disconnect also closes the sockets' connections. */
  readonly close?: boolean;
  readonly requestId?: string;
  /** True in each request, since a server of the last release otherwise responds only in its own namespaces. */
  readonly asksAll?: boolean;
  readonly sockets?: readonly object[];
  readonly clientCount?: number;
  readonly error?: { readonly code: ErrorCode; readonly error: string };
}

export interface ServerMessage {
  readonly nsp: string;
  readonly type: (typeof MESSAGE_TYPE)[keyof typeof MESSAGE_TYPE];
  readonly data?: MessageData;
}

export function encodeOptions({
  rooms,
  except = new Set(),
  flags,
}: BroadcastOptions): EncodedOptions {
  return { rooms: [...rooms], except: [...except], flags };
}

export function decodeOptions(opts: EncodedOptions | undefined): BroadcastOptions {
  return { rooms: new Set(opts?.rooms), except: new Set(opts?.except), flags: opts?.flags ?? {} };
}
