import { sleep } from "../../runtime/operation.ts";
import { backoffMs, type Runtime } from "../../runtime/runtime.ts";

/** Pauses in milliseconds: doubled from the first to the longest. */
const PAUSE_MS = { first: 50, longest: 1_000 };

/** Waits before the next attempt of an attachment's call. Ends early when the signal aborts, which callers check. */
export function retryPause(runtime: Runtime, failures: number, signal: AbortSignal): Promise<void> {
  const ms = backoffMs(runtime.random, failures, PAUSE_MS.first, PAUSE_MS.longest);
  return sleep(runtime.clock, ms, signal).catch(() => {});
}
