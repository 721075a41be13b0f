import type { CallOptions } from "../../runtime/runtime.ts";
import type { TableNames } from "../adapter.ts";
import { timeLeft } from "../calls.ts";
import {
  checkCommit,
  checkCount,
  checkLookup,
  checkPrefixRead,
  checkTrim,
  firstKeyFrom,
} from "../argument-checks.ts";
import { checkKey, SPANNER_LIMITS } from "../../limits.ts";
import type { LogAbilities, LogCursor, LogStore, ScanOptions, StoredEntry } from "../ports.ts";
import { OMITTED_VALUE, SMALL_VALUE_BYTES } from "../small-values.ts";
import { fillPage, type ReadRange, readRange, takeUntilBytes } from "../store-rules.ts";
import type { Connection } from "./connection.ts";
import { checkFence, commitRows } from "./log-writes.ts";
import { ENTRY_COLUMNS, entryOf, NEWEST_ID, ENTRY_BYTES } from "./log-row.ts";
import { lookUp } from "./look-up.ts";
import { readChanges, readNewest } from "./prefix-reads.ts";
import { readTableSize } from "./table-size.ts";
import { TimeIndex } from "./time-index.ts";
import type { SnapshotReader } from "./transaction.ts";
import { deleteVersions, type OldVersion, oldVersions } from "./trim.ts";
import { microsOf, type Statement, statement } from "./values.ts";

/** The rows of a commit share its timestamp, so their ids decide their order. */
const ABILITIES: LogAbilities = {
  versionsPerKey: "rising-ids",
  scansForChanges: true,
};
/** Default timeout of a background read, in milliseconds. A scan that times out begins again, and may never end. */
const BACKGROUND_TIMEOUT_MS = 600_000;

const VALUE_COLUMN = ENTRY_COLUMNS.indexOf("value");

/** The columns of an entry, with NULL for a value of more than `maxBytes`. */
function columnsUpTo(maxBytes: number): string {
  const small = `IF(BYTE_LENGTH(value) > ${maxBytes}, NULL, IFNULL(value, ''))`;
  return ENTRY_COLUMNS.map((column) => (column === "value" ? small : column)).join(", ");
}

/** All queries ignore rows without a timestamp. */
export function spannerLog(connection: Connection, tables: TableNames): LogStore {
  const { lockTable, logTable } = tables;
  const { clock } = connection.runtime;
  const table = `\`${logTable}\``;
  const index = new TimeIndex(logTable, clock);

  /** Runs reads of versions by time. `byTime`: the table's name for them. */
  function readByTime<T>(
    what: string,
    options: CallOptions,
    work: (snapshot: SnapshotReader, byTime: string) => Promise<T>,
  ): Promise<T> {
    const rest = timeLeft(clock, options);
    return index.use((byTime) =>
      connection.readOnly(what, rest(), (snapshot) => work(snapshot, byTime)),
    );
  }

  /** Query for versions of a key, from a position on (null: the first). Ignores fractions of microseconds. */
  function versions(
    byTime: string,
    columns: string,
    key: string,
    { oldestFirst, count }: ReadRange,
    from: LogCursor | null,
  ): Statement {
    const [after, order] = oldestFirst
      ? ["timestamp >= @at AND (timestamp >= @next OR id > @id)", "timestamp, id"]
      : ["timestamp < @next AND (timestamp < @at OR id < @id)", "timestamp DESC, id DESC"];
    const isBounded = count < Number.MAX_SAFE_INTEGER;
    const sql = `SELECT ${columns} FROM ${byTime}
      WHERE key = @key AND ${from === null ? "timestamp IS NOT NULL" : after}
      ORDER BY ${order} ${isBounded ? "LIMIT @count" : ""}`;
    return statement(sql, {
      key,
      ...(isBounded && { count }),
      ...(from !== null && {
        id: from.id,
        at: { micros: from.timestamp },
        next: { micros: from.timestamp + 1 },
      }),
    });
  }

  async function readVersions(
    snapshot: SnapshotReader,
    byTime: string,
    key: string,
    range: ReadRange,
    from: LogCursor | null,
  ): Promise<StoredEntry[]> {
    const query = versions(byTime, ENTRY_COLUMNS.join(", "), key, range, from);
    // Values of other programs may be so large that two exceed a plain response.
    const rows = await snapshot.query(query, range.count === 1 ? "small" : "large");
    return rows.map(entryOf);
  }

  async function readSmallNewest(
    snapshot: SnapshotReader,
    byTime: string,
    key: string,
  ): Promise<StoredEntry[]> {
    const rows = await snapshot.query(
      versions(byTime, columnsUpTo(SMALL_VALUE_BYTES), key, readRange(0), null),
      "small",
    );
    return rows.map((row) => ({ ...entryOf(row), value: row[VALUE_COLUMN] ?? OMITTED_VALUE }));
  }

  /** Runs reads that may scan many rows. */
  function scan<T>(
    what: string,
    options: ScanOptions,
    work: (snapshot: SnapshotReader) => Promise<T>,
  ): Promise<T> {
    if (options.isBackground !== true) return connection.readOnly(what, options, work);
    const timeoutMs = options.timeoutMs ?? BACKGROUND_TIMEOUT_MS;
    return connection.readOnly(what, { ...options, timeoutMs }, (snapshot) => {
      snapshot.lowerPriority();
      return work(snapshot);
    });
  }

  function end(options: CallOptions = {}): Promise<number> {
    return connection.readOnly("store", options, async (snapshot) => {
      await snapshot.read(logTable, [["", ""]], ["id"]); // any read gets a timestamp
      return snapshot.readMicros;
    });
  }

  return {
    abilities: async () => ABILITIES,
    time: end,
    size: (options) => readTableSize(connection, logTable, options),
    end,

    async commit(commit, fence, options = {}) {
      checkCommit(commit, fence, ABILITIES, SPANNER_LIMITS);
      return commitRows(connection, tables, index, commit, fence, options);
    },

    async lookUp(lookup, options = {}) {
      checkLookup(lookup, SPANNER_LIMITS);
      return readByTime("look up versions", options, async (snapshot, byTime) => {
        const found = await lookUp(snapshot, tables, byTime, lookup);
        return { ...found, time: snapshot.readMicros };
      });
    },

    async changes(prefix, after, size, options = {}) {
      checkPrefixRead(prefix, after, size);
      return scan("read changes", options, (snapshot) =>
        readChanges(snapshot, logTable, prefix, after, size),
      );
    },

    async newest(prefix, at, start, size, options = {}) {
      checkPrefixRead(prefix, at ?? 0, size);
      const keys = { prefix, from: firstKeyFrom(start, SPANNER_LIMITS) };
      return scan("list", options, (snapshot) => readNewest(snapshot, logTable, keys, at, size));
    },

    async read(key, limit, options = {}) {
      checkKey(key, SPANNER_LIMITS);
      return readByTime("read", options, (snapshot, byTime) =>
        options.omitsLargeValue
          ? readSmallNewest(snapshot, byTime, key)
          : readVersions(snapshot, byTime, key, readRange(limit), null),
      );
    },

    /** Reads the sizes first, since values are large and a statement cannot limit their sum. */
    async readPage(key, before, size, options = {}) {
      checkKey(key, SPANNER_LIMITS);
      checkCount(size.count);
      const newest = (count: number) => ({ oldestFirst: false, count });
      return readByTime("read a page", options, async (snapshot, byTime) => {
        const sizes = await snapshot.query(
          versions(byTime, ENTRY_BYTES, key, newest(size.count + 1), before),
        );
        const { taken, more } = fillPage(sizes, ([bytes]) => Number(bytes), size);
        if (taken.length === 0) return { entries: [], more };
        return {
          entries: await readVersions(snapshot, byTime, key, newest(taken.length), before),
          more,
        };
      });
    },

    async readAfter(key, after, limit, options = {}) {
      checkKey(key, SPANNER_LIMITS);
      checkCount(limit);
      const { untilBytes = Number.MAX_SAFE_INTEGER } = options;
      const oldest = (count: number): ReadRange => ({ oldestFirst: true, count });
      const columns = `${columnsUpTo(Math.floor(untilBytes / limit))}, IFNULL(BYTE_LENGTH(value), 0)`;
      // A statement cannot limit the sum of the values. So large ones need a second query, once their sizes are known.
      return readByTime("read on", options, async (snapshot, byTime) => {
        const rows = await snapshot.query(
          versions(byTime, columns, key, oldest(limit), after),
          "large",
        );
        const taken = takeUntilBytes(rows, (row) => Number(row.at(-1)), untilBytes);
        if (taken.every((row) => row[VALUE_COLUMN] !== null)) return taken.map(entryOf);
        return readVersions(snapshot, byTime, key, oldest(taken.length), after);
      });
    },

    async keys(start, limit, options = {}) {
      const from = firstKeyFrom(start, SPANNER_LIMITS);
      checkCount(limit);
      const sql = `SELECT key, oldest, newest, leader FROM (
          SELECT key, MIN(timestamp) AS oldest, MAX(timestamp) AS newest, ${NEWEST_ID} AS id FROM ${table}
          WHERE key >= @from AND timestamp IS NOT NULL GROUP BY key ORDER BY key LIMIT @limit
        ) LEFT JOIN ${table} USING (key, id) ORDER BY key`;
      const rows = await scan("list keys", options, (snapshot) =>
        snapshot.query(statement(sql, { from, limit })),
      );
      return rows.map(([key, oldest, newest, leader]) => ({
        key: key ?? "",
        oldest: microsOf(oldest) as number,
        newest: microsOf(newest) as number,
        leader: leader ?? "",
      }));
    },

    async trim(keys, keep, limit, fence, options = {}) {
      checkTrim(keys, keep, limit, fence, SPANNER_LIMITS);
      const rest = timeLeft(clock, options);
      // Searches outside the transaction, which then locks no other versions.
      const query = oldVersions(logTable, keys, keep, limit);
      const old = await connection.query<OldVersion>("trim", options, query, "large");
      return connection.readWrite("trim", rest(), async (transaction) => {
        await checkFence(transaction, lockTable, fence);
        await deleteVersions(transaction, logTable, old);
        return old.length;
      });
    },
  };
}
