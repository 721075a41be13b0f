// Only for Go's hedge: what a node needs from `hedge-peers/`, which is loaded only with its option.
import type { LeaderAccess } from "../leader/call-leader.ts";
import type { MemberRecord } from "../members/member.ts";
import type { PeerListener } from "../peers/listener.ts";
import type { HostPort } from "../router/application.ts";
import type { PeerRoute, Peers } from "../rpc/port.ts";
import type { Semaphores } from "../claims/permits/semaphores.ts";
import type { Store } from "../store/ports.ts";

/**
 * The members that run Go's hedge, which `hedge-peers/` implements. They may lead, and they get broadcasts. They take
 * no part in gossip, streams, spill stores and the ownership of keys.
 */
export interface GoNodes {
  /** Wrappers of the node's store and peers, which the node uses instead. */
  readonly store: Store;
  readonly peers: Peers;
  members(): readonly MemberRecord[];
  /** Called once, when the node's parts exist. */
  attach(host: GoNodesHost): void;
  /** Called when a Hedgerow node joins. */
  memberJoined(address: string): void;
  /**
   * Opens the peer port for all members. `openOwn` opens the node's own listener, which serves `routes`, at another
   * address. Throws like `bind`.
   */
  listen(
    address: HostPort,
    routes: readonly PeerRoute[],
    openOwn: (address: HostPort) => PeerListener,
  ): Pick<PeerListener, "endpoint" | "stop">;
}

/** The store and the peers of a node, and the cluster's settings. */
export interface GoNodesOptions {
  readonly store: Store;
  readonly peers: Peers;
  readonly lockName: string;
  readonly leaseMs: number;
  readonly maxMessageBytes: number;
}

/** The parts of a node that serve the Go nodes. */
export interface GoNodesHost extends LeaderAccess {
  readonly semaphores: Pick<Semaphores, "leases" | "server">;
  /** The members that run Hedgerow, including this node. */
  readonly ownMembers: () => readonly MemberRecord[];
  /** Called with the address of a Hedgerow node that Go nodes know, but that is not a member yet. */
  readonly onNodeFound: (address: string) => void;
  /** Called when Go nodes have joined or left. */
  readonly onGoMembersChange: (
    joined: readonly MemberRecord[],
    left: readonly MemberRecord[],
  ) => void;
}
