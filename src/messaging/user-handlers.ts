import { HedgerowError } from "../errors.ts";
import type { Gossip } from "../members/gossip.ts";
import type { MemberRecord } from "../members/member.ts";
import type { Logger } from "../observe/logger.ts";
import { isDemoId } from "./demo-message.ts";
import { RelayError } from "./relay-error.ts";

/** The bit of each handler of a service in a member's record. */
const BITS = { onSend: 1, onBroadcast: 2, onKey: 4, onStream: 8, onStreamBroadcast: 16 } as const;

/** The bits of the library's handlers are this much higher. */
const LIBRARY_SHIFT = 8;

/** Milliseconds for which a silent member delays a process's first renewal. Gossip notifies that member later. */
const SPREAD_TIMEOUT_MS = 300;

export type HandlerName = keyof typeof BITS;
/** A service has `--attach` or an `--on-…` flag. */
type HandlerOwner = "service" | "library";

/** `MemberRecord.handlers` of a member with the handlers for which `has` returns true. */
export function handlerBits(owner: HandlerOwner, has: (name: HandlerName) => boolean): number {
  const names = Object.keys(BITS) as HandlerName[];
  const bits = names.filter(has).reduce((sum, name) => sum | BITS[name], 0);
  return owner === "library" ? bits << LIBRARY_SHIFT : bits;
}

export interface UserHandlersOptions {
  /** `host:port` of this node's peer listener. */
  readonly self: string;
  readonly logger: Logger;
  readonly gossip: Pick<Gossip, "members" | "addHandlers" | "sync">;
  /** Names of this node's handlers that only give the demo's built-in reply. */
  readonly demoHandlers: readonly string[];
  /** Whether those handlers also reply to messages that no demo route has sent. */
  readonly demoReplies: boolean;
}

/**
 * The kinds of messages for which any member has a handler of the user's. The demo replies to no message that is meant
 * for a service, since its sender would take that reply for the service's.
 */
export class UserHandlers {
  #hasWarnedOfStream = false;
  #announcedBits = 0;
  #spreading: Promise<unknown> | null = null;

  constructor(private readonly options: UserHandlersOptions) {}

  /** Announces the handlers of an attached process. They count until this node stops, also while the service restarts. */
  announce(handlers: Readonly<Partial<Record<HandlerName, boolean>>>): void {
    const { self, gossip, demoHandlers } = this.options;
    const bits = handlerBits("service", (name) => handlers[name] === true);
    gossip.addHandlers(bits);
    if (demoHandlers.length === 0 || (bits & ~this.#announcedBits) === 0) return;
    this.#announcedBits |= bits;
    const others = gossip.members().filter(({ address }) => address !== self);
    this.#spreading = Promise.allSettled(
      others.map(({ address }) => gossip.sync(address, SPREAD_TIMEOUT_MS)),
    );
  }

  /**
   * Resolves when the members know the announced handlers, so none gives a demo reply to the process's first message.
   * Never rejects. null on a node without the demo, and before the first handler.
   */
  get spreading(): Promise<unknown> | null {
    return this.#spreading;
  }

  /** Takes over the handlers of a member that has left, so the demo stays silent while its service is down. */
  inherit({ handlers = 0 }: Pick<MemberRecord, "handlers">): void {
    this.options.gossip.addHandlers(handlers & handlerBits("service", () => true));
  }

  /** Whether a service of any member has had this handler. */
  isServed(name: HandlerName): boolean {
    return this.#anyMemberHas("service", name);
  }

  /** Returns a user's handler unchanged, and a handler of the demo that fails for messages that need a service. */
  guard<Data, Context extends { readonly id: string }, Reply>(
    name: HandlerName,
    handler: ((data: Data, context: Context) => Reply) | undefined,
  ): ((data: Data, context: Context) => Reply) | undefined {
    if (handler === undefined || !this.options.demoHandlers.includes(name)) return handler;
    return (data, context) => {
      const isOfDemoRoute = isDemoId(context.id);
      const refusal = this.#refusalOf(name, isOfDemoRoute);
      if (refusal !== null) throw new RelayError(new HedgerowError("no_handler", refusal));
      if (!isOfDemoRoute && name.startsWith("onStream")) this.#warnOfStream(name);
      return handler(data, context);
    };
  }

  /** Problem and fix of a message that the demo must not take; null if it may reply. */
  #refusalOf(name: HandlerName, isOfDemoRoute: boolean): string | null {
    const { self, demoReplies } = this.options;
    const problem = `no service on ${self} has got the message`;
    if (this.isServed(name))
      return `${problem}, though the cluster has one with ${name}: run the service beside each node`;
    if (isOfDemoRoute) return null;
    if (this.#anyMemberHas("library", name))
      return `${problem}, though a program with the library has ${name}: start this node with --passive, or stop it`;
    if (demoReplies) return null;
    return `${problem}: start the node with --attach and attach a service with ${name}, or let it discard messages with --demo-replies`;
  }

  /** The demo's reply to a message says what it is. A stream's sender may read no reply, and sees a normal end. */
  #warnOfStream(name: HandlerName): void {
    if (this.#hasWarnedOfStream) return;
    this.#hasWarnedOfStream = true;
    const problem = "the built-in demo has taken a stream, and discards its messages";
    const fix = `start the node with --attach, and attach a service with ${name} before you send`;
    this.options.logger.warn(`${problem}: ${fix}`, { handler: name });
  }

  #anyMemberHas(owner: HandlerOwner, name: HandlerName): boolean {
    const bit = handlerBits(owner, (each) => each === name);
    return this.options.gossip.members().some(({ handlers = 0 }) => (handlers & bit) !== 0);
  }
}
