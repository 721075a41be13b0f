import { UNPORTED_LOG } from "../unported-log.ts";
import { HedgerowError } from "../../errors.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import type { TableNames } from "../adapter.ts";
import { timeLeft } from "../calls.ts";
import {
  checkAppend,
  checkCount,
  checkKey,
  checkTrim,
  checkVersionId,
  firstKeyFrom,
} from "../limits.ts";
import {
  type LogCursor,
  type LogStore,
  NO_APPEND_ID,
  type NewEntry,
  type StoredEntry,
} from "../ports.ts";
import {
  ENTRY_OVERHEAD_BYTES,
  fillPage,
  isConditional,
  type ReadRange,
  readRange,
} from "../store-rules.ts";
import type { Connection } from "./connection.ts";
import { appendEntries, checkFence, insertions } from "./log-writes.ts";
import { deleteRows, microsOf, type Statement, statement } from "./values.ts";

/** All queries ignore rows without a timestamp. */
export function spannerLog(connection: Connection, tables: TableNames): LogStore {
  const { lockTable, logTable } = tables;
  const { clock } = connection.runtime;
  const table = `\`${logTable}\``;

  /** Query for versions of a key, from a position on (null: the first). Ignores fractions of microseconds. */
  function versions(
    columns: string,
    key: string,
    { oldestFirst, count }: ReadRange,
    from: LogCursor | null,
  ): Statement {
    const [after, order] = oldestFirst
      ? ["timestamp >= @at AND (timestamp >= @next OR id > @id)", "timestamp, id"]
      : ["timestamp < @next AND (timestamp < @at OR id < @id)", "timestamp DESC, id DESC"];
    const isBounded = count < Number.MAX_SAFE_INTEGER;
    const sql = `SELECT ${columns} FROM ${table}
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
    what: string,
    options: CallOptions,
    key: string,
    range: ReadRange,
    from: LogCursor | null,
  ): Promise<StoredEntry[]> {
    const query = versions("id, value, leader, timestamp", key, range, from);
    // Values of other programs may be so large that two exceed a plain response.
    const size = range.count === 1 ? "small" : "large";
    const rows = await connection.query(what, options, query, size);
    return rows.map(([id, value, leader, timestamp]) => ({
      key,
      id: id ?? "",
      value: value ?? "",
      leader: leader ?? "",
      timestamp: microsOf(timestamp) as number,
    }));
  }

  return {
    ...UNPORTED_LOG,
    time: (options = {}) => connection.time(options),

    async append(entries, fence, options = {}) {
      checkAppend(entries, fence);
      const rest = timeLeft(clock, options);
      const append = (suspected: readonly NewEntry[], call: CallOptions) =>
        connection.readWrite("append", call, (transaction) =>
          appendEntries(transaction, tables, entries, fence, suspected),
        );
      try {
        if (fence !== null || entries.some(isConditional)) return await append([], options);
        if (entries.length === 0) return [];
        const timestamp = await connection.write("append", options, insertions(logTable, entries));
        return entries.map(() => ({ kind: "written", timestamp }));
      } catch (error) {
        if (!HedgerowError.is(error, "conflict")) throw error;
        // One of the entries exists, so none was written. Now inserts only the missing ones.
        return append(entries, rest());
      }
    },

    async read(key, limit, options = {}) {
      checkKey(key);
      return readVersions("read", options, key, readRange(limit), null);
    },

    /** Reads the sizes first, since values are large and a statement cannot limit their sum. */
    async readPage(key, before, size, options = {}) {
      checkKey(key);
      checkCount(size.count);
      const rest = timeLeft(clock, options);
      const texts = ["id", "value", "leader"].map((column) => `IFNULL(BYTE_LENGTH(${column}), 0)`);
      const range = { oldestFirst: false, count: size.count + 1 };
      const query = versions(`${texts.join(" + ")}, id`, key, range, before);
      const sizes = await connection.query("read a page", options, query);
      const around = Buffer.byteLength(key) + ENTRY_OVERHEAD_BYTES;
      const { taken, more } = fillPage(sizes, ([bytes]) => Number(bytes) + around, size);
      const last = taken.at(-1);
      if (last === undefined) return { entries: [], more };
      const found = { oldestFirst: false, count: taken.length };
      const entries = await readVersions("read a page", rest(), key, found, before);
      // A version written between the queries pushes the last one to the next page.
      const isWhole = entries.at(-1)?.id === last[1];
      return { entries, more: more || !isWhole };
    },

    async readAfter(key, after, limit, options = {}) {
      checkKey(key);
      checkCount(limit);
      return readVersions("read on", options, key, { oldestFirst: true, count: limit }, after);
    },

    async locate(key, id, options = {}) {
      checkKey(key);
      checkVersionId(id);
      const sql = `SELECT timestamp FROM ${table} WHERE key = @key AND id = @id`;
      const [row] = await connection.query("find a version", options, statement(sql, { key, id }));
      return microsOf(row?.[0]);
    },

    async keys(start, limit, options = {}) {
      const from = firstKeyFrom(start);
      checkCount(limit);
      const sql = `SELECT key, MIN(timestamp), MAX(timestamp) FROM ${table}
        WHERE key >= @from AND timestamp IS NOT NULL GROUP BY key ORDER BY key LIMIT @limit`;
      const rows = await connection.query("list keys", options, statement(sql, { from, limit }));
      return rows.map(([key, oldest, newest]) => ({
        key: key ?? "",
        oldest: microsOf(oldest) as number,
        newest: microsOf(newest) as number,
      }));
    },

    /** Searches for old versions outside the transaction, so it locks no keys. Old versions stay old. */
    async trim(keys, keep, limit, fence, options = {}) {
      checkTrim(keys, keep, limit, fence);
      const rest = timeLeft(clock, options);
      const query = statement(
        `SELECT old.key, old.id FROM (
            SELECT k, before, ARRAY(SELECT timestamp FROM ${table}
              WHERE key = k AND timestamp IS NOT NULL
              ORDER BY timestamp DESC LIMIT 1 OFFSET @newer)[SAFE_OFFSET(0)] AS bound
            FROM UNNEST(@keys) AS k WITH OFFSET i JOIN UNNEST(@befores) AS before WITH OFFSET j ON i = j
          ) AS kept JOIN ${table} AS old ON old.key = kept.k
          WHERE old.timestamp < kept.bound AND old.timestamp < kept.before AND old.id != @replaced
          ORDER BY old.key, old.timestamp, old.id LIMIT @limit`,
        {
          keys: keys.map(({ key }) => key),
          befores: { micros: keys.map(({ before }) => before) },
          newer: keep - 1,
          replaced: NO_APPEND_ID,
          limit,
        },
      );
      const old = await connection.query<readonly string[]>("trim", options, query, "large");
      if (fence === null) {
        if (old.length > 0) await connection.write("trim", rest(), [deleteRows(logTable, old)]);
        return old.length;
      }
      return connection.readWrite("trim", rest(), async (transaction) => {
        await checkFence(transaction, lockTable, fence);
        if (old.length > 0) transaction.write(deleteRows(logTable, old));
        return old.length;
      });
    },
  };
}
