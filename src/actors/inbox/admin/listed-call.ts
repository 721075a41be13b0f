import type { MessageInitShape } from "@bufbuild/protobuf";
import { usageError } from "../../../errors.ts";
import type {
  QueuedCallStatus,
  QueuedCallStatusSchema,
} from "../../../gen/hedgerow/v1/hedgerow_pb.ts";
import { checkFilled, MAX_QUEUED_KEY_BYTES, MAX_QUEUED_MESSAGE_BYTES } from "../../../limits.ts";
import { microsOf, timestampOf } from "../../../rpc/timestamp.ts";
import {
  type CallPosition,
  type ImportedCall,
  FAILED_AFTER,
  type ListedCall,
} from "../../../store/inbox-admin-ports.ts";

/** Operators see a queued call as late once it has waited for more than this many seconds. */
export const LATE_SECONDS = 10;

export const UUID = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i;

/** Checks a call of an import. Throws `invalid_argument` or `too_large`. */
export function callFromWire(call: QueuedCallStatus): ImportedCall {
  const { id, key, message, phase, queued, attempts, error } = call;
  if (!UUID.test(id))
    throw usageError(
      `the queued call ${JSON.stringify(id.slice(0, 100))} has no UUID: give the id of its export`,
    );
  if (phase === "rejected") throw usageError(`the queued call ${id} was rejected: leave it out`);
  checkFilled(`key of the queued call ${id}`, key, MAX_QUEUED_KEY_BYTES);
  checkFilled(`message of the queued call ${id}`, message, MAX_QUEUED_MESSAGE_BYTES);
  const stopped = phase === "stopped" ? { attempts, error } : null;
  return { id, key, message, queuedAt: microsOf(queued), stopped };
}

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
