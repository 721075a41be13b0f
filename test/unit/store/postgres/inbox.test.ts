// The store's operations on the inbox, and the pages that they read.
import { expect, test } from "bun:test";
import type { InboxStore, StoredCall } from "../../../../src/store/inbox-ports.ts";
import { inboxStatement } from "../../../../src/store/postgres/inbox/inbox-ddl.ts";
import { entry } from "../../../contract/world.ts";
import { commitOf } from "../../../kit/append.ts";
import { hasPgBouncer, PgBouncer } from "../../../kit/postgres/pooler.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { PostgresServer, sharedPostgres } from "../../../kit/postgres/server.ts";
import { sessionAt } from "../../../kit/postgres/view-database.ts";
import { until } from "../../../kit/wait.ts";
import { openTables } from "./kit.ts";

const BEGUN = { attempts: 0, unended: 1, error: null, dueInMs: 0 };

/** Opens the tables with an inbox for `a/`. Its function has their name. */
async function openInbox(
  name: string,
  server: PostgresServer,
  via: { readonly host: string } = server,
) {
  const store = await openTables(name, via);
  const tables = { lockTable: `${name}_locks`, logTable: `${name}_log` };
  await server.sql(inboxStatement({ prefix: "a/", name, tables }, null));
  const queue = async (key: string) =>
    String((await server.sql(`SELECT ${name}('${key}', '1') AS id`))[0]?.id);
  return { store, inbox: store.inbox as InboxStore, queue };
}

describeWithPostgres("the inbox on PostgreSQL", () => {
  test("a poll finds each commit once, also a late one, and reports when it may have missed some", async () => {
    const server = await sharedPostgres();
    const { inbox, queue } = await openInbox("polled", server);
    let last = await inbox.poll(null, 3);
    const poll = async () => (last = await inbox.poll(last.cursor, 3));
    expect(last.hasGap).toBe(true);
    const late = sessionAt(server.url);
    await late("BEGIN; SELECT polled('a/late', '1')");
    await queue("a/1");
    expect(await poll()).toMatchObject({ keys: ["a/1"], hasGap: false });
    expect(await poll()).toMatchObject({ keys: [], hasGap: false });
    await late("COMMIT");
    expect(await poll()).toMatchObject({ keys: ["a/late"], hasGap: false });
    for (const n of [2, 3, 4, 5]) await queue(`a/${n}`);
    expect((await poll()).hasGap).toBe(true);
    const [ofOtherServer, ofLostCommits] = [
      `${last.cursor}1`,
      last.cursor.replace(/^\S+/, "999999999:999999999:"),
    ];
    for (const cursor of [ofOtherServer, ofLostCommits])
      expect((await inbox.poll(cursor, 3)).hasGap).toBe(true);
  });

  test("a poll tells a large transaction's keys apart, and no backfill hides a later commit", async () => {
    const server = await sharedPostgres();
    const { inbox, queue } = await openInbox("bulky", server);
    const backfill = (calls: number, key: string) =>
      server.sql(`INSERT INTO bulky_log_inbox (key, message)
        SELECT 'a/${key}' || n % 20, '1' FROM generate_series(1, ${calls}) AS n`);
    const { cursor } = await inbox.poll(null, 100);
    await backfill(20, "small");
    await queue("a/small1");
    const first = await inbox.poll(cursor, 100);
    expect([first.keys, first.bulkKeys.length, first.hasGap]).toEqual([["a/small1"], 19, false]);
    await backfill(10_001, "large");
    await queue("a/new");
    for (const limit of [5, 100])
      expect(await inbox.poll(first.cursor, limit)).toMatchObject({
        keys: ["a/new"],
        hasGap: true,
      });
  });

  test("a resting call is due, and shows its cause to a sweep until its row changes", async () => {
    const { inbox, queue } = await openInbox("rested", await sharedPostgres());
    const id = await queue("a/1");
    const waiting = { attempts: 0, unended: 0, error: "no method", dueInMs: 0 };
    for (const rests of [true, false]) {
      await inbox.update((await inbox.read(id)) as StoredCall, { ...waiting, rests });
      const expected = { dueInMs: 0, restsFor: rests ? "no method" : null };
      expect(await inbox.read(id)).toMatchObject(expected);
      expect((await inbox.sweep("a/", "a/", 5)).keys).toMatchObject([expected]);
    }
  });

  test("a commit writes its rows and deletes its calls, or does neither", async () => {
    const server = await sharedPostgres();
    const { store, inbox, queue } = await openInbox("committed", server);
    const [id, locked] = [await queue("a/1"), await queue("a/2")];
    const commit = (version: string, queuedCalls: string[], expectedId = "") =>
      store.log.commit(
        commitOf([entry("a/1", version, "v")], {
          queuedCalls,
          expected: [{ key: "a/1", id: expectedId }],
        }),
        null,
      );
    await sessionAt(server.url)("BEGIN; DELETE FROM committed_log_inbox WHERE key = 'a/2'");
    expect(await commit("1", [id, locked])).toEqual({
      kind: "refused",
      missingCalls: new Set([locked]),
    });
    expect(await commit("2", [id], "other")).toEqual({ kind: "refused" });
    expect((await commit("3", [id])).kind).toBe("committed");
    expect(await inbox.read(id)).toBeNull();
    expect(await commit("4", [id], "3")).toEqual({ kind: "refused", missingCalls: new Set([id]) });
    expect(await store.log.read("a/1", 9)).toMatchObject([{ id: "3" }]);
  });

  test("an update needs the row's version, and a locked row fails only its own", async () => {
    const server = await sharedPostgres();
    const { inbox, queue } = await openInbox("updated", server);
    const calls = await Promise.all(
      [1, 2, 3].map(async (n) => (await inbox.read(await queue(`a/${n}`))) as StoredCall),
    );
    await server.sql("UPDATE updated_log_inbox SET attempts = 0 WHERE key = 'a/1'");
    await sessionAt(server.url)("BEGIN; DELETE FROM updated_log_inbox WHERE key = 'a/2'");
    expect(await Promise.allSettled(calls.map((call) => inbox.update(call, BEGUN)))).toMatchObject([
      { value: null },
      { reason: { code: "unavailable" } },
      { value: expect.any(String) },
    ]);
  });
});

/** Half of these calls belong to one key. With their indexes they take over 3,000 pages. */
const FILL = `INSERT INTO paged_log_inbox (key, message)
  SELECT rpad('a/' || n % 2 * n, 150, '-'), '1' FROM generate_series(1, 40000) AS n`;
const LONG_KEY = "a/0".padEnd(150, "-");
const MAX_PAGES = 400;

/** The steps that fill the table, by what the planner knows afterwards. */
const STATISTICS: Record<string, readonly string[]> = {
  "no statistics": [FILL],
  "statistics of a drained table": [
    `${FILL} LIMIT 2000`,
    "DELETE FROM paged_log_inbox",
    "VACUUM ANALYZE paged_log_inbox",
    FILL,
  ],
  "statistics of one key": [`${FILL} WHERE n % 20 = 0`, "ANALYZE paged_log_inbox", FILL],
  "current statistics": [FILL, "ANALYZE paged_log_inbox"],
};

/** Pages of the table and its indexes that the server has read. Sessions report them when they end. */
async function countPages(server: PostgresServer): Promise<number> {
  const others =
    "SELECT FROM pg_stat_activity WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()";
  await until("all sessions have ended", async () => (await server.sql(others)).length === 0);
  const [row] =
    await server.sql(`SELECT heap_blks_read + heap_blks_hit + idx_blks_read + idx_blks_hit AS count
    FROM pg_statio_user_tables WHERE relname = 'paged_log_inbox'`);
  return Number(row?.count);
}

async function runEachStatement(server: PostgresServer, isPooled: boolean): Promise<void> {
  await using pooler = isPooled ? await PgBouncer.start(server) : null;
  const { store, inbox, queue } = await openInbox("paged", server, pooler ?? server);
  const { cursor } = await inbox.poll(null, 100);
  await queue("a/new");
  expect((await inbox.poll(cursor, 100)).keys).toEqual(["a/new"]);
  expect((await inbox.sweep("a/", "a/", 5)).keys).toHaveLength(5);
  const [first = "", ...queuedCalls] = (await inbox.nextCalls(LONG_KEY, 5)).map(({ id }) => id);
  await Promise.all(
    queuedCalls.map(async (id) => inbox.update((await inbox.read(id)) as StoredCall, BEGUN)),
  );
  expect(await inbox.remove(first)).toBe(true);
  expect(
    (await store.log.commit(commitOf([entry("a/1", first, "v")], { queuedCalls }), null)).kind,
  ).toBe("committed");
  expect([await inbox.erase("a/new"), await inbox.removeRejected(1, 100)]).toEqual([1, 0]);
  await store.close();
}

describeWithPostgres("an inbox with a backlog", () => {
  test.skipIf(!hasPgBouncer).each(Object.entries(STATISTICS))(
    "with %s, no statement reads the whole table or a whole index, also through PgBouncer",
    async (_, steps) => {
      await using server = await PostgresServer.start({ autovacuum: "off" });
      await (await openInbox("paged", server)).store.close();
      for (const step of steps) await server.sql(step);
      for (const isPooled of [false, true]) {
        const before = await countPages(server);
        await runEachStatement(server, isPooled);
        expect((await countPages(server)) - before).toBeWithin(1, MAX_PAGES);
      }
    },
  );
});
