import { expect, test } from "bun:test";
import { Hedgerow } from "../../../../src/index.ts";
import { silentLogger } from "../../../../src/observe/logger.ts";
import { freePort } from "../../../kit/ports.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { PostgresServer } from "../../../kit/postgres/server.ts";
import { failureOf, until } from "../../../kit/wait.ts";

describeWithPostgres("an owner of keys", () => {
  test("while PostgreSQL is down, a message and a routed request name the database", async () => {
    await using server = await PostgresServer.start();
    await using application = Bun.serve({
      hostname: "127.0.0.1",
      port: 0,
      fetch: () => new Response(),
    });
    const listen = `127.0.0.1:${freePort()}`;
    await using node = await Hedgerow.start({
      store: server.url,
      address: "127.0.0.1:0",
      lease: "2s",
      shards: 3,
      route: { listen, to: `127.0.0.1:${application.port}` },
      logger: silentLogger,
      onKey: () => "handled",
    });
    await node.sendToOwner("k", "", { timeoutMs: 60_000 });
    await server.stop();
    await until("the node has lost the key", () => node.owned("k") === null);
    const routed = fetch(`http://${listen}/`, { headers: { "x-shard-key": "k" } });
    const message = expect.stringContaining("database");
    expect(await failureOf(node.sendToOwner("k", ""))).toMatchObject({
      code: "unavailable",
      message,
    });
    const response = await routed;
    expect([response.status, await response.text()]).toEqual([503, message]);
  });
});
