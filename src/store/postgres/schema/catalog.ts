import { HedgerowError } from "../../../errors.ts";
import type { CallOptions } from "../../../runtime/runtime.ts";
import type { TableNames } from "../../adapter.ts";
import { firstSchemaOf, type PostgresAddress } from "../connection/address.ts";
import { settingsOfOptions } from "../connection/parameters.ts";
import type { ConnectionLane } from "../connection/connection-lane.ts";
import { type TableDefinition, tableDefinitions } from "./ddl.ts";

/** A database as its catalog describes it to this user. */
export interface DatabaseCatalog {
  /** The user, quoted for SQL where necessary. */
  readonly user: string;
  /** The server's own description, as in `PostgreSQL 15.4 on x86_64-pc-linux-gnu`. */
  readonly version: string;
  readonly encoding: string;
  readonly isReadOnly: boolean;
  /** Schema of the tables, or the one in which they will be created. */
  readonly schema: string;
  /** Whether the URL names the schema. Otherwise the user's `search_path` has decided. */
  readonly isSchemaNamed: boolean;
  /** Other schemas with Hedgerow's tables of the same names. */
  readonly otherSchemas: readonly string[];
  readonly existing: readonly ExistingTable[];
  readonly missing: readonly TableDefinition[];
  /** The table of queued calls, if it exists. A node also runs without it. */
  readonly inbox: ExistingTable | undefined;
}

export interface ExistingTable {
  readonly name: string;
  readonly schema: string;
  /** Schema and name, quoted for SQL where necessary. */
  readonly sqlName: string;
  readonly sqlSchema: string;
  readonly columns: readonly string[];
  readonly mayUseSchema: boolean;
  /** The rights among SELECT, INSERT, UPDATE and DELETE that the user lacks. */
  readonly lackingRights: readonly string[];
  /** Whether row security applies to the user, and no policy allows a command that nodes need. */
  readonly isHidden: boolean;
}

interface SessionFacts {
  readonly user: string;
  readonly version: string;
  readonly encoding: string;
  readonly isReadOnly: boolean;
  /** The schemas of the `search_path` that exist and that the user may use. */
  readonly path: readonly string[];
}

const SESSION = `SELECT quote_ident(current_user) AS "user", version(), getdatabaseencoding()::text AS encoding,
  current_setting('transaction_read_only')::boolean AS "isReadOnly", current_schemas(false)::text[] AS path`;

/** Whether row security applies to this user on a table, and no policy allows one of these commands of `pg_policy`. */
export function isHiddenByRowSecurity(table: string, commands: string): string {
  return `row_security_active(${table}) AND EXISTS (SELECT FROM unnest(${commands}) AS command
      WHERE NOT EXISTS (SELECT FROM pg_policy AS p, unnest(p.polroles) AS role
        WHERE p.polrelid = ${table} AND p.polpermissive AND p.polcmd::text IN ('*', command)
          AND CASE role WHEN 0 THEN true ELSE pg_has_role(role, 'USAGE') END))`;
}

/** Nodes read, update and delete queued calls, but insert none. */
export const INBOX_COMMANDS = "ARRAY['r', 'w', 'd']";

/** The tables with the names $1 in all schemas. $2 is the inbox's name. */
const TABLES = `SELECT c.relname::text AS name, n.nspname::text AS schema, quote_ident(n.nspname) AS "sqlSchema",
    format('%I.%I', n.nspname, c.relname) AS "sqlName", has_schema_privilege(n.oid, 'USAGE') AS "mayUseSchema",
    ARRAY(SELECT attname::text FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped) AS columns,
    ARRAY(SELECT name FROM unnest(ARRAY['SELECT', 'INSERT', 'UPDATE', 'DELETE']) AS name
      WHERE NOT CASE name WHEN 'DELETE' THEN has_table_privilege(c.oid, name) ELSE has_any_column_privilege(c.oid, name) END
        AND NOT (name = 'INSERT' AND c.relname::text = $2::text)
    ) AS "lackingRights",
    ${isHiddenByRowSecurity("c.oid", `CASE c.relname::text WHEN $2::text THEN ${INBOX_COMMANDS} ELSE ARRAY['r', 'a', 'w'] END`)} AS "isHidden"
  FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = c.relnamespace
  WHERE c.relname = ANY ($1::text[]::name[]) AND c.relpersistence <> 't' ORDER BY n.nspname`;

/**
 * Finds the tables, and changes nothing. Throws `invalid_argument` for invalid names. Throws `store_failed` if a
 * setting of the URL is not in effect, if the schema is ambiguous, or if a table belongs to another program.
 */
export async function readCatalog(
  lane: ConnectionLane,
  address: PostgresAddress,
  names: TableNames,
  call: CallOptions,
): Promise<DatabaseCatalog> {
  const wanted = tableDefinitions(names, null);
  const [session] = (await lane.read<SessionFacts>("connect", call, SESSION)) as [SessionFacts];
  await checkSettings(lane, address, call);
  const inboxName = names.logTable === "" ? "" : `${names.logTable}_inbox`;
  const all = await lane.read<ExistingTable>("look for the tables", call, TABLES, [
    [...wanted.map(({ name }) => name), inboxName],
    inboxName,
  ]);
  const found = all.filter((table) => wanted.some(({ name }) => name === table.name));
  const schema = address.schema ?? schemaOnPath(session.path, found);
  const existing = wanted.flatMap(({ name }) =>
    found.filter((table) => table.name === name && table.schema === schema),
  );
  const elsewhere = found.filter(
    (table) => table.schema !== schema && lackingColumn(table, wanted) === undefined,
  );
  const isSchemaNamed = schema === (address.schema ?? firstSchemaOf(address.startup.options));
  const isMissing = ({ name }: { name: string }) => !existing.some((table) => table.name === name);
  const duplicate = isSchemaNamed ? undefined : elsewhere.find(isMissing);
  if (duplicate !== undefined) {
    throw setupError(
      `table ${duplicate.name} is in schema ${duplicate.schema}, but this user's search_path leads to ${schema ?? "no schema"}`,
      `add ?schema=${duplicate.schema} to the URL, or name another schema for a separate cluster`,
    );
  }
  if (schema === null) {
    throw setupError(
      "this user's search_path has no schema that it may use",
      "add ?schema=NAME to the URL",
    );
  }
  for (const table of existing) {
    const column = lackingColumn(table, wanted);
    if (column === undefined) continue;
    throw setupError(
      `table ${table.name} belongs to another program, since it has no column ${column}`,
      "choose another --lock-table or --log-table",
    );
  }
  const otherSchemas = [...new Set(elsewhere.map((table) => table.schema))];
  const missing = tableDefinitions(names, schema).filter(isMissing);
  const inbox = all.find((table) => !found.includes(table) && table.schema === schema);
  return { ...session, schema, isSchemaNamed, otherSchemas, existing, missing, inbox };
}

/** The schema in which the `search_path` finds the tables, or else creates them. Throws if it finds them in several. */
function schemaOnPath(path: readonly string[], found: readonly ExistingTable[]): string | null {
  const onPath = path.flatMap((schema) => found.filter((table) => table.schema === schema));
  const visible = onPath.filter(
    (table) => table === onPath.find(({ name }) => name === table.name),
  );
  const [first] = visible;
  const stray = visible.find(({ schema }) => schema !== first?.schema);
  if (first === undefined || stray === undefined) return first?.schema ?? path[0] ?? null;
  throw setupError(
    `the search_path finds tables in two schemas, ${first.sqlName} and ${stray.sqlName}`,
    "move them into one with ALTER TABLE ... SET SCHEMA, and add ?schema=NAME to the URL",
  );
}

function lackingColumn(
  table: ExistingTable,
  wanted: readonly TableDefinition[],
): string | undefined {
  const definition = wanted.find(({ name }) => name === table.name);
  return definition?.columns.find((column) => !table.columns.includes(column));
}

/**
 * Whether the setting $1 has the value $2: it came with the connection, or setting it changes nothing. The server
 * normalizes units and spellings, and the change ends with the statement.
 */
const IS_IN_EFFECT = `SELECT CASE WHEN EXISTS (SELECT FROM pg_settings WHERE lower(name) = $1 AND (source = 'client' OR reset_val = $2))
  THEN true ELSE replace(coalesce(current_setting($1, true), ''), ', ', ',') = replace(set_config($1, $2, true), ', ', ',') END AS ok`;

/** Throws `store_failed` for a setting in `options` that a pooler has dropped. */
async function checkSettings(
  lane: ConnectionLane,
  { startup }: PostgresAddress,
  call: CallOptions,
): Promise<void> {
  for (const [name, value] of settingsOfOptions(startup.options ?? "")) {
    const [row] = await lane.read("check a setting of options", call, IS_IN_EFFECT, [name, value]);
    if (row?.ok === true) continue;
    const replacement =
      name === "search_path" ? "add ?schema=NAME to the URL" : `run ALTER ROLE ... SET ${name}`;
    throw setupError(
      `the setting ${name} of the URL or PGOPTIONS did not take effect, as behind a pooler that drops options`,
      `remove it, and ${replacement}`,
    );
  }
}

export function setupError(problem: string, fix: string): HedgerowError {
  return new HedgerowError("store_failed", `${problem}: ${fix}`);
}

/** Administrators of managed services, who are superusers in all but name. */
const SERVICE_ADMINISTRATORS = [
  "rds_superuser",
  "cloudsqlsuperuser",
  "azure_pg_admin",
  "neon_superuser",
];

/**
 * Roles that can read the values of the table $2 in schema $1, except its owners, this user and administrators. If this
 * session has assumed its role, that role's members are the logins of nodes, and do not count either.
 */
const READERS = `SELECT r.name FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = c.relnamespace,
    (SELECT oid, rolname::text, rolbypassrls FROM pg_roles
      WHERE NOT rolsuper AND rolname <> current_user AND rolname !~ '^pg_' AND rolname <> ALL ($3::text[])
        AND NOT (current_user <> session_user AND pg_has_role(oid, current_user, 'MEMBER'))
      UNION ALL SELECT 0, 'public', false) AS r (oid, name, bypasses)
  WHERE n.nspname = $1 AND c.relname = $2
    AND has_schema_privilege(r.name, n.oid, 'USAGE') AND has_column_privilege(r.name, c.oid, 'value', 'SELECT')
    AND CASE r.oid WHEN 0 THEN true ELSE NOT pg_has_role(r.oid, c.relowner, 'USAGE') END
    AND (NOT c.relrowsecurity OR r.bypasses OR EXISTS (SELECT FROM pg_policy AS p, unnest(p.polroles) AS role
      WHERE p.polrelid = c.oid AND p.polpermissive AND p.polcmd IN ('*', 'r')
        AND CASE WHEN role = 0 THEN true WHEN r.oid = 0 THEN false ELSE pg_has_role(r.oid, role, 'USAGE') END))
  ORDER BY r.name`;

/** Other roles that can read the log table, and so the private key of the cluster's authority. */
export async function readersOf(
  lane: ConnectionLane,
  log: ExistingTable,
  call: CallOptions,
): Promise<string[]> {
  const values = [log.schema, log.name, SERVICE_ADMINISTRATORS];
  const names = (await lane.read("look for readers of the log table", call, READERS, values)).map(
    ({ name }) => String(name),
  );
  return names.includes("public") ? ["PUBLIC"] : names;
}

/** Roles to which default privileges give rights on the tables that this user creates in a schema. */
export async function defaultGrantees(
  lane: ConnectionLane,
  schema: string,
  call: CallOptions,
): Promise<string[]> {
  const text = `SELECT DISTINCT CASE a.grantee WHEN 0 THEN 'PUBLIC' ELSE a.grantee::regrole::text END AS name
    FROM pg_default_acl AS d LEFT JOIN pg_namespace AS n ON n.oid = d.defaclnamespace, aclexplode(d.defaclacl) AS a
    WHERE d.defaclobjtype = 'r' AND pg_get_userbyid(d.defaclrole) = current_user AND a.grantee <> d.defaclrole
      AND (n.oid IS NULL OR n.nspname = $1) ORDER BY name`;
  return (await lane.read("look for default privileges", call, text, [schema])).map(({ name }) =>
    String(name),
  );
}
