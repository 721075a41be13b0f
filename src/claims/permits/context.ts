import type { LeaderAccess } from "../../leader/call-leader.ts";
import type { LockStore, SemaphoreStore } from "../../store/ports.ts";
import type { PermitTiming } from "./timing.ts";

/** The parts of a node that its semaphores use. */
export interface SemaphoreContext extends LeaderAccess {
  /** null: no log table is configured. */
  readonly store: SemaphoreStore | null;
  readonly locks: Pick<LockStore, "read" | "list">;
  /** Name of this cluster's lock. */
  readonly cluster: string;
  readonly timing: PermitTiming;
  /** This node's incarnation, which may rise. */
  readonly incarnation: () => number;
  /** Incarnations of the members at an address. */
  readonly incarnationsAt: (address: string) => readonly number[];
  /** Exchanges member lists with the process at an address. Resolves when both sides know each other's members. */
  readonly syncMembers: (address: string) => Promise<void>;
}
