import type { LeaderAccess } from "../../leader/call-leader.ts";
import type { Fence, LockStore } from "../../store/ports.ts";

/** The parts of a node that its named locks use. */
export interface LocksOptions extends LeaderAccess {
  readonly store: LockStore;
  /** The cluster's lease in milliseconds. */
  readonly leaseMs: number;
  /** false only in the control binary: no deadlines, and the database checks no token. */
  readonly protections: boolean;
  /** Called on the leader when a node reports a release. */
  readonly onReleased?: (fence: Fence) => void;
}
