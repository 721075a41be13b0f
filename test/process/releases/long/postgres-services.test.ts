import { expect, test } from "bun:test";
import { until } from "../../../kit/wait.ts";
import { urlOf } from "../../../unit/node/postgres/kit.ts";
import { PostgresProxy } from "../../../kit/postgres/proxy.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { PostgresServer } from "../../../kit/postgres/server.ts";
import { CONTROL_FUNCTION, createUser, WAL_FUNCTIONS } from "../../../kit/postgres/services.ts";
import { leaderOf, podStarter } from "../pod.ts";

describeWithPostgres("104a0bd9 beside today's nodes on a promoted server", () => {
  test("they form one cluster, direct and behind a pooler, with and without the server's functions", async () => {
    await using primary = await PostgresServer.start();
    await createUser(primary, "poor", [...WAL_FUNCTIONS, CONTROL_FUNCTION]);
    await using server = await PostgresServer.replica(primary);
    await server.promote();
    await using pooler = await PostgresProxy.listen(server, "drop");
    const start = await podStarter({});
    // The test waits for a renewal of each claim.
    const options = { lease: "15s", shards: 3 };
    const poor = await start("current", { ...options, store: urlOf(pooler, "poor") });
    await leaderOf([poor]);
    const released = await start("released", { ...options, store: urlOf(server) });
    const pooled = await start("released", { ...options, store: urlOf(pooler) });
    // Only this row tells the leader the true timeline.
    const fence = { name: "job", token: await released.call("lock", "job", "acquire", 15_000) };
    const stale = "SELECT FROM locktable WHERE token > 0 AND timeline <> '00000002'";
    await until(
      "all claims have the true timeline",
      async () => (await server.sql(stale)).length === 0,
    );
    const pods = [
      poor,
      released,
      pooled,
      await start("current", { ...options, store: urlOf(pooler) }),
    ];
    await leaderOf(pods);
    for (const pod of pods) await pod.call("put", "k", pod.address, { fence });
    expect(await poor.call("history", "k")).toHaveLength(pods.length);
  }, 180_000);
});
