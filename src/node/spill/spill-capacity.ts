import { constants } from "node:fs";
import { access, statfs } from "node:fs/promises";
import { freemem } from "node:os";
import { HedgerowError, messageOf } from "../../errors.ts";
import type { Logger } from "../../observe/logger.ts";
import { containerMemoryBytes } from "../../runtime/memory-limit.ts";
import type { Compression } from "../../spill/limits.ts";

/** Resources that spilled records may use on this node. */
export interface SpillCapacity {
  readonly folder: string;
  readonly memoryBytes: number;
  readonly diskBytes: number;
  /** Compression of segments that are sent to other nodes. */
  readonly compression: Compression;
}

export const DEFAULT_DISK_BYTES = 1024 ** 3;
const MEMORY_SHARE = 0.5;
/** Linux's magic numbers of file systems in memory: tmpfs and ramfs. */
const IN_MEMORY: ReadonlySet<number> = new Set([0x01021994, 0x858458f6]);

/**
 * Default memory for spilled records, shared by all nodes that start together. In a container the container's limit
 * counts, not the machine's memory.
 */
export function defaultMemoryBytes(containerBytes: number = containerMemoryBytes()): number {
  const free = Math.min(freemem(), containerBytes - process.memoryUsage.rss());
  return Math.max(0, Math.floor(free * MEMORY_SHARE));
}

/** Throws `invalid_argument` if the given directory is not usable. */
export async function checkSpillDir(spillDir: string): Promise<void> {
  if (spillDir === "") return;
  try {
    await access(`${spillDir}/.`, constants.W_OK | constants.X_OK); // fails for a file
  } catch (error) {
    throw new HedgerowError(
      "invalid_argument",
      `--spill-dir ${spillDir}: ${messageOf(error)}: create the directory, writable for this user, or use another one`,
      { cause: error },
    );
  }
}

/**
 * Warns if the spill directory is in memory, as in an `emptyDir` of medium Memory. Records that spill there still use
 * memory.
 */
export async function warnOfMemory(
  { folder, diskBytes }: Pick<SpillCapacity, "folder" | "diskBytes">,
  logger: Logger,
): Promise<void> {
  if (diskBytes === 0 || !(await isInMemory(folder))) return;
  logger.warn(
    "the spill directory is in memory: set --spill-dir to a directory on disk, or use --spill-disk 0",
    { folder, diskBytes },
  );
}

async function isInMemory(folder: string): Promise<boolean> {
  try {
    return IN_MEMORY.has((await statfs(folder)).type);
  } catch {
    return false; // the first write reports the error
  }
}
