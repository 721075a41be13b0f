import { expect, test } from "bun:test";
import { takeFence } from "../../../contract/world.ts";
import { commitOf } from "../../../kit/append.ts";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { sharedPostgres } from "../../../kit/postgres/server.ts";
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
});
