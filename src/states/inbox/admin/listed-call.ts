import type { MessageInitShape } from "@bufbuild/protobuf";
import { usageError } from "../../../errors.ts";
import type { QueuedCallStatusSchema } from "../../../gen/hedgerow/v1/hedgerow_pb.ts";
import { timestampOf } from "../../../rpc/timestamp.ts";
import {
  type CallPosition,
  FAILED_AFTER,
  type ListedCall,
} from "../../../store/inbox-admin-ports.ts";

/** Operators see a queued call as late once it has waited for more than this many seconds. */
export const LATE_SECONDS = 10;

export function callToWire(call: ListedCall): MessageInitShape<typeof QueuedCallStatusSchema> {
  const { id, key, message, queuedAt, attempts, error } = call;
  return {
    id,
    key,
    message,
    phase: phaseOf(call),
    queued: timestampOf(queuedAt),
    attempts,
    error: error ?? "",
  };
}

function phaseOf({ rejected, stopped, attempts, ageSeconds }: ListedCall): string {
  if (rejected) return "rejected";
  if (stopped) return "stopped";
  if (attempts >= FAILED_AFTER) return "failed";
  if (attempts > 0) return "retrying";
  return ageSeconds > LATE_SECONDS ? "late" : "waiting";
}

/** Maximum calls in one request or response. */
export const MAX_PAGE_CALLS = 1_000;

export function formatPosition({ key, rejected, seq }: CallPosition): string {
  return `${seq} ${rejected} ${key}`;
}

/**
 * Parses a page cursor from `formatPosition`, which names the last call of the previous page. Throws `invalid_argument`
 * if the text is malformed, or the call's key is not under `prefix`.
 */
export function parsePosition(text: string, prefix: string): CallPosition {
  const [, seq, rejected, key] = /^(\d{1,18}) (true|false) (.*)$/s.exec(text) ?? [];
  if (seq === undefined || !key?.startsWith(prefix))
    throw usageError("queued calls: `after` is invalid: give `next` of the previous page");
  return { key, rejected: rejected === "true", seq };
}
