import type { Cluster } from "./cluster.ts";
import type { LeaderTerm } from "./leader.ts";
import type { MemberInfo, MembersObserver, ObserveOptions } from "./members.ts";
import type { KeyOwners } from "./owners.ts";

/**
 * The methods that the library's nodes and the processes of `attach` have in common. Code that takes this type runs on
 * both. An attached process leads and owns keys in its node's place.
 */
export interface ClusterMember
  extends Cluster, Pick<KeyOwners, "owned" | "observeOwned" | "whileOwner"> {
  /** Name of the node; its address unless the option `name` is set. */
  readonly name: string;
  /** `host:port` of the peer listener, as other nodes reach it. */
  readonly address: string;
  /** Whether this node is the leader now. Needs no I/O. */
  readonly isLeader: boolean;
  /** Address of the leader that this node knows; null if it knows none. */
  readonly leader: string | null;
  /**
   * Runs `task` on the leader while it leads. Retries and ends like `whileOwner`.
   *
   * @example
   * node.whileLeader(async (term) => {
   *   await node.put("leader", node.name, { fence: term }); // `fenced` once another node leads
   * });
   */
  whileLeader(task: (term: LeaderTerm) => unknown): () => void;
  /**
   * Returns the members that this node knows, including itself, sorted by address.
   *
   * @example
   * for (const { address, state, suspect } of node.members()) console.log(address, state, suspect);
   */
  members(): MemberInfo[];
  /**
   * Calls `observer` with all members when a member joins, leaves, changes its state, or starts or stops being suspect.
   * Observers run in the background, in order of registration, and get only the latest state. Observation ends when the
   * observer returns false, or when you call the returned function. Throws `stopped`.
   *
   * @example
   * const stopObserving = node.observe((members) => console.log(members.length, "members"));
   * stopObserving();
   */
  observe(observer: MembersObserver, options?: ObserveOptions): () => void;
}
