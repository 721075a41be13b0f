import { expect } from "bun:test";
import { join } from "node:path";
import { tableFromIPC } from "apache-arrow";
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

testProgram(PAGE, "records", "all lines return, and the store is freed", async (page) => {
  const node = await page.node();
  expect(await page.run()).toBe("50000 records\n");
  expect(() => node.findSpill("lines")).toThrow(expect.objectContaining({ code: "not_found" }));
});
