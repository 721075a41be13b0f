import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { until } from "../../kit/wait.ts";
import { ROOT } from "./manual.ts";
import { testProgram } from "./test-program.ts";

const PAGE = "docs/reference/clients.md";

testProgram(PAGE, "tour", "does its four jobs, and frees its lock at SIGTERM", async (page) => {
  const node = await page.node();
  const program = await page.start();
  const printed = (text: string) => until(text, () => program.stdout.includes(text), 60_000);
  await printed("orders are open\n");
  const { id } = await node.put("mail", "a mail");
  await printed("sending a mail\n");
  await until("the position", async () => (await node.get("mail-sent"))[0]?.value === id);
  await until("a run begins", () => node.runSchedule("report").catch(() => false));
  await printed("report of ");
  await until("the run is ok", async () => (await node.runs("report"))[0]?.outcome === "ok");
  await page.stop(program);
  await using _ = await node.lock("mailer").tryAcquire();
});

testProgram(PAGE, "tour", "ends cleanly at SIGTERM while it waits for its lock", async (page) => {
  const node = await page.node();
  await using _ = await node.lock("orders").acquire();
  const program = await page.start();
  const awaited = /^hedgerow_claims_awaited\{kind="lock"\} 1$/m;
  await until("the program waits", async () => awaited.test(await node.metrics()), 60_000);
  await page.stop(program);
  expect(program.stdout).toBe("");
});

/** The sorted names of the calls in a column of the page's tables. */
function documentedCalls(column: number): string[] {
  const text = readFileSync(join(ROOT, PAGE), "utf8");
  const tables = /<!-- calls -->(.*)<!-- end of calls -->/s.exec(text)?.[1] ?? "";
  const cells = tables.split("\n").map((row) => row.split("|")[column + 1] ?? "");
  return [...new Set(cells.join().match(/(?<=`)\w+(?=\()/g))].sort();
}

/** The sorted matches in the files, without the calls that the page describes outside its tables. */
function declaredCalls(files: string, pattern: RegExp): string[] {
  const paths = [...new Bun.Glob(files).scanSync(ROOT)].filter(
    (path) => !path.endsWith("_test.go"),
  );
  const names = paths.flatMap(
    (path) => readFileSync(join(ROOT, path), "utf8").match(pattern) ?? [],
  );
  return [...new Set(names)].filter((name) => !/^(close|wait_closed)$/i.test(name)).sort();
}

test("the tables of calls list exactly the calls of each client", () => {
  const typescript = declaredCalls(
    "src/api/{cluster,connected-client,actor-eraser,actor-inspector}.ts",
    /(?<=^ {2})[a-z]\w*(?=[(<])/gm,
  );
  const python = declaredCalls(
    "clients/python/src/hedgerow/_async_cluster.py",
    /(?<=^ {4}(async )?def )[a-z]\w*/gm,
  );
  const go = declaredCalls("clients/go/*.go", /(?<=^func \(\w+ \*Client\) )[A-Z]\w*/gm);
  expect([1, 2, 3].map(documentedCalls)).toEqual([typescript, python, go]);
});
