import { checkChanges } from "../argument-checks.ts";
import { checkName } from "../../limits.ts";
import type { AcquireOutcome, Entry, PermitChange, SemaphoreStore } from "../ports.ts";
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
import type { LogRows } from "./log-rows.ts";

type Row = Omit<Entry, "leader">;

/**
 * Changes are not synced to the disk, except for revocations and permits whose work may run on other machines.
 * After a power failure it does not matter which local processes held a permit.
 */
export function sqliteSemaphores(
  connection: Connection,
  rows: LogRows,
  logTable: string,
): SemaphoreStore {
  const isPermit = `key > '${CALLER_PREFIX}' AND key < '${CALLER_END}'`;
  // A single statement, so both halves see the same state of the file.
  const allRows = connection.prepare<Row, [string]>(
    `SELECT key, id, value, timestamp FROM "${logTable}" WHERE key = ?1
     UNION ALL SELECT key, id, value, timestamp FROM "${logTable}" WHERE id = ?1 AND ${isPermit}
     ORDER BY timestamp`,
  );
  const idsWith = connection.prepare<{ readonly id: string }, [string]>(
    `SELECT DISTINCT id FROM "${logTable}" WHERE ${isPermit} AND instr(value, ?) > 0`,
  );
  const columns = `SELECT key, id, value FROM "${logTable}"`;
  const ownRows = connection.prepare<Row, [string]>(`${columns} WHERE key = +? ORDER BY timestamp`);
  const permitRow = connection.prepare<Row, [string, string]>(
    `${columns} WHERE id = ? AND key = ?`,
  );
  // Uses only the index. The SQLite of macOS 13 has no octet_length.
  const count = connection.prepare<{ readonly permits: number }, [string]>(
    `SELECT count(*) AS permits FROM "${logTable}"
     WHERE id = ? AND ${isPermit} AND length(CAST(key AS BLOB)) <= ${MAX_CALLER_KEY_BYTES}`,
  );

  /** Reads only the rows that the change needs. Their number does not depend on other owners' permits. */
  function changeOne(change: PermitChange): AcquireOutcome[] {
    const own = semaphoreKey(change.semaphore);
    const permits = namedPermits(change).flatMap(({ key, id }) => permitRow.get(id, key) ?? []);
    const stored = [...ownRows.all(own), ...permits];
    const found = decodeRows(change.semaphore, stored, count.get(own)?.permits);
    const { outcomes, remove, insert } = planPermitChange(found, change);
    for (const { key, id } of remove) rows.delete(key, id);
    let timestamp = insert.length === 0 ? 0 : rows.nextTimestamp();
    for (const row of insert) rows.put(timestamp++, row);
    return outcomes;
  }

  return {
    hasOtherWriters: false,

    async read(name, options = {}) {
      checkName(name, "semaphore name");
      return connection.read("read a semaphore", options, () =>
        semaphoreRows(decodeRows(name, allRows.all(semaphoreKey(name)))),
      );
    },

    async namesOf(cluster, options = {}) {
      const text = clusterText(cluster);
      const found = await connection.read("list semaphores", options, () => idsWith.all(text));
      return found.map(({ id }) => semaphoreName(id));
    },

    async change(changes, fence, options = {}) {
      checkChanges(changes, fence);
      const durable = changes.some(
        ({ acquire, revoke = [] }) => revoke.length > 0 || acquire.some(({ detached }) => detached),
      );
      const work = () => {
        rows.checkFence(fence);
        return changes.map(changeOne);
      };
      return connection.write("change permits", options, work, durable);
    },
  };
}
