import { Database } from "bun:sqlite";
import { systemRuntime } from "../../runtime/system.ts";
import { settingRow } from "../reserved-names.ts";
import { newHoldValue, RESTORE_HOLD_SETTING } from "../restore-hold.ts";
import { fileError, storeError } from "./errors.ts";
import { checkOwner } from "./schema.ts";
import { checkWal, forgetWal } from "./wal-base.ts";

/** Milliseconds for another process to repair the -wal after a crash. Writers do not block a reader. */
const BUSY_TIMEOUT_MS = 10_000;

/**
 * Copies all committed data into the empty file `copy`. Blocks this process until it is done, while others can use
 * the database. Throws `store_failed`.
 */
export function copyDatabase(path: string, copy: string): void {
  checkWal(path);
  try {
    using source = new Database(path, { readonly: true });
    source.run(`PRAGMA busy_timeout = ${BUSY_TIMEOUT_MS}`);
    if (!source.transaction(() => checkOwner(source, path)).deferred()) {
      throw fileError(`${path} is empty: nothing to back up`);
    }
    source.run("VACUUM INTO ?", [copy]);
  } catch (error) {
    throw storeError(path, error, "statement");
  }
  using database = new Database(copy, { readwrite: true, create: false });
  forgetWal(database);
  storeHold(database);
}

/** Stores the `RestoreHold` in each lock table. A file has no lasting identity by which a node could notice its restore. */
function storeHold(database: Database): void {
  const lockTables = database.query<{ readonly name: string }, []>(
    `SELECT tables.name FROM sqlite_schema AS tables, pragma_table_info(tables.name) AS columns
     WHERE tables.type = 'table' AND columns.name IN ('heartbeat', 'boot', 'writer')
     GROUP BY tables.name HAVING count(*) = 3`,
  );
  for (const { name } of lockTables.all()) {
    const table = `"${name.replaceAll('"', '""')}"`;
    const hold = [settingRow(RESTORE_HOLD_SETTING), newHoldValue(systemRuntime().random)];
    database.run(`INSERT OR REPLACE INTO ${table} (name, writer) VALUES (?, ?)`, hold);
  }
}
