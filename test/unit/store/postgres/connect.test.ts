import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { systemRuntime } from "../../../../src/runtime/system.ts";
import { openStore } from "../../../../src/store/open.ts";
import { commitOf } from "../../../kit/append.ts";
import { expectCode } from "../../../kit/errors.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { PostgresServer, sharedPostgres } from "../../../kit/postgres/server.ts";
import { enableTls } from "../../../kit/postgres/services.ts";
import { expectWithin, realTimeTests, Stopwatch } from "../../../kit/real-time.ts";
import { until } from "../../../kit/wait.ts";
import { atEnd } from "../../../kit/at-end.ts";

const options = { lockTable: "locktable", logTable: "logtable", runtime: systemRuntime() };

async function works(url: string, more: { storePassword?: () => Promise<string> } = {}) {
  const store = await openStore(url, { ...options, ...more });
  await store.ping();
  await store.close();
}

test("a store that closes while a host is silent ends its connection attempt", async () => {
  const opening = new AbortController();
  const closed = Promise.withResolvers<void>();
  using silent = Bun.listen({
    hostname: "127.0.0.1",
    port: 0,
    socket: { data: () => opening.abort(), close: () => closed.resolve() },
  });
  const url = `postgres://postgres@127.0.0.1:${silent.port}/postgres?connect_timeout=600`;
  await expectCode(openStore(url, { ...options, signal: opening.signal }), "canceled");
  await closed.promise;
});

const testInRealTime = realTimeTests(60_000);

describeWithPostgres("connecting to PostgreSQL", () => {
  test("a unix socket works, and a host that refuses connections is skipped", async () => {
    const { folder, port } = await sharedPostgres();
    await works(`postgres://postgres@/postgres?host=${join(folder, "data")}&port=${port}`);
    await works(`postgres://postgres@127.0.0.1:1,127.0.0.1:${port}/postgres`);
  });

  testInRealTime(
    "a silent host delays the opening by less than 2 s, and later calls not at all",
    async () => {
      const { port } = await sharedPostgres();
      using silent = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data() {} } });
      const url = `postgres://postgres@127.0.0.1:${silent.port},127.0.0.1:${port}/postgres`;
      const opening = new Stopwatch();
      const store = await openStore(url, options);
      atEnd(() => store.close());
      expectWithin("the opening", opening.read(), 2_000);
      // Further connections try the known primary first.
      const pinging = new Stopwatch();
      await Promise.all(Array.from({ length: 8 }, () => store.ping()));
      expectWithin("the pings", pinging.read(), 200);
    },
  );

  testInRealTime(
    "the password comes from the URL, a file or a function, and a wrong one is reported at once",
    async () => {
      await using server = await PostgresServer.start();
      await server.sql("CREATE ROLE hedgerow LOGIN PASSWORD 'p@ss'");
      await server.sql("GRANT CREATE ON SCHEMA public TO hedgerow");
      const rules =
        "local all all trust\nhost all postgres all trust\nhost all all all scram-sha-256\n";
      writeFileSync(join(server.folder, "data/pg_hba.conf"), rules);
      await server.sql("SELECT pg_reload_conf()");
      const at = `${server.host}/postgres`;
      await until("the server asks for a password", () =>
        works(`postgres://hedgerow@${at}`).then(
          () => false,
          () => true,
        ),
      );
      await works(`postgres://hedgerow:p%40ss@${at}`);
      const file = join(server.folder, "password");
      writeFileSync(file, "p@ss\n");
      await works(`postgres://hedgerow@${at}?password_file=${file}`);
      await works(`postgres://hedgerow@${at}`, { storePassword: async () => "p@ss" });
      const stopwatch = new Stopwatch();
      const error = await expectCode(works(`postgres://hedgerow:wrong@${at}`), "store_failed");
      expectWithin("the refusal", stopwatch.read(), 2_000);
      expect(error.message).not.toMatch(/wrong|hedgerow/);
    },
  );

  test("TLS works, and the server's certificate is checked if sslmode requires it", async () => {
    await using server = await PostgresServer.start();
    const cert = await enableTls(server, "localhost");
    const url = `postgres://postgres@localhost:${server.port}/postgres`;
    await until("the server has TLS", () =>
      works(`${url}?sslmode=require`).then(
        () => true,
        () => false,
      ),
    );
    await works(`${url}?sslmode=verify-full&sslrootcert=${cert}`);
    const byAddress = `${url}?sslmode=verify-full&sslrootcert=${cert}&hostaddr=127.0.0.1`;
    await works(byAddress);
    await expectCode(works(`${byAddress}&host=other.invalid`), "store_failed");
    await expectCode(works(`${url}?sslrootcert=system`), "store_failed");
    await expectCode(works(`${url}?sslmode=verify-full`), "store_failed");
    const plain = await sharedPostgres();
    const refused = await expectCode(
      works(`postgres://postgres@localhost:${plain.port}/postgres?sslmode=require`),
      "store_failed",
    );
    expect(refused.message).toContain("sslmode");
  });

  test("a user with the documented rights can use existing tables, and missing ones are named", async () => {
    await using server = await PostgresServer.start();
    await works(server.url);
    await server.sql("CREATE ROLE hedgerow LOGIN");
    const url = `postgres://hedgerow@${server.host}/postgres`;
    const refused = await expectCode(works(url), "store_failed");
    expect(refused.message).toContain("GRANT SELECT, INSERT, UPDATE, DELETE ON public.locktable,");
    await server.sql(
      "GRANT SELECT, INSERT, UPDATE, DELETE ON locktable, locktable_last, logtable, logtable_keys TO hedgerow",
    );
    const store = await openStore(url, options);
    expect(await store.identity()).toStartWith("postgres/");
    await store.log?.commit(commitOf([{ key: "k", id: "1", value: "v", leader: "a:1" }]), null);
    await store.close();
    const missing = openStore(url, { ...options, lockTable: "other" });
    expect((await expectCode(missing, "store_failed")).message).toContain("hedgerow schema apply");
    await server.sql("CREATE TABLE go_lock (name text PRIMARY KEY, heartbeat timestamp)");
    const foreign = openStore(url, { ...options, lockTable: "go_lock" });
    expect((await expectCode(foreign, "store_failed")).message).toContain(
      "belongs to another program",
    );
  });
});
