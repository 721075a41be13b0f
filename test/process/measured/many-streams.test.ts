import { expect, test } from "bun:test";
import { join } from "node:path";

test("1,000 streams, each with 1,000 messages both ways: none mixed, memory grows little and falls back", async () => {
  // The moments of garbage collections vary, so the bound is on the median of three runs.
  const grown = [await manyStreamsMb(), await manyStreamsMb(), await manyStreamsMb()];
  expect(grown.toSorted((a, b) => a - b)[1], grown.join(" ")).toBeLessThan(200);
}, 300_000);

/** Runs in its own process, since other tests' garbage would affect the result. */
async function manyStreamsMb(): Promise<number> {
  const { exited, stdout, stderr } = Bun.spawn(
    [process.execPath, "test", join(import.meta.dir, "children/many-streams.ts")],
    { stdout: "pipe", stderr: "pipe" },
  );
  const said = await Promise.all([new Response(stdout).text(), new Response(stderr).text()]);
  expect(await exited, said.join("\n")).toBe(0);
  return Number(/memory grew by ([\d.]+)/.exec(said[0])?.[1]);
}
