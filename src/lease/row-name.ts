import { checkLockName, OWN_ROW_PREFIX } from "../api/checks/locks.ts";
import { HedgerowError } from "../errors.ts";
import { ESCAPED_ROW_PREFIX, LOCK_ROW_PREFIX } from "../store/reserved-names.ts";

/** Name of the leader lock's row, the same as in Go's hedge. */
export function lockRowName(lockName: string): string {
  return `${LOCK_ROW_PREFIX}${lockName}`;
}

/**
 * Name of a named lock's row, the same as in Go's hedge: the bare name. A name that ends in `_` and digits is escaped,
 * since the row `order_42` would be the marker of a takeover of the lock `order`. So `order_42` has the row
 * `hedge/spindle/named/order/42`. Throws `invalid_argument` for a name that belongs to Hedgerow's own rows, and
 * `too_large`.
 */
export function namedRowName(name: string): string {
  checkLockName(name);
  return fenceRowName(name);
}

/** Row name of any lock that can fence a write. Leader locks are given by their row names. */
export function fenceRowName(name: string): string {
  if (name.startsWith(OWN_ROW_PREFIX)) return name;
  const [, prefix, digits] = /^(.*)_(\d+)$/s.exec(name) ?? [];
  return digits === undefined ? name : `${ESCAPED_ROW_PREFIX}${prefix}/${digits}`;
}

/** The lock name for a row name; the inverse of `fenceRowName`. */
export function nameOfRow(row: string): string {
  if (!row.startsWith(ESCAPED_ROW_PREFIX)) return row;
  return row.slice(ESCAPED_ROW_PREFIX.length).replace(/\/(\d+)$/, "_$1");
}

/** Parses a fencing token. `what` names the argument in the error. */
export function parseToken(what: string, text: string): number {
  const token = /^\d{1,16}$/.test(text) ? Number(text) : 0;
  if (Number.isSafeInteger(token) && token > 0) return token;
  const given = JSON.stringify(text.slice(0, 40));
  const message = `${what} ${given}: give the lock's token as a decimal number`;
  throw new HedgerowError("invalid_argument", message);
}
