// An actor is stored in several rows: its state, its plain alarm, its named alarms, its activities with their inputs,
// and one row for each call id, which has that call's result for a retry.
import type { LogEntry } from "../../api/keys.ts";
import type { ErasedActor } from "../../api/actors.ts";
import { HedgerowError, messageOf } from "../../errors.ts";
import type { Log } from "../../keys/log.ts";
import { isTombstone, markOf } from "../../keys/marks.ts";
import { isPurge } from "../../keys/read/hidden-versions.ts";
import { OMITS_LARGE_VALUE, PAGE_SIZE } from "../../keys/read/page.ts";
import {
  ACTIVITY_ROOTS,
  ALARM_ROOTS,
  CALL_ROWS,
  keyOfCompanionRow,
} from "../../keys/read/prefix-rules.ts";
import { MAX_WRITE_KEYS } from "../../keys/write.ts";
import type { Operation } from "../../runtime/operation.ts";
import type { InboxStore } from "../../store/inbox-ports.ts";
import type { LogStore, StoredEntry, VersionHead } from "../../store/ports.ts";
import { markerOf } from "../activities/activity-marker.ts";
import { alarmsOf } from "../alarms/key-alarms.ts";
import { type KeyChange, type KeyRows, keyRowsOf } from "../steps/stored-keys.ts";
import type { Edit } from "./alarm-edits.ts";

/** Maximum tries of an edit. It is tried again if another writer changes the rows between its read and its commit. */
const MAX_EDITS = 3;

/**
 * Writes one actor's rows. The key's owner does so under its fencing token. While the key has no owner, any node does
 * so without a token.
 */
export interface ActorWriter {
  /** Returns false, and writes nothing, unless the rows still have these versions. */
  commit(rows: KeyRows, change: KeyChange): Promise<boolean>;
  /** Purges these rows in one commit. */
  purge(rows: readonly string[]): Promise<unknown>;
}

/** The result of one pass over an actor's rows. */
export interface Erasure extends ErasedActor {
  /** Whether the pass has found a row to purge. A deleted row counts too, since its older versions may remain. */
  readonly foundRows: boolean;
}

export interface ActorRowsOptions {
  readonly store: Pick<LogStore, "lookUp" | "newest">;
  readonly log: Pick<Log, "reader">;
  readonly inbox?: Pick<InboxStore, "erase"> | undefined;
}

/** Reads, edits and erases the rows of one actor for one call of an operator. */
export class ActorRows {
  /**
   * The keys of the state's row, the plain alarm's row and the named alarms' row. The last two are included even if the
   * actor's handler declares no alarms, since an earlier version of the handler may have set some.
   */
  readonly #rowKeys: readonly string[];

  constructor(
    private readonly options: ActorRowsOptions,
    readonly key: string,
    private readonly operation: Operation,
  ) {
    this.#rowKeys = [key, ...ALARM_ROOTS.map((root) => root + key)];
  }

  /**
   * The newest versions of the state, the alarm and the named alarms, also if they are tombstones. A change needs
   * no state's value, and so leaves a large one in the database.
   */
  readEntries({ omitsLargeState = false } = {}): Promise<(LogEntry | undefined)[]> {
    const { reader } = this.options.log;
    const read = async (row: string) => {
      const valueLimit = { [OMITS_LARGE_VALUE]: omitsLargeState && row === this.key };
      return (await reader.get(row, { limit: 1, ...valueLimit, ...this.operation.limits() }))[0];
    };
    return Promise.all(this.#rowKeys.map(read));
  }

  /** The recorded result of a call with an id; null if there is none. */
  async readCall(row: string): Promise<string | null> {
    const [entry] = await this.options.log.reader.get(row, this.operation.limits());
    return entry?.value ?? null;
  }

  /** Stores the edit that `decide` gives for the newest rows. Throws `conflict` if other writers keep replacing them. */
  async edit<Result>(
    writer: ActorWriter,
    decide: (rows: KeyRows) => Edit<Result>,
  ): Promise<Result> {
    for (let tries = 0; tries < MAX_EDITS; tries++) {
      const rows = keyRowsOf(await this.readEntries({ omitsLargeState: true }));
      const { change, result } = decide(rows);
      if (change === null) return result;
      this.operation.check();
      if (await writer.commit(rows, change)) return result;
    }
    const problem = `${JSON.stringify(this.key)} keeps being written, and its alarms are unchanged`;
    throw new HedgerowError("conflict", `${problem}: stop the program that puts this key`);
  }

  /**
   * Erases the actor. Deletes the calls that are queued for it in the database first, since one of them could otherwise
   * create the actor again. If a call was deleted, a later error becomes `outcome_unknown`, since the actor is then
   * partly erased.
   */
  async erase(writer: ActorWriter): Promise<Erasure> {
    const calls = (await this.options.inbox?.erase(this.key, this.operation.limits())) ?? 0;
    try {
      const purged = await this.#purgeRows(writer);
      return calls > 0 ? { ...purged, found: true, queuedCalls: calls } : purged;
    } catch (error) {
      if (calls === 0) throw error;
      throw new HedgerowError("outcome_unknown", messageOf(error), { cause: error });
    }
  }

  /**
   * Purges the state and its alarms in one commit, and then the rows of activities and call ids. That commit ends the
   * activities, since it has their marker. An error after it is `outcome_unknown`.
   */
  async #purgeRows(writer: ActorWriter): Promise<Erasure> {
    const [entries, heads] = await Promise.all([
      this.readEntries({ omitsLargeState: true }),
      this.#readHeads(),
    ]);
    const rows = keyRowsOf(entries);
    const activities = markerOf(rows.named?.value)?.count ?? 0;
    const erased = {
      hadState: rows.state.value !== null,
      alarms: alarmsOf(rows).length,
      ...(activities > 0 && { activities }),
    };
    // Purge only if a row exists that is not purged yet. Each purge writes tombstones, which would keep the erased
    // actor's key in the database for another hour.
    let foundRows = heads.some((head) => head !== null && !isPurge(head));
    if (foundRows) await writer.purge(this.#rowKeys);

    let ids = 0;
    try {
      for await (const batch of this.#scannedBatches()) {
        this.operation.check();
        await writer.purge(batch.map(({ key }) => key));
        foundRows = true;
        ids += batch.filter(
          ({ key, leader }) => key.startsWith(CALL_ROWS) && !isTombstone(markOf(leader)),
        ).length;
      }
    } catch (error) {
      if (!foundRows) throw error;
      throw new HedgerowError("outcome_unknown", messageOf(error), { cause: error });
    }
    // The tombstones of an earlier erasure count, since this call may be the retry of that erasure.
    const found = foundRows || heads[0] !== null || (await this.hasCompanionRows());
    return { ...erased, ids, found, foundRows };
  }

  /**
   * Whether the key has a row of alarms, of an activity or of a call id. Tombstones count, so erasing the key twice is not an error.
   */
  async hasCompanionRows(): Promise<boolean> {
    const [, ...alarms] = await this.#readHeads();
    if (alarms.some((head) => head !== null)) return true;
    for await (const rows of this.#scannedPages()) if (rows.length > 0) return true;
    return false;
  }

  /** Like `readEntries`, but also finds the tombstones of purges, which reads hide. */
  async #readHeads(): Promise<readonly (VersionHead | null)[]> {
    const lookup = { keys: this.#rowKeys, ids: [], locks: [] };
    return (await this.options.store.lookUp(lookup, this.operation.limits())).newest;
  }

  /** The rows of `#scannedPages` that are not purged, as many at a time as one commit takes. */
  async *#scannedBatches(): AsyncGenerator<readonly StoredEntry[]> {
    for await (const page of this.#scannedPages()) {
      const rows = page.filter((entry) => !isPurge(entry));
      while (rows.length > 0) yield rows.splice(0, MAX_WRITE_KEYS);
    }
  }

  /**
   * Yields the rows of the key's activities, inputs and call ids, also the deleted ones. The filter is needed, since a
   * scan for `subs/1` also finds the ids of `subs/1/x`, and the activities of `subs/1#x`.
   */
  async *#scannedPages(): AsyncGenerator<readonly StoredEntry[]> {
    const { key, options, operation } = this;
    for (const prefix of [
      ...ACTIVITY_ROOTS.map((root) => `${root}${key}#`),
      `${CALL_ROWS}${key}/`,
    ]) {
      let start: string | null = null;
      do {
        const page = await options.store.newest(prefix, null, start, PAGE_SIZE, operation.limits());
        yield page.entries.filter((entry) => keyOfCompanionRow(entry.key) === key);
        start = page.next;
      } while (start !== null);
    }
  }
}
