import { expect, test } from "bun:test";
import { systemRuntime } from "../../../../../src/runtime/system.ts";
import { openStore } from "../../../../../src/store/open.ts";
import { changeRestoreHold, readRestoreHold } from "../../../../../src/store/restore-hold.ts";
import { freshDatabase, GO_SYSTEM_TABLES } from "../../../../kit/spanner/database.ts";
import { describeWithEmulator } from "../../../../kit/spanner/rule.ts";
import { withHost } from "../../../../kit/spanner/with-host.ts";

describeWithEmulator("the origin of the tables", () => {
  test("tables without an origin are not held, and those of another database are held until their release", async () => {
    await using database = await freshDatabase(GO_SYSTEM_TABLES);
    const options = { lockTable: "locktable", logTable: "logtable", runtime: systemRuntime() };
    const store = await withHost(database.host, () =>
      openStore(`spanner:${database.path}`, options),
    );
    await using _closed = { [Symbol.asyncDispose]: () => store.close() };
    const isHeldAtStart = () => store.identity().then(() => readRestoreHold(store.settings));
    expect([await isHeldAtStart(), await isHeldAtStart()]).toEqual([false, false]);
    // The emulator has no backups. A restored one has this row of the original.
    await store.settings.change("origin", database.path, `${database.path}-original`);
    expect([await isHeldAtStart(), await isHeldAtStart()]).toEqual([true, true]);
    await changeRestoreHold(store.settings, false, options.runtime.random);
    expect(await isHeldAtStart()).toBe(false);
  });
});
