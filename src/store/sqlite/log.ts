import { UNPORTED_LOG } from "../unported-log.ts";
import type { TableNames } from "../adapter.ts";
import { fenced } from "../calls.ts";
import {
  checkAppend,
  checkCount,
  checkKey,
  checkTrim,
  checkVersionId,
  firstKeyFrom,
} from "../limits.ts";
import {
  type AppendOutcome,
  type Fence,
  type KeyHistory,
  type LogStore,
  NO_APPEND_ID,
  type NewEntry,
  type StoredEntry,
} from "../ports.ts";
import {
  isAlreadyStored,
  isConditional,
  LAST_MICROS,
  pageOf,
  readRange,
  refusal,
  repeated,
  rising,
} from "../store-rules.ts";
import type { Connection } from "./connection.ts";
import { META_TABLE } from "./schema.ts";

/** Selects valid versions. No store writes other timestamps, and no version could follow a later one. */
const AT_A_TIME = `timestamp BETWEEN 1 AND ${LAST_MICROS}`;

export type LogRows = ReturnType<typeof logRows>;

/** Writes rows of the log table, and checks fences, within the caller's transaction. */
export function logRows(connection: Connection, { lockTable, logTable }: TableNames) {
  const findToken = connection.prepare<{ token: number | null }, [string]>(
    `SELECT token FROM "${lockTable}" WHERE name = ?`,
  );
  const findNewestId = connection.prepare<{ id: string }, [string]>(
    `SELECT id FROM "${logTable}" WHERE key = ? AND ${AT_A_TIME} ORDER BY timestamp DESC LIMIT 1`,
  );
  const findLast = connection.prepare<{ timestamp: number | null }, []>(
    `SELECT max(timestamp) AS timestamp FROM "${logTable}" WHERE ${AT_A_TIME}`,
  );
  // Only a `-` row is replaced. Its successor moves to the end of the table.
  const insert = connection.prepare<unknown, [number, string, string, string, string]>(
    `INSERT INTO "${logTable}" (timestamp, key, id, value, leader) VALUES (?, ?, ?, ?, ?)
     ON CONFLICT (id, key) DO UPDATE SET timestamp = excluded.timestamp, value = excluded.value,
       leader = excluded.leader WHERE excluded.id = '${NO_APPEND_ID}'`,
  );
  const remove = connection.prepare<unknown, [string, string]>(
    `DELETE FROM "${logTable}" WHERE id = ? AND key = ?`,
  );
  // The newest timestamp before the last deletion. The row that had it may be deleted.
  const findDeleted = connection.prepare<{ value: number }, []>(
    `SELECT value FROM ${META_TABLE} WHERE name = 'last_timestamp'`,
  );
  const raiseDeleted = connection.prepare<unknown, [number]>(
    `INSERT INTO ${META_TABLE} (name, value) VALUES ('last_timestamp', ?)
     ON CONFLICT (name) DO UPDATE SET value = max(value, excluded.value)`,
  );

  const newestTimestamp = () => findLast.get()?.timestamp ?? 0;
  /** The lock's token; null if the lock has no row, or the row has no token. */
  const token = (lockRow: string) => findToken.get(lockRow)?.token ?? null;

  return {
    token,
    newestId: (key: string) => findNewestId.get(key)?.id ?? "",

    /** Throws `fenced` unless the lock has the fence's token. */
    checkFence(fence: Fence | null): void {
      if (fence !== null && token(fence.name) !== fence.token) throw fenced(fence.name);
    },

    /** The wall clock in microseconds, or the last timestamp plus one if that is greater. */
    nextTimestamp(): number {
      const last = Math.max(newestTimestamp(), findDeleted.get()?.value ?? 0);
      return rising(connection.runtime.clock.wallMicros(), last);
    },

    /** Inserts the row. Returns false if its key and id exist. */
    put(timestamp: number, { key, id, value, leader }: NewEntry): boolean {
      return insert.run(timestamp, key, id, value, leader).changes === 1;
    },

    delete(key: string, id: string): void {
      const newest = newestTimestamp();
      if (remove.run(id, key).changes > 0) raiseDeleted.run(newest);
    },
  };
}

export function sqliteLog(connection: Connection, rows: LogRows, logTable: string): LogStore {
  const find = connection.prepare<{ timestamp: number; value: string }, [string, string]>(
    `SELECT timestamp, value FROM "${logTable}" WHERE id = ? AND key = ?`,
  );
  // The index on the key has the timestamps (the row ids) in order, so each query reads only its results.
  const columns = `SELECT key, id, value, leader, timestamp FROM "${logTable}"`;
  const versionsBefore = connection.prepare<StoredEntry, [string, number, number]>(
    `${columns} WHERE key = ? AND timestamp >= 1 AND timestamp < ? ORDER BY timestamp DESC LIMIT ?`,
  );
  // Only one lower bound: with two, SQLite would seek by either, and then scan the key's history.
  const versionsAfter = connection.prepare<StoredEntry, [string, number, number]>(
    `${columns} WHERE key = ? AND timestamp > ? AND timestamp <= ${LAST_MICROS}
     ORDER BY timestamp LIMIT ?`,
  );
  // Jumps from key to key in the index. SELECT DISTINCT would read all versions of each key.
  const first = (which: string) => `(SELECT min(key) FROM "${logTable}" WHERE key ${which})`;
  const edge = (of: "min" | "max") =>
    `(SELECT ${of}(timestamp) FROM "${logTable}" WHERE key = listed.key)`;
  const listKeys = connection.prepare<KeyHistory, [string, number]>(
    `WITH RECURSIVE listed (key) AS (
       SELECT ${first(">= ?1")} UNION ALL
       SELECT ${first("> listed.key")} FROM listed WHERE listed.key IS NOT NULL LIMIT ?2)
     SELECT key, ${edge("min")} AS oldest, ${edge("max")} AS newest FROM listed
     WHERE key IS NOT NULL`,
  );

  // Keeps the newest `keep` versions and the `-` row, so the newest row of the table stays too.
  const findKept = connection.prepare<{ timestamp: number }, [string, number]>(
    `SELECT timestamp FROM "${logTable}" WHERE key = ? AND ${AT_A_TIME}
     ORDER BY timestamp DESC LIMIT 1 OFFSET ?`,
  );
  const removeBefore = connection.prepare<unknown, [string, number, number]>(
    `DELETE FROM "${logTable}" WHERE timestamp IN (SELECT timestamp FROM "${logTable}"
       WHERE key = ? AND timestamp < ? AND id <> '${NO_APPEND_ID}' ORDER BY timestamp LIMIT ?)`,
  );

  /** The outcome of an entry that is stored already; null if it is not. */
  function there(entry: NewEntry): AppendOutcome | null {
    const stored = find.get(entry.id, entry.key);
    return stored !== null && isAlreadyStored(entry, stored) ? repeated(entry, stored, rows) : null;
  }

  function appendOne(timestamp: number, entry: NewEntry): AppendOutcome {
    const refused = isConditional(entry) ? (there(entry) ?? refusal(entry, rows)) : null;
    if (refused !== null) return refused;
    if (rows.put(timestamp, entry)) return { kind: "written", timestamp };
    return there(entry) as AppendOutcome;
  }

  return {
    ...UNPORTED_LOG,
    /** The machine's clock, which all users of the file share. */
    async time(options = {}) {
      return connection.read("time", options, () => connection.runtime.clock.wallMicros());
    },

    async append(entries, fence, options = {}) {
      checkAppend(entries, fence);
      return connection.write("append", options, () => {
        rows.checkFence(fence);
        let timestamp = rows.nextTimestamp();
        return entries.map((entry) => {
          const outcome = appendOne(timestamp, entry);
          if (outcome.kind === "written" && outcome.timestamp === timestamp) timestamp++;
          return outcome;
        });
      });
    },

    async read(key, limit, options = {}) {
      checkKey(key);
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
      return connection.read("read on", options, () => versionsAfter.all(key, start, limit));
    },

    async locate(key, id, options = {}) {
      checkKey(key);
      checkVersionId(id);
      const stored = await connection.read("find a version", options, () => find.get(id, key));
      return stored?.timestamp ?? null;
    },

    async keys(start, limit, options = {}) {
      const from = firstKeyFrom(start);
      checkCount(limit);
      return connection.read("list keys", options, () => listKeys.all(from, limit));
    },

    async trim(keys, keep, limit, fence, options = {}) {
      checkTrim(keys, keep, limit, fence);
      return connection.write("trim", options, () => {
        rows.checkFence(fence);
        let left = limit;
        for (const { key, before } of keys) {
          if (left === 0) break;
          const kept = findKept.get(key, keep - 1)?.timestamp ?? 0;
          left -= removeBefore.run(key, Math.min(kept, before), left).changes;
        }
        return limit - left;
      });
    },
  };
}
