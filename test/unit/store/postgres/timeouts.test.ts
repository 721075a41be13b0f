import { SQL } from "bun";
import { expect, test } from "bun:test";
import { systemRuntime } from "../../../../src/runtime/system.ts";
import { openPostgres } from "../../../../src/store/postgres/open.ts";
import { append, commitOf } from "../../../kit/append.ts";
import { atEnd } from "../../../kit/at-end.ts";
import { entry, type FullStore } from "../../../contract/world.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { sharedPostgres } from "../../../kit/postgres/server.ts";

const TIMEOUT_MS = 400;

describeWithPostgres("a migration locks the log for longer than a timeout of the session", () => {
  test.each([
    ["statement_timeout", "raise statement_timeout"],
    ["lock_timeout", "find it in pg_locks"],
  ])("%s: calls wait until their own deadlines, and then name the fix", async (setting, fix) => {
    const server = await sharedPostgres();
    const tables = { lockTable: `${setting}_locks`, logTable: `${setting}_log` };
    const url = `postgres://postgres@${server.host}/postgres?options=-c%20${setting}=${TIMEOUT_MS}`;
    const store = (await openPostgres({ ...tables, url, runtime: systemRuntime() })) as FullStore;
    atEnd(() => store.close());
    const { log } = store;
    await append(log, [entry("old", "1", "v")]);
    const migration = new SQL(server.url, { max: 1, tls: false });
    atEnd(() => migration.close());
    await migration.unsafe(`BEGIN; LOCK ${tables.logTable}`).simple();
    const patient = { timeoutMs: 20_000 };
    const calls = Promise.allSettled([
      log.read("old", 0, patient),
      log.commit(commitOf([entry("new", "2", "v")]), null, patient),
    ]);
    const startedAt = performance.now();
    const hasty = await log.readAfter("old", null, 1, { timeoutMs: 2_500 }).catch((error) => error);
    expect(performance.now() - startedAt).toBeGreaterThan(2_000);
    await migration.unsafe("COMMIT").simple();
    expect(await calls).toMatchObject([{ value: [{ id: "1" }] }, { value: { kind: "committed" } }]);
    expect(hasty).toMatchObject({ code: "unavailable", message: expect.stringContaining(fix) });
  });
});
