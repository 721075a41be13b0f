import { describe, expect, test } from "bun:test";
import type { Finding } from "../../../../src/observe/finding.ts";
import { systemRuntime } from "../../../../src/runtime/system.ts";
import { readFormatSetting } from "../../../../src/store/format-setting.ts";
import type { Entry, ExpectedVersion, StoredEntry } from "../../../../src/store/ports.ts";
import { applySchema } from "../../../../src/store/postgres/open.ts";
import { entry, type FullStore, LATER } from "../../../contract/world.ts";
import { append, commitOf } from "../../../kit/append.ts";
import { cli } from "../../../kit/cli/cli-kit.ts";
import { ANY_PORTS } from "../../../kit/cli/serve-kit.ts";
import { expectCode } from "../../../kit/errors.ts";
import { LONG } from "../../../kit/long.ts";
import { LateRelay } from "../../../kit/postgres/late-relay.ts";
import { hashOf, releasedAppend } from "../../../kit/postgres/released-tables.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { PostgresServer, sharedPostgres } from "../../../kit/postgres/server.ts";
import { MAX_RUNS, realTimeTests, untilConclusive, within } from "../../../kit/real-time.ts";
import { failureOf, until } from "../../../kit/wait.ts";
import { openTables } from "./kit.ts";
import { ChangeReader, openAt, ReleasedDatabase, runLoops, TABLES } from "./released-kit.ts";

const ACCOUNTS = ["bank/a", "bank/b", "bank/c"];
const TRANSFERS = LONG ? 1_000 : 150;
const HOUR = 3_600_000_000;
const WAITS_FOR_TABLE = "wait_event = 'advisory'";

const migrate = (database: ReleasedDatabase) =>
  applySchema({ ...TABLES, url: database.url(database.owner), runtime: systemRuntime() });

async function migrated(server?: PostgresServer): Promise<ReleasedDatabase> {
  const database = await ReleasedDatabase.create(server ?? (await sharedPostgres()));
  await migrate(database);
  return database;
}

const commitIf = ({ log }: FullStore, rows: Entry[], expected: ExpectedVersion[]) =>
  log.commit(commitOf(rows, { expected }), null);

/** Makes each commit that inserts a matching row pause, while it has the table's lock. */
function slowDown(database: ReleasedDatabase, pause: string, when = "true"): Promise<unknown> {
  return database.sql(`CREATE FUNCTION pause() RETURNS trigger LANGUAGE plpgsql
      AS 'BEGIN PERFORM ${pause}; RETURN NEW; END';
    CREATE TRIGGER pause BEFORE INSERT ON logtable FOR EACH ROW WHEN (${when}) EXECUTE FUNCTION pause()`);
}

/**
 * Runs transfers beside deposits of the released statement, and a reader of changes.
 * `change` is SQL that runs first. Returns the checkers' findings.
 */
async function runBank(change: string) {
  const database = await migrated();
  const url = database.url(database.user);
  const stores = [await openAt(url), await openAt(url)] as const;
  await append(
    stores[0].log,
    ACCOUNTS.map((key) => entry(key, "0", "0")),
  );
  await slowDown(database, "pg_sleep(0.001)", "random() < 0.3");
  await database.sql(change);
  const old = [database.connect(database.user), database.connect(database.user)];
  const pick = (n: number) => ACCOUNTS[n % ACCOUNTS.length] as string;
  const read = async (key: string) => (await stores[1].log.read(key, 0))[0] as StoredEntry;
  const plus = ({ key, value }: StoredEntry, id: string, amount: number) =>
    entry(key, id, String(Number(value) + amount));
  const counts = { transfers: 0, released: 0 };
  const reader = new ChangeReader(stores[0].log, "bank/");
  const loops = runLoops(5, async (loop, n) => {
    if (loop === 4) return reader.read();
    const [id, from, to] = [`${loop}/${n}`, await read(pick(n)), await read(pick(n + 1))];
    const deposit = plus(to, id, 1);
    if (loop < 2) {
      const rows = [plus(from, id, -100), plus(to, id, 100)];
      const { kind } = await commitIf(stores[loop] as FullStore, rows, [from, to]);
      if (kind === "committed") counts.transfers++;
    } else {
      const values = [[to.key], [id], [deposit.value], [to.id]];
      const { length } = await (old[loop - 2] as Bun.SQL).unsafe(
        releasedAppend("logtable"),
        values,
      );
      counts.released += length;
    }
  });
  const isDone = () => counts.transfers >= TRANSFERS && counts.released > 0;
  while (!isDone()) await loops.untilMore(20);
  await loops.stop();
  const balances = await Promise.all(ACCOUNTS.map(read));
  const sum = balances.reduce((total, { value }) => total + Number(value), 0);
  const missed = await reader.missed(database);
  return { lostMoney: counts.released - sum, missed: missed.length };
}

describeWithPostgres("transfers and a reader of changes, beside writers of former releases", () => {
  test.each([
    ["as migrated", "SELECT 1"],
    [
      "with the table an hour ahead of the clock",
      `SELECT setval('logtable_clock', last_value + ${HOUR}) FROM logtable_clock`,
    ],
  ])(
    "%s: the sum stays, and no version is missed",
    async (_, change) => expect(await runBank(change)).toEqual({ lostMoney: 0, missed: 0 }),
    600_000,
  );

  test("control: without the trigger, the sum breaks and versions are missed", async () => {
    await untilConclusive(MAX_RUNS, "no deposit came between a check and its write", async () => {
      const found = await runBank(`DROP TRIGGER stamp ON logtable_keys;
        SELECT setval('logtable_clock', last_value + ${HOUR}) FROM logtable_clock`);
      expect(found.missed).toBeGreaterThan(0);
      return found.lostMoney !== 0;
    });
  }, 600_000);
});

describeWithPostgres("a commit that waits for the table's lock", () => {
  for (const level of ["read committed", "repeatable read", "serializable"]) {
    test.each(["0", ""])(
      `at ${level}, sees that a key which it only checks has lost the version "%s"`,
      async (id) => {
        const database = await migrated();
        await database.sql(
          `ALTER ROLE ${database.user} SET default_transaction_isolation = '${level}'`,
        );
        const store = await openAt(database.url(database.user));
        await append(store.log, [entry(id === "" ? "other" : "checked", "0", "v")]);
        const rival = database.connect();
        await rival.unsafe("BEGIN");
        await rival.unsafe(releasedAppend("logtable"), [["checked"], ["1"], ["v"], [null]]);
        const outcome = commitIf(store, [entry("k", "1", "v")], [{ key: "checked", id }]);
        await database.backendThat(WAITS_FOR_TABLE);
        await rival.unsafe("COMMIT");
        expect(await outcome).toEqual({ kind: "refused" });
        const absent = [{ key: "absent", id: "" }];
        expect((await commitIf(store, [entry("k", "1", "v")], absent)).kind).toBe("committed");
        expect(await database.sql("SELECT FROM logtable_keys WHERE newest_id = ''")).toBeEmpty();
      },
    );
  }

  describe("whose holder has lost its client before the end of its statement", () => {
    realTimeTests(30_000)("ends the holder, and is committed within 0.5 s", async () => {
      const database = await migrated();
      await using relay = await LateRelay.listen(database.server.host);
      const cutOff = await openAt(database.url(database.user, relay));
      const { log } = await openAt(database.url(database.user));
      await append(cutOff.log, [entry("k", "1", "v")]);
      await append(log, [entry("k", "2", "v")]);
      relay.cutBeforeSync("stalled");
      const lost = failureOf(append(cutOff.log, [entry("k", "3", "stalled")]));
      await database.backendThat("state = 'active' AND wait_event = 'ClientRead'");
      void cutOff.close(); // like a paused node, it does not look for its backend
      await within("the commit", 500, () => append(log, [entry("other", "1", "v")]).then(Boolean));
      expect(await lost).toMatchObject({ code: "outcome_unknown" });
      expect(await log.read("k", 0)).toMatchObject([{ id: "2" }]);
    });
  });

  test("whose holder waits for an absent replica, fails as a whole and leaves the holder alone", async () => {
    await using server = await PostgresServer.start();
    const database = await migrated(server);
    const [first, second] = [await openAt(database.url()), await openAt(database.url())];
    for (const [i, { log }] of [first, second].entries())
      await append(log, [entry("k", `${i}`, "v")]);
    const awaitReplicas = async (names: string) => {
      await server.sql(`ALTER SYSTEM SET synchronous_standby_names = '${names}'`);
      await server.sql("SELECT pg_reload_conf()");
    };
    await awaitReplicas("absent");
    await until("commits wait", async () => {
      const probe = database
        .connect()
        .unsafe("CREATE TEMP TABLE t (); SELECT pg_logical_emit_message(true, '', '')");
      return Promise.race([
        probe.then(
          () => false,
          () => true,
        ),
        Bun.sleep(200).then(() => true),
      ]);
    });
    const waiting = first.log.commit(commitOf([entry("k", "held", "v")]), null, {
      timeoutMs: 60_000,
    });
    await database.backendThat("wait_event = 'SyncRep' AND query LIKE '/* hedgerow%'");
    const blocked = second.log.commit(commitOf([entry("k", "2", "v")]), null, { timeoutMs: 2_000 });
    expect((await expectCode(blocked, "unavailable")).message).toContain("synchronous replicas");
    expect(await second.log.read("k", 0)).toMatchObject([{ id: "1" }]);
    await awaitReplicas("");
    expect((await waiting).kind).toBe("committed");
  });

  test("whose holder is a stranger, leaves permits alone, and doctor names the stranger", async () => {
    const database = await migrated();
    const { log, semaphores } = await openAt(database.url(database.user));
    await database.hold("SELECT logtable_tick(1, 0)");
    const permit = { owner: "o", holder: "a:1", incarnation: 1, grant: "g", detached: false };
    const change = { semaphore: "s", limit: 1, release: [], acquire: [permit] };
    expect(await semaphores.change([change], null)).toEqual([["acquired"]]);
    expect(await log.end()).toBe(0);
    const { stdout } = await cli(["doctor", "--store", database.url(), ...ANY_PORTS, "--json"]);
    const locks = (JSON.parse(stdout) as Finding[]).find(({ check }) => check === "locks");
    expect(locks?.says).toContain("has held locks on logtable");
  });

  test("whose holder is a released writer that waits for a stranger's row, is committed", async () => {
    const database = await migrated();
    const { log } = await openAt(database.url(database.user));
    await append(log, [entry("stuck", "1", "v")]);
    await database.hold("SELECT FROM logtable_keys FOR UPDATE");
    const values = [["stuck"], ["2"], ["v"], [null]];
    const old = failureOf(database.connect().unsafe(releasedAppend("logtable"), values));
    await database.backendThat("wait_event = 'transactionid'");
    await append(log, [entry("free", "1", "v")]);
    expect(await old).toMatchObject({ errno: "55P03" });
  });
});

describeWithPostgres("the objects of the table's order", () => {
  test("new tables have them, and the format 2 unless the lock table is older", async () => {
    const server = await sharedPostgres();
    const { log, settings } = await openTables("fresh", server);
    expect(await log.abilities()).toEqual({
      versionsPerKey: "any",
      backgroundRowsPerCommit: 64,
    });
    expect((await readFormatSetting(settings, {})).format).toBe(2);

    const database = await ReleasedDatabase.create(server);
    await database.sql("DROP TABLE logtable, logtable_keys");
    const later = await openAt(database.url());
    await append(later.log, [entry("k", "1", "v")]);
    expect((await readFormatSetting(later.settings, {})).format).toBe(1);
  });

  test("a role with default privileges can neither lock the table nor move its time", async () => {
    const database = await ReleasedDatabase.create(await sharedPostgres());
    const anon = `${database.name}_anon`;
    const defaults = `ALTER DEFAULT PRIVILEGES FOR ROLE ${database.owner}`;
    await database.sql(`CREATE ROLE ${anon} LOGIN; GRANT CREATE ON SCHEMA public TO ${anon};
      ${defaults} GRANT ALL ON SEQUENCES TO ${anon}; ${defaults} GRANT ALL ON FUNCTIONS TO ${anon};
      ${defaults} REVOKE ALL ON FUNCTIONS FROM PUBLIC`);
    await migrate(database);
    for (const attempt of [
      "SELECT logtable_tick(1, 0)",
      "SELECT setval('logtable_clock', 1e17::bigint)",
      "SELECT logtable_commit('{}', '{}', '{}', '{}', '{}', '{}', '{}', '{}', 0)",
      `CREATE TABLE own (newest bigint);
        CREATE TRIGGER own BEFORE INSERT ON own FOR EACH ROW EXECUTE FUNCTION logtable_stamp()`,
    ]) {
      expect(await failureOf(database.sql(attempt, anon))).toMatchObject({ errno: "42501" });
    }
    const asAnon = database.sql(`SET ROLE ${anon}; SELECT logtable_tick(1, 0)`);
    expect(await failureOf(asAnon)).toMatchObject({ errno: "42501" });
    for (const values of ["10001, 0", "-1, 0", "NULL, 0", `1, ${2 ** 53}`]) {
      const call = database.sql(`SELECT logtable_tick(${values})`, database.user);
      expect(await failureOf(call)).toMatchObject({ errno: "22003" });
    }
    const { log } = await openAt(database.url(database.user));
    await append(log, [entry("k", "1", "v"), entry("k", "2", "v")]);
  });

  test("a user who has its rights only through SET ROLE commits", async () => {
    const database = await migrated();
    const login = `${database.name}_login`;
    await database.sql(`CREATE ROLE ${login} LOGIN NOINHERIT IN ROLE ${database.user};
      ALTER ROLE ${login} SET role = ${database.user}`);
    const { log } = await openAt(database.url(login));
    await append(log, [entry("k", "1", "v"), entry("k", "2", "v")]);
  });

  test("after rows from the future, before the migration or beside it, timestamps still rise", async () => {
    const database = await ReleasedDatabase.create(await sharedPostgres());
    const insertAt = (timestamp: number) =>
      database.sql(
        `INSERT INTO logtable VALUES (${hashOf("'k'")}, '${timestamp}', ${timestamp}, 'k', '', '')`,
      );
    const future = Date.now() * 1e3 + HOUR;
    await insertAt(future);
    await migrate(database);
    await database.connect().unsafe(releasedAppend("logtable"), [["old"], ["1"], ["v"], [null]]);
    const { log } = await openAt(database.url());
    expect((await log.read("old", 0))[0]?.timestamp).toBeGreaterThan(future);
    await insertAt(future + HOUR);
    expect((await append(log, [entry("new", "1", "v")]))[0]).toBeGreaterThan(future + HOUR);
  });

  test("versions of former releases that share a timestamp share a page", async () => {
    const database = await ReleasedDatabase.create(await sharedPostgres(), 6);
    await database.sql("UPDATE logtable SET timestamp = 2 WHERE timestamp BETWEEN 2 AND 5");
    await migrate(database);
    const { log } = await openAt(database.url());
    for (const size of [
      { count: 2, bytes: 1e6 },
      { count: 100, bytes: 1 },
    ]) {
      const pages = await Promise.all([0, 1, 2].map((after) => log.changes("", after, size)));
      expect(pages.map(({ entries, position, more }) => [entries.length, position, more])).toEqual([
        [1, 1, true],
        [4, 2, true],
        [1, 6, false],
      ]);
    }
  });
});

describeWithPostgres("the erasure of a key", () => {
  const everything = [{ key: "k", before: LATER }];
  const rowsOf = async (database: ReleasedDatabase) => [
    ...(await database.sql(`SELECT id FROM logtable WHERE key = 'k'
      UNION ALL SELECT 'newest ' || newest_id FROM logtable_keys WHERE key = 'k'`)),
  ];

  test("leaves no row of the key in any table", async () => {
    const database = await migrated();
    const { log } = await openAt(database.url(database.user));
    await append(log, [entry("k", "-", "v"), entry("k", "1", "v")]);
    expect(await log.trim(everything, 0, 10, null)).toBe(2);
    expect(await rowsOf(database)).toEqual([]);
  });

  test.each(["-", "2"])("keeps the version %s that is written meanwhile", async (id) => {
    const database = await migrated();
    const { log } = await openAt(database.url(database.user));
    await append(log, [entry("k", "-", "v"), entry("k", "1", "v")]);
    const rival = database.connect();
    await rival.unsafe("BEGIN");
    await rival.unsafe(releasedAppend("logtable"), [["k"], [id], ["new"], [null]]);
    const erased = log.trim([{ key: "k", before: (await log.end()) + 1 }], 0, 10, null);
    await database.backendThat("wait_event = 'transactionid'");
    await rival.unsafe("COMMIT");
    expect(await erased).toBe(2);
    expect(await rowsOf(database)).toEqual([{ id }, { id: `newest ${id}` }]);
  });

  test.each([
    [0, ["1"], []],
    [0, ["1", "2"], []],
    [1, ["1", "2"], [{ id: "5" }, { id: "newest 5" }]],
  ])(
    "with keep %d goes on after a batch whose versions %j another transaction has deleted first",
    async (keep, ids, remaining) => {
      const database = await migrated();
      const { log } = await openAt(database.url(database.user));
      for (const id of "12345") await append(log, [entry("k", id, "v")]);
      const cleaning = database.connect();
      await cleaning.unsafe("BEGIN");
      await cleaning.unsafe(`DELETE FROM logtable WHERE id IN ('${ids.join("', '")}')`);
      const firstBatch = log.trim(everything, keep, 2, null);
      await database.backendThat("wait_event = 'transactionid'");
      await cleaning.unsafe("COMMIT");
      let count = await firstBatch;
      while (count === 2) count = await log.trim(everything, keep, 2, null);
      expect(await rowsOf(database)).toEqual(remaining);
    },
  );
});
