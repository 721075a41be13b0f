import { OWN_ROW_PREFIX } from "../../api/checks/locks.ts";
import { timeLeft } from "../calls.ts";
import { checkClaim, checkContender, checkTakeover } from "../argument-checks.ts";
import { checkLockRow, ESCAPED_ROW_PREFIX, isUsersRow } from "../reserved-names.ts";
import type { LockRow, LockStore, Takeover } from "../ports.ts";
import { validLease, validToken } from "../store-rules.ts";
import type { Value } from "./connection/connection.ts";
import { type GuardedWriter, writeGuard } from "./connection/guarded-writer.ts";
import { FreeLockWriter } from "./free-lock-writer.ts";
import { HeartbeatAges, HeartbeatWriter } from "./heartbeats.ts";
import { SettledReader } from "./settled-reader.ts";
import { MICROS, pastPrefix, TIMELINE } from "./sql.ts";
import type { Tables } from "./schema/tables.ts";

interface Row {
  readonly name: string;
  readonly token: string;
  readonly heartbeat: string;
  readonly timeline: string;
  readonly lease_ms: string;
  readonly writer: string;
  readonly released: boolean;
  /** Whether the row was written on the server's timeline. */
  readonly is_current: boolean;
}

interface PageRow extends Row {
  readonly is_listed: boolean;
  readonly is_last: boolean;
}

/**
 * Stored data may have this lease in a lock of ephemeral keys that a leader has freed. It says nothing about a
 * later holder that a promotion has lost.
 */
const STORED_EXPIRY_LEASE_MS = 1_000;

/**
 * Locks as rows of a table; rows without a token are settings and sessions. The cluster's own locks have separate
 * connections, so thousands of users' locks do not delay a leader's renewal.
 */
export function postgresLocks(own: GuardedWriter, users: GuardedWriter, tables: Tables): LockStore {
  const table = tables.lock;
  const last = tables.lastTokens;
  // After a promotion, an asynchronous replica may lack the last takeover of a released lock.
  const isReleased = `heartbeat = 0 AND timeline = ${TIMELINE}`;
  const isUsers = `(NOT starts_with(name, '${OWN_ROW_PREFIX}') OR starts_with(name, '${ESCAPED_ROW_PREFIX}'))`;
  const columns = `SELECT name, token, heartbeat, lease_ms, writer, ${TIMELINE} AS timeline, ${isReleased} AS released,
    timeline = ${TIMELINE} AS is_current FROM ${table}`;

  const ages = new HeartbeatAges(own.runtime.clock);
  const ownHeartbeats = new HeartbeatWriter(own, tables);
  const usersHeartbeats = new HeartbeatWriter(users, tables);
  const freeLocks = new FreeLockWriter(users, tables);
  const usersRows = new SettledReader<Row>(users, {
    what: "read the lock",
    maxNames: 500,
    text: `${columns} WHERE name = ANY ($1::text[]) AND token > 0`,
    valuesOf: (names) => [names],
  });
  const writerOf = (name: string) => (isUsersRow(name) ? users : own);
  const heartbeatsOf = (name: string) => (isUsersRow(name) ? usersHeartbeats : ownHeartbeats);

  function lockRow(row: Row): LockRow {
    const lock = withoutAge(row);
    const ageMs = ages.observe(row.name, lock.heartbeatId);
    if (row.released === true) return { ...lock, ageMs: Number.POSITIVE_INFINITY };
    return {
      ...lock,
      ageMs,
      ...(row.is_current === true && { takeoverId: Number(row.heartbeat) }),
    };
  }

  /** The statement and its values. */
  function takeoverStatement(takeover: Takeover): [text: string, values: Value[]] {
    const { name, writer, expectedToken, minAgeMs, watchedHeartbeatId, minToken = 0 } = takeover;
    // A heartbeat only has to change with each renewal, so it may start at any number.
    const firstHeartbeat = takeover.releases === true ? 0 : (takeover.takeoverId ?? null);
    const values = [name, Math.round(takeover.leaseMs), writer, firstHeartbeat];
    if (expectedToken === null) {
      // Returns no row if the lock's row exists.
      const text = `WITH before AS (SELECT max(token) AS token FROM ${last} WHERE name IN ('', $1)),
        mark AS (INSERT INTO ${last} AS m SELECT $1, greatest(${MICROS}, before.token + 1, $5::bigint) FROM before
          WHERE NOT EXISTS (SELECT FROM ${table} WHERE name = $1) AND ${writeGuard(tables, 6)}
          ON CONFLICT (name) DO UPDATE SET token = greatest(m.token + 1, excluded.token) RETURNING token)
        INSERT INTO ${table} (name, token, heartbeat, timeline, lease_ms, writer)
          SELECT $1, token, coalesce($4::bigint, 1), ${TIMELINE}, $2::bigint, $3 FROM mark
          ON CONFLICT DO NOTHING RETURNING token`;
      return [text, [...values, minToken]];
    }
    const text = `WITH taken AS (UPDATE ${table} SET token = greatest(token + 1, ${MICROS}, $9::bigint),
          heartbeat = coalesce($4::bigint, heartbeat + 1), timeline = ${TIMELINE}, lease_ms = $2::bigint, writer = $3
        WHERE name = $1 AND token = $5::bigint AND (${isReleased} OR heartbeat = $7::bigint AND ${TIMELINE} = $6
            OR $8::int = 1 AND timeline = ${TIMELINE})
          AND ${writeGuard(tables, 10)} RETURNING name, token)
      INSERT INTO ${last} AS m (name, token) SELECT name, token FROM taken
        ON CONFLICT (name) DO UPDATE SET token = excluded.token RETURNING token`;
    // Any heartbeat has the age 0, but a row of an earlier timeline may lack a later holder.
    const takesAnyAge = minAgeMs === 0 && watchedHeartbeatId === undefined;
    // The timeline and heartbeat that were unchanged for a lease.
    const heartbeatId = watchedHeartbeatId ?? (takesAnyAge ? null : ages.olderThan(name, minAgeMs));
    const [timeline = "", , heartbeat = "0"] = heartbeatId?.split("/") ?? [];
    return [text, [...values, expectedToken, timeline, heartbeat, takesAnyAge ? 1 : 0, minToken]];
  }

  const locks: LockStore = {
    lacksAges: true,

    async read(name, options = {}) {
      checkLockRow(name);
      const text = `${columns} WHERE name = $1 AND token > 0`;
      // Readers of the leader's lock never wait for abandoned writes.
      const [row] = isUsersRow(name)
        ? await usersRows.read(name, options)
        : await own.lane.read<Row>("read the lock", options, text, [name]);
      return row === undefined ? null : lockRow(row);
    },

    async list(prefix, options = {}) {
      const range = prefix === "" ? "" : "name >= $1 AND name < $2 AND";
      const text = `${columns} WHERE ${range} token > 0 ORDER BY name`;
      const values = prefix === "" ? [] : [prefix, pastPrefix(prefix)];
      const rows = await own.lane.read<Row>("list locks", options, text, values);
      return rows.map((row) => ({ name: row.name, row: lockRow(row) }));
    },

    /**
     * Leaves out claims of earlier timelines, since a promotion ends them. Records no ages, since the ages of many locks
     * would replace those that contenders need.
     */
    async listHeld(limit, options = {}) {
      const text = `${columns} WHERE heartbeat > 0 AND timeline = ${TIMELINE} AND token > 0 AND ${isUsers}
        ORDER BY name LIMIT $1::bigint`;
      const rows = await users.lane.read<Row>("list held locks", options, text, [limit]);
      return rows.map((row) => ({ name: row.name, row: withoutAge(row) }));
    },

    /** Reads `limit` rows, however few are held, since renewals need the connection. Records no ages. */
    async listUnreleased(after, limit, options = {}) {
      const text = `SELECT * FROM (SELECT *, row_number() OVER (ORDER BY name) = $2::bigint AS is_last,
          NOT released AND token > 0 AND (is_current OR lease_ms <> ${STORED_EXPIRY_LEASE_MS}) AS is_listed
          FROM (${columns} WHERE name > $1 AND CASE WHEN ${isUsers} THEN true ELSE false END
            ORDER BY name LIMIT (SELECT $2::bigint)) AS page) AS marked
        WHERE is_listed OR is_last ORDER BY name`;
      const values = [after ?? "", limit];
      const rows = await users.lane.read<PageRow>("list unreleased locks", options, text, values);
      const listed = rows.filter((row) => row.is_listed);
      return {
        locks: listed.map((row) => ({ name: row.name, row: withoutAge(row) })),
        next: rows.find((row) => row.is_last)?.name ?? null,
      };
    },

    async acquire(takeover, options = {}) {
      checkTakeover(takeover);
      const writer = writerOf(takeover.name);
      const rest = timeLeft(writer.runtime.clock, options);
      const [taken] = await writer.write("take the lock", options, ...takeoverStatement(takeover));
      if (taken !== undefined) return { kind: "acquired", token: Number(taken.token) };
      return { kind: "refused", row: await locks.read(takeover.name, rest()) };
    },

    async acquireFree(contender, options = {}) {
      checkContender(contender);
      return freeLocks.acquire(contender, options);
    },

    async renew(name, token, options = {}) {
      checkClaim(name, token);
      const heartbeats = heartbeatsOf(name);
      const isSet = await heartbeats.write("renew the lock", { name, token }, false, options);
      return isSet ? "renewed" : "lost";
    },

    async renewAll(held, options = {}) {
      for (const { name, token } of held) checkClaim(name, token);
      return held.length === 0 ? [] : usersHeartbeats.renewAll(held, options);
    },

    async release(name, token, options = {}) {
      checkClaim(name, token);
      const heartbeats = heartbeatsOf(name);
      const isSet = await heartbeats.write("release the lock", { name, token }, true, options);
      return isSet ? "released" : "lost";
    },

    async listReleased(after, limit, options = {}) {
      // CASE hides the conditions from the planner. If it expects few released rows, it sorts the table for each page.
      const text = `SELECT name, token FROM ${table}
        WHERE name > $1 AND CASE WHEN ${isReleased} AND token > 0 AND ${isUsers} THEN true ELSE false END
        ORDER BY name LIMIT (SELECT $2::bigint)`;
      const rows = await users.lane.read<Row>("list released locks", options, text, [
        after ?? "",
        limit,
      ]);
      return rows.map(({ name, token }) => ({ name, token: Number(token) }));
    },

    async remove(released, options = {}) {
      for (const { name, token } of released) checkClaim(name, token);
      // Skips locked rows, so it never waits for one while it locks others. The row with the empty name keeps the
      // greatest removed token, so later tokens are greater.
      const text = `WITH free AS MATERIALIZED (SELECT found.name FROM unnest($1::text[], $2::bigint[]) AS given (name, token),
          LATERAL (SELECT name FROM ${table} WHERE name = given.name AND token = given.token AND ${isReleased}
            FOR UPDATE SKIP LOCKED) AS found
          WHERE ${writeGuard(tables, 3)}),
        gone AS (DELETE FROM ${table} WHERE name = ANY (ARRAY(SELECT name FROM free)) RETURNING name, token),
        forgotten AS (DELETE FROM ${last} WHERE name = ANY (ARRAY(SELECT name FROM gone))),
        kept AS (INSERT INTO ${last} AS m (name, token) SELECT '', max(token) FROM gone HAVING count(*) > 0
          ON CONFLICT (name) DO UPDATE SET token = greatest(m.token, excluded.token))
        SELECT count(*) AS removed FROM gone`;
      const values = [released.map(({ name }) => name), released.map(({ token }) => token)];
      const [row] = await users.write("remove locks", options, text, values);
      return Number(row?.removed);
    },
  };
  return locks;
}

function withoutAge({ token, writer, timeline, heartbeat, lease_ms }: Row): LockRow {
  const sound = validToken(Number(token));
  return {
    token: sound,
    writer,
    // After a promotion heartbeats are watched again, since the last ones may not have reached the replica.
    heartbeatId: `${timeline}/${sound}/${heartbeat}`,
    ageMs: null,
    leaseMs: validLease(Number(lease_ms)),
  };
}
