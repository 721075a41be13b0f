import type { LeaderAccess } from "../leader/call-leader.ts";
import type { Gossip } from "../members/gossip.ts";
import type { MemberGroups } from "../members/member-groups.ts";
import type { PeerRoute, StreamRoute } from "../rpc/port.ts";
import type { RestoreHold } from "../store/restore-hold.ts";
import type { NodeConfig } from "./config.ts";

/** The routes that Core collects from a part, and the events that it passes on in the order of the parts' creation. */
export interface NodePart {
  /** Handlers for requests and streams from other nodes. */
  readonly routes?: readonly PeerRoute[];
  readonly streamRoutes?: readonly StreamRoute[];
  /** Messages to other nodes that no caller waits for. The stop waits for them. */
  readonly pendingNotices?: readonly Promise<void>[];
  /** Called when this node gains or loses the lease. */
  onLeaderChange?(leads: boolean): void;
  /** Called when a member joins. A new process may run at its address. */
  memberJoined?(address: string): void;
}

/** The dependencies that most parts share. They exist before the election, and so lack its `leadership`. */
export interface NodeAccess extends Omit<LeaderAccess, "leadership"> {
  readonly members: MemberGroups["all"];
  readonly protections: boolean;
  readonly restoreHold: RestoreHold;
  readonly leaderTimeoutMs: number;
}

/** The input of a function that creates some of Core's parts. */
export interface PartContext {
  readonly config: NodeConfig;
  readonly access: NodeAccess;
  readonly gossip: Gossip;
  readonly groups: MemberGroups;
  /** Registers a part's routes and events with the node. */
  readonly add: <Part extends NodePart>(part: Part) => Part;
}
