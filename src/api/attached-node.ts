import type { ShardView } from "../hashing/node.ts";
import type { CallOptions } from "../runtime/runtime.ts";
import type { Actors } from "./actors.ts";
import type { ClusterMember } from "./cluster-member.ts";
import type { ConnectedClient } from "./connected-client.ts";
import type { Handler, HandlerContext, KeyContext, SendContext } from "./handlers.ts";
import type { KeyStates } from "./key-states.ts";
import type { MemberInfo } from "./members.ts";
import type { StreamContext, StreamHandler } from "./messages.ts";

/**
 * A process that `attach` has attached to its node. `name` and `address` are the node's, and empty before the first
 * attachment. The process can lead while it has `onSend`, `onStream` or a `whileLeader` task. It can own keys while it has
 * `onKey`, `actors`, `keyStates`, a `whileOwner` task or an `observeOwned` observer. Of several such processes at one node, one is
 * active and the others stand by.
 *
 * `close` gives running handlers half a second. Then it gives up the leadership and the keys, and waits up to 5 s for
 * handlers and tasks.
 */
export interface AttachedClient extends ClusterMember, ConnectedClient {
  /**
   * Asks the node which member should own a key; null if it knows none. Throws `not_supported` without `--shards`.
   *
   * @example
   * console.log((await attached.ownerOf("document-1"))?.address ?? "no owner yet");
   */
  ownerOf(key: string, options?: CallOptions): Promise<MemberInfo | null>;
  /** Maps keys to members, by the node's `--sharder`. Needs no store, and gives no lock. */
  readonly sharder: AttachedSharder;
  /**
   * Whether the node has once accepted all work of this process, such as each actor's prefix. It then stays true, also
   * in an outage. With `background`, use it for the readiness probe.
   *
   * @example
   * const status = attached.isReady ? 200 : 503;
   */
  readonly isReady: boolean;
}

/** The context of `onStreamBroadcast` in an attached process. */
export interface AttachedStreamContext
  extends StreamContext, Pick<HandlerContext<AttachedClient>, "node"> {}

/** The context of `onStream` in an attached process. Pass it to `put` as `fence`: the put fails once another process leads. */
export interface LeaderStreamContext
  extends AttachedStreamContext, Pick<SendContext, "name" | "token"> {}

/** Asks the node's sharder. Participants own keys; for the view `read`, terminating members do too. */
export interface AttachedSharder {
  /**
   * Returns the owner of a key, by default for reading and writing. Throws `not_enough_nodes`.
   *
   * @example
   * const isLocal = (await attached.sharder.owner("tenant-1")).address === attached.address;
   */
  owner(key: string, view?: ShardView, options?: CallOptions): Promise<MemberInfo>;
  /**
   * Returns `count` distinct owners of a key, in order of preference. Throws `not_enough_nodes`, and `invalid_argument`
   * for an invalid count.
   *
   * @example
   * const [primary, backup] = await attached.sharder.lookup("tenant-1", 2);
   */
  lookup(
    key: string,
    count: number,
    view?: ShardView,
    options?: CallOptions,
  ): Promise<MemberInfo[]>;
}

/** The handlers of an attached process. If one throws, the message's sender gets `handler_failed`, or `rejected` after `Rejected`. */
export interface AttachHandlers {
  /** Handles `send` while this process leads. Its context is the leader's fence. */
  readonly onSend?: Handler<SendContext<AttachedClient>> | undefined;
  /** Handles `broadcast`, in every process that has this handler. */
  readonly onBroadcast?: Handler<HandlerContext<AttachedClient>> | undefined;
  /** Handles `streamToLeader` while this process leads. Its context is the leader's fence. */
  readonly onStream?: StreamHandler<LeaderStreamContext> | undefined;
  /**
   * Handles `streamBroadcast`, in every process that has this handler. Of several at one node, the oldest one's replies
   * count.
   */
  readonly onStreamBroadcast?: StreamHandler<AttachedStreamContext> | undefined;
  /** Handles `sendToOwner` for the keys that this process owns, one message of a key at a time. */
  readonly onKey?: Handler<KeyContext<AttachedClient>> | undefined;
  /**
   * Handles `sendToOwner` and the alarms for the keys under these prefixes, in place of `onKey`. Each prefix must be a
   * state prefix of the cluster, as by a node's `--state-prefix`.
   */
  readonly keyStates?: KeyStates<AttachedClient> | undefined;
  /** Serves the calls and alarms of these actors, as `keyStates` does for its prefixes. No two prefixes may overlap. */
  readonly actors?: Actors | undefined;
  /** Called when this process may have missed a broadcast. Drop your caches here. */
  readonly onGap?: (() => unknown) | undefined;
}
