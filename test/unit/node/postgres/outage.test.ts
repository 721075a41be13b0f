import { expect, test } from "bun:test";
import { Hedgerow } from "../../../../src/hedgerow.ts";
import { silentLogger } from "../../../../src/observe/logger.ts";
import { TcpProxy } from "../../../kit/tcp-proxy.ts";
import { appFor } from "../../../kit/http/serve-node.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { PostgresServer, sharedPostgres } from "../../../kit/postgres/server.ts";
import { until } from "../../../kit/wait.ts";
import { STALL_PROOF } from "../../../kit/started.ts";

describeWithPostgres("a node whose PostgreSQL server is gone", () => {
  test("warns once, however many of its leases end", async () => {
    const { port } = await sharedPostgres();
    const relay = await TcpProxy.before(`127.0.0.1:${port}`);
    const warnings: string[] = [];
    await using node = await Hedgerow.start({
      store: `postgres://postgres@${relay.host}/postgres`,
      lockTable: "outage_locks",
      logTable: "outage_log",
      address: "127.0.0.1:0",
      tls: "none",
      lease: "5s",
      logger: { ...silentLogger, warn: (message) => void warnings.push(message) },
    });
    await until("the node leads", () => node.isLeader);
    const names = Array.from({ length: 5 }, (_, n) => `job ${n}`);
    const held = await Promise.all(
      names.map((name) => node.lock(name, { leaseMs: 5_000 }).acquire()),
    );
    warnings.splice(0);
    await relay[Symbol.asyncDispose]();
    const hasEnded = () => !node.isLeader && held.every(({ signal }) => signal.aborted);
    await until("all leases have ended", hasEnded);
    await Bun.sleep(1_000);
    expect(warnings).toEqual([expect.stringContaining("the database does not answer")]);
  });

  test("/readyz names the database if it is silent, and /servingz stays 200", async () => {
    const { port } = await sharedPostgres();
    await using relay = await TcpProxy.before(`127.0.0.1:${port}`);
    await using node = await Hedgerow.start({
      store: `postgres://postgres@${relay.host}/postgres`,
      lockTable: "silent_locks",
      logTable: "",
      address: "127.0.0.1:0",
      tls: "none",
      ...STALL_PROOF,
    });
    await until("the node leads", () => node.isLeader);
    const passOn = relay.holdBack();
    const response = await appFor(node).fetch(new Request("http://127.0.0.1:9090/readyz"));
    const text = await response.text();
    const serving = await appFor(node).fetch(new Request("http://127.0.0.1:9090/servingz"));
    passOn();
    expect(serving.status).toBe(200);
    expect([response.status, text]).toEqual([503, expect.stringContaining(relay.host)]);
  });

  test("names the cause if the database turns read-only, and a start is refused", async () => {
    await using server = await PostgresServer.start();
    const warnings: string[] = [];
    const start = () =>
      Hedgerow.start({
        store: server.url,
        lockTable: "read_only_locks",
        logTable: "",
        address: "127.0.0.1:0",
        tls: "none",
        lease: "2s",
        logger: {
          ...silentLogger,
          warn: (message, fields) => void warnings.push(`${message} ${JSON.stringify(fields)}`),
        },
      });
    await using _ = await start();
    await server.sql("ALTER SYSTEM SET default_transaction_read_only = on");
    await server.sql("SELECT pg_reload_conf()");
    await until("the node warns", () =>
      warnings.some((line) => line.includes("read-only transaction")),
    );
    await expect(start()).rejects.toThrow("the database is read-only");
  });
});
