import { expect, test } from "bun:test";
import { join } from "node:path";
import { until } from "../../kit/wait.ts";
import { blocksOf, ROOT } from "./manual.ts";
import { testProgram } from "./test-program.ts";

testProgram("README.md", "nightly", "runs its job, and ends at SIGTERM", async (page) => {
  const node = await page.node();
  const program = await page.start();
  await until("the schedule", async () => (await node.schedules()).length === 1);
  await node.runSchedule("report");
  await until("the run is ok", async () => (await node.runs("report"))[0]?.outcome === "ok");
  await page.stop(program);
  expect(program.stdout).toMatch(/^report of \d{4}-\d\d-\d\d /);
});

testProgram("README.md", "orders", "prints the value that it wrote", async (page) => {
  expect(await page.run()).toBe("42\n");
});

test("the README shows the program that it runs", async () => {
  const shown = blocksOf("README.md").find(({ name }) => name === "orders")?.source;
  expect(shown).toBe(await Bun.file(join(ROOT, "examples/orders.mjs")).text());
});
