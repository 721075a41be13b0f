import type { TableNames } from "../adapter.ts";
import { checkChanges } from "../argument-checks.ts";
import { checkName } from "../../limits.ts";
import type { Entry, PermitChange, SemaphoreStore } from "../ports.ts";
import {
  CALLER_END,
  CALLER_PREFIX,
  clusterText,
  decodeRows,
  MAX_CALLER_KEY_BYTES,
  namedPermits,
  planPermitChange,
  semaphoreKey,
  semaphoreName,
  semaphoreRows,
} from "../semaphore-rows.ts";
import type { Connection } from "./connection.ts";
import { checkFence, insertions } from "./log-writes.ts";
import { deleteRows, type Row, type Statement, statement } from "./values.ts";

/** Excludes permits with invalid owners, which no call could release. */
const IS_PERMIT = `key > '${CALLER_PREFIX}' AND key < '${CALLER_END}'
  AND BYTE_LENGTH(key) <= ${MAX_CALLER_KEY_BYTES}`;

export function spannerSemaphores(
  connection: Connection,
  { lockTable, logTable }: TableNames,
): SemaphoreStore {
  const table = `\`${logTable}\``;

  /**
   * Query for the rows that the changes need, each with the key of its semaphore. Their number does not depend on
   * other owners' permits, which are only counted.
   */
  function neededRows(changes: readonly PermitChange[]): Statement {
    const semaphores = changes.map(({ semaphore }) => semaphoreKey(semaphore));
    const permits = changes.flatMap(namedPermits).map(({ key }) => key);
    return statement(
      `SELECT key, id, value, timestamp, key AS semaphore, NULL FROM ${table}
          WHERE key IN UNNEST(@semaphores)
        UNION ALL SELECT key, id, value, timestamp, id, NULL FROM ${table}
          WHERE key IN UNNEST(@permits) AND id IN UNNEST(@semaphores)
        UNION ALL SELECT "", "", "", NULL, id, COUNT(*) FROM ${table}
          WHERE ${IS_PERMIT} AND id IN UNNEST(@semaphores) GROUP BY id
        ORDER BY timestamp, key`,
      { semaphores, permits },
    );
  }

  return {
    hasOtherWriters: true,

    async read(name, options = {}) {
      checkName(name, "semaphore name");
      // The semaphore's own rows, then its permits.
      const columns = `SELECT key, id, value, timestamp FROM ${table}`;
      const query = statement(
        `${columns} WHERE key = @semaphore
          UNION ALL ${columns} WHERE ${IS_PERMIT} AND id = @semaphore
          ORDER BY timestamp, key`,
        { semaphore: semaphoreKey(name) },
      );
      const rows = await connection.querySettled("read a semaphore", options, query, "large");
      return semaphoreRows(decodeRows(name, rows.map(entryOf)));
    },

    async namesOf(cluster, options = {}) {
      const query = statement(
        `SELECT DISTINCT id FROM ${table} WHERE ${IS_PERMIT} AND STRPOS(value, @cluster) > 0`,
        { cluster: clusterText(cluster) },
      );
      const rows = await connection.query("list semaphores", options, query, "large");
      return rows.map(([id]) => semaphoreName(id ?? ""));
    },

    async change(changes, fence, options = {}) {
      checkChanges(changes, fence);
      return connection.readWrite("change permits", options, async (transaction) => {
        await checkFence(transaction, lockTable, fence);
        const found = await transaction.query(neededRows(changes));
        const bySemaphore = Map.groupBy(found, (row) => row[4]);
        const plans = changes.map((change) => {
          const rows = bySemaphore.get(semaphoreKey(change.semaphore)) ?? [];
          const count = Number(rows.find((row) => row[5] !== null)?.[5] ?? 0);
          return planPermitChange(decodeRows(change.semaphore, rows.map(entryOf), count), change);
        });
        const removed = plans.flatMap(({ remove }) => remove).map(({ key, id }) => [key, id]);
        if (removed.length > 0) transaction.write(deleteRows(logTable, removed));
        const inserted = plans.flatMap(({ insert }) => insert);
        transaction.write(...insertions(logTable, inserted));
        return plans.map(({ outcomes }) => outcomes);
      });
    },
  };
}

function entryOf([key, id, value]: Row): Omit<Entry, "leader"> {
  return { key: key ?? "", id: id ?? "", value: value ?? "" };
}
