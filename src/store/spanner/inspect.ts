import { HedgerowError } from "../../errors.ts";
import { shellWord } from "../../runtime/printed-command.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import type { TableNames } from "../adapter.ts";
import type { Connection } from "./connection.ts";
import {
  checkTableNames,
  createTable,
  createTimeIndex,
  same,
  type Table,
  tablesOf,
  timeIndex,
} from "./ddl.ts";
import { Grpc, grpcCode } from "./errors.ts";
import { statement } from "./values.ts";

/** A column in the database, or an index. */
export interface SchemaObject {
  /** Name of the table or index, spelled as in the database. */
  readonly owner: string;
  /** null: the owner is an index. */
  readonly column: string | null;
  /** Type such as `STRING(MAX)`. Of an index: its key and table, as in `(key ASC, timestamp DESC) of logtable`. */
  readonly type: string;
  readonly takesNull: boolean;
  /** Whether the column has a default or is generated, so rows can be written without it. */
  readonly filledIn: boolean;
  readonly takesCommitTimestamp: boolean;
  /** Columns of the table's primary key, as in `key, id`. */
  readonly primaryKey: string;
}

/** Something that `schema apply` adds. */
export interface Missing {
  /** Description such as `table locktable`. */
  readonly what: string;
  readonly statement: string;
}

export interface Inspection {
  /** Problems that `schema apply` cannot fix, one line each with its fix. */
  readonly problems: readonly string[];
  /** Missing parts without which no node can work. */
  readonly missing: readonly Missing[];
  /** The log's index by time, if it is missing. */
  readonly missingIndex: Missing | null;
}

/** Compares the database's schema with the required one. Changes nothing. Throws the errors of `checkSchema`. */
export async function inspectSchema(
  connection: Connection,
  tables: TableNames,
  options: CallOptions = {},
): Promise<Inspection> {
  checkTableNames(tables);
  return compareSchema(tables, await readSchema(connection, tables, options));
}

/**
 * Checks the tables with one query. Ignores the optional index and any other object with the index's name. Throws
 * `invalid_argument` for invalid names, `store_failed` with the problem and its fix, and the errors of queries.
 */
export async function checkSchema(
  connection: Connection,
  tables: TableNames,
  options: CallOptions = {},
): Promise<void> {
  checkTableNames(tables);
  const index = timeIndex(tables.logTable);
  const found = await readSchema(connection, tables, options);
  const ofTables = found.filter(({ owner }) => !same(owner, index));
  const { problems, missing } = compareSchema(tables, ofTables);
  const name = `spanner:${connection.database}`;
  if (problems.length > 0) {
    throw new HedgerowError("store_failed", `${name}: ${problems.join("; ")}`);
  }
  if (missing.length > 0) {
    throw new HedgerowError(
      "store_failed",
      `${name} ${missingText(missing)}: run ${applyCommand(connection.database, tables)}`,
    );
  }
}

/** A text such as `has no table locktable and no table logtable`. */
export function missingText(missing: readonly Missing[]): string {
  return `has ${missing.map(({ what }) => `no ${what}`).join(" and ")}`;
}

/** The command that creates the missing parts. */
export function applyCommand(database: string, { lockTable, logTable }: TableNames): string {
  return [
    `hedgerow schema apply --store ${shellWord(`spanner:${database}`)}`,
    ...(lockTable === "locktable" ? [] : [`--lock-table ${lockTable}`]),
    ...(logTable === "logtable" ? [] : [`--log-table ${logTable === "" ? '""' : logTable}`]),
  ].join(" ");
}

/** Flags are texts, as in the information schema. */
const SCHEMA = `SELECT c.TABLE_NAME, c.COLUMN_NAME, c.SPANNER_TYPE, c.IS_NULLABLE,
    IF(c.COLUMN_DEFAULT IS NOT NULL OR c.IS_GENERATED = 'ALWAYS', 'YES', 'NO'),
    IF(UPPER(o.OPTION_VALUE) = 'TRUE', 'YES', 'NO'), ARRAY_TO_STRING(ARRAY(
      SELECT k.COLUMN_NAME FROM INFORMATION_SCHEMA.INDEX_COLUMNS AS k
      WHERE k.TABLE_SCHEMA = '' AND k.TABLE_NAME = c.TABLE_NAME AND k.INDEX_TYPE = 'PRIMARY_KEY'
      ORDER BY k.ORDINAL_POSITION), ', ')
  FROM INFORMATION_SCHEMA.COLUMNS AS c
  LEFT JOIN INFORMATION_SCHEMA.COLUMN_OPTIONS AS o
    ON o.TABLE_SCHEMA = c.TABLE_SCHEMA AND o.TABLE_NAME = c.TABLE_NAME
    AND o.COLUMN_NAME = c.COLUMN_NAME AND o.OPTION_NAME = 'allow_commit_timestamp'
  WHERE c.TABLE_SCHEMA = '' AND LOWER(c.TABLE_NAME) IN UNNEST(@names)
  UNION ALL SELECT i.INDEX_NAME, NULL, CONCAT('(', ARRAY_TO_STRING(ARRAY(
      SELECT CONCAT(c.COLUMN_NAME, ' ', c.COLUMN_ORDERING) FROM INFORMATION_SCHEMA.INDEX_COLUMNS AS c
      WHERE c.TABLE_SCHEMA = '' AND c.TABLE_NAME = i.TABLE_NAME AND c.INDEX_NAME = i.INDEX_NAME
        AND c.ORDINAL_POSITION IS NOT NULL ORDER BY c.ORDINAL_POSITION), ', '),
      ') of ', i.TABLE_NAME, IF(i.IS_NULL_FILTERED, ', without rows that have none', '')),
    'NO', 'NO', 'NO', ''
  FROM INFORMATION_SCHEMA.INDEXES AS i
  WHERE i.TABLE_SCHEMA = '' AND i.INDEX_TYPE = 'INDEX' AND LOWER(i.INDEX_NAME) IN UNNEST(@names)`;

const DIALECT =
  "SELECT OPTION_VALUE FROM INFORMATION_SCHEMA.DATABASE_OPTIONS WHERE OPTION_NAME = 'database_dialect'";

/** The tables and indexes that have one of Hedgerow's names. Both share one namespace. */
async function readSchema(
  connection: Connection,
  tables: TableNames,
  options: CallOptions,
): Promise<SchemaObject[]> {
  const { logTable } = tables;
  const names = tablesOf(tables).map(({ name }) => name);
  if (logTable !== "") names.push(timeIndex(logTable));
  const query = statement(SCHEMA, { names: names.map((name) => name.toLowerCase()) });
  const rows = await connection.query("schema", options, query).catch(async (error: Error) => {
    if (grpcCode(error.cause) !== Grpc.INVALID_ARGUMENT) throw error;
    const [[dialect] = []] = await connection.query("schema", options, { sql: DIALECT });
    if (dialect !== "POSTGRESQL") throw error;
    const problem = `spanner:${connection.database} has the PostgreSQL dialect`;
    const fix = "make a database with the GoogleSQL dialect";
    throw new HedgerowError("store_failed", `${problem}: ${fix}`, { cause: error });
  });
  return rows.map(([owner, column = null, type, takesNull, filledIn, takesTimestamp, key]) => ({
    owner: owner ?? "",
    column,
    type: type ?? "",
    takesNull: takesNull === "YES",
    filledIn: filledIn === "YES",
    takesCommitTimestamp: takesTimestamp === "YES",
    primaryKey: key ?? "",
  }));
}

/** A problem with its fix, or a missing part. */
type Difference = string | Missing;

export function compareSchema(tables: TableNames, found: readonly SchemaObject[]): Inspection {
  const { logTable } = tables;
  const named = (name: string) => found.filter(({ owner }) => same(owner, name));
  const compared = tablesOf(tables).flatMap((table) => [...compareTable(table, named(table.name))]);
  const index = logTable === "" ? null : compareIndex(logTable, named);
  return {
    problems: [...compared, index].filter((difference) => typeof difference === "string"),
    missing: compared.filter((difference) => typeof difference !== "string"),
    missingIndex: typeof index === "string" ? null : index,
  };
}

/** Compares a required table with what has its name in the database. */
function* compareTable(wanted: Table, found: readonly SchemaObject[]): Generator<Difference, void> {
  const [first] = found;
  if (first === undefined) {
    return yield { what: `table ${wanted.name}`, statement: createTable(wanted) };
  }
  const { owner: table, column, type, primaryKey } = first;
  const rename = `name another table with ${wanted.flag}`;
  const replace = `${rename}, or drop this one if nobody needs it`;
  if (column === null) {
    return yield `${table} is an index on ${type}, and no table can have its name: ${rename}`;
  }
  const spindleV3 = wanted.flag === "--lock-table" ? spindleV3Problem(found) : null;
  if (spindleV3 !== null) return yield spindleV3;
  const wantedKey = wanted.primaryKey.join(", ");
  if (!same(primaryKey, wantedKey)) {
    yield `${table} has the primary key (${primaryKey}) instead of (${wantedKey}): ${replace}`;
  }
  const others = new Map(found.map((other) => [other.column?.toLowerCase(), other]));
  for (const { name, definition, leastLength } of wanted.columns) {
    const what = `column ${name} of ${table}`;
    const has = others.get(name);
    others.delete(name);
    if (has === undefined) {
      yield { what, statement: `ALTER TABLE ${table} ADD COLUMN ${name} ${definition}` };
      continue;
    }
    const is = `column ${has.column} of ${table} is`;
    const alter = `ALTER TABLE ${table} ALTER COLUMN ${has.column}`;
    const type = leastLength === null ? "TIMESTAMP" : "STRING(MAX)";
    const takesNull = wanted.hasBareRows && !wanted.primaryKey.includes(name);
    const notNull = takesNull || has.takesNull ? "" : " NOT NULL";
    const change = `run ${alter} ${type}${notNull}, or ${rename}`;
    const [kind, length] = has.type.split(/[()]/);
    if (kind !== type.replace("(MAX)", "")) {
      yield `${is} ${has.type} instead of ${type}: ${replace}`;
    } else if (Number(length) < (leastLength ?? 0)) {
      yield `${is} ${has.type}, which must be STRING(${leastLength}) or more: ${change}`;
    } else if (takesNull && !has.takesNull) {
      yield `${is} NOT NULL, and rows without it are written: ${change}`;
    } else if (leastLength === null && !has.takesCommitTimestamp) {
      const statement = `${alter} SET OPTIONS (allow_commit_timestamp=true)`;
      yield { what: `allow_commit_timestamp of ${what}`, statement };
    }
  }
  for (const other of others.values()) {
    if (other.takesNull || other.filledIn) continue;
    const fix = `give it a default, or ${rename}`;
    yield `column ${other.column} of ${table} is NOT NULL, and Hedgerow does not write it: ${fix}`;
  }
}

/**
 * Recognizes the lock table of spindle v3, whose renewals advance `token`. Hedgerow would take its rows for released, and
 * it would take Hedgerow's for expired. Only `owner` decides, since stored tables may have got the other columns from `schema apply`.
 */
function spindleV3Problem(columns: readonly SchemaObject[]): string | null {
  const found = columns.find(({ column }) => same(column ?? "", "owner"));
  if (found === undefined) return null;
  const { owner: table, column } = found;
  const problem = `${table} has the column ${column} of spindle v3, whose leader would lead beside Hedgerow's`;
  const fix = `stop all Go processes that use the table, then run ALTER TABLE ${table} DROP COLUMN ${column}`;
  return `${problem}: ${fix}, or see docs/operate/from-hedge.md#from-version-3`;
}

/** Compares a log's index by time with what has its name. Returns null if nothing is wrong. */
function compareIndex(
  logTable: string,
  named: (name: string) => SchemaObject[],
): Difference | null {
  const [found] = named(timeIndex(logTable));
  if (found === undefined) {
    const table = named(logTable)[0]?.owner ?? logTable;
    return { what: `index ${timeIndex(table)}`, statement: createTimeIndex(table) };
  }
  const { owner, column, type } = found;
  if (column === null && same(type, `(key ASC, timestamp DESC) of ${logTable}`)) return null;
  const [is, kind] = column === null ? [`an index on ${type}`, "INDEX"] : ["a table", "TABLE"];
  return `${owner} is ${is} instead of an index on (key, timestamp DESC) of ${logTable}: run DROP ${kind} ${owner} if nobody needs it, or name another table with --log-table`;
}
