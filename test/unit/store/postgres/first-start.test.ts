import { expect, test } from "bun:test";
import { takeFence } from "../../../contract/world.ts";
import { commitOf } from "../../../kit/append.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { PostgresServer, sharedPostgres } from "../../../kit/postgres/server.ts";
import { startNode, untilOneCluster } from "../../node/postgres/kit.ts";
import { openTables } from "./kit.ts";

describeWithPostgres("the first start on PostgreSQL", () => {
  test("one node creates the tables, and another the database's id: no lock ends", async () => {
    const server = await sharedPostgres();
    const creator = await openTables("first_start", server);
    const other = await openTables("first_start", server);
    await other.identity();
    const fence = await takeFence(other, "job");
    await creator.identity();
    expect(await other.log.commit(commitOf([]), fence)).toMatchObject({ kind: "committed" });
  });

  test.each([1, 5])(
    "%i nodes that start at once cause no error in the server's log",
    async (count) => {
      await using server = await PostgresServer.start({ log_min_messages: "warning" });
      const started = await Promise.all(Array.from({ length: count }, () => startNode(server.url)));
      const nodes = started.map(({ node }) => node);
      await untilOneCluster(...nodes);
      await Promise.all(nodes.map((node) => node.put("k", "v")));
      const log = await Bun.file(`${server.folder}/log`).text();
      await Promise.all(nodes.map((node) => node.stop()));
      expect(log.match(/(ERROR|WARNING):.*/g)).toBeNull();
    },
  );
});
