import type { Clock } from "../../../src/runtime/runtime.ts";
import {
  mayTakeOver,
  rising,
  validAge,
  validLease,
  validToken,
} from "../../../src/store/store-rules.ts";
import { isUsersRow } from "../../../src/store/reserved-names.ts";
import { markerName } from "../../../src/store/spanner/lock-row.ts";
import type {
  Fence,
  ListedLock,
  LockRow,
  Takeover,
  TakeoverResult,
} from "../../../src/store/ports.ts";

/** Columns of a lock's row, or of a marker's, which has only a name and an optional heartbeat. */
export interface LockColumns {
  /** Microseconds; null in a marker. */
  readonly token: number | null;
  readonly writer: string | null;
  /** Milliseconds by the database's clock; -Infinity after a release; null in markers of the Go system. */
  readonly heartbeat: number | null;
  /** Milliseconds; null if the writer does not know this column. */
  readonly leaseMs: number | null;
  /** Whether a contender of the Go system has written the token. */
  readonly isGoTerm?: boolean;
}

/** A row with only a name. */
export const BARE_ROW: LockColumns = { token: null, writer: null, heartbeat: null, leaseMs: null };

/** The lock table in memory, with markers as in Spanner. Each method is one transaction. */
export class LockTable {
  /** Grows with each promotion of a replica. */
  timeline = 1;
  readonly lacksAges: boolean = false;
  readonly rows = new Map<string, LockColumns>();
  #lastCommit = 0;

  constructor(private readonly clock: Clock) {}

  /** Time of a commit in microseconds, greater than those of all earlier commits. */
  commitMicros(): number {
    this.#lastCommit = rising(this.clock.wallMicros(), this.#lastCommit);
    return this.#lastCommit;
  }

  token(name: string): number | null {
    return this.rows.get(name)?.token ?? null;
  }

  read(name: string): LockRow | null {
    const row = this.rows.get(name);
    if (row === undefined) return null;
    const { writer, heartbeat } = row;
    const token = validToken(row.token);
    const marked = this.rows.has(markerName(name, token));
    const ageMs = this.clock.now() - (heartbeat ?? Number.NEGATIVE_INFINITY);
    return {
      token,
      writer: writer ?? "",
      heartbeatId: `${heartbeat}/${token}${marked ? " marked" : ""}`,
      ageMs: marked ? null : validAge(ageMs),
      leaseMs: validLease(row.leaseMs),
      ...(row.isGoTerm === true && { isGoTerm: true }),
    };
  }

  list(prefix: string): ListedLock[] {
    const names = [...this.rows.keys()].filter(
      (name) => name.startsWith(prefix) && this.token(name) !== null,
    );
    return names.toSorted().map((name) => ({ name, row: this.read(name) as LockRow }));
  }

  /** A setting's row has only a writer. */
  setting(row: string): string | null {
    return this.rows.get(row)?.writer ?? null;
  }

  settings(start: string): Map<string, string> {
    const rows = [...this.rows].filter(([name]) => name.startsWith(start));
    return new Map(rows.map(([name, { writer }]) => [name.slice(start.length), writer ?? ""]));
  }

  setSetting(row: string, value: string): void {
    this.rows.set(row, { ...BARE_ROW, writer: value });
  }

  /** Makes the contender the holder, with a token greater than all earlier ones. */
  acquire(takeover: Takeover): TakeoverResult {
    const { name, writer, leaseMs, expectedToken } = takeover;
    const row = this.read(name);
    if (!mayTakeOver(row, takeover)) return { kind: "refused", row };
    this.#deleteOldMarkers(name, 2 * leaseMs);
    this.#lastCommit = Math.max(this.#lastCommit, row?.token ?? 0);
    const token = this.commitMicros();
    const heartbeat = this.clock.now();
    this.rows.set(markerName(name, expectedToken), { ...BARE_ROW, heartbeat });
    this.rows.set(name, { token, writer, heartbeat, leaseMs });
    if (takeover.releases === true) this.beat(name, token, "release");
    return { kind: "acquired", token };
  }

  /** Sets the heartbeat to now, or to released, if the row has this token. Returns whether it had. */
  beat(name: string, token: number, change: "renew" | "release"): boolean {
    const row = this.rows.get(name);
    if (row?.token !== token) return false;
    if (change === "renew" && row.heartbeat === Number.NEGATIVE_INFINITY) return false;
    const heartbeat = change === "renew" ? this.clock.now() : Number.NEGATIVE_INFINITY;
    this.rows.set(name, { ...row, heartbeat });
    return true;
  }

  /** Locks of users that are not released, sorted by name. */
  held(): ListedLock[] {
    return this.list("").filter(({ name, row }) => row.ageMs !== Infinity && isUsersRow(name));
  }

  /** Locks of users that `read` does not show as released, sorted by name. */
  unreleased(): ListedLock[] {
    return this.held();
  }

  /** Released locks of users after a name, sorted by name. */
  released(after: string): Fence[] {
    return this.list("").flatMap(({ name, row: { token, ageMs } }) =>
      name > after && ageMs === Infinity && isUsersRow(name) ? [{ name, token }] : [],
    );
  }

  /** Deletes a released lock. Returns false if the lock is held, or if a contender may still use an earlier marker. */
  remove(name: string, token: number): boolean {
    const row = this.read(name);
    if (row?.token !== token || row.ageMs !== Infinity) return false;
    this.#deleteOldMarkers(name, 2 * (row.leaseMs ?? 0));
    if (this.rows.keys().some((other) => isMarkerName(other, name))) return false;
    return this.rows.delete(name);
  }

  /**
   * Deletes markers of at least this age by their exact names, since contenders that might insert the same have given
   * up. Markers of the Go system have no heartbeat, but are older than the row's current token.
   */
  #deleteOldMarkers(name: string, minAgeMs: number): void {
    const stored = this.token(name);
    const token = validToken(stored);
    const tokenAgeMs = stored === null ? 0 : (this.clock.wallMicros() - token) / 1e3;
    const kept = markerName(name, token);
    for (const [marker, row] of this.rows) {
      const isMarker = row.token === null && row.writer === null && isMarkerName(marker, name);
      if (!isMarker || marker === kept) continue;
      const ageMs = row.heartbeat === null ? tokenAgeMs : this.clock.now() - row.heartbeat;
      if (ageMs >= minAgeMs) this.rows.delete(marker);
    }
  }
}

/** Whether a row may be a marker of the lock, by its name. */
function isMarkerName(row: string, lock: string): boolean {
  return row.startsWith(`${lock}_`) && /^\d{1,20}$/.test(row.slice(lock.length + 1));
}
