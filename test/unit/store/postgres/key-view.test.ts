// The view of `hedgerow schema view`, as a reporting role reads it.
import { expect, setDefaultTimeout, test } from "bun:test";
import { silentLogger } from "../../../../src/observe/logger.ts";
import { cli } from "../../../kit/cli/cli-kit.ts";
import { releasedAppend, releasedTables } from "../../../kit/postgres/released-tables.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { viewDatabase } from "../../../kit/postgres/view-database.ts";
import { STALL_PROOF, start } from "../../../kit/started.ts";
import { failureOf } from "../../../kit/wait.ts";

setDefaultTimeout(120_000);

const VIEW = "hedgerow.subs";
/** Creates a function that the planner runs before all other conditions, and that records what it gets. */
const RECORDER = `CREATE TEMP TABLE seen (text text);
  CREATE FUNCTION pg_temp.record(given text) RETURNS boolean LANGUAGE plpgsql COST 0.0000001
  AS $$ BEGIN INSERT INTO seen VALUES (given); RETURN true; END $$`;

/** A database with a node, which has stored the cluster's private key. */
async function startCluster(
  tables: { lockTable?: string; logTable?: string } = {},
  query?: string,
) {
  const database = await viewDatabase(query);
  const options = { ...STALL_PROOF, ...tables, address: "127.0.0.1:0", logger: silentLogger };
  return { ...database, node: await start({ ...options, store: database.url }) };
}

describeWithPostgres("a view of keys", () => {
  test("has the newest version of each key, without deleted and purged ones, and keeps what jsonb cannot hold", async () => {
    const { node, createView, read } = await startCluster();
    const unreadable = ["", "{", '{"a":"\\u0000"}', '"\\ud800"', "1e999999", "[".repeat(60_000)];
    const versions = [undefined, 3, 0, 2.5, "2", null, 1e300];
    for (const [i, text] of unreadable.entries()) await node.put(`subs/bad${i}`, text);
    for (const [i, version] of versions.entries())
      await node.put(`subs/v${i}`, JSON.stringify({ __hedgerow_version: version }));
    for (const id of ["changed", "deleted", "purged", "revived"]) await node.put(`subs/${id}`, "1");
    await node.put("subs/changed", '{"cents": 2}');
    await node.delete("subs/deleted");
    await node.purge("subs/purged");
    await node.purge("subs/revived");
    await node.put("subs/revived", "3", { ttl: "1h" });
    await node.put("subs/replaced", "4");
    await node.put("subs/replaced", "5", { noAppend: true });
    await createView("subs/", "subs");

    const rows = await read(
      `SELECT id, state::text, state_text, state_version FROM ${VIEW} ORDER BY id`,
    );
    const rowsOf = (start: string) => rows.filter(({ id }) => `${id}`.startsWith(start));
    expect(rowsOf("bad").map(Object.values)).toEqual(
      unreadable.map((text, i) => [`bad${i}`, null, text, null]),
    );
    expect(rowsOf("v").map((row) => row.state_version)).toEqual([1, 3, 1, 1, 1, 1, 2 ** 31 - 1]);
    expect(rows.slice(unreadable.length, -versions.length).map(Object.values)).toEqual([
      ["changed", '{"cents": 2}', '{"cents": 2}', 1],
      ["replaced", "5", "5", 1],
      ["revived", "3", "3", 1],
    ]);
    const micros = `(extract(epoch FROM updated_at) * 1000000)::bigint::text AS micros`;
    expect(await read(`SELECT ${micros} FROM ${VIEW} WHERE id = 'changed'`)).toEqual([
      { micros: `${(await node.getEntry("subs/changed"))?.timestamp}` },
    ]);
    const columns = await read(`SELECT attname || ' ' || atttypid::regtype AS c FROM pg_attribute
      WHERE attrelid = '${VIEW}'::regclass ORDER BY attnum`);
    expect(columns.map(({ c }) => c).join(", ")).toBe(
      "id text, state jsonb, state_text text, state_version integer, updated_at timestamp with time zone",
    );
  });

  test("shows its reader no other key, also not to the reader's own function or by the planner's estimates", async () => {
    const { node, owner, printView, grant, read } = await startCluster();
    await node.put("subs/1", "own");
    await node.put("subs/erased", "erased");
    await node.delete("subs/erased");
    for (let i = 0; i < 20; i++) {
      await node.put(`subs0${i}`, "common");
      await node.put(`subs/gone${i}`, "").then(() => node.delete(`subs/gone${i}`));
    }
    await node.put("other/secret", "secret");
    const [authority] = await owner(
      `SELECT key FROM hedgerow.logtable WHERE value LIKE '%PRIVATE KEY%'`,
    );
    await owner("ANALYZE hedgerow.logtable, hedgerow.logtable_keys");
    const statement = await printView("subs/", "subs");
    await owner(statement);
    await grant(VIEW);
    await read(RECORDER);
    const seenByFunction = async () => {
      await read("TRUNCATE seen; SET enable_indexscan = off; SET enable_bitmapscan = off");
      for (const column of ["id", "state_text"])
        await read(`SELECT FROM ${VIEW} WHERE pg_temp.record(${column})`);
      return (await read("SELECT text FROM seen")).map(({ text }) => text);
    };

    expect(await seenByFunction()).toEqual(["1", "own"]);
    for (const table of ["logtable", "logtable_keys", "locktable"]) {
      const failure = await failureOf(read(`SELECT FROM hedgerow.${table}`));
      expect(`${failure}`).toContain("permission denied for table");
    }
    const planFor = async (text: string) => {
      const explain = `EXPLAIN (ANALYZE, TIMING OFF, SUMMARY OFF) SELECT FROM ${VIEW} WHERE state_text = '${text}' OR id = ''`;
      const lines = (await read(explain)).flatMap(Object.values);
      return lines
        .join("\n")
        .replaceAll(text, "TEXT")
        .replace(/.*Buffers.*/g, "");
    };
    expect(await planFor("common")).toBe(await planFor("absent"));

    // Control: without the barrier, the function gets the names of all keys.
    await owner(statement.replace(" WITH (security_barrier)", ""));
    const hidden = ["other/secret", "subs/erased", `${authority?.key}`];
    const leaked = hidden.map((key) => key.slice("subs/".length));
    expect(await seenByFunction()).toEqual(expect.arrayContaining(leaked));
  });

  test("is closed to default privileges, keeps its grants when it is replaced, and lets its reader lock nothing", async () => {
    const { node, owner, reader, printView, read } = await startCluster();
    await node.put("subs/1", "{}");
    await owner(`ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT ALL ON TABLES TO ${reader};
      ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO PUBLIC;
      ALTER DEFAULT PRIVILEGES REVOKE EXECUTE ON FUNCTIONS FROM PUBLIC`);
    const statement = await printView("subs/", "public.subs");
    const lock = (view: string) => read(`DO $$ BEGIN LOCK ${view} IN EXCLUSIVE MODE; END $$`);
    await owner(statement);
    expect(`${await failureOf(read("SELECT FROM subs"))}`).toContain("permission denied for view");
    await owner(`GRANT SELECT ON subs TO ${reader}`);
    await owner(statement);
    expect(await read("SELECT id, state::text FROM subs")).toEqual([{ id: "1", state: "{}" }]);
    expect(`${await failureOf(lock("subs"))}`).toContain("permission denied for view");

    // Control: a plain view is open, and locks the tables beneath it.
    await owner("CREATE VIEW plain AS SELECT * FROM subs");
    await lock("plain");
  });

  test("has exactly the keys of a prefix with any characters, under other names of tables and schema", async () => {
    const tables = { lockTable: "Locks", logTable: "Order" };
    const { node, owner, printView, grant, read } = await startCluster(tables, "?schema=My%20App");
    const prefixes = [
      "it's/",
      'a"b/',
      "100%/",
      "a_b/",
      "_a/",
      "a\\b/",
      "$hedgerow$",
      "größe/",
      "ü",
      "🌳",
      "\u{10FFFF}",
      "\uD7FF",
    ];
    const others = [
      "100x/1",
      "axb/1",
      "ab/1",
      "xa/1",
      "GRÖSSE/1",
      "grösse/1",
      "u1",
      "ý1",
      "🌴1",
      "\uE0001",
    ];
    for (const key of others) await node.put(key, "other");
    for (const prefix of prefixes) await node.put(`${prefix}é1`, prefix);
    await owner("SET standard_conforming_strings = off");
    for (const prefix of prefixes) {
      const statement = await printView(
        prefix,
        "select",
        "--lock-table",
        "Locks",
        "--log-table",
        "Order",
      );
      expect(statement).toMatch(/^[\n -~]+$/);
      await owner(statement);
      await grant('"My App"."select"', '"My App"');
      expect(await read('SELECT id, state_text FROM "My App"."select"')).toEqual([
        { id: "é1", state_text: prefix },
      ]);
    }
  });

  test("reads only its prefix's part of the index", async () => {
    const { url, createView, read } = await viewDatabase();
    expect((await cli(["schema", "apply", "--store", url])).code).toBe(0);
    await createView("größe/", "subs");
    await read("SET enable_seqscan = off");
    const plan = (await read(`EXPLAIN SELECT * FROM ${VIEW}`)).flatMap(Object.values).join("\n");
    expect(plan).toMatch(/Index Cond: .*>= 'größe\/'.* < 'größe0'/);
  });

  test("is not created by a user who may not read the tables", async () => {
    const { url, owner, reader, printView, read } = await viewDatabase();
    expect((await cli(["schema", "apply", "--store", url])).code).toBe(0);
    await owner(`GRANT USAGE, CREATE ON SCHEMA hedgerow TO ${reader}`);
    const failure = await failureOf(read(await printView("subs/", "subs")));
    expect(`${failure}`).toContain("permission denied for table logtable");
    expect(await owner(`SELECT to_regclass('${VIEW}') AS found`)).toEqual([{ found: null }]);
  });

  test("on the tables of the first release does not stop their migration, even while it is read", async () => {
    const { url, owner, printView, grant, read } = await viewDatabase("");
    await owner(releasedTables("locktable", "logtable"));
    await owner(releasedAppend("logtable"), ["{subs/1}", "{a}", "{1}", "{NULL}"]);
    await owner(await printView("subs/", "subs"));
    await grant("subs", "public");
    await read("BEGIN");
    expect(await read("SELECT id FROM subs")).toEqual([{ id: "1" }]);
    const applied = await cli(["schema", "apply", "--store", url]);
    expect([applied.code, applied.stdout]).toEqual([
      0,
      expect.stringContaining("added order of logtable"),
    ]);
    await owner((await cli(["schema", "print", "--store", url])).stdout);
    await read("COMMIT");

    const node = await start({
      ...STALL_PROOF,
      address: "127.0.0.1:0",
      logger: silentLogger,
      store: url,
    });
    await node.put("subs/2", "2");
    expect(await read("SELECT id FROM subs ORDER BY id")).toEqual([{ id: "1" }, { id: "2" }]);
  });
});
