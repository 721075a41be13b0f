import { expect, test } from "bun:test";
import { join } from "node:path";
import { Database } from "../unit/store/old-sqlite/database.ts";

// On macOS Bun uses the system's SQLite: 3.39 on macOS 13. TEST_OLD_SQLITE is the path of such a library, for example
// from `micromamba create -p DIR -c conda-forge libsqlite=3.39`. Default: the system's, which is 3.40 on Debian 12.

const TESTS = [
  "test/contract/stores.test.ts",
  "test/unit/store/sqlite/copies.test.ts",
  "test/unit/store/sqlite/file.test.ts",
  "test/unit/cli/backup.test.ts",
];

test("on an old SQLite with Apple's persistent WAL, the adapter passes its tests", async () => {
  using database = new Database();
  const { version } = database.query("SELECT sqlite_version() AS version").get() ?? {};
  expect(version, "set TEST_OLD_SQLITE to libsqlite3.so of version 3.39").toMatch(/^3\.(39|40)\./);

  const flags = ["--timeout", "60000", "--preload", "./test/unit/store/old-sqlite/preload.ts"];
  await using run = Bun.spawn([process.execPath, "test", ...flags, ...TESTS], {
    cwd: join(import.meta.dir, "../.."),
    stderr: "pipe",
  });
  const report = await new Response(run.stderr).text();
  expect(await run.exited, report.replace(/^\(pass\).*\n/gm, "")).toBe(0);
}, 600_000);
