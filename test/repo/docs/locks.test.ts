import { expect } from "bun:test";
import type { Hedgerow } from "../../../src/index.ts";
import { atEnd } from "../../kit/at-end.ts";
import { findPostgres, PostgresServer } from "../../kit/postgres/server.ts";
import { describeUnless } from "../../kit/root.ts";
import { until } from "../../kit/wait.ts";
import { blocksOf } from "./manual.ts";
import { testProgram } from "./test-program.ts";

const PAGE = "docs/guide/locks.md";

async function untilWaiting(node: Hedgerow, count: number): Promise<void> {
  const awaited = new RegExp(`^hedgerow_claims_awaited\\S+ ${count}$`, "m");
  await until(`${count} callers wait`, async () => awaited.test(await node.metrics()), 60_000);
}

testProgram(
  PAGE,
  "fenced write",
  "a waiter ends at SIGTERM, and two processes give out different numbers",
  async (page) => {
    const node = await page.node();
    const held = await node.lock("invoices").acquire();
    const stopped = await page.start();
    await untilWaiting(node, 1);
    await page.stop(stopped);
    const both = await Promise.all([page.start(), page.start()]);
    await untilWaiting(node, 2);
    await held.release();
    expect(await Promise.all(both.map((program) => program.ended()))).toEqual([0, 0]);
    expect(both.map(({ stdout }) => stdout).sort()).toEqual(["invoice 1\n", "invoice 2\n"]);
    expect(await node.get("last-invoice")).toMatchObject([{ value: "2" }]);
  },
);

testProgram(PAGE, "in a shell", "writes under the lock", async (page) => {
  await page.run();
  expect(await (await page.node()).get("report")).toMatchObject([{ value: "done" }]);
});

describeUnless(findPostgres() === null ? "there is no PostgreSQL" : null, "PostgreSQL", () => {
  testProgram(
    PAGE,
    "own table",
    "each holder writes, and a former one is refused",
    async (page) => {
      const server = await PostgresServer.start();
      atEnd(() => server[Symbol.asyncDispose]());
      await server.sql(blocksOf(PAGE).find(({ name }) => name === "fence function")?.source ?? "");
      const env = { DATABASE_URL: server.url };
      const former = await (await page.node()).withLock("invoices", ({ token }) => token);
      await Promise.all([page.run({ env }), page.run({ env })]);

      const edit = (source: string) => source.replace("held.token", `"${former}"`);
      const late = await page.start({ env, edit });
      expect(await late.ended()).toBe(1);
      expect(late.stderr).toContain("fenced: the lock invoices has a newer holder");
      const rows = await server.sql("SELECT number FROM invoices ORDER BY number");
      expect([...rows]).toEqual([{ number: 1 }, { number: 2 }]);
      await server.sql("SELECT fence(name, token) FROM fences"); // the holder's second transaction
    },
  );
});

testProgram(
  PAGE,
  "exports",
  "a fourth export waits, and one table has one export",
  async (page) => {
    const node = await page.node();
    const exports = node.semaphore("exports", 3);
    const [first] = await Promise.all(["a", "b", "c"].map((owner) => exports.acquire({ owner })));
    const fourth = await page.start({ args: ["orders"] });
    await untilWaiting(node, 1);
    await first?.release();
    expect([await fourth.ended(), fourth.stdout]).toEqual([0, "exporting orders\n"]);

    await exports.tryAcquire({ owner: "orders" });
    const withoutWait = (source: string) => source.replace("--wait 1h", "--wait 0s");
    const again = await page.start({
      args: ["orders"],
      ...(page.language === "sh" && { edit: withoutWait }),
    });
    expect([await again.ended(), again.stdout]).toEqual([page.language === "sh" ? 124 : 1, ""]);
    expect(again.stderr).toMatch(/already/);
  },
);
