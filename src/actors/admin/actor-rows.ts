// An actor is stored in several rows: its state, its plain alarm, its named alarms, and one row for each call id, which
// has that call's result for a retry.
import type { LogEntry } from "../../api/keys.ts";
import type { ErasedActor } from "../../api/actors.ts";
import { HedgerowError, messageOf } from "../../errors.ts";
import type { Log } from "../../keys/log.ts";
import { isTombstone, markOf } from "../../keys/marks.ts";
import { isPurge } from "../../keys/read/hidden-versions.ts";
import { OMITS_LARGE_VALUE, PAGE_SIZE } from "../../keys/read/page.ts";
import { ALARM_ROOTS, CALL_ROWS, keyOfCompanionRow } from "../../keys/read/prefix-rules.ts";
import { MAX_WRITE_KEYS } from "../../keys/write.ts";
import type { Operation } from "../../runtime/operation.ts";
import type { InboxStore } from "../../store/inbox-ports.ts";
import type { LogStore, StoredEntry, VersionHead } from "../../store/ports.ts";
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
   * Purges the state and its alarms in one commit, and then the rows of the call ids. An error after that commit is
   * `outcome_unknown`.
   */
  async #purgeRows(writer: ActorWriter): Promise<Erasure> {
    const [entries, heads] = await Promise.all([
      this.readEntries({ omitsLargeState: true }),
      this.#readHeads(),
    ]);
    const rows = keyRowsOf(entries);
    const erased = { hadState: rows.state.value !== null, alarms: alarmsOf(rows).length };
    // Purge only if a row exists that is not purged yet. Each purge writes tombstones, which would keep the erased
    // actor's key in the database for another hour.
    let foundRows = heads.some((head) => head !== null && !isPurge(head));
    if (foundRows) await writer.purge(this.#rowKeys);

    let ids = 0;
    try {
      for await (const batch of this.#idBatches()) {
        this.operation.check();
        await writer.purge(batch.map(({ key }) => key));
        foundRows = true;
        ids += batch.filter(({ leader }) => !isTombstone(markOf(leader))).length;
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
   * Whether the key has a row of alarms or of a call id. Tombstones count, so erasing the key twice is not an error.
   */
  async hasCompanionRows(): Promise<boolean> {
    const [, ...alarms] = await this.#readHeads();
    if (alarms.some((head) => head !== null)) return true;
    for await (const ids of this.#idPages()) if (ids.length > 0) return true;
    return false;
  }

  /** Like `readEntries`, but also finds the tombstones of purges, which reads hide. */
  async #readHeads(): Promise<readonly (VersionHead | null)[]> {
    const lookup = { keys: this.#rowKeys, ids: [], locks: [] };
    return (await this.options.store.lookUp(lookup, this.operation.limits())).newest;
  }

  /** The rows of the key's call ids that are not purged, as many at a time as one commit takes. */
  async *#idBatches(): AsyncGenerator<readonly StoredEntry[]> {
    for await (const page of this.#idPages()) {
      const ids = page.filter((entry) => !isPurge(entry));
      for (let i = 0; i < ids.length; i += MAX_WRITE_KEYS) yield ids.slice(i, i + MAX_WRITE_KEYS);
    }
  }

  /**
   * Yields the rows of the key's call ids. The filter is needed, since a scan for `subs/1` also finds those of
   * `subs/1/x`.
   */
  async *#idPages(): AsyncGenerator<readonly StoredEntry[]> {
    const prefix = `${CALL_ROWS}${this.key}/`;
    let start: string | null = null;
    do {
      const page = await this.options.store.newest(
        prefix,
        null,
        start,
        PAGE_SIZE,
        this.operation.limits(),
      );
      yield page.entries.filter((entry) => keyOfCompanionRow(entry.key) === this.key);
      start = page.next;
    } while (start !== null);
  }
}
