// The budget for clients of nodes in real cgroups.
import { expect, test } from "bun:test";
import { atEnd, temporaryFolder } from "../kit/at-end.ts";
import { PROGRAM } from "../kit/cli/process-kit.ts";
import { serve } from "../kit/cli/serve-kit.ts";
import { describeUnless } from "../kit/root.ts";
import { MemoryLimit, missingForMemoryLimits } from "../kit/memory-limit.ts";
import { until } from "../kit/wait.ts";

/** Starts a node with a limit of 512 MiB. Returns that limit, and a function that reads the budget in MiB. */
async function startLimitedNode(...flags: string[]) {
  const limit = new MemoryLimit(512);
  atEnd(() => limit[Symbol.dispose]());
  const program = [...limit.prefix, ...PROGRAM];
  const { url } = await serve(
    await temporaryFolder(),
    ["--spill-memory", "128MiB", ...flags],
    program,
  );
  const budgetMib = async () => {
    const metrics = await (await fetch(`${url}/metrics`)).text();
    return Number(/^hedgerow_client_memory_limit_bytes\S* (\S+)/m.exec(metrics)?.[1]) / 2 ** 20;
  };
  return { limit, budgetMib };
}

describeUnless(missingForMemoryLimits(), "a node in a container", () => {
  test("follows a resize in place, up and down", async () => {
    const { limit, budgetMib } = await startLimitedNode();
    expect(await budgetMib()).toBe(144);
    limit.resize(1024);
    await until("the budget grows", async () => (await budgetMib()) === 400);
    limit.resize(768);
    await until("the budget shrinks", async () => (await budgetMib()) === 272);
  });

  test("takes --memory-limit in place of its cgroup's limit", async () => {
    const { budgetMib } = await startLimitedNode("--memory-limit", "384MiB");
    expect(await budgetMib()).toBe(80);
  });
});
