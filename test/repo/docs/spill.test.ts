import { expect, spyOn } from "bun:test";
import { join } from "node:path";
import { tableFromIPC } from "apache-arrow";
import { LocalSpillStore } from "../../../src/spill/local-spill-store.ts";
import { testProgram } from "./test-program.ts";

const PAGE = "docs/guide/spill.md";

testProgram(PAGE, "lines", "more lines than fit into memory all return", async (page) => {
  expect(await page.run()).toBe("50000 lines, 5000000 bytes\n");
});

testProgram(PAGE, "calls", "runs to its end", async (page) => {
  expect((await page.run()).trimEnd().split("\n")).toEqual([
    "a record may have 524288 bytes",
    "the second record has 3 bytes",
    "60003 records of 6000007 bytes",
    "one",
    "true true true",
    "0 0 1",
    "orders true",
    "too_large",
  ]);
  const table = tableFromIPC(await Bun.file(join(page.folder, "orders.arrow")).bytes());
  expect(table.schema.fields.map(String)).toEqual(["record: Binary"]);
});

testProgram(
  PAGE,
  "records",
  "a run after a crash reads only its own lines, and frees its store",
  async (page) => {
    const node = await page.node();
    {
      // The first run leaves its store behind, as a crash would.
      using _ = spyOn(LocalSpillStore.prototype, "close").mockResolvedValue();
      expect(await page.run()).toBe("50000 records\n");
    }
    const [left] = node.spillStores();
    await using _keepsIt = left?.writer();
    expect(await page.run()).toBe("50000 records\n");
    expect(node.spillStores().map(({ handle }) => handle)).toEqual([left?.handle ?? "none"]);
  },
);
