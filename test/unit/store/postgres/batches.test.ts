import { SQL } from "bun";
import { expect, test } from "bun:test";
import type { LogFields } from "../../../../src/observe/logger.ts";
import { memoryNetwork } from "../../../../src/peers/memory-network.ts";
import { systemRuntime } from "../../../../src/runtime/system.ts";
import type { Commit } from "../../../../src/store/ports.ts";
import { openPostgres } from "../../../../src/store/postgres/open.ts";
import { schemaScript } from "../../../../src/store/postgres/schema/ddl.ts";
import { append, commitOf } from "../../../kit/append.ts";
import { atEnd } from "../../../kit/at-end.ts";
import { expectCode } from "../../../kit/errors.ts";
import { entry, type FullStore, takeFence } from "../../../contract/world.ts";
import { start } from "../../../kit/started.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { type PostgresServer, sharedPostgres } from "../../../kit/postgres/server.ts";
import { until } from "../../../kit/wait.ts";
import { openTables, proxyBefore } from "./kit.ts";

const KEYS = Array.from({ length: 20 }, (_, i) => `k${i}`);

/** Runs `statement` in a transaction that keeps its locks until the returned function is called. */
async function lockRows(server: PostgresServer, statement: string): Promise<() => Promise<void>> {
  const client = new SQL(server.url, { max: 1, tls: false });
  await client.unsafe(`BEGIN; ${statement} FOR UPDATE`).simple();
  atEnd(() => client.close());
  return async () => void (await client.unsafe("ROLLBACK").simple());
}

describeWithPostgres("a new leader's reads", () => {
  test("2,000 semaphores take four statements, and each read gets its own permit", async () => {
    const proxy = await proxyBefore(await sharedPostgres());
    const { semaphores } = await openTables("many_semaphores", proxy);
    const names = Array.from({ length: 2_000 }, (_, i) => `customer-${i}`);
    const held = names.filter((_, i) => i % 100 === 0);
    const permit = { holder: "a:1", incarnation: 1, grant: "g", detached: true };
    const changes = held.map((name) => ({
      semaphore: name,
      limit: 1,
      release: [],
      acquire: [{ ...permit, owner: name }],
    }));
    await semaphores.change(changes, null);
    const before = proxy.sent.length;
    const found = await Promise.all(names.map((name) => semaphores.read(name)));
    expect(found.flatMap(({ permits }) => permits.map(({ owner }) => owner))).toEqual(held);
    const sent = proxy.sent.slice(before).join("");
    // The first name of an array follows its brace.
    expect(sent.match(/\{"?__hedge\/semaphore\//g)).toHaveLength(4);
  });
});

describeWithPostgres("a row that a stranger has locked", () => {
  test("in renewAll, that lock fails alone, and the others take one commit", async () => {
    const server = await sharedPostgres();
    const { lock } = await openTables("group", server);
    const names = KEYS.slice(0, 10);
    const take = async (name: string) => {
      const token = await lock.acquireFree?.({ name, writer: "a:1", leaseMs: 60_000 });
      return { name, token: token ?? 0 };
    };
    const locks = await Promise.all(names.map(take));
    await lockRows(server, "SELECT FROM group_locks WHERE name = 'k7'");
    expect(await lock.renewAll?.(locks, { timeoutMs: 60_000 })).toMatchObject(
      names.map((name) => (name === "k7" ? { code: "unavailable" } : { leaseMs: 60_000 })),
    );
    const commits =
      "SELECT DISTINCT xmin::text FROM group_locks WHERE name LIKE 'k%' AND name <> 'k7'";
    expect(await server.sql(commits)).toHaveLength(1);
  });

  test.each([
    ["the key's row", "log_keys"],
    ["the key's noAppend row", "log"],
  ])("%s: that key's put fails alone, with a warning", async (_, table) => {
    const server = await sharedPostgres();
    const warnings: string[] = [];
    const warn = (message: string, fields?: LogFields) =>
      warnings.push(`${message}: ${fields?.error}`);
    const node = await start({
      store: server.url,
      lockTable: `${table}_locks`,
      logTable: `${table}_log`,
      network: memoryNetwork(),
      address: "a:1",
      logger: { debug() {}, info() {}, warn, error: warn },
    });
    const put = (key: string, timeoutMs = 20_000) =>
      node.put(key, "v", { noAppend: true, timeoutMs });
    await put("stuck");
    const unlock = await lockRows(server, `SELECT FROM ${table}_${table} WHERE key = 'stuck'`);
    const stuck = put("stuck");
    for (let round = 0; round < 3; round++) await Promise.all(KEYS.map((key) => put(key)));
    expect(warnings).toContainEqual(
      expect.stringMatching(/^cannot write a key: .* another transaction locks/),
    );
    await unlock();
    await stuck;
  });

  test("a commit names the locked keys and fences alone, and writes nothing", async () => {
    const server = await sharedPostgres();
    const store = await openTables("named", server);
    const fences = [await takeFence(store, "free"), await takeFence(store, "stuck")];
    const rows = (id: string) => ["a", "b", "c"].map((key) => entry(key, id, "v"));
    await append(store.log, rows("1"));
    const lockedIn = async (commit: Commit) => {
      const outcome = await store.log.commit(commit, null);
      if (outcome.kind !== "failed") return outcome.kind;
      return [...outcome.errors, ...(outcome.fenceErrors ?? [])].map(
        ([name, { code }]) => `${name} ${code}`,
      );
    };
    const commit = commitOf(rows("2"), { fences });
    for (const [table, row, name] of [
      ["log_keys", "key", "b"],
      ["locks", "name", "stuck"],
    ]) {
      const unlock = await lockRows(server, `SELECT FROM named_${table} WHERE ${row} = '${name}'`);
      expect([await lockedIn(commit), await lockedIn(commit)].flat()).toEqual(
        Array(2).fill(`${name} unavailable`),
      );
      await unlock();
    }
    expect(await store.log.read("a", -1)).toHaveLength(1);
    expect(await lockedIn(commit)).toBe("committed");
  });

  test("a fence's row: only the puts with that fence wait, and a direct put waits for its key", async () => {
    const server = await sharedPostgres();
    const tables = { lockTable: "fenced_locks", logTable: "fenced_log" };
    const node = await start({
      ...tables,
      store: server.url,
      network: memoryNetwork(),
      address: "a:1",
      lease: "60s",
    });
    const fence = await node.lock("stuck").acquire();
    await node.put("direct", "v");
    const unlock = await lockRows(
      server,
      "SELECT FROM fenced_locks AS l, fenced_log_keys AS k WHERE l.name = 'stuck' AND k.key = 'direct'",
    );
    const stuck = [
      node.put("k", "v", { fence, timeoutMs: 20_000 }),
      node.put("direct", "v", { directWrite: true, timeoutMs: 20_000 }),
    ];
    for (let round = 0; round < 3; round++)
      await Promise.all(KEYS.map((key) => node.put(key, "v")));
    await unlock();
    await Promise.all(stuck);
  });

  test("a lock's row: the other locks of the node are renewed", async () => {
    const server = await sharedPostgres();
    const store = await openTables("renewed", server);
    const locks = await Promise.all([...KEYS, "stuck"].map((name) => takeFence(store, name)));
    await lockRows(server, "SELECT FROM renewed_locks WHERE name = 'stuck'");
    const outcomes = await Promise.all(
      locks.map(({ name, token }) => store.lock.renew(name, token).catch(({ code }) => code)),
    );
    expect(outcomes).toEqual([...KEYS.map(() => "renewed"), "unavailable"]);
  });
});

describeWithPostgres("tables in a LATIN1 database", () => {
  const tables = { lockTable: "locktable", logTable: "logtable" };

  async function createDatabase(name: string): Promise<string> {
    const server = await sharedPostgres();
    await server.sql(`CREATE DATABASE ${name} ENCODING 'LATIN1' TEMPLATE template0`);
    const url = `postgres://postgres@${server.host}/${name}`;
    await using client = new SQL(url, { max: 1, tls: false });
    await client.unsafe(schemaScript(tables)).simple();
    return url;
  }

  test("a value or name that the encoding lacks fails only its own call", async () => {
    const node = await start({
      store: await createDatabase("latin_node"),
      network: memoryNetwork(),
      address: "a:1",
    });
    await until("it leads", () => node.isLeader);
    const puts = KEYS.map((key) => node.put(key, "ä"));
    const refused = expectCode(node.put("price", "5 €"), "invalid_argument");
    await Promise.all([...puts, refused]);
    expect(await node.get("k7")).toMatchObject([{ value: "ä" }]);

    const permits = KEYS.map((name) => node.semaphore(name, 1).tryAcquire());
    const refusedPermit = expectCode(
      node.semaphore("odd", 1).tryAcquire({ owner: "€" }),
      "invalid_argument",
    );
    await Promise.all([...permits, refusedPermit]);
  });

  test("locks and semaphores can be listed, which the deletion of old versions needs", async () => {
    const url = await createDatabase("latin_store");
    const store = (await openPostgres({ ...tables, url, runtime: systemRuntime() })) as FullStore;
    atEnd(() => store.close());
    await takeFence(store, "a/b");
    expect(await store.lock.list("a/")).toMatchObject([{ name: "a/b" }]);
    expect(await store.semaphores.namesOf("cluster")).toEqual([]);
  });

  test("an id or a lock that the encoding lacks is not found, and fails no other lookup", async () => {
    const url = await createDatabase("latin_lookup");
    const store = (await openPostgres({ ...tables, url, runtime: systemRuntime() })) as FullStore;
    atEnd(() => store.close());
    await append(store.log, [entry("ÿ", "ä", "v")]);
    const ids = ["€", "ä"].map((id) => ({ key: "ÿ", id }));
    const found = await store.log.lookUp({ keys: ["€"], ids, locks: ["€"] });
    expect(found).toMatchObject({ newest: [null], versions: [null, { id: "ä" }], tokens: [null] });
    const expected = [{ key: "ÿ", id: "€" }];
    expect(await store.log.commit(commitOf([], { expected }), null)).toEqual({ kind: "refused" });
    const { entries } = await store.log.newest("ÿ", found.time, null, { count: 9, bytes: 1e6 });
    expect(entries).toMatchObject([{ key: "ÿ" }]);
  });
});
