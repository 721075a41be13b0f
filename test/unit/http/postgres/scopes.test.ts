import { test } from "bun:test";
import { describeWithPostgres } from "../../../kit/postgres/rule.ts";
import { sharedPostgres } from "../../../kit/postgres/server.ts";
import { expectNoKeysByForeignCursors } from "../scopes/foreign-cursors.ts";
import { startScopedCluster } from "../scopes/scoped-cluster.ts";

describeWithPostgres("on PostgreSQL", () => {
  test("cursors and page tokens of other prefixes show nothing outside the scope", async () => {
    const tables = { lockTable: "scopes_lock", logTable: "scopes_log" };
    const { url } = await sharedPostgres();
    await using cluster = await startScopedCluster({ store: url, ...tables });
    await expectNoKeysByForeignCursors(cluster);
  }, 120_000);
});
