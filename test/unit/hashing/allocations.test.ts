import { expect, test } from "bun:test";
import { join } from "node:path";
import type { Work } from "../../../bench/contenders/sharder.ts";
import { ALL } from "./kit.ts";

const script = join(import.meta.dir, "../../../bench/contenders/sharder.ts");

/** Growth of the heap in bytes per lookup, in a process without garbage collection. */
async function bytesPerLookup(work: Pick<Work, "subject" | "owners">): Promise<number> {
  const whole: Work = { ...work, nodes: 10, task: "heap", seconds: 0 };
  const child = Bun.spawn([process.execPath, script, JSON.stringify(whole)], {
    env: { ...process.env, BUN_JSC_useGC: "0" },
    stdout: "pipe",
    stderr: "inherit",
  });
  const text = await new Response(child.stdout).text();
  expect(await child.exited).toBe(0);
  return Number(text);
}

const bytesPerHash = await bytesPerLookup({ subject: "hash" });

test("the measurement detects one bigint per lookup", () => {
  expect(bytesPerHash).toBeGreaterThan(16);
});

test.each(ALL.map(({ name }) => name))(
  "%s: two million lookups of one owner, and of three, allocate only the bigints of their hashes",
  async (subject) => {
    const hashes = subject === "multiprobe" ? 3 : 1;
    const limit = (hashes + 0.25) * bytesPerHash;
    expect(await bytesPerLookup({ subject })).toBeLessThan(limit);
    expect(await bytesPerLookup({ subject, owners: 3 })).toBeLessThan(limit);
  },
);
