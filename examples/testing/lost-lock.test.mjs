// Tests that an export stops when it loses its lock. Run it with Vitest.
import { startNode } from "hedgerow-client/testing";
import { expect, onTestFinished, test } from "vitest";

/**
 * The code under test.
 * @param {import("hedgerow-client").Cluster} cluster
 * @param {AsyncIterable<string>} rows
 */
const exportRows = (cluster, rows) =>
  cluster.withLock("export", async (held) => {
    for await (const row of rows) await cluster.put("exported", row, { fence: held });
  });

test("an export stops without its lock", async () => {
  const node = await startNode();
  onTestFinished(node.stop);
  async function* rows() {
    yield "first";
    await node.revokeLock("export");
    yield "second";
  }
  await expect(exportRows(node.client, rows())).rejects.toThrow();
  expect(await node.client.getEntry("exported")).toMatchObject({ value: "first" });
});
