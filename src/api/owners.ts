import type { Cluster } from "./cluster.ts";
import type { MemberInfo } from "./members.ts";
import type { MessageContext, MessageHandler } from "./messages.ts";

/**
 * Gives each key one owner, with the option `shards`. Any node accepts a message or request for a key, and the key's
 * owner handles it. Without the option these methods throw `not_supported`.
 */
export interface KeyOwners extends Pick<Cluster, "sendToOwner"> {
  /**
   * Returns the member that should own a key; null if none is known. Needs no I/O.
   *
   * @example
   * console.log(node.ownerOf("document-1")?.address ?? "no owner yet");
   */
  ownerOf(key: string): MemberInfo | null;
  /**
   * Returns this node's ownership of a key; null if this node does not own the key now. Needs no I/O. Pass the result
   * to `put` as `fence`: the put fails once another node owns the key. When the node stops, work for its keys has 1 s
   * to finish and can call the node until then.
   *
   * @example
   * const owned = node.owned("document-1");
   * if (owned !== null) await node.put("document-1", "text", { fence: owned });
   */
  owned(key: string): OwnedKey | null;
  /**
   * Calls `observer` when this node gains or loses keys, until you call the returned function.
   *
   * @example
   * const cache = new Map<string, string>();
   * node.observeOwned(({ lost }) => {
   *   for (const key of cache.keys()) if (lost.has(key)) cache.delete(key);
   * });
   */
  observeOwned(observer: OwnedObserver, options?: ObserveOwnedOptions): () => void;
  /**
   * Runs `task` while this node owns the key, again each time the key returns to this node. If the task throws, its
   * signal aborts, and it runs again after 1 s, then with back-off up to a minute. Ends when you call the returned
   * function.
   *
   * @example
   * node.whileOwner("acme", async (owned) => {
   *   const fromId = (await node.getEntry("done/acme"))?.value ?? ""; // the position survives a crash
   *   for await (const order of node.watch("orders/acme", { fromId, signal: owned.signal })) {
   *     console.log(order.value);
   *     await node.put("done/acme", order.id, { fence: owned });
   *   }
   * });
   */
  whileOwner(key: string, task: (owned: OwnedKey) => unknown): () => void;
}

/** This node's ownership of a key. Pass it to `put` as `fence`. */
export interface OwnedKey {
  readonly key: string;
  /** Name of the lock of the key's shard. */
  readonly name: string;
  /** Fencing token: decimal microseconds since the epoch, greater for each new owner. */
  readonly token: string;
  /** Aborts when this node no longer owns the key. A task's signal also aborts when its attempt throws. */
  readonly signal: AbortSignal;
  /** Milliseconds for which this node owns the key unless it renews its lease; 0 once the key is lost. */
  readonly heldForMs: number;
}

/**
 * A `signal` that the handler reads is valid only until the handler ends. For longer work, such as a timer, use that of
 * `node.owned(key)`.
 */
export type KeyHandler = (
  data: Uint8Array,
  owned: OwnedKey & MessageContext,
) => ReturnType<MessageHandler>;

/** The keys of some shards. */
export interface KeySet {
  /**
   * Whether the key belongs to one of the shards.
   *
   * @example
   * node.observeOwned(({ gained }) => console.log(gained.has("document-1")));
   */
  has(key: string): boolean;
}

/** Keys that this node has gained or lost. */
export interface OwnedChange {
  readonly gained: KeySet;
  readonly lost: KeySet;
}

export type OwnedObserver = (change: OwnedChange) => unknown;

export interface ObserveOwnedOptions {
  /**
   * First calls the observer with the keys that this node owns already as `gained`, directly after `observeOwned` has
   * returned. There is no such call if the node owns none. Default false.
   */
  readonly initial?: boolean | undefined;
}
