import { OWN_ROW_PREFIX } from "../../../api/checks/locks.ts";
import type { InboxAdminStore } from "../../inbox-admin-ports.ts";
import type { ConnectionLane } from "../connection/connection-lane.ts";
import { type GuardedWriter, writeGuard } from "../connection/guarded-writer.ts";
import type { Tables } from "../schema/tables.ts";
import { MICROS } from "../sql.ts";

/**
 * Prefix of the rows of `locktable_last` that name the imported calls. A call's own row is deleted when it has run, so
 * only this row keeps a later import from queuing it again. No lock has a name with this prefix.
 */
const IMPORTED_PREFIX = `${OWN_ROW_PREFIX}imported-call/`;

/** The calls of an export, which keep their ids. */
export function postgresInboxImport(
  reads: ConnectionLane,
  writer: GuardedWriter,
  tables: Tables,
): Pick<InboxAdminStore, "findNew" | "importCalls"> {
  const marker = `${IMPORTED_PREFIX}${tables.logName}/`;
  return {
    async findNew(ids, options = {}) {
      const text = `SELECT given::text AS id FROM unnest($2::uuid[]) AS given
        WHERE NOT EXISTS (SELECT FROM ${tables.lastTokens} WHERE name = $1::text || given)
          AND NOT EXISTS (SELECT FROM ${tables.inbox} WHERE id = given)`;
      const rows = await reads.read("compare queued calls", options, text, [marker, ids]);
      return rows.map(({ id }) => String(id));
    },

    async importCalls(calls, options = {}) {
      const rows = await writer.write("import queued calls", options, importStatement(tables), [
        marker,
        calls.map(({ id }) => id),
        calls.map(({ key }) => key),
        calls.map(({ message }) => message),
        calls.map(({ queuedAt }) => queuedAt),
        calls.map(({ stopped }) => stopped?.attempts ?? 0),
        calls.map(({ stopped }) => stopped?.error ?? null),
      ]);
      return rows.map(({ id }) => String(id));
    },
  };
}

/** Marks and queues each call in one transaction. The sorted rows take their sequence numbers in the given order. */
function importStatement(tables: Tables): string {
  return `WITH given AS (SELECT * FROM unnest($2::uuid[], $3::text[], $4::text[], $5::bigint[], $6::integer[], $7::text[])
        WITH ORDINALITY AS given (id, key, message, micros, attempts, error, position)),
      marked AS (INSERT INTO ${tables.lastTokens} (name, token)
        SELECT $1::text || id, ${MICROS} FROM given WHERE ${writeGuard(tables, 8)} ORDER BY id
        ON CONFLICT (name) DO NOTHING RETURNING name)
    INSERT INTO ${tables.inbox} (id, key, message, queued_at, attempts, stopped, error)
      SELECT id, key, message, least(to_timestamp(micros / 1e6), clock_timestamp()), attempts, error IS NOT NULL, error
      FROM given WHERE $1::text || id IN (SELECT name FROM marked) ORDER BY position
    ON CONFLICT (id) DO NOTHING RETURNING id::text`;
}
