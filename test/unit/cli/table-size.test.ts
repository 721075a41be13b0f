import { expect, test } from "bun:test";
import { join } from "node:path";
import { checkStore } from "../../../src/cli/doctor/store.ts";
import { checkTableSize } from "../../../src/cli/doctor/table-size.ts";
import { systemRuntime } from "../../../src/runtime/system.ts";
import { temporaryFolder } from "../../kit/at-end.ts";
import { until } from "../../kit/wait.ts";
import { startStateNode } from "./transfer/transfer-kit.ts";

test("the leader's metric and doctor count the old versions of a key", async () => {
  const store = `sqlite:${join(await temporaryFolder(), "hedgerow.db")}`;
  const { node } = await startStateNode([], { store });
  for (let i = 0; i < 3; i++) await node.put("report", "x".repeat(1e6));
  const readMetric = async () => /^hedgerow_log_table_bytes (\d+)$/m.exec(await node.metrics());
  const [, bytes] = await until("the size is read", readMetric);
  expect(Number(bytes)).toBeWithin(3e6, 4e6);

  const tables = { lockTable: "locktable", logTable: "logtable", lockName: "hedgerow" };
  const { findings } = await checkStore({ ...tables, spec: store, leaseMs: null }, systemRuntime());
  const says = expect.stringMatching(/^3\.\d MB with their versions$/);
  expect(findings).toContainEqual({ check: "keys", ok: true, says });
});

test("for a large table, doctor names the flags that delete old versions", async () => {
  expect(await checkTableSize({ size: async () => 12e9 }, {})).toMatchObject([
    { ok: true, says: expect.stringMatching(/^warning: 12\.0 GB .*--keep-versions/) },
  ]);
});
