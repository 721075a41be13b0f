import { expect } from "bun:test";
import { join } from "node:path";
import { until } from "../../kit/wait.ts";
import { ROOT } from "./manual.ts";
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

testProgram("clients/node/README.md", "orders", "prints the value that it wrote", async (page) => {
  expect(await page.run()).toBe("42\n");
});

testProgram(
  "clients/node/README.md",
  "orders",
  "examples/orders.mjs does the same",
  async (page) => {
    const example = await Bun.file(join(ROOT, "examples/orders.mjs")).text();
    expect(await page.run({ edit: () => example })).toBe("42\n");
  },
);
