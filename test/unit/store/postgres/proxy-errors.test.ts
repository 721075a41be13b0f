import { expect, test } from "bun:test";
import { entry, takeFence } from "../../../contract/world.ts";
import { append } from "../../../kit/append.ts";
import { expectCode } from "../../../kit/errors.ts";
import { isWrite, type PostgresProxy, type ProxyFailure } from "../../../kit/postgres/proxy.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { sharedPostgres } from "../../../kit/postgres/server.ts";
import { startLeader, urlOf } from "../../node/postgres/kit.ts";
import { openTables, proxyBefore } from "./kit.ts";

const text = "the handler exited";
const INTERNAL = { state: "XX000", text };
const routine = "XLogWrite";

/** Responses that do not prove a rollback. */
const UNPROVEN: Readonly<Record<string, ProxyFailure["error"]>> = {
  "a proxy's FATAL XX000": INTERNAL,
  "a proxy's ERROR XX000": { ...INTERNAL, severity: "ERROR" },
  "a proxy's FATAL 53300": { state: "53300", text },
  "a proxy's query timeout": { state: "57014", text, severity: "ERROR" },
  "a proxy's idle timeout": { state: "57P05", text },
  "a proxy's serialization failure": { state: "40001", text, severity: "ERROR" },
  "the server's PANIC": { state: "53100", text, severity: "PANIC", routine },
  "the server's PANIC in German": { state: "53100", text, severity: "PANIK", routine },
  "the server's transaction timeout": { state: "25P04", text, routine },
  "the server's unknown completion": { state: "40003", text, severity: "ERROR", routine },
  "an invalid message": Buffer.from("?\0\0\0\x04"),
};

function failOnce(
  proxy: PostgresProxy,
  matches: (sent: string) => boolean,
  failure: ProxyFailure = { when: "after", error: INTERNAL },
): void {
  proxy.failsAt = (sent) => {
    if (!matches(sent)) return null;
    proxy.failsAt = null;
    return failure;
  };
}

function writeOf(name: string): (sent: string) => boolean {
  return (sent) => isWrite(sent) && sent.includes(name);
}

describeWithPostgres("an error in place of PostgreSQL's response", () => {
  test.each(Object.entries(UNPROVEN))(
    "%s after a commit leaves the outcome unknown",
    async (key, error) => {
      const proxy = await proxyBefore(await sharedPostgres());
      const { log } = await openTables("replaced", proxy);
      failOnce(proxy, writeOf(key), { when: "after", error });
      await expectCode(append(log, [entry(key, "1", "v")]), "outcome_unknown");
      expect(await log.read(key, -1)).toMatchObject([{ id: "1" }]);
    },
  );

  test("writes of locks, semaphores, settings and sessions have an unknown outcome, which names the error", async () => {
    const proxy = await proxyBefore(await sharedPostgres());
    const store = await openTables("replaced", proxy);
    const { name, token } = await takeFence(store, "target-held");
    const permits = { semaphore: "target", limit: 1, release: [], acquire: [] };
    const writes = [
      () => takeFence(store, "target-new"),
      async () => store.lock.acquireFree?.({ name: "target-free", writer: "a:1", leaseMs: 2_000 }),
      () => store.lock.renew(name, token),
      () => store.lock.release(name, token),
      () => store.semaphores.change([{ ...permits, limitRow: "create" }], null),
      () => store.settings.change("database", null, "target"),
      () => store.shards("cluster").open({ id: "1", info: "target" }, null),
    ];
    for (const write of writes) {
      failOnce(proxy, writeOf("target"));
      expect((await expectCode(write(), "outcome_unknown")).message).toContain(text);
    }
  });

  test.each(["before", "after"] as const)(
    "a node's put that fails %s its commit succeeds, and is written once",
    async (when) => {
      const proxy = await proxyBefore(await sharedPostgres());
      const tables = { lockTable: `${when}_locks`, logTable: `${when}_log` };
      const { node } = await startLeader(urlOf(proxy), tables);
      failOnce(proxy, writeOf("target"), { when, error: INTERNAL });
      await node.put("target", "v");
      expect(proxy.failsAt).toBeNull();
      const rows = await (
        await sharedPostgres()
      ).sql(`SELECT value FROM ${when}_log WHERE key = 'target'`);
      expect([...rows]).toEqual([{ value: "v" }]);
    },
  );

  test("a read is sent again", async () => {
    const proxy = await proxyBefore(await sharedPostgres());
    const { lock } = await openTables("replaced", proxy);
    failOnce(proxy, (sent) => sent.includes("absent"));
    expect(await lock.read("absent")).toBeNull();
    expect(proxy.failsAt).toBeNull();
  });

  test("a proxy's error at the read of the timeline does not pass for a server without timelines", async () => {
    const proxy = await proxyBefore(await sharedPostgres());
    failOnce(proxy, (sent) => sent.includes("pg_walfile_name"));
    const { servers } = await openTables("replaced", proxy);
    expect(proxy.failsAt).toBeNull();
    expect(servers?.isIdentityComplete).toBe(true);
  });

  test.each(["XX000", "53100"])("the server's own ERROR %s did nothing", async (state) => {
    const server = await sharedPostgres();
    const name = `raised_${state.toLowerCase()}`;
    const { log } = await openTables(name, server);
    await server.sql(`CREATE FUNCTION ${name}() RETURNS trigger LANGUAGE plpgsql
      AS $$BEGIN RAISE SQLSTATE '${state}'; END$$`);
    await server.sql(`CREATE TRIGGER fail AFTER INSERT ON ${name}_log EXECUTE FUNCTION ${name}()`);
    await expectCode(append(log, [entry("k", "1", "v")]), "store_failed");
    expect(await log.read("k", -1)).toEqual([]);
  });
});
