// Reads what the catalog says of the inbox, of the functions that fill it, and of the roles that call them.
import type { CallOptions } from "../../../runtime/runtime.ts";
import type { ConnectionLane } from "../connection/connection-lane.ts";
import type { Tables } from "../schema/tables.ts";
import { FIRST_CLOCK_SEQ, parseFunctionBody } from "./inbox-ddl.ts";

const WHAT = "look for the functions of queued calls";

export interface InboxTable {
  /** The schema of Hedgerow's tables, quoted for SQL where necessary. */
  readonly schema: string;
  readonly hasTable: boolean;
  /** The log table's owner, quoted for SQL where necessary. */
  readonly owner: string;
  /** The inbox's owner, if that role may not write the log table. Any role with `CREATE` on the schema can take the name. */
  readonly foreignOwner: string | null;
  /** Whether this user may act as the log table's owner, and both may create objects in the schema. */
  readonly mayCreate: boolean;
  /** Whether the table's sequence has not yet jumped to the clock, and this user may set it. */
  readonly hasNewSequence: boolean;
}

export interface QueueFunction {
  /** Schema and name, quoted for SQL where necessary. */
  readonly sqlName: string;
  readonly prefix: string;
  readonly isInSchema: boolean;
  /** `outdated`: stored before 0.12.0. `broken`: it names a table that is gone, as after its schema was renamed. */
  readonly state: "current" | "outdated" | "broken";
  readonly comment: string | null;
  readonly isOwner: boolean;
  readonly mayReplace: boolean;
  /** The roles with a grant of their own, quoted for SQL where necessary, or `PUBLIC`. */
  readonly grantees: readonly string[];
  /** The roles that were granted `USAGE` on the function's schema, and have no right on a table or view in it. */
  readonly usersWithoutTables: readonly string[];
}

export interface CallerRole {
  readonly name: string;
  readonly sqlName: string;
  readonly exists: boolean;
  readonly mayUseSchema: boolean;
  /** The SQL names of the functions in the schema that the role may call. */
  readonly callable: readonly string[];
}

/** $1 is the log table, and $2 the inbox. */
const TABLE = `SELECT relnamespace::regnamespace::text AS schema, to_regclass($2::text) IS NOT NULL AS "hasTable",
    relowner::regrole::text AS owner, other.owner AS "foreignOwner",
    pg_has_role(relowner, 'USAGE') AND has_schema_privilege(relowner, relnamespace, 'CREATE') AS "mayCreate",
    EXISTS (SELECT FROM pg_get_serial_sequence(CASE WHEN other.owner IS NULL THEN to_regclass($2::text)::text END, 'seq') AS name
      WHERE CASE WHEN has_sequence_privilege(name, 'UPDATE') AND has_sequence_privilege(name, 'SELECT')
        THEN coalesce(pg_sequence_last_value(name::regclass), 0) < ${FIRST_CLOCK_SEQ} END) AS "hasNewSequence"
  FROM pg_class LEFT JOIN (SELECT relowner::regrole::text AS owner FROM pg_class
    WHERE oid = to_regclass($2::text) AND NOT has_table_privilege(relowner, to_regclass($1::text), 'INSERT')) AS other ON true
  WHERE oid = to_regclass($1::text)`;

/**
 * Also selects the names of all tables like the inbox $1, since `to_regclass` fails for a schema that this user may not use.
 * Any role can imitate a function's text, and a repair would give the copy the rights of the tables' owner. So a function
 * counts only if its owner may write the log table $2.
 */
const FUNCTIONS = `SELECT format('%s.%I', pronamespace::regnamespace, proname) AS "sqlName", prosrc AS body,
    pronamespace::regnamespace::text AS schema, obj_description(oid, 'pg_proc') AS comment,
    pg_has_role(proowner, 'USAGE') AS "isOwner", has_schema_privilege(pronamespace, 'CREATE') AS "mayCreate",
    ARRAY(SELECT DISTINCT CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END
      FROM aclexplode(coalesce(proacl, acldefault('f', proowner))) WHERE grantee <> proowner) AS grantees,
    ARRAY(SELECT grantee::regrole::text FROM pg_namespace AS n, aclexplode(nspacl)
      WHERE n.oid = pronamespace AND privilege_type = 'USAGE' AND grantee NOT IN (0, nspowner)
        AND NOT EXISTS (SELECT FROM pg_class AS c WHERE relnamespace = n.oid AND relkind IN ('r', 'p', 'v', 'm', 'f')
          AND (has_any_column_privilege(grantee, c.oid, 'SELECT, INSERT, UPDATE, REFERENCES')
            OR has_table_privilege(grantee, c.oid, 'DELETE, TRUNCATE, TRIGGER')))) AS "usersWithoutTables",
    ARRAY(SELECT format('%s."%s"', relnamespace::regnamespace, relname) FROM pg_class WHERE relname = $1::text::name) AS inboxes
  FROM pg_proc WHERE prosecdef AND strpos(prosrc, format('."%s" (id, key, message)', $1::text)) > 0
    AND has_table_privilege(proowner, to_regclass($2::text), 'INSERT') ORDER BY 1`;

/** The roles with the names $1. $2 is the log table. */
const ROLES = `SELECT name, quote_ident(name) AS "sqlName", r.oid IS NOT NULL AS exists,
    has_schema_privilege(r.oid, log.relnamespace, 'USAGE') IS TRUE AS "mayUseSchema",
    ARRAY(SELECT format('%s.%I', pronamespace::regnamespace, proname) FROM pg_proc AS p
      WHERE pronamespace = log.relnamespace AND prosecdef AND has_function_privilege(r.oid, p.oid, 'EXECUTE')) AS callable
  FROM unnest($1::text[]) AS name LEFT JOIN pg_roles AS r ON r.rolname = name, pg_class AS log WHERE log.oid = to_regclass($2::text)`;

interface FunctionRow extends Pick<QueueFunction, "sqlName" | "comment" | "isOwner" | "grantees"> {
  readonly usersWithoutTables: readonly string[];
  readonly body: string;
  readonly schema: string;
  readonly mayCreate: boolean;
  readonly inboxes: readonly string[];
}

/** Undefined if the log table is gone. */
export async function readInboxTable(
  lane: ConnectionLane,
  { log, inbox }: Tables,
  call: CallOptions,
): Promise<InboxTable | undefined> {
  return (await lane.read<InboxTable>(WHAT, call, TABLE, [log, inbox]))[0];
}

/** The functions that fill the inbox in this schema, and those whose inbox is gone. */
export async function readQueueFunctions(
  lane: ConnectionLane,
  { log, logName }: Tables,
  { schema }: InboxTable,
  call: CallOptions,
): Promise<QueueFunction[]> {
  const name = `${logName}_inbox`;
  const rows = await lane.read<FunctionRow>(WHAT, call, FUNCTIONS, [name, log]);
  return rows.flatMap((row): QueueFunction[] => {
    const body = parseFunctionBody(row.body);
    if (body === null) return [];
    const isBroken = !row.inboxes.includes(body.inbox);
    if (!isBroken && body.inbox !== `${schema}."${name}"`) return [];
    const state = isBroken ? "broken" : body.changesLastval ? "outdated" : "current";
    const mayReplace = row.isOwner && row.mayCreate;
    return [{ ...row, prefix: body.prefix, isInSchema: row.schema === schema, state, mayReplace }];
  });
}

export async function readCallerRoles(
  lane: ConnectionLane,
  { log }: Tables,
  names: readonly string[],
  call: CallOptions,
): Promise<CallerRole[]> {
  return names.length === 0 ? [] : await lane.read<CallerRole>(WHAT, call, ROLES, [names, log]);
}
