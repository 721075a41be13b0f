import type { TableNames } from "../../adapter.ts";
import { LOG_FORMAT_SETTING, NEW_TABLES_FORMAT } from "../../format-setting.ts";
import { checkTableNames } from "../../argument-checks.ts";
import { settingRow } from "../../reserved-names.ts";
import {
  awaitVacuum,
  createOrderIndex,
  createOrderObjects,
  dropInvalidIndex,
  hasOrderObjects,
  indent,
  isIndexBuilding,
  isIndexValid,
  LOCK_CLASS,
  TABLE_WAIT_MS,
} from "./order-ddl.ts";
import { quoteText, revokeOthers, sortKey } from "../sql.ts";
import { qualify, qualifyTables, quoteName, type Tables } from "./tables.ts";

/** Maximum length of a table name. PostgreSQL truncates longer names, and the longest suffix is `_by_time`. */
export const MAX_TABLE_NAME = 63 - "_by_time".length;
/** Maximum size of a log table whose index is built within a transaction. That takes about 100 ms. */
const MAX_BLOCKING_BYTES = 16 * 1024 * 1024;

export interface TableDefinition {
  readonly name: string;
  /** The columns by which a table is known as Hedgerow's. */
  readonly columns: readonly string[];
  /** PL/pgSQL that creates the table and its indexes. It takes no lock if they exist. */
  readonly statements: readonly string[];
  /** PL/pgSQL that runs when all tables exist. The array `created` has the oids of the new ones. */
  readonly laterSteps?: readonly string[];
}

/** The tables. DESIGN.md explains them. Throws `invalid_argument` unless the names differ and are safe in SQL text. */
export function tableDefinitions(names: TableNames, schema: string | null): TableDefinition[] {
  checkTableNames(names, { maxLength: MAX_TABLE_NAME });
  const { lockTable, logTable } = names;
  const tables = qualifyTables(names, schema);
  const lock = [
    {
      name: lockTable,
      columns: ["name", "token", "heartbeat", "timeline", "lease_ms", "writer"],
      statements: [
        `CREATE TABLE IF NOT EXISTS ${tables.lock} (
  name text COLLATE "C" PRIMARY KEY,
  token bigint NOT NULL,
  heartbeat bigint NOT NULL,
  timeline text NOT NULL,
  lease_ms bigint NOT NULL,
  writer text NOT NULL
) WITH (fillfactor = 50)`,
        createIndex("UNIQUE INDEX", `${lockTable}_fence`, tables.lock, "name, token"),
      ],
    },
    {
      name: `${lockTable}_last`,
      columns: ["name", "token"],
      statements: [
        `CREATE TABLE IF NOT EXISTS ${tables.lastTokens} (
  name text COLLATE "C" PRIMARY KEY,
  token bigint NOT NULL
)`,
      ],
    },
  ];
  if (logTable === "") return lock;
  return [
    ...lock,
    {
      name: `${logTable}_keys`,
      columns: ["hash", "key", "newest", "newest_id", "expected"],
      statements: [
        `CREATE TABLE IF NOT EXISTS ${tables.keys} (
  hash uuid PRIMARY KEY,
  key text NOT NULL,
  newest bigint NOT NULL,
  newest_id text NOT NULL,
  expected text
) WITH (fillfactor = 70)`,
        createIndex("INDEX", `${logTable}_by_key`, tables.keys, `${sortKey("key")}, hash`),
      ],
    },
    {
      name: logTable,
      columns: ["hash", "id", "timestamp", "key", "value", "leader"],
      statements: [
        `CREATE TABLE IF NOT EXISTS ${tables.log} (
  hash uuid NOT NULL,
  id text COLLATE "C" NOT NULL,
  timestamp bigint NOT NULL,
  key text NOT NULL,
  value text NOT NULL,
  leader text NOT NULL,
  PRIMARY KEY (id, hash)
)`,
        createIndex("INDEX", `${logTable}_by_time`, tables.log, "hash, timestamp"),
      ],
      laterSteps: orderSteps(tables),
    },
  ];
}

/** IF NOT EXISTS alone would lock the table even if the index exists. */
function createIndex(
  kind: "INDEX" | "UNIQUE INDEX",
  name: string,
  table: string,
  columns: string,
): string {
  return `IF NOT EXISTS (SELECT FROM pg_index JOIN pg_class AS c ON c.oid = indexrelid
    WHERE indrelid = to_regclass(${quoteText(table)}) AND c.relname = ${quoteText(name)}) THEN
  CREATE ${kind} IF NOT EXISTS ${quoteName(name)} ON ${table} (${columns});
END IF`;
}

/** Makes the creators of tables wait for each other, since IF NOT EXISTS alone fails when several run it at once. */
export const LOCK_SCHEMA = `SELECT pg_advisory_xact_lock(${LOCK_CLASS})`;

/**
 * Runs statements that change the schema as one transaction, after those of other processes. The role's timeouts do not
 * apply, since they would end a node that only waits for another node. `lockWaitMs` limits that wait; with 0 only the
 * call's deadline does.
 */
export function schemaTransaction(statements: readonly string[], lockWaitMs = 0): string {
  return [
    // Only this level sees what was committed during the wait for the lock.
    "SET TRANSACTION ISOLATION LEVEL READ COMMITTED",
    "SET LOCAL statement_timeout = 0",
    `SET LOCAL lock_timeout = ${lockWaitMs}`,
    // Servers before version 17 lack this setting.
    "SELECT set_config('transaction_timeout', '0', true) WHERE current_setting('transaction_timeout', true) <> '0'",
    LOCK_SCHEMA,
    ...statements,
  ].join(";\n");
}

/** The statement that creates all that is missing. Throws `invalid_argument` for invalid names. */
export function schemaScript(names: TableNames, schema: string | null = null): string {
  return createStatement(tableDefinitions(names, schema), schema);
}

/**
 * Creates schema and tables, and revokes the rights that default privileges give on them. It is one statement, so new
 * tables are never open, and tables that existed keep their rights.
 */
export function createStatement(
  definitions: readonly TableDefinition[],
  schema: string | null,
): string {
  const tables = definitions.map(({ name }) => `to_regclass(${quoteText(qualify(schema, name))})`);
  const oids = `array_remove(ARRAY[${tables.join(", ")}]::oid[], NULL)`;
  const steps = [
    `-- Writes and renewals queue behind a statement that waits for a lock. After a timeout, run this one again.
SET LOCAL lock_timeout = ${TABLE_WAIT_MS}`,
    // CREATE SCHEMA IF NOT EXISTS needs a right on the database even if the schema exists.
    ...(schema === null
      ? []
      : [
          `IF to_regnamespace(${quoteText(quoteName(schema))}) IS NULL THEN
  CREATE SCHEMA ${quoteName(schema)};
END IF`,
        ]),
    ...definitions.flatMap(({ statements }) => statements),
    `created := ARRAY(SELECT unnest(${oids}) EXCEPT SELECT unnest(existing))`,
    `-- The log table will hold a private key: default privileges must not open the new tables.
${revokeOthers("TABLE", "SELECT oid::regclass, relacl, relowner FROM pg_class WHERE oid = ANY (created)")}`,
    ...definitions.flatMap(({ laterSteps = [] }) => laterSteps),
    "PERFORM set_config('lock_timeout', former_timeout, true)",
  ];
  return `DO $hedgerow$
DECLARE
  existing oid[] := ${oids};
  created oid[];
  former_timeout text := current_setting('lock_timeout');
  granted record;
BEGIN
${steps.map((step) => indent(`${step};`)).join("\n")}
END
$hedgerow$`;
}

/**
 * Steps of `createStatement` that give the log table its order. A build of the index within a transaction blocks writes,
 * so a large table needs a statement of its own first.
 */
function orderSteps(tables: Tables): string[] {
  const log = `${quoteText(tables.log)}::regclass`;
  const build = createOrderIndex(tables, "CONCURRENTLY");
  const nested = (text: string) => indent(indent(text));
  const isBuilding = `an index of ${tables.logName} is being built: run this statement again afterwards, unless a node or hedgerow schema apply builds it`;
  const isTooLarge = `${tables.logName} is too large to migrate in a transaction: run hedgerow schema apply, or the statement of the hint and then this one again`;
  return [
    `-- New tables have no stored data of log format 1.
IF ${quoteText(tables.lock)}::regclass = ANY (created) AND ${log} = ANY (created) THEN
  INSERT INTO ${tables.lock} (name, token, heartbeat, timeline, lease_ms, writer)
    VALUES ('${settingRow(LOG_FORMAT_SETTING)}', 0, 0, '', 0, '${NEW_TABLES_FORMAT}') ON CONFLICT DO NOTHING;
END IF`,
    `IF ${isIndexValid(tables)} IS NOT TRUE THEN
  IF ${nested(isIndexBuilding(tables)).trimStart()} THEN
    RAISE WARNING USING MESSAGE = ${quoteText(isBuilding)};
  ELSIF pg_relation_size(${log}) <= ${MAX_BLOCKING_BYTES} THEN
${nested(awaitVacuum(tables.keys, tables.log))};
    LOCK ${tables.keys} IN SHARE ROW EXCLUSIVE MODE; -- writers lock this table first
${nested(dropInvalidIndex(tables))};
    ${createOrderIndex(tables, "BLOCKING")};
  ELSE
${nested(dropInvalidIndex(tables))};
    RAISE WARNING USING MESSAGE = ${quoteText(isTooLarge)},
      HINT = $hint$${build}$hint$;
  END IF;
END IF`,
    `IF ${isIndexValid(tables)} AND NOT ${hasOrderObjects(tables)} THEN
${indent(createOrderObjects(tables))};
END IF`,
  ];
}
