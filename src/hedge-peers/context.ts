import type { GoNodesHost } from "../node/go-nodes.ts";
import type { PermitTiming } from "../claims/permits/timing.ts";
import type { LockStore, SemaphoreStore } from "../store/ports.ts";
import type { HedgeClient } from "./hedge-client.ts";

/** Dependencies that the classes of this folder share. */
export interface HedgeContext extends GoNodesHost {
  readonly client: HedgeClient;
  readonly lockName: string;
  readonly locks: Pick<LockStore, "read">;
  /** null: no log table is configured. */
  readonly permits: SemaphoreStore | null;
  readonly timing: PermitTiming;
}

/** Whether a member at this address runs Hedgerow. */
export function isOwnMember({ ownMembers }: GoNodesHost, address: string): boolean {
  return ownMembers().some((member) => member.address === address);
}
