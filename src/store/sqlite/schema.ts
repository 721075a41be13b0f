import type { Database } from "bun:sqlite";
import { statSync } from "node:fs";
import type { TableNames } from "../adapter.ts";
import { LOG_FORMAT_SETTING, NEW_TABLES_FORMAT } from "../format-setting.ts";
import { settingRow } from "../reserved-names.ts";
import type { TableNameRules } from "../argument-checks.ts";
import { fileError } from "./errors.ts";

/** "HDGR" in the header of each of Hedgerow's files. */
const APPLICATION_ID = 0x48444752;
/** Raised when the last release cannot work with the tables any more. */
const SCHEMA_VERSION = 1;

/** Table of values that outlive the rows of the other tables. */
export const META_TABLE = "hedgerow_meta";

export const TABLE_NAME_RULES: TableNameRules = {
  maxLength: 128,
  reserved: new RegExp(`^(sqlite_|${META_TABLE}$)`, "i"),
  ignoresCase: true,
};

/**
 * Marks an empty file with its own inode. Until the first checkpoint the file has only its first page, since the
 * tables are in the -wal. So the mark distinguishes a copy without the -wal from a new file.
 */
export function markNew(database: Database, path: string): void {
  if (pragma(database, "application_id") === APPLICATION_ID) return; // another node has created the tables
  database.run(`PRAGMA user_version = ${inodeMark(path)}`);
}

function inodeMark(path: string): number {
  return 1 + (statSync(path).ino % (2 ** 31 - 1));
}

/** Whether the file has tables. Throws `store_failed` unless it is empty or belongs to this version of Hedgerow. */
export function checkOwner(database: Database, path: string): boolean {
  const id = pragma(database, "application_id");
  const version = pragma(database, "user_version");
  if (id === APPLICATION_ID && version <= SCHEMA_VERSION) return true;
  if (id === APPLICATION_ID) {
    throw fileError(
      `${path} was written by a newer release (schema ${version}, this one knows ${SCHEMA_VERSION}): upgrade this node`,
    );
  }
  const { tables } = database.query("SELECT count(*) AS tables FROM sqlite_schema").get() as {
    tables: number;
  };
  if (id !== 0 || tables > 0) {
    throw fileError(`${path} belongs to another program: name another file`);
  }
  if (version !== 0 && version !== inodeMark(path)) {
    throw fileError(
      `${path} is the copy of a running node's file without its -wal, and empty: restore a file that "hedgerow backup" made, or delete this one to start an empty cluster`,
    );
  }
  return false;
}

/** Creates missing tables. SCHEMA.md explains their design. */
export function createTables(database: Database, { lockTable, logTable }: TableNames): void {
  const existing = "SELECT 1 FROM sqlite_schema WHERE name COLLATE NOCASE IN (?, ?)";
  const areNew = database.query(existing).get(lockTable, logTable) === null;
  database.run(`CREATE TABLE IF NOT EXISTS ${META_TABLE} (
    name TEXT PRIMARY KEY, value INTEGER NOT NULL) STRICT, WITHOUT ROWID`);
  database.run(`CREATE TABLE IF NOT EXISTS "${lockTable}" (
    name TEXT PRIMARY KEY, heartbeat INTEGER, boot TEXT, token INTEGER, writer TEXT,
    lease INTEGER) STRICT, WITHOUT ROWID`);
  if (logTable !== "") {
    database.run(`CREATE TABLE IF NOT EXISTS "${logTable}" (
      timestamp INTEGER PRIMARY KEY, key TEXT NOT NULL, id TEXT NOT NULL,
      value TEXT NOT NULL, leader TEXT NOT NULL) STRICT`);
    database.run(
      `CREATE UNIQUE INDEX IF NOT EXISTS "${logTable}_by_id" ON "${logTable}" (id, key)`,
    );
    database.run(`CREATE INDEX IF NOT EXISTS "${logTable}_by_key" ON "${logTable}" (key)`);
    if (areNew) {
      const setting = [settingRow(LOG_FORMAT_SETTING), NEW_TABLES_FORMAT];
      database.run(`INSERT INTO "${lockTable}" (name, writer) VALUES (?, ?)`, setting);
    }
  }
  database.run(`PRAGMA application_id = ${APPLICATION_ID}`);
  database.run(`PRAGMA user_version = ${SCHEMA_VERSION}`);
}

function pragma(database: Database, name: string): number {
  const row = database.query(`PRAGMA ${name}`).get() as Record<string, number>;
  return row[name] as number;
}
