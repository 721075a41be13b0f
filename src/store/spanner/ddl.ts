import type { TableNames } from "../adapter.ts";
import { usageError } from "../../errors.ts";
import { MAX_KEY_BYTES, MAX_NAME_BYTES, MAX_VALUE_BYTES } from "../../limits.ts";
import { LOCK_ROW_PREFIX } from "../reserved-names.ts";
import { semaphoreKey } from "../semaphore-rows.ts";
import { markerName } from "./lock-row.ts";

interface Column {
  readonly name: string;
  /** Type and options in a new table. */
  readonly definition: string;
  /** Minimum length of a text column in characters; null: a timestamp. */
  readonly leastLength: number | null;
}

export interface Table {
  readonly name: string;
  /** The flag with the table's name. */
  readonly flag: string;
  readonly columns: readonly Column[];
  readonly primaryKey: readonly string[];
  /** Whether some rows have only their key columns, such as markers of takeovers. */
  readonly hasBareRows: boolean;
}

/** Maximum length of a row name: a marker with the longest number, of the lock with the longest name. */
const MAX_ROW_NAME = markerName(LOCK_ROW_PREFIX, null).length + MAX_NAME_BYTES;
const MAX_SEMAPHORE_KEY = semaphoreKey("").length + MAX_NAME_BYTES;

const TIME = {
  definition: "TIMESTAMP OPTIONS (allow_commit_timestamp=true)",
  leastLength: null,
};

/** The tables of hedge and spindle, column by column. */
export function tablesOf({ lockTable, logTable }: TableNames): Table[] {
  const definition = "STRING(MAX)";
  const lock: Table = {
    name: lockTable,
    flag: "--lock-table",
    columns: [
      { name: "name", definition: `${definition} NOT NULL`, leastLength: MAX_ROW_NAME },
      { name: "heartbeat", ...TIME },
      { name: "token", ...TIME },
      { name: "writer", definition, leastLength: MAX_NAME_BYTES },
    ],
    primaryKey: ["name"],
    hasBareRows: true,
  };
  const log: Table = {
    name: logTable,
    flag: "--log-table",
    columns: [
      { name: "id", definition, leastLength: MAX_SEMAPHORE_KEY },
      { name: "key", definition, leastLength: MAX_KEY_BYTES },
      { name: "value", definition, leastLength: MAX_VALUE_BYTES },
      { name: "leader", definition, leastLength: MAX_NAME_BYTES },
      { name: "timestamp", ...TIME },
    ],
    primaryKey: ["key", "id"],
    hasBareRows: false,
  };
  return logTable === "" ? [lock] : [lock, log];
}

/** All DDL statements in order. Throws `invalid_argument` for invalid names. */
export function ddlStatements(names: TableNames): string[] {
  checkTableNames(names);
  const index = names.logTable === "" ? [] : [createTimeIndex(names.logTable)];
  return [...tablesOf(names).map(createTable), ...index];
}

export function createTable({ name, columns, primaryKey }: Table): string {
  const lines = columns.map((column) => `  ${column.name} ${column.definition}`);
  return `CREATE TABLE ${name} (\n${lines.join(",\n")}\n) PRIMARY KEY (${primaryKey.join(", ")})`;
}

/** Index for reading a key's newest versions without the others. It is optional. */
export function createTimeIndex(logTable: string): string {
  return `CREATE INDEX ${timeIndex(logTable)} ON ${logTable} (key, timestamp DESC)`;
}

export function timeIndex(logTable: string): string {
  return `${logTable}_by_time`;
}

/** Reserved keywords of GoogleSQL, which cannot be names. */
const RESERVED_WORDS: ReadonlySet<string> = new Set(
  `ALL AND ANY ARRAY AS ASC ASSERT_ROWS_MODIFIED AT BETWEEN BY CASE CAST COLLATE CONTAINS CREATE CROSS
  CUBE CURRENT DEFAULT DEFINE DESC DISTINCT ELSE END ENUM ESCAPE EXCEPT EXCLUDE EXISTS EXTRACT FALSE
  FETCH FOLLOWING FOR FROM FULL GRAPH_TABLE GROUP GROUPING GROUPS HASH HAVING IF IGNORE IN INNER
  INTERSECT INTERVAL INTO IS JOIN LATERAL LEFT LIKE LIMIT LOOKUP MERGE NATURAL NEW NO NOT NULL NULLS OF
  ON OR ORDER OUTER OVER PARTITION PRECEDING PROTO RANGE RECURSIVE RESPECT RIGHT ROLLUP ROWS SELECT SET
  SOME STRUCT TABLESAMPLE THEN TO TREAT TRUE UNBOUNDED UNION UNNEST USING WHEN WHERE WINDOW WITH WITHIN`.split(
    /\s+/,
  ),
);

/** Spanner's maximum length of table and index names. */
const MAX_NAME_LENGTH = 128;

/** Throws `invalid_argument` unless the names differ and are valid in Spanner's SQL. */
export function checkTableNames({ lockTable, logTable }: TableNames): void {
  checkTableName("--lock-table", lockTable, MAX_NAME_LENGTH);
  if (logTable === "") return;
  checkTableName("--log-table", logTable, MAX_NAME_LENGTH - timeIndex("").length);
  // Tables and indexes share one namespace, and letter case does not matter.
  if ([logTable, timeIndex(logTable)].some((name) => same(name, lockTable))) {
    throw usageError(
      `--lock-table ${lockTable} is also the name of --log-table ${logTable} or of its index: give another`,
    );
  }
}

function checkTableName(flag: string, name: string, maxLength: number): void {
  if (!/^[A-Za-z][A-Za-z0-9_]*$/.test(name) || name.length > maxLength) {
    const form = `1 to ${maxLength} letters, digits and _, beginning with a letter`;
    throw usageError(`${flag} ${JSON.stringify(name)}: Spanner takes ${form}`);
  }
  if (RESERVED_WORDS.has(name.toUpperCase())) {
    throw usageError(`${flag} ${name} is a reserved word of Spanner's SQL: choose another name`);
  }
}

/** Compares names of tables and columns as Spanner does. */
export function same(a: string, b: string): boolean {
  return a.toLowerCase() === b.toLowerCase();
}
