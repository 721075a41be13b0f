import { expect, test } from "bun:test";
import { join } from "node:path";
import type { ManyNodes } from "../../../bench/contenders/many.ts";

const script = join(import.meta.dir, "../../../bench/contenders/many.ts");
const MOST_BYTES = 50;
const MOST_MB = 151 * 2;

async function measure(): Promise<ManyNodes> {
  const child = Bun.spawn([process.execPath, script, "151", "5"], { stdout: "pipe" });
  const text = await new Response(child.stdout).text();
  expect(await child.exited).toBe(0);
  return JSON.parse(text) as ManyNodes;
}

/** Short version of `bun run bench many`. */
test("151 idle nodes in one process send little, and take less than 2 MB each", async () => {
  let measured = await measure();
  // If the machine stalls, the nodes are not idle: they send updates and create garbage.
  const isDisturbed = () => measured.besides > MOST_BYTES || measured.megabytes >= MOST_MB;
  for (let times = 0; isDisturbed() && times < 2; times++) measured = await measure();
  const { besides, probes, megabytes } = measured;
  expect(probes).toBeGreaterThan(0); // otherwise the metrics are wrong
  expect(besides).toBeLessThanOrEqual(MOST_BYTES);
  expect(megabytes).toBeLessThan(MOST_MB);
}, 300_000);
