import type { GrantableClaim, GrantLedger } from "./grant-ledger.ts";

/** An attached process, as its grants need it. */
export interface Grantee {
  /** Asks the process to renew its attachment at once. The request may get lost. */
  requestRenewal(): void;
}

/** The leadership or the shards: claims of the node that one active process gets. */
export interface GrantedRole<Process> {
  readonly ledger: GrantLedger<Process>;
  /** null: no process has the role. */
  readonly active: Process | null;
  /** Milliseconds until the node's claims expire unless it renews them. */
  readonly heldForMs: number;
  /** Whether another node can do the role's work. */
  readonly isOfferedElsewhere: boolean;
  /** The claims that the node may grant now. */
  claims(): readonly GrantableClaim[];
  /** Makes another process the active one. The caller withdraws the grants of the previous one. */
  activate(process: Process | null): void;
}
