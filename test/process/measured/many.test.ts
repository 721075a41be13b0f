import { expect } from "bun:test";
import { join } from "node:path";
import type { ManyNodes } from "./children/many-nodes.ts";
import { realTimeTests, Stopwatch, unlessStalled } from "../../kit/real-time.ts";

const script = join(import.meta.dir, "children/many-nodes.ts");
const MOST_BYTES = 50;
const MOST_MB = 151 * 2;
/** After such a stall the nodes are not idle: they send updates and create garbage. */
const DISTURBING_STALL_MS = 500;
const testInRealTime = realTimeTests(120_000);

async function measure(): Promise<ManyNodes> {
  const child = Bun.spawn([process.execPath, script, "151", "5"], { stdout: "pipe" });
  const text = await new Response(child.stdout).text();
  expect(await child.exited).toBe(0);
  return JSON.parse(text) as ManyNodes;
}

/** ckit documents 20 MB and 50 B/s for each of 151 nodes. */
testInRealTime(
  "151 idle nodes in one process send little, and take less than 2 MB each",
  async () => {
    const stopwatch = new Stopwatch();
    const { besides, probes, megabytes } = await measure();
    expect(probes).toBeGreaterThan(0); // otherwise the metrics are wrong
    unlessStalled(stopwatch.read(), DISTURBING_STALL_MS, () => {
      expect(besides).toBeLessThanOrEqual(MOST_BYTES);
      expect(megabytes).toBeLessThan(MOST_MB);
    });
  },
);
