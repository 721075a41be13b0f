import { availableParallelism, totalmem } from "node:os";
import { containerMemoryBytes } from "./memory-limit.ts";
import { type ReadSystemFile, readSystemFile } from "./system-file.ts";
import { processStats } from "./system.ts";

/** The resource limits and the usage of this process. 0: unknown. */
export interface ProcessLimits {
  /** Memory of the container, or else of the machine. */
  readonly memoryLimitBytes: number;
  readonly memoryBytes: number;
  /** Number of processors, such as 0.5 for a container with a limit of 500m. */
  readonly processors: number;
  /** Fraction of the CPU periods, from 0 to 1, in which the container was throttled. */
  readonly throttled: number;
  readonly maxOpenFiles: number;
  readonly openFiles: number;
}

export function processLimits(read: ReadSystemFile = readSystemFile): ProcessLimits {
  const { residentBytes, openFiles } = processStats();
  const [, group = "/"] = /^0::(.*)$/m.exec(read("/proc/self/cgroup") ?? "") ?? [];
  // A container sees its own group as the root, whatever its name is outside.
  const ofGroup = (file: string) =>
    read(`/sys/fs/cgroup${group}/${file}`) ?? read(`/sys/fs/cgroup/${file}`) ?? "";
  const [, quota, period] = /^(\d+) (\d+)/.exec(ofGroup("cpu.max")) ?? [];
  const stat = ofGroup("cpu.stat");
  const periods = numberIn(stat, /^nr_periods (\d+)$/m);
  return {
    memoryLimitBytes: Math.min(containerMemoryBytes(read), totalmem()),
    memoryBytes: residentBytes,
    processors: quota === undefined ? availableParallelism() : Number(quota) / Number(period),
    throttled: periods === 0 ? 0 : numberIn(stat, /^nr_throttled (\d+)$/m) / periods,
    maxOpenFiles: numberIn(read("/proc/self/limits") ?? "", /^Max open files\s+(\d+)/m),
    openFiles,
  };
}

function numberIn(text: string, pattern: RegExp): number {
  return Number(pattern.exec(text)?.[1] ?? 0);
}
