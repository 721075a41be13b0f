import { SQL } from "bun";
import { expect, test } from "bun:test";
import type { LogFields } from "../../../../src/observe/logger.ts";
import { memoryNetwork } from "../../../../src/peers/memory-network.ts";
import { systemRuntime } from "../../../../src/runtime/system.ts";
import { openPostgres } from "../../../../src/store/postgres/open.ts";
import { schemaScript } from "../../../../src/store/postgres/ddl.ts";
import { atEnd } from "../../../kit/at-end.ts";
import { expectCode } from "../../../kit/errors.ts";
import { entry, type FullStore, takeFence } from "../../../contract/world.ts";
import { start } from "../../../kit/started.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { type PostgresServer, sharedPostgres } from "../../../kit/postgres/server.ts";
import { until } from "../../../kit/wait.ts";
import { openTables } from "./kit.ts";

const KEYS = Array.from({ length: 20 }, (_, i) => `k${i}`);

/** Runs `statement` in a transaction that keeps its locks until the returned function is called. */
async function lockRows(server: PostgresServer, statement: string): Promise<() => Promise<void>> {
  const client = new SQL(server.url, { max: 1, tls: false });
  await client.unsafe(`BEGIN; ${statement} FOR UPDATE`).simple();
  atEnd(() => client.close());
  return async () => void (await client.unsafe("ROLLBACK").simple());
}

describeWithPostgres("Q7: a row that a stranger has locked", () => {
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

  test("a direct put waits for the row, and names the lock at its deadline", async () => {
    const server = await sharedPostgres();
    const { log } = await openTables("direct", server);
    await log.append([entry("k", "1", "v")], null);
    const unlock = await lockRows(server, "SELECT FROM direct_log_keys");
    const patient = log.append([entry("k", "2", "v")], null, { timeoutMs: 20_000 });
    const [outcome] = await log.append([entry("k", "3", "v")], null, { timeoutMs: 2_000 });
    expect(outcome).toMatchObject({ kind: "failed", error: { code: "unavailable" } });
    await unlock();
    expect(await patient).toMatchObject([{ kind: "written" }]);
    expect(await log.read("k", -1)).toMatchObject([{ id: "2" }, { id: "1" }]);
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

describeWithPostgres("Q8: tables in a LATIN1 database", () => {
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
});
