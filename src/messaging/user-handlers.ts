import { HedgerowError } from "../errors.ts";
import type { Gossip } from "../members/gossip.ts";
import { RelayError } from "./relay-error.ts";

/** The bit of each handler in a member's record. */
const BITS = { onSend: 1, onBroadcast: 2, onKey: 4, onStream: 8, onStreamBroadcast: 16 } as const;

export type HandlerName = keyof typeof BITS;

/** `MemberRecord.handlers` of a member with the handlers for which `has` returns true. */
export function handlerBits(has: (name: HandlerName) => boolean): number {
  const names = Object.keys(BITS) as HandlerName[];
  return names.filter(has).reduce((bits, name) => bits | BITS[name], 0);
}

export interface UserHandlersOptions {
  /** `host:port` of this node's peer listener. */
  readonly self: string;
  readonly gossip: Pick<Gossip, "members" | "addHandlers">;
  /** Names of this node's handlers that only give the demo's built-in reply. */
  readonly demoHandlers: readonly string[];
}

/**
 * The kinds of messages for which any member has a handler of the user's. The demo replies to no such
 * message, since its sender would take that reply for the service's.
 */
export class UserHandlers {
  constructor(private readonly options: UserHandlersOptions) {}

  /** Announces the handlers of an attached process. They count until this node stops, also while the service restarts. */
  announce(handlers: Readonly<Partial<Record<HandlerName, boolean>>>): void {
    this.options.gossip.addHandlers(handlerBits((name) => handlers[name] === true));
  }

  /** Returns a user's handler unchanged, and a handler of the demo that fails while a member has that handler. */
  guard<Arguments extends unknown[], Reply>(
    name: HandlerName,
    handler: ((...args: Arguments) => Reply) | undefined,
  ): ((...args: Arguments) => Reply) | undefined {
    if (handler === undefined || !this.options.demoHandlers.includes(name)) return handler;
    return (...args) => {
      this.#checkNoMemberHas(name);
      return handler(...args);
    };
  }

  /** Throws a `RelayError` with `no_handler` if a member has a handler of this name. */
  #checkNoMemberHas(name: HandlerName): void {
    const { self, gossip } = this.options;
    if (!gossip.members().some(({ handlers = 0 }) => (handlers & BITS[name]) !== 0)) return;
    const problem = `no service on ${self} has got the message, though the cluster has one with ${name}`;
    const fix = "run the service beside each node";
    throw new RelayError(new HedgerowError("no_handler", `${problem}: ${fix}`));
  }
}
