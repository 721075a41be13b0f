import { totalmem } from "node:os";
import { type ReadSystemFile, readSystemFile } from "./system-file.ts";

const CGROUPS = "/sys/fs/cgroup";

/**
 * The bytes at which the kernel kills this process's container; Infinity if it may use all of the machine's memory.
 * `process.constrainedMemory()` misses the limit of a parent group, and takes a mere reservation for a limit.
 */
export function containerMemoryBytes(read: ReadSystemFile = readSystemFile): number {
  const groups = read("/proc/self/cgroup") ?? "";
  const [, groupOfV1] = /^\d+:(?:\w+,)*memory(?:,\w+)*:(.*)$/m.exec(groups) ?? [];
  const [, groupOfV2 = "/"] = /^0::(.*)$/m.exec(groups) ?? [];
  const texts =
    groupOfV1 === undefined
      ? foldersOf(CGROUPS, groupOfV2).map((folder) => read(`${folder}/memory.max`))
      : foldersOf(`${CGROUPS}/memory`, groupOfV1).flatMap((folder) => [
          read(`${folder}/memory.limit_in_bytes`),
          // Includes the parents that a container cannot see.
          /^hierarchical_memory_limit (\d+)$/m.exec(read(`${folder}/memory.stat`) ?? "")?.[1],
        ]);
  return Math.min(...texts.map(Number).filter((bytes) => bytes > 0 && bytes < totalmem()));
}

/** The folders of a group and of its parents. A container may see only its own, as `root`. */
function foldersOf(root: string, group: string): string[] {
  const names = group.split("/").filter((name) => name !== "");
  return [root, ...names.map((_, i) => [root, ...names.slice(0, i + 1)].join("/"))];
}
