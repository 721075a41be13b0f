import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { freePort } from "./ports.ts";

test("two processes get different ports, all below the ephemeral ones", () => {
  const own = Array.from({ length: 300 }, freePort);
  const script = `import { freePort } from "./ports.ts";
    console.log(JSON.stringify(Array.from({ length: 300 }, freePort)));`;
  const { stdout } = Bun.spawnSync([process.execPath, "-e", script], { cwd: import.meta.dir });
  const all = [...own, ...(JSON.parse(stdout.toString()) as number[])];
  expect(new Set(all).size).toBe(600);
  const range = readFileSync("/proc/sys/net/ipv4/ip_local_port_range", "utf8");
  expect(Math.max(...all)).toBeLessThan(Number.parseInt(range, 10));
});
