import type { TableNames } from "../adapter.ts";
import { checkCommit, checkTrim } from "../argument-checks.ts";
import {
  type Commit,
  type CommitOutcome,
  type ExpectedVersion,
  type LogAbilities,
  type LogCursor,
  type LogStore,
  NO_APPEND_ID,
  type Trim,
} from "../ports.ts";
import { rising } from "../store-rules.ts";
import type { Connection } from "./connection.ts";
import { changeReads, keyListReads, keyReads } from "./log-reads.ts";
import { HAS_VALID_TIME, type LogRows } from "./log-rows.ts";

const ABILITIES: LogAbilities = {
  versionsPerKey: "any",
  backgroundRowsPerCommit: 192,
};
const REFUSED: CommitOutcome = { kind: "refused" };

export function sqliteLog(connection: Connection, rows: LogRows, tables: TableNames): LogStore {
  const { logTable } = tables;
  const findNthNewest = connection.prepare<LogCursor, [string, number]>(
    `SELECT id, timestamp FROM "${logTable}" WHERE key = +? AND ${HAS_VALID_TIME}
     ORDER BY timestamp DESC LIMIT 1 OFFSET ?`,
  );
  const removeBefore = connection.prepare<unknown, [string, number, string | null, number]>(
    `DELETE FROM "${logTable}" WHERE timestamp IN (SELECT timestamp FROM "${logTable}"
       WHERE key = +? AND timestamp < ? AND id IS NOT ? ORDER BY timestamp LIMIT +?)`,
  );
  // The size of one table would need a scan, and the file's other tables stay small.
  const countBytes = connection.prepareRead<{ readonly bytes: number }, []>(
    `SELECT (page_count - freelist_count) * page_size AS bytes
     FROM pragma_page_count, pragma_freelist_count, pragma_page_size`,
  );

  function isNewest({ key, id, timestamp }: ExpectedVersion): boolean {
    const newest = findNthNewest.get(key, 0);
    if (newest === null) return id === "";
    return newest.id === id && (timestamp === undefined || timestamp === newest.timestamp);
  }

  function applyCommit(commit: Commit): CommitOutcome {
    const end = rows.end();
    const time = Math.max(connection.runtime.clock.wallMicros(), end);
    const holds =
      time <= commit.validUntil &&
      commit.fences.every(({ name, token }) => rows.token(name) === token) &&
      commit.expected.every(isNewest);
    if (!holds) return REFUSED;
    const first = rising(time, end);
    if (!commit.rows.every((row, n) => rows.put(first + n, row))) {
      connection.rollBack();
      return REFUSED;
    }
    const timestamps = commit.rows.map((_, n) => first + n);
    return { kind: "committed", timestamps, time: timestamps.at(-1) ?? time };
  }

  /** Returns the number of deleted versions. */
  function trimKey({ key, before }: Trim, keep: number, limit: number): number {
    if (keep === 0) return removeBefore.run(key, before, null, limit).changes;
    const oldestKept = findNthNewest.get(key, keep - 1)?.timestamp ?? 0;
    return removeBefore.run(key, Math.min(oldestKept, before), NO_APPEND_ID, limit).changes;
  }

  return {
    ...keyReads(connection, tables),
    ...keyListReads(connection, logTable),
    ...changeReads(connection, logTable),
    abilities: async () => ABILITIES,
    size: (options = {}) =>
      connection.read("read the size", options, () => countBytes.get()?.bytes ?? null),

    async commit(commit, fence, options = {}) {
      checkCommit(commit, fence, ABILITIES);
      return connection.write("commit", options, () => {
        rows.checkFence(fence);
        return applyCommit(commit);
      });
    },

    async trim(keys, keep, limit, fence, options = {}) {
      checkTrim(keys, keep, limit, fence);
      const trimKeys = () => {
        let deleted = 0;
        for (const key of keys) if (deleted < limit) deleted += trimKey(key, keep, limit - deleted);
        return deleted;
      };
      const deleted = await connection.write("trim", options, () => {
        rows.checkFence(fence);
        return rows.deleteKeepingEnd(trimKeys);
      });
      if (keep === 0 && deleted > 0) connection.emptyWalSoon();
      return deleted;
    },
  };
}
