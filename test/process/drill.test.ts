import { expect, test } from "bun:test";
import type { DrillResult } from "../../src/cli/drill/run-drill.ts";
import { describeTimed } from "../kit/real-time.ts";
import { BINARY } from "./processes.ts";

async function drill(...flags: string[]): Promise<DrillResult> {
  const child = Bun.spawn([BINARY, "drill", "--json", ...flags], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  const text = await new Response(child.stdout).text();
  expect(await child.exited).toBe(0);
  return JSON.parse(text) as DrillResult;
}

type Fault = "failed" | "lost" | "missing" | "repeated" | "needless" | "refused";

const total = ({ steps }: DrillResult, what: Fault) =>
  steps.reduce((sum, step) => sum + step[what], 0);

// The drill gives its nodes a short lease, and counts each late edit as a failure.
describeTimed("hedgerow drill", () => {
  test("five pods with a thousand documents: clients notice no join, stop, kill or rolling restart", async () => {
    const result = await drill();
    console.log(JSON.stringify(result));
    expect(result.twoOwners).toBe(0);
    expect(result.unseen).toBe(0);
    const faults = ["failed", "lost", "missing", "repeated", "needless", "refused"] as const;
    expect(faults.filter((fault) => total(result, fault) > 0)).toEqual([]);
  }, 400_000);

  test("control: without owners edits are lost, and watchers miss edits", async () => {
    const result = await drill("--without-owners", "--documents", "100", "--quiet", "1s");
    expect(total(result, "lost")).toBeGreaterThan(0);
    expect(result.unseen).toBeGreaterThan(0);
  }, 400_000);
});
