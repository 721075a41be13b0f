import { describe, expect, test } from "bun:test";
import { keyHash } from "../../../../src/store/postgres/sql.ts";
import { entry, type FullStore, takeFence } from "../../../contract/world.ts";
import { append, commitOf } from "../../../kit/append.ts";
import { hasPgBouncer, PgBouncer } from "../../../kit/postgres/pooler.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { PostgresServer } from "../../../kit/postgres/server.ts";
import { until } from "../../../kit/wait.ts";
import { openTables } from "./kit.ts";

const KEYS = 40_000;
const VERSIONS = 5_000;
const PAGE = 100;

/** Makes each kind of call for the key. They need about 500 rows. */
async function callAll({ log }: FullStore, key: string, id: string): Promise<void> {
  await append(log, [entry(key, id, "v")]);
  await log.commit(commitOf([entry(key, `${id}+`, "v")], { expected: [{ key, id }] }), null);
  await append(log, [entry(key, "-", "v")]);
  for (const limit of [0, -2, PAGE]) await log.read(key, limit);
  await log.read(key, 0, { omitsLargeValue: true });
  await Promise.all([key, "absent"].map((each) => log.read(each, 0))); // these share a statement
  await log.readPage(key, { timestamp: VERSIONS - 1, id: "" }, { count: PAGE, bytes: 1e6 });
  await log.readAfter(key, { timestamp: 10, id: "10" }, PAGE);
  // The second read takes the statement that concurrent reads share.
  await Promise.all([1, 5].map((limit) => log.readAfter(key, { timestamp: 10, id: "10" }, limit)));
  await log.lookUp({ keys: [key], ids: [{ key, id: "absent" }], locks: [] });
  await log.keys({ from: key }, 1);
  await log.trim([{ key, before: VERSIONS }], 1, PAGE / 2, null);
  await log.trim([{ key, before: VERSIONS }], 0, PAGE / 10, null);
  await log.newest(key, VERSIONS / 2, null, { count: PAGE, bytes: 1e6 });
  await log.changes(key, await log.end(), { count: PAGE, bytes: 1e6 });
  await log.changes(key, 10, { count: PAGE / 10, bytes: 1e6 }); // a reader that is far behind
}

const addKeys = `INSERT INTO q5_log SELECT md5(n::text)::uuid, '1', 1, n, 'v', '' FROM generate_series(1, ${KEYS}) AS n`;
const addVersions = `INSERT INTO q5_log SELECT '${keyHash("long")}', n, n, 'long', 'v', ''
  FROM generate_series(1, ${VERSIONS}) AS n`;

/** The steps that fill the table, by what the planner knows afterwards. */
const STATISTICS: Record<string, readonly string[]> = {
  "no statistics": [addKeys, addVersions],
  "statistics of the empty table": ["ANALYZE", addKeys, addVersions],
  "statistics that lack the history": [addKeys, "ANALYZE", addVersions],
  "statistics of the history alone": [addVersions, "ANALYZE", addKeys],
  "current statistics": [addKeys, addVersions, "ANALYZE"],
};

/** Rows and index entries of a table that the server has read. Sessions report them when they end. */
async function countRowsRead(server: PostgresServer, table = "q5_log"): Promise<number> {
  const others =
    "SELECT FROM pg_stat_activity WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()";
  await until("all sessions have ended", async () => (await server.sql(others)).length === 0);
  const [row] =
    await server.sql(`SELECT (SELECT seq_tup_read FROM pg_stat_user_tables WHERE relname = '${table}')
    + (SELECT sum(idx_tup_read) FROM pg_stat_user_indexes WHERE relname = '${table}') AS count`);
  return Number(row?.count);
}

describeWithPostgres("calls for a key with a long history on PostgreSQL", () => {
  for (const way of ["direct", "through PgBouncer"]) {
    const isPooled = way === "through PgBouncer";
    describe.skipIf(isPooled && !hasPgBouncer)(way, () => {
      test.each(Object.entries(STATISTICS))(
        "read only the rows that they need, with %s",
        async (_, steps) => {
          await using server = await PostgresServer.start({ autovacuum: "off" });
          {
            await using pooler = isPooled ? await PgBouncer.start(server) : null;
            const store = await openTables("q5", pooler ?? server);
            await callAll(store, "early", "a"); // a direct connection keeps these plans until the next ANALYZE
            for (const step of steps) await server.sql(step);
            await callAll(store, "long", "a");
            await store.close();
          }
          expect(await countRowsRead(server)).toBeWithin(3 * PAGE, 7 * PAGE);
        },
      );
    });
  }
});

describeWithPostgres("a page of released locks on PostgreSQL", () => {
  test("is listed and removed without reading the other rows, also without statistics", async () => {
    await using server = await PostgresServer.start({ autovacuum: "off" });
    const store = await openTables("q5", server);
    const { lock } = store;
    await lock.release("job", (await takeFence(store, "job")).token);
    await server.sql(`INSERT INTO q5_locks (name, token, heartbeat, timeline, lease_ms, writer)
      SELECT md5(n::text), token, heartbeat, timeline, lease_ms, writer
      FROM q5_locks, generate_series(1, ${KEYS}) AS n WHERE name = 'job'`);
    expect(await lock.listUnreleased(null, PAGE)).toEqual({ locks: [], next: expect.any(String) });
    expect(await lock.remove(await lock.listReleased(null, PAGE))).toBe(PAGE);
    await store.close();
    expect(await countRowsRead(server, "q5_locks")).toBeWithin(PAGE, 10 * PAGE);
  });

  test("is taken without reading the other rows, by a plan for the empty table", async () => {
    await using server = await PostgresServer.start({ autovacuum: "off" });
    const store = await openTables("q5", server);
    const take = (name: string) =>
      store.lock.acquireFree?.({ name, writer: "a:1", leaseMs: 10_000 });
    await store.lock.release("job", (await take("job")) as number);
    await server.sql(`INSERT INTO q5_locks (name, token, heartbeat, timeline, lease_ms, writer)
      SELECT n, token, heartbeat, timeline, lease_ms, writer
      FROM q5_locks, generate_series(1, ${KEYS}) AS n WHERE name = 'job'`);
    const names = Array.from({ length: PAGE }, (_, n) => String(KEYS - PAGE / 2 + n));
    expect(await Promise.all(names.map(take))).not.toContain(null);
    await store.close();
    expect(await countRowsRead(server, "q5_locks")).toBeWithin(PAGE / 2, 10 * PAGE);
  });
});

/** Makes each kind of call for the free locks. Each lock needs about 10 rows. */
async function useLocks({ lock }: FullStore, names: readonly string[]): Promise<void> {
  const use = async (name: string) => {
    const contender = { name, writer: "a:1", leaseMs: 10_000 };
    await lock.read(name);
    const expectedToken = (await lock.acquireFree?.(contender)) as number;
    expect(await lock.renew(name, expectedToken)).toBe("renewed");
    const passed = await lock.acquire({ ...contender, expectedToken, minAgeMs: 0 });
    expect(await lock.release(name, passed.kind === "acquired" ? passed.token : 1)).toBe(
      "released",
    );
  };
  await Promise.all(names.map(use));
}

const addLocks = `INSERT INTO q5_locks (name, token, heartbeat, timeline, lease_ms, writer)
    SELECT n, token, heartbeat, timeline, lease_ms, writer
    FROM q5_locks, generate_series(1, ${KEYS}) AS n WHERE name = 'early';
  INSERT INTO q5_locks_last SELECT n, 1 FROM generate_series(1, ${KEYS}) AS n`;

describeWithPostgres("concurrent calls for locks on PostgreSQL", () => {
  for (const way of ["direct", "through PgBouncer"]) {
    const isPooled = way === "through PgBouncer";
    describe.skipIf(isPooled && !hasPgBouncer)(way, () => {
      test.each([
        ["no statistics", [addLocks]],
        ["statistics of the empty table", ["ANALYZE", addLocks]],
        ["current statistics", [addLocks, "ANALYZE"]],
      ])("read only the rows that they need, with %s", async (_, steps) => {
        await using server = await PostgresServer.start({ autovacuum: "off" });
        const names = Array.from({ length: PAGE }, (_, n) => String(KEYS - PAGE / 2 + n));
        {
          await using pooler = isPooled ? await PgBouncer.start(server) : null;
          const store = await openTables("q5", pooler ?? server);
          await useLocks(store, ["early"]);
          for (const step of steps) await server.sql(step);
          await useLocks(store, names);
          await store.close();
        }
        for (const table of ["q5_locks", "q5_locks_last"])
          expect(await countRowsRead(server, table)).toBeWithin(PAGE, 30 * PAGE);
      });
    });
  }
});

describeWithPostgres("thousands of semaphores with one permit each on PostgreSQL", () => {
  test("are released without another read of their rows", async () => {
    await using server = await PostgresServer.start({ autovacuum: "off" });
    const store = await openTables("q5", server);
    const permit = { owner: "o", holder: "a:1", incarnation: 1, grant: "g", detached: false };
    const [batches, size] = [30, 100];
    for (const change of [{ acquire: [permit] }, { release: [permit] }]) {
      for (let batch = 0; batch < batches; batch++) {
        const names = Array.from({ length: size }, (_, n) => `${batch}-${n}`);
        const none = { limit: 1, acquire: [], release: [] };
        await store.semaphores.change(
          names.map((semaphore) => ({ ...none, ...change, semaphore })),
          null,
        );
      }
    }
    await store.close();
    // The writes read three index entries for each semaphore, and a further read would double that.
    expect(await countRowsRead(server)).toBeWithin(2 * batches * size, 4 * batches * size);
  });
});
