// Only for Go's hedge, which shares the table of permits. DESIGN.md has the rules.
import { HedgerowError } from "../../errors.ts";
import type { Permit } from "../../store/ports.ts";
import type { SemaphoreContext } from "./context.ts";

/** Milliseconds after which a permit of Go's hedge is revoked. Its holder sends no renewals to Hedgerow's leaders. */
export const GO_PERMIT_EXPIRY_MS = 600_000;

/** Whether a process of Go's hedge holds the permit. */
export function isGoPermit({ incarnation }: Permit): boolean {
  return incarnation === 0;
}

/** Whether a call to the leader has failed because Go's hedge leads. */
export function isGoLeaderError(
  error: unknown,
  { directory }: SemaphoreContext,
): error is HedgerowError {
  return directory.goLeader !== null && HedgerowError.is(error, "other_cluster");
}
