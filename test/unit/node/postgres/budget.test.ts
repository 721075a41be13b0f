import { expect, test } from "bun:test";
import { systemRuntime } from "../../../../src/runtime/system.ts";
import { ConnectionCensus } from "../../../../src/store/postgres/connection/connection-census.ts";
import { connectorOf, standaloneLane } from "../../../../src/store/postgres/open.ts";
import { atEnd } from "../../../kit/at-end.ts";
import { cli } from "../../../kit/cli/cli-kit.ts";
import { hasPgBouncer, PgBouncer } from "../../../kit/postgres/pooler.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { PostgresServer } from "../../../kit/postgres/server.ts";
import { createUser } from "../../../kit/postgres/services.ts";
import { until } from "../../../kit/wait.ts";
import { startNode, urlOf } from "./kit.ts";

/** Opens a node's connection. Returns a function that takes its census. */
async function connectNode(url: string, clusterName: string) {
  const tables = { lockTable: "none", logTable: "" };
  const connector = connectorOf({ url, ...tables, clusterName, runtime: systemRuntime() });
  const lane = standaloneLane(connector);
  atEnd(() => lane.close());
  await lane.read("read", { timeoutMs: 60_000 }, "SELECT 1");
  const census = new ConnectionCensus(lane, connector.cluster ?? "");
  return async () => {
    const limits = await census.take({ timeoutMs: 60_000 });
    return Object.fromEntries(limits.map((limit) => [limit.scope, limit]));
  };
}

describeWithPostgres("the budget of connections", () => {
  test("a census has each limit with the nodes under it, or only the limits if the server hides its backends", async () => {
    await using server = await PostgresServer.start({ max_connections: "100" });
    await server.sql("CREATE ROLE a LOGIN CONNECTION LIMIT 20; CREATE ROLE b LOGIN");
    await server.sql("CREATE DATABASE small CONNECTION LIMIT 30");
    const count = await connectNode(urlOf(server, "a", "small"), "one");
    await connectNode(urlOf(server, "a", "small"), "one");
    await connectNode(urlOf(server, "a", "small"), "two");
    await connectNode(urlOf(server, "a"), "one");
    for (let i = 0; i < 2; i++) await connectNode(urlOf(server, "b"), "hidden");
    expect(await count()).toMatchObject({
      server: { connections: 97, nodes: 3, otherNodes: 2, otherClusters: 2, isPooled: false },
      role: { connections: 20, nodes: 2, otherNodes: 2, otherClusters: 2 },
      database: { connections: 30, nodes: 2, otherNodes: 1, otherClusters: 1 },
    });
    const countAsSuperuser = await connectNode(urlOf(server, "postgres", "small"), "one");
    expect(Object.keys(await countAsSuperuser())).toEqual(["server"]);

    const countBlindly = await connectNode(urlOf(server, "a"), "one");
    await server.sql("REVOKE SELECT ON pg_stat_activity FROM PUBLIC");
    expect(await countBlindly()).toMatchObject({ role: { connections: 20, nodes: 0 } });
  });

  test.skipIf(!hasPgBouncer)("behind PgBouncer, a census has the server's limit", async () => {
    await using server = await PostgresServer.start({ max_connections: "100" });
    await using pooler = await PgBouncer.start(server);
    const count = await connectNode(pooler.url, "one");
    expect(await count()).toMatchObject({ server: { connections: 97, nodes: 1, isPooled: true } });
  });

  test.skipIf(!hasPgBouncer)(
    "if idle nodes fill a pooler in session mode, a starting node and doctor name transaction mode",
    async () => {
      await using server = await PostgresServer.start();
      const settings = { pool_mode: "session", default_pool_size: "2" };
      await using pooler = await PgBouncer.start(server, { settings });
      for (let i = 0; i < 2; i++) await connectNode(pooler.url, "one");
      const store = `${pooler.url}?connect_timeout=3`;
      const [error, doctor] = await Promise.all([
        startNode(store).catch((thrown: unknown) => thrown),
        cli(["doctor", "--store", store]),
      ]);
      expect(String(error)).toContain("use the pooler's transaction mode");
      expect(doctor.stdout).toContain("use the pooler's transaction mode");
    },
  );

  test("if two connections for each node are too many, the log and doctor give the fix", async () => {
    await using server = await PostgresServer.start();
    await createUser(server, "tight");
    const url = urlOf(server, "tight");
    for (let i = 0; i < 4; i++) await connectNode(url, "other");
    await server.sql("ALTER ROLE tight CONNECTION LIMIT 12");
    const doctor = async () => (await cli(["doctor", "--store", url])).stdout;
    expect(await doctor()).not.toContain("nodes need");
    const { log } = await startNode(url);
    const problem = "5 nodes need 10 connections and the role allows 12";
    const fix = "raise the role's CONNECTION LIMIT to 20 or more, use a pooler, or run fewer nodes";
    await until("the node warns", () => log().includes(problem) && log().includes(fix));
    const report = await doctor();
    expect(report).toContain(problem);
    expect(report).toContain(fix);
  });
});
