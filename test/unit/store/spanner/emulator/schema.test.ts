import { expect, test } from "bun:test";
import { DatabaseAdminClient } from "@google-cloud/spanner-api";
import { systemRuntime } from "../../../../../src/runtime/system.ts";
import { openStore } from "../../../../../src/store/open.ts";
import { ddlStatements } from "../../../../../src/store/spanner/ddl.ts";
import { freePort } from "../../../../kit/ports.ts";
import {
  changeSchema,
  deleteInstance,
  emulatorOptions,
  freshDatabase,
  GO_SYSTEM_TABLES,
} from "../../../../kit/spanner/database.ts";
import { sharedEmulator } from "../../../../kit/spanner/emulator.ts";
import { describeWithEmulator } from "../../../../kit/spanner/rule.ts";
import { Sql } from "../../../../kit/spanner/sql.ts";
import { cliOn, withHost } from "../../../../kit/spanner/with-host.ts";

const TABLES = { lockTable: "locktable", logTable: "logtable" };
const runtime = systemRuntime();

let named = 0;
/** The path of a database and an instance that do not exist. The instance is deleted after the test. */
async function unused() {
  const instance = `projects/hedgerow/instances/apply-${process.pid}-${named++}`;
  const host = await sharedEmulator();
  return {
    path: `${instance}/databases/db`,
    [Symbol.asyncDispose]: () => deleteInstance(host, instance),
  };
}

async function apply(path: string, ...flags: string[]) {
  return cliOn(await sharedEmulator(), "schema", "apply", "--store", `spanner:${path}`, ...flags);
}

async function open(path: string, tables = TABLES): Promise<void> {
  await withHost(await sharedEmulator(), async () => {
    const store = await openStore(`spanner:${path}`, { ...tables, runtime });
    await store.close();
  });
}

const NOTHING = (path: string) => ({
  code: 0,
  stdout: `nothing is missing in spanner:${path}\n`,
  stderr: "",
});

describeWithEmulator("schema apply", () => {
  test("creates everything from nothing, then finds nothing missing, and a node can start", async () => {
    await using database = await unused();
    const { path } = database;
    const [, , , instance] = path.split("/");
    expect(await apply(path)).toEqual({
      code: 0,
      stdout: `added instance ${instance}\nadded database db\nadded table locktable\nadded table logtable\nadded index logtable_by_time\nchanged spanner:${path}\n`,
      stderr: "",
    });
    expect(await apply(path)).toEqual(NOTHING(path));
    expect((await apply(path, "--json")).stdout).toBe("[]\n");
    await open(path);
  });

  test("the statements of schema print create complete tables", async () => {
    await using database = await freshDatabase(ddlStatements(TABLES));
    expect(await apply(database.path)).toEqual(NOTHING(database.path));
  });

  test("a database of the Go system works unchanged, and gets the index", async () => {
    await using database = await freshDatabase(GO_SYSTEM_TABLES);
    await open(database.path);
    expect(JSON.parse((await apply(database.path, "--json")).stdout)).toEqual([
      "index logtable_by_time",
    ]);
    await using sql = new Sql(database.host, database.path);
    const columns = await sql.query(
      `SELECT COLUMN_NAME, COLUMN_ORDERING FROM INFORMATION_SCHEMA.INDEX_COLUMNS
       WHERE INDEX_NAME = 'logtable_by_time' ORDER BY ORDINAL_POSITION`,
    );
    expect(columns).toEqual([
      ["key", "ASC"],
      ["timestamp", "DESC"],
    ]);
  });

  test("without a log there is only the lock table, with the given name", async () => {
    await using database = await freshDatabase([]);
    const flags = ["--lock-table", "My_Lock", "--log-table", ""];
    expect((await apply(database.path, ...flags)).stdout).toBe(
      `added table My_Lock\nchanged spanner:${database.path}\n`,
    );
    // Letter case does not matter in Spanner.
    expect((await apply(database.path, "--lock-table", "my_lock", "--log-table", "")).stdout).toBe(
      NOTHING(database.path).stdout,
    );
    await open(database.path, { lockTable: "my_lock", logTable: "" });
  });

  test("adds missing tables, columns and options, and changes nothing else", async () => {
    await using database = await freshDatabase([
      `CREATE TABLE LockTable (Name STRING(1068) NOT NULL, TOKEN TIMESTAMP, note STRING(9))
       PRIMARY KEY (Name)`,
    ]);
    await using sql = new Sql(database.host, database.path);
    await sql.readWrite((transaction) =>
      transaction.execute("INSERT LockTable (name, note) VALUES ('other', 'stays')"),
    );
    expect(JSON.parse((await apply(database.path, "--json")).stdout)).toEqual([
      "column heartbeat of LockTable",
      "allow_commit_timestamp of column token of LockTable",
      "column writer of LockTable",
      "table logtable",
      "index logtable_by_time",
    ]);
    expect(await sql.query("SELECT note FROM LockTable")).toEqual([["stays"]]);
    await open(database.path);
  });

  test("a table of another kind stays unchanged, and is reported in one line", async () => {
    await using database = await freshDatabase([
      "CREATE TABLE locktable (name STRING(MAX), writer INT64) PRIMARY KEY (name)",
    ]);
    const says = `spanner:${database.path}: column writer of locktable is INT64 instead of STRING(MAX): name another table with --lock-table, or drop this one if nobody needs it`;
    expect(await apply(database.path)).toEqual({
      code: 1,
      stdout: "",
      stderr: `hedgerow schema apply: ${says} (store_failed)\n`,
    });
    await expect(open(database.path)).rejects.toMatchObject({
      code: "store_failed",
      message: says,
    });
    await using sql = new Sql(database.host, database.path);
    expect(
      await sql.query("SELECT 1 FROM INFORMATION_SCHEMA.TABLES WHERE TABLE_NAME = 'logtable'"),
    ).toEqual([]);
  });

  test("too short text columns and an index of another kind are reported with the fix", async () => {
    await using database = await freshDatabase([
      `CREATE TABLE locktable (name STRING(50) NOT NULL, heartbeat TIMESTAMP NOT NULL)
       PRIMARY KEY (name)`,
      "CREATE INDEX logtable_by_time ON locktable (heartbeat)",
    ]);
    const { code, stderr } = await apply(database.path);
    expect(code).toBe(1);
    const fixes = [...stderr.matchAll(/: run (.*?)(?:, or| if)/g)].map(([, fix]) => fix as string);
    expect(fixes).toEqual([
      "ALTER TABLE locktable ALTER COLUMN name STRING(MAX) NOT NULL",
      "ALTER TABLE locktable ALTER COLUMN heartbeat TIMESTAMP",
      "DROP INDEX logtable_by_time",
    ]);
    await changeSchema(database, ...fixes.reverse());
    expect((await apply(database.path)).code).toBe(0);
    await open(database.path);
    expect(await apply(database.path)).toEqual(NOTHING(database.path));
  });

  test("a name that another object has is reported in one line with the fix", async () => {
    await using index = await freshDatabase([
      "CREATE TABLE t (a INT64) PRIMARY KEY (a)",
      "CREATE INDEX locktable ON t (a)",
    ]);
    expect((await apply(index.path)).stderr).toContain("name another table with --lock-table");
    await using sequence = await freshDatabase([
      "CREATE SEQUENCE locktable OPTIONS (sequence_kind = 'bit_reversed_positive')",
    ]);
    const { code, stderr } = await apply(sequence.path);
    expect(code).toBe(1);
    expect(stderr).toMatch(
      /^hedgerow schema apply: spanner:[^\n]*locktable[^\n]*: fix the schema by hand, or name other tables with --lock-table and --log-table \(store_failed\)\n$/,
    );
  });

  test("a database with the PostgreSQL dialect is reported as such", async () => {
    await using database = await unused();
    const { path } = database;
    await apply(path, "--log-table", ""); // for the instance
    const admin = new DatabaseAdminClient(emulatorOptions(await sharedEmulator()));
    const [operation] = await admin.createDatabase({
      parent: path.replace(/\/databases.*$/, ""),
      createStatement: 'CREATE DATABASE "pg"',
      databaseDialect: "POSTGRESQL",
    });
    await operation.promise();
    await admin.close();
    const { code, stderr } = await apply(path.replace(/db$/, "pg"));
    expect(code).toBe(1);
    expect(stderr).toEndWith(
      "/pg has the PostgreSQL dialect: make a database with the GoogleSQL dialect (store_failed)\n",
    );
  });

  test("of five concurrent runs all succeed, and at most one claims each part", async () => {
    await using database = await unused();
    const { path } = database;
    const runs = await withHost(await sharedEmulator(), () =>
      Promise.all(Array.from({ length: 5 }, () => apply(path, "--json"))),
    );
    expect(runs.map(({ code, stderr }) => [code, stderr])).toEqual(Array(5).fill([0, ""]));
    const claimed = runs.flatMap(({ stdout }) => JSON.parse(stdout) as string[]);
    expect(new Set(claimed).size).toBe(claimed.length);
    expect(await apply(path)).toEqual(NOTHING(path));
  });
});

describeWithEmulator("serve on a database that is not ready", () => {
  const serve = async (path: string, ...flags: string[]) =>
    cliOn(
      await sharedEmulator(),
      ...["serve", "--store", `spanner:${path}`, ...flags],
      ...["--http-addr", "127.0.0.1:0", "--peer-addr", `127.0.0.1:${freePort()}`],
    );

  test("names the missing parts in one line, with the command that creates them", async () => {
    await using database = await freshDatabase([]);
    const { path } = database;
    expect(await serve(path)).toEqual({
      code: 1,
      stdout: "",
      stderr: `hedgerow serve: spanner:${path} has no table locktable and no table logtable: run hedgerow schema apply --store spanner:${path} (store_failed)\n`,
    });
    const flags = ["--lock-table", "mine", "--log-table", "", "--tls", "none"];
    expect((await serve(path, ...flags)).stderr).toBe(
      `hedgerow serve: spanner:${path} has no table mine: run hedgerow schema apply --store spanner:${path} --lock-table mine --log-table "" (store_failed)\n`,
    );
  });

  test("reports a missing database and a missing instance", async () => {
    await using database = await freshDatabase([]);
    const { path } = database;
    for (const [word, missing] of [
      ["database", path.replace(/[^/]+$/, "nobody")],
      ["instance", path.replace("/tests/", "/nobody/")],
    ] as const) {
      const { code, stderr } = await serve(missing);
      expect(code).toBe(1);
      expect(stderr).toMatch(
        new RegExp(`^[^\\n]* there is no such ${word}: [^\\n]*schema apply [^\\n]*\\n$`),
      );
    }
  });
});

describeWithEmulator("the lock table of spindle v3", () => {
  const TIME = "TIMESTAMP OPTIONS (allow_commit_timestamp=true)";
  test.each([
    ["unchanged", ""],
    ["after schema apply of an older release", `, heartbeat ${TIME}, writer STRING(MAX)`],
  ])(
    "%s, it is refused by schema apply, doctor and nodes, with a working fix",
    async (_, added) => {
      await using database = await freshDatabase([
        `CREATE TABLE locktable (name STRING(MAX) NOT NULL, token ${TIME}, owner STRING(MAX)${added})
       PRIMARY KEY (name)`,
      ]);
      const { host, path } = database;
      const fix = "ALTER TABLE locktable DROP COLUMN owner";
      const says = expect.stringContaining(fix);
      expect(await apply(path)).toEqual({ code: 1, stdout: "", stderr: says });
      const listeners = ["--http-addr", "127.0.0.1:0", "--peer-addr", "127.0.0.1:0"];
      const doctor = await cliOn(
        host,
        "doctor",
        "--json",
        "--store",
        `spanner:${path}`,
        ...listeners,
      );
      expect(JSON.parse(doctor.stdout)).toContainEqual({ check: "schema", ok: false, says });
      await expect(open(path)).rejects.toMatchObject({ code: "store_failed", message: says });

      await changeSchema(database, fix);
      expect((await apply(path)).stdout).toContain("added table logtable");
      await open(path);
    },
  );
});

describeWithEmulator("the log's format", () => {
  async function storedFormat(path: string): Promise<unknown> {
    await using sql = new Sql(await sharedEmulator(), path);
    const rows = await sql.query(
      "SELECT writer FROM locktable WHERE ENDS_WITH(name, '/log-format')",
    );
    return rows[0]?.[0];
  }

  test("tables that schema apply creates have format 2, and still allow Go readers", async () => {
    await using database = await unused();
    await apply(database.path);
    expect(await storedFormat(database.path)).toBe("2");
  });

  test("tables of the Go system keep their format until schema upgrade, which never lowers it", async () => {
    await using database = await freshDatabase();
    const { host, path } = database;
    const upgrade = async (...flags: string[]) => {
      const { code } = await cliOn(
        host,
        "schema",
        "upgrade",
        "--store",
        `spanner:${path}`,
        ...flags,
      );
      expect(code).toBe(0);
      return storedFormat(path);
    };
    await apply(path);
    expect(await storedFormat(path)).toBeUndefined();
    expect(await upgrade()).toBe("2");
    expect(await upgrade("--no-go-readers")).toBe("2 no-go-readers");
    expect(await upgrade()).toBe("2 no-go-readers");
  });
});
