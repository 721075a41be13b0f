import { describe, expect, test } from "bun:test";
import type { Finding } from "../../../../src/observe/finding.ts";
import { readFormatSetting } from "../../../../src/store/format-setting.ts";
import { entry, type FullStore } from "../../../contract/world.ts";
import { append } from "../../../kit/append.ts";
import { cli } from "../../../kit/cli/cli-kit.ts";
import { PROGRAM } from "../../../kit/cli/process-kit.ts";
import { ANY_PORTS } from "../../../kit/cli/serve-kit.ts";
import { atEnd } from "../../../kit/at-end.ts";
import { expectCode } from "../../../kit/errors.ts";
import { LONG } from "../../../kit/long.ts";
import { hasPgBouncer, PgBouncer } from "../../../kit/postgres/pooler.ts";
import { releasedAppend } from "../../../kit/postgres/released-tables.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { PostgresServer, sharedPostgres } from "../../../kit/postgres/server.ts";
import { failureOf } from "../../../kit/wait.ts";
import { ChangeReader, openAt, openMigrated, ReleasedDatabase, runLoops } from "./released-kit.ts";

const ROWS = LONG ? 200_000 : 5_000;
const TIMEOUT_MS = LONG ? 600_000 : 120_000;

/** Conditions on the backends of the migration's steps. */
const BUILDS = "query LIKE '%CREATE INDEX CONCURRENTLY%' AND wait_event = 'virtualxid'";
const waitsFor = (mode: string) =>
  `pid IN (SELECT pid FROM pg_locks WHERE NOT granted AND mode = '${mode}Lock')
    AND backend_type = 'client backend'`;
/** A build of an index waits for a transaction that has run this. */
const OLD_SNAPSHOT = "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; SELECT 1";

const released = async (rows = 10) => ReleasedDatabase.create(await sharedPostgres(), rows);
const apply = (url: string) => cli(["schema", "apply", "--store", url]);

async function doctorSays(url: string): Promise<string | undefined> {
  const { stdout } = await cli(["doctor", "--store", url, ...ANY_PORTS, "--json"]);
  const findings: Finding[] = JSON.parse(stdout);
  expect(findings.filter(({ ok, check }) => !ok && check !== "migration")).toEqual([]);
  return findings.find(({ check }) => check === "migration")?.says;
}

/** Puts as a release does that runs on unmigrated tables. A failed put fails the loops. */
async function startLoad(database: ReleasedDatabase) {
  const clients = [1, 2, 3].map(() => database.connect(database.user));
  let [puts, longestMs] = [0, 0];
  const loops = runLoops(clients.length, async (loop, n) => {
    const [key, id] = [`new/${loop}/${n % 50}`, `${n}`];
    const startedAt = performance.now();
    await clients[loop]?.unsafe(releasedAppend("logtable"), [[key], [id], ["v"], [null]]);
    longestMs = Math.max(longestMs, performance.now() - startedAt);
    puts++;
    await Bun.sleep(2);
  });
  await loops.untilMore(100);
  return {
    /** Follows the changes during further puts, and expects each acknowledged put among them. */
    async check({ log }: FullStore) {
      const reader = new ChangeReader(log, "new/");
      const reading = runLoops(1, () => reader.read());
      await reading.untilMore(1);
      await loops.untilMore(300);
      await Promise.all([loops.stop(), reading.stop()]);
      expect(await reader.missed(database)).toEqual([]);
      expect(reader.entries).toHaveLength(puts);
      if (LONG) console.log(`${puts} puts, the longest took ${longestMs.toFixed(0)} ms`);
    },
  };
}

describeWithPostgres("the migration of a released log table", () => {
  test(
    "by several nodes at once under load: no put fails, and the old rows are in the order",
    async () => {
      const database = await released(ROWS);
      const load = await startLoad(database);
      const warnings: string[] = [];
      const stores = await Promise.all(
        [1, 2, 3].map(() => openMigrated(database.url(database.owner), warnings)),
      );
      const store = stores[0] as FullStore;
      await load.check(store);
      expect(warnings.filter((line) => line.includes("migrate"))).toEqual([]);
      const { entries } = await store.log.changes("old/", ROWS - 2, { count: 10, bytes: 1e6 });
      expect(entries.map(({ key }) => key)).toEqual([`old/${ROWS - 1}`, `old/${ROWS}`]);
    },
    TIMEOUT_MS,
  );

  test(
    "killed at each step under load: no put fails, and a node completes it",
    async () => {
      const database = await released(ROWS);
      const url = database.url(database.owner);
      const load = await startLoad(database);
      /** Kills `schema apply` and its backend while another transaction holds up a step. */
      const killAt = async (step: string, blocker: string) => {
        const release = await database.hold(blocker);
        const child = Bun.spawn([...PROGRAM, "schema", "apply", "--store", url]);
        atEnd(() => child.kill("SIGKILL"));
        const pid = await database.backendThat(step, TIMEOUT_MS);
        child.kill("SIGKILL");
        await child.exited;
        await database.sql(`SELECT pg_terminate_backend(${pid}, 10000)`);
        await release();
        return doctorSays(url);
      };
      const beforeBuild = "LOCK logtable IN SHARE UPDATE EXCLUSIVE MODE";
      expect(await killAt(waitsFor("ShareUpdateExclusive"), beforeBuild)).toContain(
        "is not migrated: start a node",
      );
      expect(await killAt(BUILDS, OLD_SNAPSHOT)).toContain("was interrupted");
      expect(await killAt(waitsFor("AccessExclusive"), "TABLE logtable LIMIT 0")).toContain(
        "was interrupted",
      );
      const beforeTrigger = "LOCK logtable_keys IN ROW EXCLUSIVE MODE";
      expect(await killAt(waitsFor("ShareRowExclusive"), beforeTrigger)).toContain(
        "lacks the trigger",
      );
      const store = await openMigrated(url);
      await load.check(store);
      expect(await doctorSays(url)).toBe("the log table has its order");
    },
    TIMEOUT_MS,
  );

  test("without rights a node fails with the owner's command, and starts after it", async () => {
    const database = await released();
    const url = database.url(database.user);
    const refusal = await expectCode(openMigrated(url), "store_failed");
    expect(refusal.message).toEndWith("run hedgerow schema apply as the tables' owner");
    expect(await doctorSays(url)).toBe(refusal.message);
    expect(await apply(url)).toMatchObject({ code: 1, stderr: expect.stringContaining("owner") });

    expect(await apply(database.url())).toMatchObject({
      stdout: expect.stringMatching(/^added order of logtable\nchanged postgres:\S+\n$/),
    });
    expect((await apply(database.url())).stdout).toStartWith("nothing is missing");
    const { log, settings } = await openMigrated(url);
    const [first, second] = await append(log, [entry("k", "2", "v"), entry("k", "3", "v")]);
    expect(second).toBe((first as number) + 1);
    expect(await log.end()).toBe(second as number);
    expect((await readFormatSetting(settings, {})).format).toBe(1);
    const owners =
      "SELECT DISTINCT proowner::regrole::text AS name FROM pg_proc WHERE proname ~ '^logtable_'";
    expect([...(await database.sql(owners))]).toEqual([{ name: database.owner }]);
  });

  test("a node that may not call the functions fails with the grant", async () => {
    const database = await released();
    await apply(database.url());
    await database.sql("REVOKE EXECUTE ON FUNCTION logtable_commit FROM PUBLIC");
    const refusal = await expectCode(openMigrated(database.url(database.user)), "store_failed");
    expect(refusal.message).toEndWith("grant it EXECUTE on them");
  });

  test("a node starts on migrated tables though the server hides its locks", async () => {
    const database = await released();
    await apply(database.url());
    await database.sql("REVOKE ALL ON pg_locks, pg_stat_progress_create_index FROM PUBLIC");
    const store = await openAt(database.url(database.user), { migrates: true });
    expect(store.migrate).toBeUndefined();
  });

  test("a user's short statement_timeout does not end the build", async () => {
    const database = await released();
    await database.sql(`ALTER ROLE ${database.owner} SET statement_timeout = 500`);
    const release = await database.hold(OLD_SNAPSHOT);
    const applied = apply(database.url(database.owner));
    await database.backendThat(`${BUILDS} AND query_start < now() - interval '700 ms'`);
    expect(await doctorSays(database.url(database.user))).toContain("is being migrated");
    await release();
    expect(await applied).toMatchObject({ code: 0 });
  });

  test("the printed statement migrates a small table, and names the build for a large one", async () => {
    const [small, large] = [await released(), await released()];
    const { stdout: printed } = await cli(["schema", "print", "--store", small.url()]);
    const client = small.connect(small.owner);
    await client.unsafe(`BEGIN; ${printed}`).simple();
    expect([...(await client.unsafe("SHOW lock_timeout"))]).toEqual([{ lock_timeout: "0" }]);
    await client.unsafe("COMMIT");
    expect(await doctorSays(small.url())).toBe("the log table has its order");

    await large.sql(`INSERT INTO logtable SELECT gen_random_uuid(), '1', n, 'k', repeat('v', 1800), ''
      FROM generate_series(1, 10000) AS n`);
    await large.sql(printed, large.owner);
    expect(await doctorSays(large.url())).toContain("is not migrated");
    await large.sql(/\$hint\$(.*)\$hint\$/.exec(printed)?.[1] as string, large.owner);
    await large.sql(printed, large.owner);
    expect(await doctorSays(large.url())).toBe("the log table has its order");
  });

  test("while an index build waits for an old snapshot, the printed statement ends and locks no table", async () => {
    const database = await released();
    const { stdout: printed } = await cli(["schema", "print", "--store", database.url()]);
    const release = await database.hold(OLD_SNAPSHOT);
    const applied = apply(database.url());
    await database.backendThat(BUILDS);
    const client = database.connect(database.owner);
    await client.unsafe("SET statement_timeout = 5000");
    await client.unsafe(`BEGIN; ${printed}`).simple();
    const locks = `SELECT mode FROM pg_locks JOIN pg_class AS c ON c.oid = relation
      WHERE pid = pg_backend_pid() AND relname ~ '^lo(ck|g)table'`;
    expect([...(await client.unsafe(locks))]).toEqual([]);
    await client.unsafe("COMMIT");
    await release();
    expect(await applied).toMatchObject({ code: 0 });
  });

  test("while a transaction locks the log table, the printed statement gives up its migration", async () => {
    const database = await released();
    const { stdout: printed } = await cli(["schema", "print", "--store", database.url()]);
    await database.hold("LOCK logtable IN ROW EXCLUSIVE MODE");
    const run = database.sql(`SET statement_timeout = 5000; ${printed}`, database.owner);
    expect(await failureOf(run)).toMatchObject({ errno: "55P03" });
  });

  test("while a session keeps an old snapshot, doctor names it", async () => {
    const database = await released();
    await database.hold(OLD_SNAPSHOT);
    const pid = await database.backendThat("state = 'idle in transaction'");
    await database.sql(
      "DO $$ BEGIN FOR n IN 1..5000 LOOP PERFORM txid_current(); COMMIT; END LOOP; END $$",
    );
    const { stdout } = await cli(["doctor", "--store", database.url(database.user), ...ANY_PORTS]);
    expect(stdout).toMatch(new RegExp(`^warn +snapshots +backend ${pid} keeps a snapshot`, "m"));
  });

  test("after its schema was renamed, a node repairs the functions", async () => {
    const database = await released();
    await apply(database.url());
    await database.sql(`ALTER SCHEMA public RENAME TO "it's ours"`);
    const url = `${database.url(database.owner)}?schema=it's%20ours`;
    const store = await openMigrated(url);
    await append(store.log, [entry("k", "1", "v")]);
  });

  describe.skipIf(!hasPgBouncer)("behind PgBouncer", () => {
    test("if lock_timeout ends the build, a node fails and names the setting", async () => {
      const database = await released();
      await database.sql(`ALTER DATABASE ${database.name} SET lock_timeout = 200`);
      await using pooler = await PgBouncer.start(database.server, { database: database.name });
      await database.hold(OLD_SNAPSHOT);
      const failure = await expectCode(
        openMigrated(database.url("postgres", pooler)),
        "store_failed",
      );
      expect(failure.message).toContain("lock_timeout");
    });

    test(
      "under load no put fails",
      async () => {
        const database = await released(ROWS);
        await using pooler = await PgBouncer.start(database.server, { database: database.name });
        const load = await startLoad(database);
        const store = await openMigrated(database.url("postgres", pooler));
        await load.check(store);
      },
      TIMEOUT_MS,
    );
  });

  test("a node that must create the cluster's authority migrates the table first", async () => {
    const database = await released();
    const { log } = await openAt(database.url(database.owner), { migrates: true });
    expect(await log.time()).toBeWithin((Date.now() - 60_000) * 1e3, (Date.now() + 1) * 1e3);
    expect(await doctorSays(database.url(database.owner))).toContain("is not migrated");
    const [timestamp] = await append(log, [entry("k", "1", "v")]);
    expect(await log.end()).toBe(timestamp as number);
  });

  test("interrupted by a promotion, the next start completes it at the new primary", async () => {
    await using primary = await PostgresServer.start();
    const database = await ReleasedDatabase.create(primary, 10);
    await using replica = await PostgresServer.replica(primary);
    await database.hold(OLD_SNAPSHOT);
    const url = database.url(database.owner, primary, replica);
    const interrupted = Promise.allSettled([openMigrated(url)]);
    await database.backendThat(BUILDS);
    await primary.stop("SIGINT");
    await replica.promote();
    await interrupted;
    const { log } = await openMigrated(url);
    const [timestamp] = await append(log, [entry("k", "1", "v")]);
    expect(await log.end()).toBe(timestamp as number);
  });

  test("lost in a promotion, commits name schema apply, and go on after it", async () => {
    await using primary = await PostgresServer.start();
    const database = await ReleasedDatabase.create(primary, 10);
    await using replica = await PostgresServer.replica(primary);
    await replica.stop("SIGINT");
    await apply(database.url());
    const store = await openMigrated(database.url(database.user, primary, replica));
    await primary.stop();
    await replica.restart();
    await replica.promote();
    await store.ping();
    const put = () => append(store.log, [entry("k", "1", "v")]);
    expect((await expectCode(put(), "store_failed")).message).toContain("schema apply");
    expect((await apply(database.url(database.owner, replica))).code).toBe(0);
    const [timestamp] = await put();
    expect(await store.log.end()).toBe(timestamp as number);
  });
});
