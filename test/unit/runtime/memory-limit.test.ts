import { expect, test } from "bun:test";
import { containerMemoryBytes } from "../../../src/runtime/memory-limit.ts";

const MIB = 2 ** 20;
const UNLIMITED_IN_V1 = "9223372036854771712\n";
const V1 = "5:cpu,cpuacct:/ecs/task/app\n4:memory:/ecs/task/app\n0::/\n";

test.each<[string, string | null, Record<string, string>, number]>([
  ["v2, in the container's namespace", "0::/\n", { "memory.max": `${512 * MIB}\n` }, 512],
  ["v2, without a limit", "0::/\n", { "memory.max": "max\n" }, Infinity],
  [
    "v2, with the limit on a parent, and throttling below it",
    "0::/pod/app\n",
    {
      "pod/memory.max": `${512 * MIB}\n`,
      "pod/app/memory.max": "max\n",
      "pod/app/memory.high": `${256 * MIB}\n`,
    },
    512,
  ],
  [
    "v1, with the limit on a task that the container cannot see",
    V1,
    {
      "memory/memory.limit_in_bytes": UNLIMITED_IN_V1,
      "memory/memory.stat": `rss 1\nhierarchical_memory_limit ${512 * MIB}\nhierarchical_memsw_limit 1\n`,
    },
    512,
  ],
  [
    "v1, with a reservation",
    V1,
    {
      "memory/ecs/task/app/memory.limit_in_bytes": `${1024 * MIB}\n`,
      "memory/ecs/task/app/memory.soft_limit_in_bytes": `${256 * MIB}\n`,
    },
    1024,
  ],
  ["v1, without a limit", V1, { "memory/memory.limit_in_bytes": UNLIMITED_IN_V1 }, Infinity],
  ["another system", null, {}, Infinity],
])("the limit is that at which the kernel kills: %s", (_, groups, files, mib) => {
  const read = (path: string) =>
    path === "/proc/self/cgroup" ? groups : (files[path.replace("/sys/fs/cgroup/", "")] ?? null);
  expect(containerMemoryBytes(read) / MIB).toBe(mib);
});
