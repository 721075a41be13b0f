import { sleep } from "../../runtime/operation.ts";
import type { LocksOptions } from "./locks-options.ts";

export type SweeperOptions = Pick<
  LocksOptions,
  "store" | "runtime" | "logger" | "directory" | "leadership" | "shutdown"
>;

/** Waits. Resolves to whether the term still lasts. */
export type LeadsAfter = (pauseMs: number) => Promise<boolean>;

/** The pauses of a sweeper in the term that the directory has just learned of; null if another node leads. */
export function termPauses(options: SweeperOptions): LeadsAfter | null {
  const { runtime, directory, leadership, shutdown } = options;
  const token = leadership.heldLease()?.token;
  if (token === undefined || token !== directory.newest?.token) return null;
  return async (pauseMs) => {
    await sleep(runtime.clock, pauseMs, shutdown).catch(() => {}); // the next line checks the signal
    return !shutdown.aborted && leadership.heldLease()?.token === token;
  };
}
