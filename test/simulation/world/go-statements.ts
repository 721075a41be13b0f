import { BARE_ROW, type LockTable } from "../../kit/memory-store/lock-table.ts";
import { markerName } from "../../../src/store/spanner/lock-row.ts";
import type { Scheduler } from "./scheduler.ts";
import type { CommitObserver } from "./store.ts";

/** The SQL statements of the Go system's contender (spindle). Each method is one transaction. */
export class GoStatements {
  constructor(
    private readonly locks: LockTable,
    private readonly scheduler: Scheduler,
    private readonly observer: CommitObserver,
    /** Name of the lock's row. */
    private readonly name: string,
    /** `host:port` of the contender. */
    readonly writer: string,
  ) {}

  /** `select timestamp_diff(current_timestamp(), heartbeat, millisecond), token from ...`, with 0 for null. */
  check(): { readonly token: number | null; readonly diffMs: number } {
    const heartbeat = this.locks.rows.get(this.name)?.heartbeat ?? this.scheduler.now;
    return { token: this.readToken(), diffMs: Math.trunc(this.scheduler.now - heartbeat) };
  }

  /** `select token from ...`: null without a row. */
  readToken(): number | null {
    return this.locks.token(this.name);
  }

  /** `insert ... (name, heartbeat, token, writer)`: the token, or null if there is a row already. */
  insertRow(): number | null {
    if (this.locks.rows.has(this.name)) return null;
    const token = this.locks.commitMicros();
    this.#write(token);
    return token;
  }

  /** `insert ... (name)` of the marker for an expired token: the commit time, or null if there is one already. */
  insertMarker(expired: number | null): number | null {
    const marker = markerName(this.name, expired);
    if (this.locks.rows.has(marker)) return null;
    this.locks.rows.set(marker, BARE_ROW);
    this.observer.marked(expired, this.scheduler.now);
    return this.locks.commitMicros();
  }

  /** `update ... set heartbeat = now, token, writer where name = ...`, without a condition on the token. */
  update(token: number): void {
    if (this.locks.rows.has(this.name)) this.#write(token);
  }

  /**
   * `update ... set heartbeat = now where name = ...`, without a condition on the token. `deletesMarkers` adds
   * `delete ... where starts_with(name, '{name}_')`.
   */
  heartbeat(deletesMarkers = false): void {
    const { locks, name } = this;
    const row = locks.rows.get(name);
    if (row !== undefined) locks.rows.set(name, { ...row, heartbeat: this.scheduler.now });
    if (!deletesMarkers) return;
    for (const other of locks.rows.keys()) {
      if (other.startsWith(`${name}_`)) locks.rows.delete(other);
    }
    this.observer.unmarked();
  }

  #write(token: number): void {
    const { name, writer } = this;
    const row = this.locks.rows.get(name) ?? BARE_ROW;
    const heartbeat = this.scheduler.now;
    this.locks.rows.set(name, { ...row, token, writer, heartbeat, isGoTerm: true });
    this.observer.overwritten(token, writer, this.scheduler.now);
  }
}
