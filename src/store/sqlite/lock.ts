import { OWN_ROW_PREFIX } from "../../api/checks/locks.ts";
import { checkClaim, checkContender, checkTakeover } from "../argument-checks.ts";
import { checkLockRow, ESCAPED_ROW_PREFIX } from "../reserved-names.ts";
import type {
  LockContender,
  Fence,
  ListedLock,
  LockRow,
  LockStore,
  Takeover,
  TakeoverResult,
} from "../ports.ts";
import { mayTakeOver, validAge, validLease, validToken } from "../store-rules.ts";
import type { Connection } from "./connection.ts";
import { HeartbeatWriter } from "./heartbeats.ts";
import { FencingTokens } from "./fencing-tokens.ts";

interface Row {
  readonly name: string;
  /** Microseconds by the clock of `boot`; 0 after a release. */
  readonly heartbeat: number | null;
  readonly boot: string | null;
  readonly token: number | null;
  readonly writer: string | null;
  /** Lease in milliseconds. */
  readonly lease: number | null;
}

const RELEASED = 0;
/** Sorts after any further character of a name. */
export const LAST_CHARACTER = "\u{10FFFF}";

/**
 * Takeovers, renewals and releases are not synced to the disk. All holders and contenders run on one machine, so after
 * a power failure it does not matter which of them held what. Only tokens must survive (fencing-tokens.ts).
 */
export function sqliteLocks(connection: Connection, lockTable: string): LockStore {
  const { clock } = connection.runtime;
  const tokens = new FencingTokens(connection);
  const heartbeats = new HeartbeatWriter(connection);
  const isUsers = `(substr(name, 1, ${OWN_ROW_PREFIX.length}) <> '${OWN_ROW_PREFIX}'
    OR substr(name, 1, ${ESCAPED_ROW_PREFIX.length}) = '${ESCAPED_ROW_PREFIX}')`;
  const columns = `SELECT name, heartbeat, boot, token, writer, lease FROM "${lockTable}"`;
  const find = connection.prepare<Row, [string]>(`${columns} WHERE name = ?`);
  const findAll = connection.prepare<Row, [string, string]>(
    `${columns} WHERE name >= ? AND name < ? AND token IS NOT NULL ORDER BY name`,
  );
  const findHeld = connection.prepare<Row, [number]>(
    `${columns} WHERE heartbeat IS NOT ${RELEASED} AND token IS NOT NULL AND ${isUsers}
     ORDER BY name LIMIT ?`,
  );
  const findPage = connection.prepare<Row, [string, number]>(
    `${columns} WHERE name > ? AND token IS NOT NULL AND ${isUsers} ORDER BY name LIMIT ?`,
  );
  const findReleased = connection.prepare<Fence, [string, number]>(
    `SELECT name, token FROM "${lockTable}"
     WHERE name > ? AND heartbeat = ${RELEASED} AND token IS NOT NULL AND ${isUsers}
     ORDER BY name LIMIT ?`,
  );
  const take = connection.prepare<unknown, [string, number, string, number, string, number]>(
    `INSERT INTO "${lockTable}" (name, heartbeat, boot, token, writer, lease)
     VALUES (?, ?, ?, ?, ?, ?)
     ON CONFLICT (name) DO UPDATE SET heartbeat = excluded.heartbeat, boot = excluded.boot,
       token = excluded.token, writer = excluded.writer, lease = excluded.lease`,
  );
  // A released lock is not renewed.
  const setHeartbeat = connection.prepare<unknown, [number, string, string, number]>(
    `UPDATE "${lockTable}" SET heartbeat = ?1, boot = ?2
     WHERE name = ?3 AND token = ?4 AND (heartbeat IS NOT ${RELEASED} OR ?1 = ${RELEASED})`,
  );
  const removeReleased = connection.prepare<unknown, [string, number]>(
    `DELETE FROM "${lockTable}" WHERE name = ? AND token = ? AND heartbeat = ${RELEASED}`,
  );

  const nowMicros = () => Math.floor(clock.now() * 1e3);

  function ageMs({ heartbeat, boot }: Row): number | null {
    if (heartbeat === RELEASED) return Number.POSITIVE_INFINITY;
    if (heartbeat === null || boot !== clock.bootId) return null;
    // A heartbeat from the future comes from a container with its own boot clock.
    return validAge((nowMicros() - heartbeat) / 1e3);
  }

  function lockRow(row: Row): LockRow {
    const token = validToken(row.token);
    return {
      token,
      writer: row.writer ?? "",
      heartbeatId: `${row.boot}/${row.heartbeat}/${token}`,
      ageMs: ageMs(row),
      leaseMs: validLease(row.lease),
    };
  }

  const listedLock = (row: Row): ListedLock => ({ name: row.name, row: lockRow(row) });

  function read(name: string): LockRow | null {
    const row = find.get(name);
    return row === null ? null : lockRow(row);
  }

  /** Returns null if the takeover must be durable, see FencingTokens. */
  function acquire(takeover: Takeover, durable: boolean): TakeoverResult | null {
    const { name, writer, leaseMs } = takeover;
    const row = read(name);
    if (!mayTakeOver(row, takeover)) return { kind: "refused", row };
    const token = tokens.next(row?.token ?? 0, durable);
    if (token === null) return null;
    const heartbeat = takeover.releases === true ? RELEASED : nowMicros();
    take.run(name, heartbeat, clock.bootId, token, writer, Math.round(leaseMs));
    return { kind: "acquired", token };
  }

  /** Returns null if the takeover must be durable. */
  function acquireFree(contender: LockContender, durable: boolean): TakeoverResult | null {
    const expectedToken = read(contender.name)?.token ?? null;
    return acquire({ ...contender, expectedToken, minAgeMs: Infinity }, durable);
  }

  return {
    async read(name, options = {}) {
      checkLockRow(name);
      return connection.read("read the lock", options, () => read(name));
    },

    async list(prefix, options = {}) {
      const end = `${prefix}${LAST_CHARACTER}`;
      const rows = await connection.read("list locks", options, () => findAll.all(prefix, end));
      return rows.map(listedLock);
    },

    async listHeld(limit, options = {}) {
      const rows = await connection.read("list held locks", options, () => findHeld.all(limit));
      return rows.map(listedLock);
    },

    /** Reads `limit` rows, however few are held, since a read blocks the event loop. */
    async listUnreleased(after, limit, options = {}) {
      const rows = await connection.read("list unreleased locks", options, () =>
        findPage.all(after ?? "", limit),
      );
      const locks = rows.filter(({ heartbeat }) => heartbeat !== RELEASED).map(listedLock);
      return { locks, next: rows[limit - 1]?.name ?? null };
    },

    async acquire(takeover, options = {}) {
      checkTakeover(takeover);
      return tokens.write("take the lock", options, (durable) => acquire(takeover, durable));
    },

    async acquireFree(contender, options = {}) {
      checkContender(contender);
      const what = "take the lock";
      const result = await tokens.write(
        what,
        options,
        (durable) => acquireFree(contender, durable),
        (call, work) => heartbeats.write(what, call, work, true),
      );
      return result.kind === "acquired" ? result.token : null;
    },

    async renew(name, token, options = {}) {
      checkClaim(name, token);
      const work = () => setHeartbeat.run(nowMicros(), clock.bootId, name, token).changes === 1;
      const isSet = await heartbeats.write(
        "renew the lock",
        options,
        work,
        options.isUrgent === true,
      );
      return isSet ? "renewed" : "lost";
    },

    async release(name, token, options = {}) {
      checkClaim(name, token);
      const work = () => setHeartbeat.run(RELEASED, clock.bootId, name, token).changes === 1;
      const isSet = await heartbeats.write("release the lock", options, work, true);
      return isSet ? "released" : "lost";
    },

    async listReleased(after, limit, options = {}) {
      return connection.read("list released locks", options, () =>
        findReleased.all(after ?? "", limit),
      );
    },

    async remove(locks, options = {}) {
      for (const { name, token } of locks) checkClaim(name, token);
      const work = () =>
        locks.filter(({ name, token }) => removeReleased.run(name, token).changes === 1).length;
      return connection.write("remove locks", options, work, false);
    },
  };
}
