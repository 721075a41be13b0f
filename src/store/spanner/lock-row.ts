import { OWN_ROW_PREFIX } from "../../api/checks/locks.ts";
import { LOCK_ROW_PREFIX } from "../reserved-names.ts";
import type { ListedLock, LockRow } from "../ports.ts";
import { validAge, validLease, validToken } from "../store-rules.ts";
import { microsOf, timestampOf } from "./values.ts";

/**
 * Columns of a lock's row, or of a marker's. Markers are rows that decide which contender may take over a lock, as in
 * Go's hedge (spindle). A contender inserts a marker named after the token that it read. If two contenders read the
 * same token, the second one finds the marker.
 */
export type LockColumns = readonly [
  name: string,
  /** null in markers. */
  token: string | null,
  heartbeat: string | null,
  writer: string | null,
  heartbeatAgeMicros: string | null,
  tokenAgeMicros: string | null,
];

/** Maximum number of markers to delete in one takeover. */
const MAX_DELETED = 1_000;

/** Text with the new holder's lease, which a takeover writes into its marker's `writer`. */
export function leaseNote(leaseMs: number): string {
  return `lease=${Math.round(leaseMs)}`;
}

const LEASE_NOTE = /^lease=(\d+)$/;

/**
 * Name of the marker for taking over a row with the token `tokenMicros`; null: no row. It ends with the decimal XXH64
 * (seed 0) of the token in Go's format. 0 (a row without a token) stands for Go's zero time.
 */
export function markerName(row: string, tokenMicros: number | null): string {
  return `${row}_${Bun.hash.xxHash64(tokenMicros === null ? "" : goTime(tokenMicros), 0n)}`;
}

/**
 * Name of the row with the time of Hedgerow's last takeover of a leader's lock; null for other locks. The marker has
 * that time, too, but each heartbeat of a Go process deletes it.
 */
export function termRowName(row: string): string | null {
  if (!row.startsWith(LOCK_ROW_PREFIX)) return null;
  return `${OWN_ROW_PREFIX}term/${row.slice(LOCK_ROW_PREFIX.length)}`;
}

/** UTC time like Go's RFC3339Nano: the fraction has no trailing zeros, and is omitted if it is zero. */
function goTime(micros: number): string {
  return micros === 0 ? "0001-01-01T00:00:00Z" : timestampOf(micros).replace(/\.?0*Z$/, "Z");
}

/** The lock's row among its own row and its markers; null if there is none. */
export function lockRow(name: string, rows: readonly LockColumns[]): LockRow | null {
  return locksAmong(rows, ([rowName]) => rowName === name)[0]?.row ?? null;
}

/** The locks among rows of many locks and markers. */
export function listedLocks(rows: readonly LockColumns[]): ListedLock[] {
  return locksAmong(rows, ([, token]) => token !== null);
}

function locksAmong(
  rows: readonly LockColumns[],
  isLock: (row: LockColumns) => boolean,
): ListedLock[] {
  const names = new Set(rows.map(([name]) => name));
  const leases = leasesOf(rows);
  // Takeovers of all releases write their token as the heartbeat of a row without a token. Go's do not.
  const ownTokens = new Set(
    rows.map(([, token, heartbeat]) => (token === null ? heartbeat : null)),
  );
  return rows.filter(isLock).map(([name, token, heartbeat, writer, ageMicros]) => {
    const micros = validToken(microsOf(token));
    const marked = names.has(markerName(name, micros));
    const row = {
      token: micros,
      writer: writer ?? "",
      heartbeatId: `${token} ${heartbeat}${marked ? " marked" : ""}`,
      ageMs: marked ? null : ageMs(microsOf(heartbeat), ageMicros),
      leaseMs: validLease(leases.get(`${token} ${name}`) ?? null),
      ...(!ownTokens.has(token) && { isGoTerm: true }),
    };
    return { name, row };
  });
}

/**
 * Leases in milliseconds, by the token and name of the lock. A takeover writes its commit time both as the lock's
 * token and as the heartbeat of the marker that has the lease.
 */
function leasesOf(rows: readonly LockColumns[]): ReadonlyMap<string, number> {
  const leases = new Map<string, number>();
  for (const [name, , heartbeat, writer] of rows) {
    const leaseMs = LEASE_NOTE.exec(writer ?? "")?.[1];
    const [, lock] = /^(.*)_\d+$/s.exec(name) ?? [];
    if (leaseMs !== undefined && lock !== undefined) {
      leases.set(`${heartbeat} ${lock}`, Number(leaseMs));
    }
  }
  return leases;
}

/** The age; Infinity for a released lock, and for a row without a heartbeat. */
function ageMs(heartbeatMicros: number | null, ageMicros: string | null): number | null {
  if (heartbeatMicros === null || heartbeatMicros <= 0) return Number.POSITIVE_INFINITY;
  return validAge(Number(ageMicros) / 1_000);
}

/**
 * Markers that a takeover deletes. They are at least two leases old, so contenders that might insert the same have
 * given up. Hedgerow's markers have a heartbeat that shows their age. Those of Go's hedge have none, but are older than
 * the row's current token. `keep`: the marker that the takeover itself writes.
 */
export function oldMarkers(
  name: string,
  rows: readonly LockColumns[],
  leaseMs: number,
  keep: string,
): string[] {
  const tokenAge = rows.find(([rowName]) => rowName === name)?.[5] ?? null;
  return rows
    .filter(([marker, token, , writer, age]) => {
      const isMarker =
        /^\d{1,20}$/.test(marker.slice(name.length + 1)) &&
        token === null &&
        (writer === null || LEASE_NOTE.test(writer));
      const markerAge = age ?? tokenAge;
      const isOld = markerAge !== null && Number(markerAge) >= 2 * leaseMs * 1_000;
      return isMarker && isOld && marker !== keep;
    })
    .map(([marker]) => marker)
    .slice(0, MAX_DELETED);
}
