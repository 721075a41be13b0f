import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { systemRuntime } from "../../../../src/runtime/system.ts";
import { openSqlite, type SqliteOptions } from "../../../../src/store/sqlite/open.ts";
import { atEnd } from "../../../kit/at-end.ts";
import type { FullStore } from "../../../contract/world.ts";

/** Returns a path in a new folder, which is removed after the test. */
export function newPath(name = "test.db"): string {
  const folder = mkdtempSync(join(tmpdir(), "hedgerow-file-"));
  atEnd(() => rmSync(folder, { recursive: true }));
  return join(folder, name);
}

/** Opens a SQLite file with a log, like a node. The store is closed after the test. */
export async function openFile(
  path: string,
  options: Partial<SqliteOptions> = {},
): Promise<FullStore> {
  const tables = { lockTable: "locktable", logTable: "logtable" };
  const store = await openSqlite({ path, ...tables, runtime: systemRuntime(), ...options });
  atEnd(() => store.close());
  return store as FullStore;
}
