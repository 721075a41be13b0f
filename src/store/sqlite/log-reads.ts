import type { TableNames } from "../adapter.ts";
import { checkCount, checkLookup, checkPrefixRead, firstKeyFrom } from "../argument-checks.ts";
import { checkKey } from "../../limits.ts";
import { matchesPrefix, pastReserved } from "../reserved-names.ts";
import {
  type ChangePage,
  type ListedKey,
  type LogStore,
  NO_APPEND_ID,
  type PageSize,
  type SnapshotPage,
  type StoredEntry,
  type VersionHead,
} from "../ports.ts";
import { OMITTED_VALUE, SMALL_VALUE_BYTES } from "../small-values.ts";
import {
  entryBytes,
  fillPage,
  LAST_MICROS,
  pageOf,
  readRange,
  takeUntilBytes,
  valueBytes,
} from "../store-rules.ts";
import type { Connection } from "./connection.ts";
import { endQuery, HAS_VALID_TIME } from "./log-rows.ts";

/** Maximum rows that one call of `changes` scans, and keys that one of `newest` does. A scan blocks the event loop. */
const MAX_SCANNED_ROWS = 10_000;
const MAX_SCANNED_KEYS = 2_000;

/** Selects keys before the end of the prefix `?1`. No UTF-8 has the byte 0xff. */
const BEFORE_PREFIX_END = "key < ?1 || x'ff'";

function endReader(connection: Connection, logTable: string): () => number {
  const findEnd = connection.prepareRead<{ timestamp: number }, []>(endQuery(logTable));
  return () => findEnd.get()?.timestamp ?? 0;
}

/** The operations that read one key, or versions by their ids. */
export function keyReads(
  connection: Connection,
  { lockTable, logTable }: TableNames,
): Pick<LogStore, "time" | "lookUp" | "read" | "readPage" | "readAfter"> {
  const readEnd = endReader(connection, logTable);
  const findToken = connection.prepareRead<{ token: number | null }, [string]>(
    `SELECT token FROM "${lockTable}" WHERE name = ?`,
  );
  const findVersion = connection.prepareRead<StoredEntry, [string, string]>(
    `SELECT key, id, value, leader, iif(${HAS_VALID_TIME}, timestamp, 0) AS timestamp
     FROM "${logTable}" WHERE id = ? AND key = ?`,
  );
  // The index on the key has the timestamps (the row ids) in order, so each query reads only its results.
  const findNewest = connection.prepareRead<VersionHead, [string]>(
    `SELECT key, id, leader, timestamp FROM "${logTable}" WHERE key = +? AND ${HAS_VALID_TIME}
     ORDER BY timestamp DESC LIMIT 1`,
  );
  const columns = `SELECT key, id, value, leader, timestamp FROM "${logTable}"`;
  const versionsBefore = connection.prepareRead<StoredEntry, [string, number, number]>(
    `${columns} WHERE key = +? AND timestamp >= 1 AND timestamp < ? ORDER BY timestamp DESC LIMIT +?`,
  );
  const smallNewest = connection.prepareRead<VersionHead & { value: string | null }, [string]>(
    `SELECT key, id, iif(length(CAST(value AS BLOB)) <= ${SMALL_VALUE_BYTES}, value, NULL) AS value, leader, timestamp
     FROM "${logTable}" WHERE key = +? AND ${HAS_VALID_TIME} ORDER BY timestamp DESC LIMIT 1`,
  );
  // Only one lower bound: with two, SQLite would seek by either, and then scan the key's history.
  const versionsAfter = connection.prepareRead<StoredEntry, [string, number, number]>(
    `${columns} WHERE key = +? AND timestamp > ? AND timestamp <= ${LAST_MICROS}
     ORDER BY timestamp LIMIT +?`,
  );
  // All users of the file share the machine's clock.
  const time = () => Math.max(connection.runtime.clock.wallMicros(), readEnd());

  return {
    time: (options = {}) => connection.read("time", options, time),

    async lookUp(lookup, options = {}) {
      checkLookup(lookup);
      return connection.readSnapshot("look up", options, () => ({
        newest: lookup.keys.map((key) => findNewest.get(key)),
        versions: lookup.ids.map(({ key, id }) => findVersion.get(id, key)),
        tokens: lookup.locks.map((name) => findToken.get(name)?.token ?? null),
        time: time(),
      }));
    },

    async read(key, limit, options = {}) {
      checkKey(key);
      if (options.omitsLargeValue) {
        const row = await connection.read("read", options, () => smallNewest.get(key));
        return row === null ? [] : [{ ...row, value: row.value ?? OMITTED_VALUE }];
      }
      const { oldestFirst, count } = readRange(limit);
      const limited = Math.min(count, Number.MAX_SAFE_INTEGER);
      return connection.read("read", options, () =>
        oldestFirst
          ? versionsAfter.all(key, 0, limited)
          : versionsBefore.all(key, LAST_MICROS + 1, limited),
      );
    },

    async readPage(key, before, size, options = {}) {
      checkKey(key);
      checkCount(size.count);
      const end = Math.min(before?.timestamp ?? Infinity, LAST_MICROS + 1);
      // Reads versions on demand, since they may be large.
      return connection.read("read a page", options, () =>
        pageOf(versionsBefore.iterate(key, end, size.count + 1), size),
      );
    },

    async readAfter(key, after, limit, options = {}) {
      checkKey(key);
      checkCount(limit);
      const start = after?.timestamp ?? 0; // timestamps are unique
      return connection.read("read on", options, () =>
        takeUntilBytes(versionsAfter.iterate(key, start, limit), valueBytes, options.untilBytes),
      );
    },
  };
}

/** The operations that read in the table's order, which is that of the row ids. */
export function changeReads(
  connection: Connection,
  logTable: string,
): Pick<LogStore, "end" | "changes"> {
  const readEnd = endReader(connection, logTable);
  const findScanEnd = connection.prepareRead<{ timestamp: number }, [number]>(
    `SELECT timestamp FROM "${logTable}" NOT INDEXED WHERE timestamp > ?
     ORDER BY timestamp LIMIT 1 OFFSET ${MAX_SCANNED_ROWS - 1}`,
  );
  const scan = connection.prepareRead<StoredEntry, [string, number, number]>(
    `SELECT key, id, value, leader, timestamp FROM "${logTable}" NOT INDEXED
     WHERE key >= ?1 AND ${BEFORE_PREFIX_END} AND timestamp > ?2 AND timestamp <= ?3
     ORDER BY timestamp`,
  );

  function readChanges(prefix: string, after: number, size: PageSize): ChangePage {
    const end = readEnd();
    if (after >= end) return { entries: [], position: end, more: false };
    const scanEnd = Math.min(findScanEnd.get(after)?.timestamp ?? end, end);
    const rows = scan.iterate(prefix, after, scanEnd);
    const matching = Iterator.from(rows).filter(({ key }) => matchesPrefix(key, prefix));
    const { entries, more } = pageOf(matching, size);
    const position = more ? (entries.at(-1) as StoredEntry).timestamp : scanEnd;
    return { entries, position, more: position < end };
  }

  return {
    end: (options = {}) => connection.read("read the end", options, readEnd),

    async changes(prefix, after, size, options = {}) {
      checkPrefixRead(prefix, after, size);
      return connection.readSnapshot("read changes", options, () =>
        readChanges(prefix, after, size),
      );
    },
  };
}

/** A key with its version in a snapshot, or without one. */
type SnapshotRow = StoredEntry | { readonly key: string; readonly timestamp: null };

/** The operations that read in the order of the keys. */
export function keyListReads(
  connection: Connection,
  logTable: string,
): Pick<LogStore, "keys" | "newest"> {
  const readEnd = endReader(connection, logTable);
  // Jumps from key to key in the index. SELECT DISTINCT would read all versions of each key.
  const first = (which: string) =>
    `(SELECT min(key) FROM "${logTable}" WHERE key ${which} AND ${BEFORE_PREFIX_END})`;
  /** At most `?3` keys from `?2` on, up to the end of the prefix `?1`. */
  const listed = `WITH RECURSIVE listed (name) AS (
    SELECT ${first(">= max(?1, ?2)")} UNION ALL
    SELECT ${first("> name")} FROM listed WHERE name IS NOT NULL LIMIT +?3)`;
  const edge = (of: "min" | "max", condition = "TRUE") =>
    `(SELECT ${of}(timestamp) FROM "${logTable}" WHERE key = name AND ${condition})`;
  const listKeys = connection.prepareRead<Required<ListedKey>, [string, string, number]>(
    `${listed} SELECT key, ${edge("min")} AS oldest, timestamp AS newest, leader
     FROM listed CROSS JOIN "${logTable}" ON timestamp = ${edge("max")}`,
  );
  const laterNoAppendRow = `(SELECT timestamp FROM "${logTable}" WHERE id = '${NO_APPEND_ID}'
    AND key = name AND +timestamp > ?4 AND +timestamp <= ${LAST_MICROS})`;
  const listVersions = connection.prepareRead<SnapshotRow, [string, string, number, number]>(
    `${listed} SELECT name AS key, id, value, leader, timestamp FROM listed LEFT JOIN "${logTable}"
     ON timestamp = coalesce(${laterNoAppendRow}, ${edge("max", "timestamp BETWEEN 1 AND ?4")})
     WHERE name IS NOT NULL`,
  );

  /** Yields at least `count` keys, if there are that many. Jumps over each range of Hedgerow's own keys. */
  function* snapshotRows(prefix: string, at: number, start: string, count: number) {
    for (let from: string | null = start; from !== null;) {
      const rows = listVersions.iterate(prefix, from, count, Math.min(at, LAST_MICROS));
      from = null;
      for (const row of rows) {
        if (!matchesPrefix(row.key, prefix)) {
          from = pastReserved(row.key);
          break;
        }
        yield row;
      }
    }
  }

  function readNewest(prefix: string, at: number, from: string, size: PageSize): SnapshotPage {
    const count = Math.min(size.count, MAX_SCANNED_KEYS);
    const { taken, more } = fillPage(
      snapshotRows(prefix, at, from, count + 1),
      (row) => (row.timestamp === null ? 0 : entryBytes(row)),
      { ...size, count },
    );
    const entries = taken.filter((row) => row.timestamp !== null);
    return { entries, next: more ? (taken.at(-1) as SnapshotRow).key : null, at };
  }

  return {
    async keys(start, limit, options = {}) {
      const from = firstKeyFrom(start);
      checkCount(limit);
      return connection.read("list keys", options, () => listKeys.all("", from, limit));
    },

    async newest(prefix, at, start, size, options = {}) {
      checkPrefixRead(prefix, at ?? 0, size);
      const from = firstKeyFrom(start);
      return connection.readSnapshot("read a snapshot", options, () =>
        readNewest(prefix, at ?? readEnd(), from, size),
      );
    },
  };
}
