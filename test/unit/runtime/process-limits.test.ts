import { expect, test } from "bun:test";
import { processLimits } from "../../../src/runtime/process-limits.ts";

const read = (files: Readonly<Record<string, string>>) => (path: string) => files[path] ?? null;

test("this process has memory, processors and open files within its limits", () => {
  const limits = processLimits();
  expect(limits.memoryBytes).toBeGreaterThan(1e6);
  expect(limits.memoryLimitBytes).toBeGreaterThan(limits.memoryBytes);
  expect(limits.processors).toBeGreaterThan(0);
  expect(limits.openFiles).toBeGreaterThan(2);
  if (process.platform === "linux") expect(limits.maxOpenFiles).toBeGreaterThan(limits.openFiles);
});

test("in a container, its processor limit and its throttling are reported", () => {
  const files = {
    "/proc/self/cgroup": "0::/kubepods/pod1\n",
    "/proc/self/limits":
      "Max cpu time  unlimited\nMax open files            512    1024    files\n",
    "/sys/fs/cgroup/cpu.max": "50000 100000\n",
    "/sys/fs/cgroup/cpu.stat": "usage_usec 5\nnr_periods 200\nnr_throttled 50\n",
  };
  expect(processLimits(read(files))).toMatchObject({
    ...{ processors: 0.5, throttled: 0.25, maxOpenFiles: 512 },
  });
  const ofGroup = { ...files, "/sys/fs/cgroup/kubepods/pod1/cpu.max": "max 100000\n" };
  expect(processLimits(read(ofGroup)).processors).toBeGreaterThanOrEqual(1);
});

test("a system without these files has no such limits", () => {
  expect(processLimits(read({}))).toMatchObject({ throttled: 0, maxOpenFiles: 0 });
});
