import type { PeerRoute, StreamRoute } from "../rpc/port.ts";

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
