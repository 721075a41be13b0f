// CPU limits as Kubernetes sets them, in cgroups below the test's own. Imports nothing of src.
import { accessSync, constants, mkdirSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

/** The kernel's minimum quota, in microseconds. */
const QUOTA_MICROS = 1_000;

function ownCgroup(): string | null {
  const own = /^\d+:(?:cpu|cpu,cpuacct):(.*)$/m.exec(readFileSync("/proc/self/cgroup", "utf8"));
  return own === null ? null : join("/sys/fs/cgroup/cpu", own[1] as string);
}

/** The reason why no process can be limited; null if it can. */
export function missingForCpuLimits(): string | null {
  try {
    accessSync(ownCgroup() ?? "", constants.W_OK);
    return null;
  } catch {
    return "it needs the right to create cgroups (v1) of the controller cpu";
  }
}

/** Limits all threads of a process to a fraction of a core, at least a thousandth, until the result is disposed. */
export function limitCpu(pid: number, cores: number): Disposable {
  const parent = ownCgroup() as string;
  const group = join(parent, `test-cpu-limit-${pid}`);
  mkdirSync(group);
  writeFileSync(join(group, "cpu.cfs_period_us"), String(Math.round(QUOTA_MICROS / cores)));
  writeFileSync(join(group, "cpu.cfs_quota_us"), String(QUOTA_MICROS));
  writeFileSync(join(group, "cgroup.procs"), String(pid));
  return {
    [Symbol.dispose]() {
      writeFileSync(join(group, "cpu.cfs_quota_us"), "-1");
      const isRunning = readFileSync(join(group, "cgroup.procs"), "utf8") !== "";
      if (isRunning) writeFileSync(join(parent, "cgroup.procs"), String(pid));
      rmdirSync(group);
    },
  };
}
