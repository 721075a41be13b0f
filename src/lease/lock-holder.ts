import { usageError } from "../errors.ts";
import { leaseTiming } from "./timing.ts";
import { checkBytes } from "../limits.ts";
import type { LockRow } from "../store/ports.ts";

// The column `writer` of a user's lock: `ADDRESS`, `ADDRESS LABEL`, or `revoked/TOKEN ` before one of them.

const MAX_LABEL_BYTES = 200;
const WRITER = /^(?:revoked\/(\d+) )?(\S*)(?: (.*))?$/s;

/** The holder that a lock's row names. */
export interface LockHolder {
  /** Address of the node through which the lock was acquired. */
  readonly node: string;
  /** Empty if the holder gave none. */
  readonly label: string;
  /** The holder's fencing token. A revoked row has a greater one, which no caller holds. */
  readonly token: number;
  readonly isRevoked: boolean;
}

/** Throws `too_large` and `invalid_argument` for an invalid label. */
export function writerOf(node: string, label = ""): string {
  if (label === "") return node;
  checkBytes("label", Buffer.from(label), MAX_LABEL_BYTES);
  if (label.isWellFormed() && !/\p{Cc}/u.test(label)) return `${node} ${label}`;
  throw usageError("label has a control character: give one line of text");
}

export function revokedWriterOf({ token, writer }: LockRow): string {
  return `revoked/${token} ${writer}`;
}

export function holderOf({ writer, token }: LockRow): LockHolder {
  const [, revoked, node = writer, label = ""] = WRITER.exec(writer) ?? [];
  if (revoked === undefined) return { node, label, token, isRevoked: false };
  // A writer that was edited by hand may name any number.
  return { node, label, token: Math.min(Number(revoked), token), isRevoked: true };
}

/** Milliseconds until another caller may take the lock; null if that is unknown. */
export function leaseLeftMs(row: LockRow, wallMicros: number): number | null {
  // A revoked row is never renewed, so its heartbeat is as old as its token.
  const sinceRevokedMs = holderOf(row).isRevoked ? (wallMicros - row.token) / 1e3 : null;
  const ageMs = row.ageMs === null ? sinceRevokedMs : Math.max(row.ageMs, sinceRevokedMs ?? 0);
  if (ageMs === Infinity) return 0;
  if (ageMs === null || row.leaseMs === null) return null;
  return Math.max(0, Math.floor(leaseTiming(row.leaseMs).takeoverAgeMs - Math.max(0, ageMs)));
}
