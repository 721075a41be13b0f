// The budget for clients of nodes in real cgroups.
import { expect, test } from "bun:test";
import { atEnd, temporaryFolder } from "../kit/at-end.ts";
import { PROGRAM } from "../kit/cli/process-kit.ts";
import { serve } from "../kit/cli/serve-kit.ts";
import { describeUnless } from "../kit/root.ts";
import { MemoryLimit, missingForMemoryLimits } from "../kit/memory-limit.ts";
import { until } from "../kit/wait.ts";

function limitOf(mib: number, parent?: MemoryLimit): MemoryLimit {
  const limit = new MemoryLimit(mib, parent);
  atEnd(() => limit[Symbol.dispose]());
  return limit;
}

/** Returns a function that reads the node's budget in MiB. */
async function startLimitedNode({ prefix }: Pick<MemoryLimit, "prefix">, ...flags: string[]) {
  const program = [...prefix, ...PROGRAM];
  const { url } = await serve(
    await temporaryFolder(),
    ["--spill-memory", "128MiB", ...flags],
    program,
  );
  return async (): Promise<number> => {
    const metrics = await (await fetch(`${url}/metrics`)).text();
    return Number(/^hedgerow_client_memory_limit_bytes\S* (\S+)/m.exec(metrics)?.[1]) / 2 ** 20;
  };
}

describeUnless(missingForMemoryLimits(), "a node in a container", () => {
  test("follows a resize in place, up and down", async () => {
    const limit = limitOf(512);
    const budgetMib = await startLimitedNode(limit);
    expect(await budgetMib()).toBe(144);
    limit.resize(1024);
    await until("the budget grows", async () => (await budgetMib()) === 400);
    limit.resize(768);
    await until("the budget shrinks", async () => (await budgetMib()) === 272);
  });

  test("follows the limit of a parent group", async () => {
    const budgetMib = await startLimitedNode(limitOf(Infinity, limitOf(512)));
    expect(await budgetMib()).toBe(144);
  });

  test("follows its limit, and not a lower reservation", async () => {
    // Newer kernels ignore a soft limit, so plain files in a mount namespace imitate the cgroup.
    const script = `mount -t tmpfs none /sys/fs/cgroup/memory
      echo ${1024 * 2 ** 20} > /sys/fs/cgroup/memory/memory.limit_in_bytes
      echo ${256 * 2 ** 20} > /sys/fs/cgroup/memory/memory.soft_limit_in_bytes
      exec "$@"`;
    const prefix = ["unshare", "--mount", "--propagation", "private", "sh", "-ec", script, "sh"];
    const budgetMib = await startLimitedNode({ prefix });
    expect(await budgetMib()).toBe(400);
  });

  test("takes --memory-limit in place of its cgroup's limit", async () => {
    const budgetMib = await startLimitedNode(limitOf(512), "--memory-limit", "384MiB");
    expect(await budgetMib()).toBe(80);
  });
});
