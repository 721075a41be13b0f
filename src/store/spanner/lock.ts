import { OWN_ROW_PREFIX } from "../../api/checks/locks.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import { checkClaim, checkTakeover } from "../argument-checks.ts";
import { checkLockRow, ESCAPED_ROW_PREFIX } from "../reserved-names.ts";
import type { Fence, LockStore, TakeoverResult } from "../ports.ts";
import { mayTakeOver, validToken } from "../store-rules.ts";
import type { Connection } from "./connection.ts";
import {
  leaseNote,
  listedLocks,
  type LockColumns,
  lockRow,
  markerName,
  oldMarkers,
  termRowName,
} from "./lock-row.ts";
import {
  COMMIT_TIMESTAMP,
  deleteRows,
  insertOrUpdate,
  microsOf,
  RELEASED,
  type Statement,
  statement,
  update,
} from "./values.ts";

/** Lease in milliseconds to assume if no marker has one, as in stored data of 0.1.0 and for Go's hedge. */
const ASSUMED_LEASE_MS = 30_000;

const IS_USERS = `(NOT STARTS_WITH(name, '${OWN_ROW_PREFIX}') OR STARTS_WITH(name, '${ESCAPED_ROW_PREFIX}'))`;

export function spannerLocks(connection: Connection, lockTable: string): LockStore {
  const table = `\`${lockTable}\``;
  const columns = `SELECT name, token, heartbeat, writer,
      TIMESTAMP_DIFF(CURRENT_TIMESTAMP(), heartbeat, MICROSECOND),
      TIMESTAMP_DIFF(CURRENT_TIMESTAMP(), token, MICROSECOND) FROM ${table}`;

  /** Query for a lock's row, its term's row, and all its possible markers. */
  function findLock(name: string): Statement {
    // Only seeks, so no row of another lock is read or locked.
    const sql = `${columns} WHERE name IN (@name, @term) UNION ALL ${columns} WHERE name >= @first AND name <= @last`;
    const term = termRowName(name) ?? name;
    return statement(sql, { name, term, first: `${name}_0`, last: `${name}_9~` });
  }

  /** Query for users' locks after a name that are not released, the markers with their leases, and Go's markers. */
  function findHeld(after: string, limit: number): Statement {
    const sql = `WITH held AS (SELECT name, token FROM ${table}
        WHERE name > @after AND heartbeat > TIMESTAMP '${RELEASED}' AND token IS NOT NULL AND ${IS_USERS}
        ORDER BY name LIMIT @limit)
      ${columns} WHERE name IN (SELECT name FROM held)
      UNION ALL ${columns} WHERE token IS NULL AND heartbeat IN (SELECT token FROM held)
      UNION ALL ${columns} WHERE token IS NULL AND heartbeat IS NULL AND writer IS NULL AND name > @after
      ORDER BY name`;
    return statement(sql, { after, limit });
  }

  async function list(what: string, options: CallOptions, query: Statement) {
    return listedLocks(await connection.query<LockColumns>(what, options, query, "large"));
  }

  /** Writes only `heartbeat`, if the row has this token. Returns whether it had. */
  async function setHeartbeat(
    what: string,
    name: string,
    token: number,
    heartbeat: string,
    options: CallOptions,
  ): Promise<boolean> {
    checkClaim(name, token);
    return connection.readWrite(what, options, async (transaction) => {
      const [row] = await transaction.read(lockTable, [name], ["token", "heartbeat"]);
      if (row === undefined || microsOf(row[0]) !== token) return false;
      // A renewal may arrive after the release.
      if (microsOf(row[1]) === 0 && heartbeat !== RELEASED) return false;
      transaction.write(update(lockTable, { name, heartbeat }));
      return true;
    });
  }

  /** Deletes a released lock with its markers. Returns whether it did. */
  function removeLock({ name, token }: Fence, options: CallOptions): Promise<boolean> {
    return connection.readWrite("remove the lock", options, async (transaction) => {
      const rows = await transaction.query<LockColumns>(findLock(name));
      const row = lockRow(name, rows);
      if (row?.token !== token || row.ageMs !== Infinity) return false;
      // A younger marker may still stop a late contender of Go's hedge.
      const markers = oldMarkers(name, rows, 0, "");
      const old = oldMarkers(name, rows, row.leaseMs ?? ASSUMED_LEASE_MS, "");
      if (old.length < markers.length) return false;
      transaction.write(deleteRows(lockTable, [name, ...markers]));
      return true;
    });
  }

  return {
    async read(name, options = {}) {
      checkLockRow(name);
      return lockRow(name, await connection.query("read the lock", options, findLock(name)));
    },

    async list(prefix, options = {}) {
      const sql = `${columns} WHERE STARTS_WITH(name, @prefix) ORDER BY name`;
      return list("list locks", options, statement(sql, { prefix }));
    },

    listHeld: (limit, options = {}) => list("list held locks", options, findHeld("", limit)),

    async listUnreleased(after, limit, options = {}) {
      const locks = await list("list unreleased locks", options, findHeld(after ?? "", limit));
      return { locks, next: locks[limit - 1]?.name ?? null };
    },

    async acquire(takeover, options = {}) {
      checkTakeover(takeover);
      const { name, writer, leaseMs, expectedToken, releases = false } = takeover;
      const marker = markerName(name, expectedToken);
      const term = termRowName(name);
      const what = "take the lock";
      return connection.readWrite<TakeoverResult>(what, options, async (transaction) => {
        const rows = await transaction.query<LockColumns>(findLock(name));
        const row = lockRow(name, rows);
        if (!mayTakeOver(row, takeover)) return { kind: "refused", row };
        const heartbeat = COMMIT_TIMESTAMP;
        const held = { name, heartbeat, token: COMMIT_TIMESTAMP, writer };
        transaction.write(
          deleteRows(lockTable, oldMarkers(name, rows, leaseMs, marker)),
          insertOrUpdate(lockTable, { name: marker, heartbeat, writer: leaseNote(leaseMs) }),
          insertOrUpdate(lockTable, releases ? { ...held, heartbeat: RELEASED } : held),
          ...(term === null ? [] : [insertOrUpdate(lockTable, { name: term, heartbeat })]),
        );
        return (token) => ({ kind: "acquired", token });
      });
    },

    async renew(name, token, options = {}) {
      const isSet = await setHeartbeat("renew", name, token, COMMIT_TIMESTAMP, options);
      return isSet ? "renewed" : "lost";
    },

    async release(name, token, options = {}) {
      const isSet = await setHeartbeat("release", name, token, RELEASED, options);
      return isSet ? "released" : "lost";
    },

    async listReleased(after, limit, options = {}) {
      const query = statement(
        `SELECT name, token FROM ${table}
          WHERE name > @after AND heartbeat = TIMESTAMP '${RELEASED}' AND token IS NOT NULL
            AND ${IS_USERS}
          ORDER BY name LIMIT @limit`,
        { after: after ?? "", limit },
      );
      const rows = await connection.query("list released locks", options, query);
      return rows.map(([name, token]) => ({
        name: name ?? "",
        token: validToken(microsOf(token)),
      }));
    },

    async remove(locks, options = {}) {
      for (const { name, token } of locks) checkClaim(name, token);
      let removed = 0;
      for (const lock of locks) if (await removeLock(lock, options)) removed++;
      return removed;
    },
  };
}
