import type { ClusterMember } from "./cluster-member.ts";
import type { Bytes, MessageContext } from "./messages.ts";
import type { OwnedKey } from "./owners.ts";

/** A reply of at most 4 MiB. A handler that returns nothing gives an empty reply. */
// biome-ignore lint/suspicious/noConfusingVoidType: `() => cache.clear()` returns void, which is not undefined.
export type HandlerReply = Bytes | undefined | void;

/** Handles one message and returns the reply. If it throws, the sender gets `handler_failed`, or `rejected` after `Rejected`. */
export type Handler<Context = HandlerContext> = (
  data: Uint8Array,
  context: Context,
) => HandlerReply | Promise<HandlerReply>;

/** The context of `onBroadcast`, and the common part of all handlers' contexts. */
export interface HandlerContext<Node = ClusterMember> extends MessageContext {
  /**
   * The result of `Hedgerow.start` or `attach`, whose handler runs. It is not enumerable, so a logged or spread context
   * leaves it out.
   */
  readonly node: Node;
}

/** The context of `onSend`. Pass it to `put` as `fence`: the put fails once another node leads. */
export interface SendContext<Node = ClusterMember> extends HandlerContext<Node> {
  /** Name of the leader lock. */
  readonly name: string;
  /** Fencing token of the term in which the handler began. */
  readonly token: string;
}

/**
 * The context of `onKey`. Pass it to `put` as `fence`: the put fails once another node owns the key. Its `signal` is valid
 * only until the handler ends. For longer work, such as a timer, use that of `node.owned(key)`.
 */
export type KeyContext<Node = ClusterMember> = OwnedKey & HandlerContext<Node>;
