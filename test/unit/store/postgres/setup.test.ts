import { SQL } from "bun";
import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import type { Finding } from "../../../../src/observe/finding.ts";
import { silentLogger } from "../../../../src/observe/logger.ts";
import { systemRuntime } from "../../../../src/runtime/system.ts";
import { openStore } from "../../../../src/store/open.ts";
import { LOCK_SCHEMA } from "../../../../src/store/postgres/schema/ddl.ts";
import { commitOf } from "../../../kit/append.ts";
import { atEnd, temporaryFolder } from "../../../kit/at-end.ts";
import { cli } from "../../../kit/cli/cli-kit.ts";
import { ANY_PORTS } from "../../../kit/cli/serve-kit.ts";
import { expectCode } from "../../../kit/errors.ts";
import { hasPgBouncer, PgBouncer } from "../../../kit/postgres/pooler.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { PostgresServer, sharedPostgres } from "../../../kit/postgres/server.ts";
import { withoutLong } from "../../../kit/manual-clock.ts";

const TABLES = "locktable, locktable_last, logtable, logtable_keys";
const RIGHTS = ["SELECT", "INSERT", "UPDATE", "DELETE"];

let databases = 0;

/** A new database with two roles of its own. Both may create tables in `public`. */
async function newDatabase(clause = "", on?: PostgresServer) {
  const server = on ?? (await sharedPostgres());
  const name = `setup${++databases}`;
  const [app, other] = [`${name}_app`, `${name}_other`];
  await server.sql(`CREATE DATABASE ${name} TEMPLATE template0 ${clause}`);
  const url = (user = "postgres", query = "") =>
    `postgres://${user}@${server.host}/${name}${query}`;
  const admin = new SQL(url(), { max: 1 });
  atEnd(() => admin.close({ timeout: 0 }));
  const sql = async (text: string): Promise<Record<string, unknown>[]> => await admin.unsafe(text);
  await sql(
    `CREATE ROLE ${app} LOGIN; CREATE ROLE ${other} LOGIN; GRANT CREATE ON SCHEMA public TO ${app}, ${other}`,
  );
  const schemas = async () =>
    (
      await sql(
        "SELECT DISTINCT schemaname FROM pg_tables WHERE tablename ~ '^(lock|log)table' ORDER BY 1",
      )
    ).map(({ schemaname }) => schemaname);
  return { server, name, app, other, url, sql, schemas };
}

/** A database whose tables the superuser owns, with the documented rights for `app`. */
async function grantedDatabase(on?: PostgresServer) {
  const database = await newDatabase("", on);
  await put(database.url());
  await database.sql(`GRANT ${RIGHTS} ON ${TABLES} TO ${database.app}`);
  return database;
}

let puts = 0;

/** Opens the store, takes a lock, and puts a value. Returns the warnings. */
async function put(url: string, value = "v", runtime = systemRuntime()): Promise<string[]> {
  const warnings: string[] = [];
  const logger = { ...silentLogger, warn: (line: string) => void warnings.push(line) };
  const store = await openStore(url, {
    lockTable: "locktable",
    logTable: "logtable",
    runtime,
    logger,
  });
  try {
    const id = `${++puts}`;
    await store.lock.acquire({
      name: id,
      writer: "a:1",
      expectedToken: null,
      leaseMs: 5_000,
      minAgeMs: 0,
    });
    await store.log?.commit(commitOf([{ key: "k", id, value, leader: "a:1" }]), null);
    expect(await store.log?.read("k", -1)).toContainEqual(expect.objectContaining({ id, value }));
    return warnings;
  } finally {
    await store.close();
  }
}

/** The message of the error with which `put` fails without retrying. */
async function refusal(url: string, value?: string): Promise<string> {
  const runtime = systemRuntime();
  // By this clock no deadline passes, so retries would never end.
  const clock = { ...withoutLong(runtime.clock, 5_000), now: () => 0 };
  const { message } = await expectCode(put(url, value, { ...runtime, clock }), "store_failed");
  return message;
}

async function doctor(url: string): Promise<{ failures: string; notes: string }> {
  const { code, stdout } = await cli(["doctor", "--store", url, ...ANY_PORTS, "--json"]);
  const findings: Finding[] = JSON.parse(stdout);
  const text = (isOk: boolean) =>
    findings
      .flatMap(({ ok, check, says }) => (ok === isOk ? [`${check}: ${says}`] : []))
      .join("\n");
  expect(code).toBe(text(false) === "" ? 0 : 1);
  return { failures: text(false), notes: text(true) };
}

async function printedSchema(url: string): Promise<string> {
  return (await cli(["schema", "print", "--store", url])).stdout;
}

describeWithPostgres("the schema of the tables", () => {
  test("with ?schema, nodes, schema apply and schema print create the tables there", async () => {
    const { url, sql, schemas } = await newDatabase();
    expect((await doctor(url("postgres", "?schema=a"))).notes).toContain(
      "serve creates them in schema a",
    );
    expect(await schemas()).toEqual([]);
    expect(await put(url("postgres", "?schema=a"))).toEqual([]);
    await cli(["schema", "apply", "--store", url("postgres", "?schema=B-b's")]);
    await sql(await printedSchema(url("postgres", "?schema=c")));
    await sql(await printedSchema(url("postgres", "?options=-c%20search_path%3DD,public")));
    expect(await schemas()).toEqual(["B-b's", "a", "c", "d"]);
    expect(await put(url("postgres", "?schema=B-b's"))).toEqual([]);
    const { failures, notes } = await doctor(url("postgres", "?schema=a"));
    expect(failures).toBe("");
    expect(notes).toContain("the tables are also in B-b's, c, d");
  });

  test.skipIf(!hasPgBouncer)(
    "behind a pooler that drops options, ?schema works and a dropped setting is refused by name",
    async () => {
      await using server = await PostgresServer.start();
      await using pooler = await PgBouncer.start(server, {
        settings: { ignore_startup_parameters: "options" },
      });
      await server.sql("CREATE SCHEMA coord");
      const path = "?options=-c search_path=coord";
      expect(await refusal(pooler.url + path)).toMatch(
        /setting search_path .* did not take effect.*\?schema=NAME/,
      );
      await put(`${server.url + path} -c statement_timeout=1min --jit=on -c app.tenant=7`);
      await put(`${pooler.url}?schema=coord`);
      expect(await server.sql("SELECT count(*)::int FROM coord.logtable")).toEqual([{ count: 2 }]);
      expect((await doctor(pooler.url + path)).failures).toContain("search_path");
      expect((await doctor(`${pooler.url}?schema=coord`)).failures).toBe("");
      process.env.PGOPTIONS = "--statement-timeout=60000";
      atEnd(() => delete process.env.PGOPTIONS);
      expect(await refusal(`${pooler.url}?schema=coord`)).toContain("setting statement_timeout");
      // The server's own setting has the same effect.
      process.env.PGOPTIONS = "-c statement_timeout=0s";
      await put(`${pooler.url}?schema=coord`);
      expect(await server.sql("SELECT to_regclass('public.locktable') AS found")).toEqual([
        { found: null },
      ]);
    },
  );

  test("a user whose search_path misses existing tables creates no second set", async () => {
    const { url, sql, schemas, app, other } = await newDatabase();
    await sql(`CREATE SCHEMA AUTHORIZATION ${app}`);
    await put(url(app));
    expect(await refusal(url(other))).toContain(`add ?schema=${app}`);
    // The search_path skips a schema that the user may not use.
    expect(await refusal(url(other, `?options=-c search_path=${app},public`))).toContain(
      `is in schema ${app}`,
    );
    expect(await refusal(url(other, `?schema=${app}`))).toContain(
      `GRANT USAGE ON SCHEMA ${app} TO ${other}`,
    );
    expect((await doctor(url(other))).failures).toContain(`add ?schema=${app}`);
    expect(await schemas()).toEqual([app]);
  });

  test("users with schemas of their own that start at once create one set of tables", async () => {
    const { url, sql, schemas, app, other } = await newDatabase();
    await sql(`CREATE SCHEMA AUTHORIZATION ${app}; CREATE SCHEMA AUTHORIZATION ${other}`);
    // Both find no tables, and then wait for this lock.
    await sql(`BEGIN; ${LOCK_SCHEMA}`);
    const starting = Promise.allSettled([put(url(app)), put(url(other))]);
    const waiters = "SELECT FROM pg_locks WHERE locktype = 'advisory' AND NOT granted";
    while ((await sql(waiters)).length < 2) await Bun.sleep(20);
    await sql("COMMIT");
    const outcomes = await starting;
    expect(outcomes.map(({ status }) => status).sort()).toEqual(["fulfilled", "rejected"]);
    expect(await schemas()).toHaveLength(1);
  });

  test("with tables in two schemas and none named, a node warns and doctor fails", async () => {
    const { url } = await newDatabase();
    await put(url());
    await put(url("postgres", "?schema=coord"));
    expect((await put(url())).join()).toContain("in schema public and also in coord");
    expect((await doctor(url())).failures).toContain("in schema public and also in coord");
  });

  test("tables that the search_path finds in two schemas are refused", async () => {
    const { url, sql } = await grantedDatabase();
    await sql("CREATE SCHEMA postgres; ALTER TABLE logtable SET SCHEMA postgres");
    expect(await refusal(url())).toContain("two schemas, postgres.logtable and public.locktable");
  });

  test("a missing table is created beside the others, though the search_path begins elsewhere", async () => {
    const { url, sql, schemas } = await grantedDatabase();
    await sql("CREATE SCHEMA postgres; DROP TABLE logtable, logtable_keys");
    await put(url());
    expect(await schemas()).toEqual(["public"]);
  });
});

describeWithPostgres("other roles and the tables", () => {
  test.each(["a node", "schema apply", "schema print"])(
    "tables that %s creates are closed to default privileges, and open to a GRANT",
    async (creator) => {
      const { url, sql, app, other } = await newDatabase();
      await sql(`ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT ALL ON TABLES TO ${app}, ${other};
      ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO PUBLIC`);
      const closed = `closed to PUBLIC, ${app}, ${other}`;
      if (creator === "a node") expect((await put(url())).join()).toContain(closed);
      else if (creator === "schema print") await sql(await printedSchema(url()));
      else expect((await cli(["schema", "apply", "--store", url()])).stderr).toContain(closed);
      const opened = `SELECT tablename FROM pg_tables WHERE schemaname = 'public'
      AND has_table_privilege('${other}', schemaname || '.' || tablename, '${RIGHTS}, TRUNCATE, TRIGGER, REFERENCES')`;
      expect(await sql(opened)).toHaveLength(0);
      const [grant = ""] = /GRANT .*/.exec(await refusal(url(app))) ?? [];
      await sql(grant);
      // A second run leaves the rights on existing tables.
      await sql(await printedSchema(url()));
      expect(await put(url(app))).toEqual([]);
    },
  );

  test("on existing tables, the log and doctor name the roles that can read the authority's key", async () => {
    const { url, sql, app, other } = await grantedDatabase();
    expect((await doctor(url(app))).notes).not.toContain("can read");
    for (const [grant, undo, reader] of [
      [
        `GRANT SELECT (value) ON logtable TO ${other}`,
        `REVOKE ALL ON logtable FROM ${other}`,
        other,
      ],
      [`GRANT pg_read_all_data TO ${other}`, `REVOKE pg_read_all_data FROM ${other}`, other],
      ["GRANT SELECT ON logtable TO PUBLIC", "REVOKE ALL ON logtable FROM PUBLIC", "PUBLIC"],
    ] as const) {
      await sql(grant);
      const warning = `${reader} can read public.logtable`;
      expect((await put(url(app))).join()).toStartWith(warning);
      expect((await doctor(url(app))).notes).toContain(`readers: warning: ${warning}`);
      await sql(undo);
    }
    await sql(`GRANT SELECT ON logtable TO ${other}; ALTER TABLE logtable ENABLE ROW LEVEL SECURITY;
      CREATE POLICY nodes ON logtable TO ${app} USING (true)`);
    expect(await put(url(app))).toEqual([]);
  });
});

describeWithPostgres("short-lived logins that are members of the schema's owner", () => {
  /** `app` and `other` are such logins. */
  async function sharedSchema() {
    const database = await newDatabase();
    const { name, app, other, sql } = database;
    await sql(
      `CREATE ROLE ${name} ROLE ${app}, ${other}; CREATE SCHEMA shared AUTHORIZATION ${name}`,
    );
    const endFirstLogin = () => sql(`REVOKE ${name} FROM ${app}; ALTER ROLE ${app} NOLOGIN`);
    const url = (user: string, more = "") => database.url(user, `?schema=shared${more}`);
    return { ...database, url, endFirstLogin };
  }

  const repairIn = (findings: string) => /^ownership: .* run (.*)$/m.exec(findings)?.[1] ?? "";

  test("if the first one owns the objects, doctor warns, and its repair outlasts that login", async () => {
    const { url, sql, app, other, endFirstLogin } = await sharedSchema();
    await put(url(app));
    const { failures, notes } = await doctor(url(app));
    expect(failures).toBe("");
    expect(notes).toContain(`ownership: warning: the login ${app} owns`);
    await sql(repairIn(notes));
    await endFirstLogin();
    await sql(`DROP OWNED BY ${app}`);
    expect(await put(url(other))).toEqual([]);
    expect((await doctor(url(other))).notes).not.toMatch(/ownership|migration: warning/);
  });

  test("after the owner of the functions has ended, a put names it, and doctor fails with the repair", async () => {
    const { url, sql, name, app, other, endFirstLogin } = await sharedSchema();
    await put(url(app));
    await sql(`GRANT ALL ON ALL TABLES IN SCHEMA shared TO ${name}`);
    await endFirstLogin();
    expect(await refusal(url(other))).toContain(`puts run as the login ${app}`);
    const { failures } = await doctor(url(other));
    expect(failures).not.toContain("hedgerow doctor");
    await sql(repairIn(failures));
    expect(await put(url(other))).toEqual([]);
  });

  test.each(["the URL", "ALTER ROLE"])(
    "if they assume the role by %s, nothing depends on the first",
    async (way) => {
      const { url, sql, name, app, other, endFirstLogin } = await sharedSchema();
      const options = way === "the URL" ? `&options=-c%20role=${name}` : "";
      if (options === "")
        for (const login of [app, other]) await sql(`ALTER ROLE ${login} SET role = ${name}`);
      await put(url(app, options));
      expect((await doctor(url(app, options))).notes).not.toContain("ownership");
      await endFirstLogin();
      expect(await put(url(other, options))).toEqual([]);
    },
  );

  test("the database's owner and a superuser may own the objects in public", async () => {
    const { url, sql, name, app } = await newDatabase();
    await sql(`ALTER DATABASE ${name} OWNER TO ${app}`);
    await put(url(app));
    await sql("ALTER TABLE locktable OWNER TO postgres");
    expect((await doctor(url())).notes).not.toContain("ownership");
  });
});

describeWithPostgres("a database on which a node cannot work", () => {
  test("among several hosts, a read-only one is skipped", async () => {
    await using readOnly = await PostgresServer.start();
    const { url, server, name } = await grantedDatabase();
    await readOnly.sql(`CREATE DATABASE ${name}`);
    await readOnly.sql(`ALTER DATABASE ${name} SET default_transaction_read_only = on`);
    await put(url().replace(server.host, `${readOnly.host},${server.host}`));
  });

  test("each missing right is named by the node and by doctor", async () => {
    const { url, sql, app } = await grantedDatabase();
    for (const table of TABLES.split(", ")) {
      for (const right of RIGHTS) {
        await sql(`REVOKE ${right} ON ${table} FROM ${app}`);
        const lacks = `lacks ${right} on ${table}: `;
        expect(await refusal(url(app))).toContain(lacks);
        expect((await doctor(url(app))).failures).toContain(lacks);
        await sql(`GRANT ${right} ON ${table} TO ${app}`);
      }
    }
  });

  test.each([
    [
      "a read-only default",
      "ALTER ROLE APP SET default_transaction_read_only = on",
      /default_transaction_read_only/,
    ],
    [
      "row security without a policy",
      "ALTER TABLE logtable ENABLE ROW LEVEL SECURITY",
      /row security .* public.logtable/,
    ],
    [
      "a policy that refuses new rows",
      "ALTER TABLE logtable ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON logtable USING (true) WITH CHECK (false)",
      /new row violates row-level security policy/,
    ],
    [
      "another required column",
      "TRUNCATE logtable; ALTER TABLE logtable ADD tenant int NOT NULL",
      /null value in column 'tenant'/,
    ],
    [
      "a trigger that raises the value",
      `CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE 'not %', NEW.value; END $$;
        CREATE TRIGGER t BEFORE INSERT ON logtable FOR EACH ROW EXECUTE FUNCTION f()`,
      /a trigger or function raised an error/,
    ],
    [
      "a check that converts the value",
      "ALTER TABLE logtable ADD CHECK (value::date IS NULL) NOT VALID",
      /invalid input syntax for type date/,
    ],
    [
      "no right to connect",
      "REVOKE CONNECT ON DATABASE NAME FROM PUBLIC",
      /permission denied for database/,
    ],
    [
      "no tables and no right to create them",
      `DROP TABLE ${TABLES}; REVOKE CREATE ON SCHEMA public FROM APP`,
      /permission denied for schema public.*schema apply/,
    ],
  ])(
    "with %s, a put and doctor fail with the reason, and without the value",
    async (_, change, reason) => {
      const { url, sql, app, name } = await grantedDatabase();
      await sql(change.replace("APP", app).replace("NAME", name));
      const message = await refusal(url(app), "confidential");
      expect(message).toMatch(reason);
      expect(message).not.toContain("confidential");
      const { failures } = await doctor(url(app));
      expect(failures).toMatch(reason);
      expect(failures).not.toContain("hedgerow doctor");
    },
  );

  test.each([
    ["one key's row", "SELECT FROM logtable_keys FOR UPDATE", "logtable_keys"],
    ["a table", "LOCK logtable", "logtable"],
  ])("while a stranger locks %s, doctor fails and names the backend", async (_, lock, table) => {
    const { url, app } = await grantedDatabase();
    await using stranger = new SQL(url(), { max: 1 });
    const [{ pid }] = await stranger.unsafe("SELECT pg_backend_pid() AS pid");
    await stranger.unsafe(`BEGIN; ${lock}`);
    expect((await doctor(url(app))).failures).toContain(
      `backend ${pid} has held locks on ${table} `,
    );
    // A long reader, such as pg_dump, blocks nothing.
    await stranger.unsafe("ROLLBACK; BEGIN; SELECT FROM logtable");
    expect((await doctor(url(app))).failures).toBe("");
  });

  test("without the synchronous replica doctor fails, and leaves no row, table or waiting backend", async () => {
    await using server = await PostgresServer.start();
    const { url, sql, app, schemas } = await grantedDatabase(server);
    const rows = async () => [
      ...(await sql(
        `SELECT ${TABLES.split(", ").map((table) => `(SELECT count(*) FROM ${table}) AS ${table}`)}`,
      )),
    ];
    const before = await rows();
    expect((await doctor(url(app))).failures).toBe("");
    await server.sql("ALTER SYSTEM SET synchronous_standby_names = 'away'");
    await server.sql("SELECT pg_reload_conf()");
    for (const store of [url(app), url("postgres", "?schema=fresh")]) {
      expect((await doctor(store)).failures).toContain(
        "replicas: commits wait for a synchronous one that does not answer (away)",
      );
    }
    expect(await sql("SELECT FROM pg_stat_activity WHERE wait_event = 'SyncRep'")).toHaveLength(0);
    expect(await rows()).toEqual(before);
    expect(await schemas()).toEqual(["public"]);
  });

  test.skipIf(!hasPgBouncer)(
    "behind a pooler, a wrong password, user or database is reported at once in its words",
    async () => {
      const server = await sharedPostgres();
      const users = join(server.folder, "pooler-users");
      await Bun.write(users, '"postgres" "right"\n');
      await using pooler = await PgBouncer.start(server, {
        settings: {
          auth_type: "scram-sha-256",
          auth_file: users,
        },
      });
      const url = (login: string, path = "postgres") =>
        `postgres://${login}@${pooler.host}/${path}`;
      expect(await refusal(url("postgres:wrong"))).toContain("authentication failed");
      expect(await refusal(url("nobody:right"))).toContain("check user and password");
      expect(await refusal(url("postgres:right", "absent"))).toContain("no such database: absent");
      expect(await refusal(url("postgres:right", "postgres?options=-cgeqo%3Doff"))).toContain(
        "unsupported startup parameter",
      );
    },
  );
});

describe("a file that the URL names", () => {
  test.each(["sslrootcert", "sslcert", "sslkey", "password_file"])(
    "a missing or unreadable %s is named at once",
    async (parameter) => {
      const folder = await temporaryFolder();
      for (const file of [join(folder, "absent"), folder]) {
        const url = `postgres://me@127.0.0.1:1/db?${parameter}=${file}`;
        expect(await refusal(url)).toContain(`${parameter} ${file} cannot be read`);
        expect((await doctor(url)).failures).toContain(`${parameter} ${file} cannot be read`);
      }
    },
  );

  test("a damaged certificate is reported at once", async () => {
    const file = join(await temporaryFolder(), "root.pem");
    await Bun.write(file, "-----BEGIN CERTIFICATE-----\n");
    expect(await refusal(`postgres://me@127.0.0.1:1/db?sslrootcert=${file}`)).toContain(
      "TLS files that cannot be used",
    );
  });
});

describeWithPostgres("a server that only speaks PostgreSQL's protocol", () => {
  const remove = (name: string) => `ALTER FUNCTION ${name} RENAME TO removed`;

  test.each([
    ["YugabyteDB", "PostgreSQL 11.2-YB-2.18.0.0-b0 on x86_64-pc-linux-gnu"],
    ["CockroachDB", "CockroachDB CCL v23.1.11 (x86_64-pc-linux-gnu)"],
  ])(
    "if it names itself %s, a node starts only with the setting that its error names",
    async (engine, version) => {
      const { url, sql } = await newDatabase();
      await sql(`${remove("version")};
      CREATE FUNCTION pg_catalog.version() RETURNS text LANGUAGE sql AS $$SELECT '${version}'$$`);
      expect((await doctor(url())).failures).toStartWith(`engine: the server is ${engine}`);
      const [, accepting] = /add (options=\S+) to the URL/.exec(await refusal(url())) ?? [];
      expect(await sql("SELECT FROM pg_tables WHERE tablename = 'locktable'")).toHaveLength(0);
      expect(await put(`${url()}${url().includes("?") ? "&" : "?"}${accepting}`)).toEqual([
        expect.stringContaining(`the server is ${engine}`),
      ]);
    },
  );

  test.each(["pg_postmaster_start_time", "pg_advisory_xact_lock(integer, integer)"])(
    "without %s, a node and doctor name the missing function",
    async (signature) => {
      const { url, sql } = await newDatabase();
      await sql(remove(signature));
      const named = new RegExp(
        `function ${signature.split("(")[0]}.*: the server lacks a function`,
      );
      expect(await refusal(url())).toMatch(named);
      expect((await doctor(url())).failures).toMatch(named);
    },
  );

  test.each(["pg_walfile_name", "pg_control_system"])(
    "without %s, a node runs, and its warning names the missing function",
    async (name) => {
      const { url, sql } = await newDatabase();
      await sql(remove(name));
      expect(await put(url())).toEqual([expect.stringContaining(`lacks the function ${name}`)]);
    },
  );
});

describeWithPostgres("encodings", () => {
  test.each(["LATIN1", "SQL_ASCII"])(
    "%s is refused for new tables; on existing ones a node runs and warns",
    async (encoding) => {
      const { url, sql, schemas } = await newDatabase(`ENCODING '${encoding}'`);
      const problem = `has the encoding ${encoding}`;
      expect(await refusal(url())).toContain(problem);
      expect((await cli(["schema", "apply", "--store", url()])).stderr).toContain(problem);
      expect((await doctor(url())).failures).toContain(problem);
      expect(await schemas()).toEqual([]);
      await sql(await printedSchema(url()));
      expect((await put(url(), "é")).join()).toContain(problem);
      expect((await doctor(url())).failures).toContain(problem);
    },
  );

  test("a role's client_encoding changes no value", async () => {
    const { url, sql, app } = await grantedDatabase();
    await sql(`ALTER ROLE ${app} SET client_encoding = 'LATIN1'`);
    await put(url(app), "€");
    expect(await sql("SELECT FROM logtable WHERE value = chr(8364)")).toHaveLength(1);
  });
});
