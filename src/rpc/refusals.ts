import { NO_APPEND_ID } from "../api/keys.ts";
import { HedgerowError, isOutcomeUnknown } from "../errors.ts";

// Which errors a call may report after an attempt with an unknown outcome. Nodes and clients share these rules.

/** The version that a write expects a key to have. */
interface Condition {
  readonly key: string;
  readonly version: string;
}

/**
 * Whether the cause of a refusal is permanent. Only then may a call report the refusal after an attempt with an unknown
 * outcome, since that attempt may still arrive. Nodes check a write's id first, so the refusal also shows that no
 * attempt was stored.
 *
 * A lock's token never returns, and neither does a version. But a key may become absent again, the id `-` may match
 * again, and a used id may be erased. Limits and permissions differ between nodes.
 */
export function isPermanentRefusal(
  { code, key, current }: HedgerowError,
  conditions: readonly Condition[] = [],
): boolean {
  if (code !== "conflict") return code === "fenced";
  const failed = conditions.find((condition) => condition.key === key);
  if (failed === undefined || current === undefined) return false;
  return failed.version !== "" && failed.version !== NO_APPEND_ID;
}

/**
 * The error of a call that ends during an attempt. The reason of the caller's signal may say that nothing was done, as
 * a lock's `claim_lost` does.
 */
export function interruptedError(what: string, reason: HedgerowError): HedgerowError {
  if (isOutcomeUnknown(reason) || reason.code === "canceled" || reason.code === "stopped")
    return reason;
  const message = `${what}: interrupted (${reason.message}): check whether the call took effect`;
  return new HedgerowError("outcome_unknown", message, { cause: reason });
}
