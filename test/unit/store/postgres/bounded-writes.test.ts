// Deletions and updates whose rows grow with a table go in batches.
import { expect, test } from "bun:test";
import { silentLogger } from "../../../../src/observe/logger.ts";
import { systemRuntime } from "../../../../src/runtime/system.ts";
import {
  MAX_SWEPT_ROWS,
  SWEEP_EVERY_MS,
  sweepDrainedSemaphores,
} from "../../../../src/claims/permits/leader/drained-semaphores.ts";
import { countedStore } from "../../../../src/store/counted.ts";
import type { PermitChange, SemaphoreStore } from "../../../../src/store/ports.ts";
import { ENDED_PER_STATEMENT } from "../../../../src/store/postgres/schema/adopt-rows.ts";
import { append } from "../../../kit/append.ts";
import { entry, takeFence } from "../../../contract/world.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { type PostgresServer, sharedPostgres } from "../../../kit/postgres/server.ts";
import { openTables } from "./kit.ts";

const permit = (owner: string) => ({
  owner,
  holder: "a:1",
  incarnation: 1,
  grant: owner,
  detached: false,
});
const changeOf = (semaphore: string, given: Partial<PermitChange>) => ({
  semaphore,
  limit: 1,
  acquire: [],
  release: [],
  ...given,
});

/** Returns a function that reads the most rows that one such statement has changed. */
async function countRows(server: PostgresServer, table: string, event: "DELETE" | "UPDATE") {
  await server.sql(`CREATE TABLE ${table}_counts (changed int)`);
  await server.sql(`CREATE FUNCTION ${table}_count() RETURNS trigger LANGUAGE plpgsql
    AS 'BEGIN INSERT INTO ${table}_counts SELECT count(*) FROM changed; RETURN NULL; END'`);
  await server.sql(`CREATE TRIGGER counting AFTER ${event} ON ${table} REFERENCING OLD TABLE AS changed
    FOR EACH STATEMENT EXECUTE FUNCTION ${table}_count()`);
  return async () =>
    (await server.sql(`SELECT max(changed) AS most FROM ${table}_counts`))[0]?.most;
}

/** Runs a term that lasts for one sweep after each of the functions. */
async function sweepAfter(store: SemaphoreStore, ...steps: (() => Promise<unknown>)[]) {
  const runtime = systemRuntime();
  let leads = true;
  const clock = Object.assign(Object.create(runtime.clock), {
    now: () => runtime.clock.now(),
    schedule(ms: number, run: () => void) {
      if (ms !== SWEEP_EVERY_MS) return runtime.clock.schedule(0, run);
      const step = steps.shift();
      leads = step !== undefined;
      void Promise.resolve(step?.()).then(run);
      return { cancel() {} };
    },
  });
  const logger = {
    ...silentLogger,
    warn: (_: string, fields?: object) => expect(fields).toBeUndefined(),
  };
  const options = {
    runtime: { ...runtime, clock },
    logger,
    shutdown: new AbortController().signal,
  };
  await sweepDrainedSemaphores(
    store,
    { ...options, timing: { revokeAfterMs: SWEEP_EVERY_MS } },
    () => leads,
  );
}

describeWithPostgres("writes of many rows on PostgreSQL", () => {
  test("the rows of unused semaphores go in batches, again within the term, and no other row goes", async () => {
    const server = await sharedPostgres();
    const store = await openTables("drained", server);
    const semaphores = countedStore(store, { track: (_, call) => call() })
      .semaphores as SemaphoreStore;
    const mostDeleted = await countRows(server, "drained_log_keys", "DELETE");
    const use = async (names: readonly string[]) => {
      await semaphores.change(
        names.map((name) => changeOf(name, { acquire: [permit("a")] })),
        null,
      );
      await semaphores.change(
        names.map((name) => changeOf(name, { release: [permit("a")] })),
        null,
      );
    };
    const age = () =>
      server.sql(
        `UPDATE drained_log_keys SET newest = newest - 7200000000 WHERE key <> '__hedge/end'`,
      );
    const names = async () =>
      (
        await server.sql(
          "SELECT key FROM drained_log_keys WHERE key <> '__hedge/end' ORDER BY key COLLATE \"C\"",
        )
      ).map(({ key }) => key);

    await append(store.log, [entry("key", "1", "v")]);
    await semaphores.change([changeOf("held", { acquire: [permit("a")] })], null);
    for (let i = 0; i < 25; i++)
      await use(Array.from({ length: 100 }, (_, j) => `record/${i}/${j}`));
    await age();
    await use(["recent"]);
    await semaphores.namesOf("cluster");
    let afterFirstSweep: unknown[] = [];
    await sweepAfter(
      semaphores,
      async () => {},
      async () => {
        afterFirstSweep = await names();
        await age();
      },
    );
    expect(await mostDeleted()).toBeLessThanOrEqual(MAX_SWEPT_ROWS);
    expect(afterFirstSweep).toEqual(["__hedge/semaphore/held", "__hedge/semaphore/recent", "key"]);
    expect(await names()).toEqual(["__hedge/semaphore/held", "key"]);

    // This node remembers the deleted version, and another has taken the permit since.
    const other = await openTables("drained", server);
    await other.semaphores.change([changeOf("recent", { acquire: [permit("b")] })], null);
    expect(await semaphores.change([changeOf("recent", { acquire: [permit("c")] })], null)).toEqual(
      [["full"]],
    );
  });

  test("the claims of a restored dump end in batches, and a later claim stays", async () => {
    const server = await sharedPostgres();
    const [store, other] = [await openTables("dumped", server), await openTables("dumped", server)];
    await store.identity();
    await takeFence(store, "job");
    await server.sql(`INSERT INTO dumped_locks (name, token, heartbeat, timeline, lease_ms, writer)
      SELECT 'job/' || i, token, heartbeat, timeline, lease_ms, writer
        FROM dumped_locks, generate_series(1, ${2 * ENDED_PER_STATEMENT + 5}) AS i WHERE name = 'job'`);
    await server.sql("UPDATE dumped_locks SET writer = '1/2/3' WHERE name LIKE '%/origin'");
    const mostUpdated = await countRows(server, "dumped_locks", "UPDATE");
    await Promise.all([store.identity().then(() => takeFence(store, "z")), other.identity()]);
    expect(await mostUpdated()).toBeLessThanOrEqual(ENDED_PER_STATEMENT);
    expect(await store.lock.listHeld(10)).toMatchObject([{ name: "z" }]);
  });
});
