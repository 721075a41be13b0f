import { join } from "node:path";
import { SQLiteError } from "./database.ts";

// Replaces bun:sqlite in the adapter, its worker and the tests. Two copies of SQLite in one process would release each
// other's file locks.

const SQLITE_BUSY = 5;
const REPLACEMENT = JSON.stringify(join(import.meta.dir, "database.ts"));

Bun.plugin({
  name: "old SQLite",
  setup(builder) {
    const filter = /\/(src\/store\/sqlite|test\/(cli|contract|log|store))\/[^/]+\.ts$/;
    builder.onLoad({ filter }, async ({ path }) => ({
      contents: (await Bun.file(path).text()).replaceAll('"bun:sqlite"', REPLACEMENT),
      loader: "ts",
    }));
  },
});

const { isBusy } = await import("../../../../src/store/sqlite/errors.ts");
const busy = Object.assign(Object.create(SQLiteError.prototype), { errno: SQLITE_BUSY });
if (!isBusy(busy)) throw new Error("the adapter still uses bun:sqlite: correct the filter");
