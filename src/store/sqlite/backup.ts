import { Database } from "bun:sqlite";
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
}
