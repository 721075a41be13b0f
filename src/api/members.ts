import type { MaglevOptions, RingHashOptions } from "../hashing/algorithms.ts";
import type { ShardKey } from "../hashing/key.ts";
import type { ShardView } from "../hashing/node.ts";

export interface MemberInfo {
  readonly name: string;
  readonly address: string;
  /** Increases with each start of the member; 0 for a node of Go's hedge. */
  readonly incarnation: number;
  readonly state: PeerStateName;
  /** The member did not respond recently. It is removed unless it refutes the suspicion. */
  readonly suspect: boolean;
  /** The member's release, such as 0.12.0, or `hedge`. Undefined while unknown. */
  readonly release?: string | undefined;
  /** true if the member never leads, owns no keys and gets no broadcasts; else absent. */
  readonly passive?: true | undefined;
}

export type PeerStateName = "viewer" | "participant" | "terminating";

export type MembersObserver = (members: readonly MemberInfo[]) => unknown;

export interface ObserveOptions {
  /** Calls the observer only when the set of participants has changed. Default false. */
  readonly participantsOnly?: boolean | undefined;
  /**
   * Also calls the observer with the present members, directly after `observe` has returned. A process that has not
   * attached yet gets that call with its first list of members. Default false.
   */
  readonly initial?: boolean | undefined;
}

export interface MembersChange {
  readonly joined: readonly MemberInfo[];
  readonly left: readonly MemberInfo[];
}

/**
 * Maps keys to members. Participants own keys; for reads, terminating members do too. Lookups return members as of
 * the last join, leave or state change, so call `members()` to see who is suspect now.
 */
export interface MemberSharder {
  /**
   * Returns the owner of a key, by default for reading and writing. Throws `not_enough_nodes`.
   *
   * @example
   * const isLocal = node.sharder.owner("tenant-1").address === node.address;
   */
  owner(key: string | ShardKey, view?: ShardView): MemberInfo;
  /**
   * Returns `count` distinct owners of a key, in order of preference, in the array `into` if given. Throws
   * `not_enough_nodes`, and `invalid_argument` for an invalid count.
   *
   * @example
   * const [primary, backup] = node.sharder.lookup("tenant-1", 2);
   */
  lookup(
    key: string | ShardKey,
    count: number,
    view?: ShardView,
    into?: MemberInfo[],
  ): MemberInfo[];
  /**
   * Number of members that own keys.
   *
   * @example
   * const replicas = node.sharder.lookup("tenant-1", Math.min(3, node.sharder.size()));
   */
  size(view?: ShardView): number;
}

/** A sharding algorithm with its options: those of the functions `ring`, `ringHash` and `maglev`. */
export type SharderOptions =
  | { readonly algorithm: "ring"; readonly tokens?: number | undefined }
  | { readonly algorithm: "rendezvous" }
  | { readonly algorithm: "multiprobe" }
  | ({ readonly algorithm: "ringHash" } & RingHashOptions)
  | ({ readonly algorithm: "maglev" } & MaglevOptions);

export type SharderChoice = SharderOptions | SharderOptions["algorithm"];
