import type { ClientMemory } from "../concurrency/client-memory.ts";
import type { Logger } from "../observe/logger.ts";
import { containerMemoryBytes } from "../runtime/memory-limit.ts";
import { pollForChanges } from "../runtime/poll-for-changes.ts";
import type { Clock } from "../runtime/runtime.ts";
import { readSystemFileOrThrow } from "../runtime/system-file.ts";

const POLL_EVERY_MS = 5_000;
const TOO_SMALL =
  "the memory limit is now too low for the spill stores, which may get the node killed: raise it, or restart with a lower spillMemory (--spill-memory)";

/** Resizes the budget when the container is resized in place, until the caller calls the returned function. */
export function followMemoryLimit(
  memory: ClientMemory,
  firstBytes: number,
  clock: Clock,
  logger: Logger,
): () => void {
  return pollForChanges({
    clock,
    everyMs: POLL_EVERY_MS,
    first: firstBytes,
    read: async () => containerMemoryBytes(readSystemFileOrThrow),
    textOf: String,
    onChange(containerBytes) {
      memory.resize(containerBytes);
      logger.info("the memory limit has changed", { containerBytes, budgetBytes: memory.limit });
      const { neededBytes } = memory;
      if (containerBytes < neededBytes) logger.warn(TOO_SMALL, { containerBytes, neededBytes });
    },
    onProblem: (error) => logger.warn("cannot read the memory limit: the budget stays", { error }),
  });
}
