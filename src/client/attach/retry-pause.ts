import { sleepWithBackoff } from "../../runtime/operation.ts";
import type { Runtime } from "../../runtime/runtime.ts";

/** Pauses in milliseconds: doubled from the first to the longest, so a restarted node is found within a second. */
export const PAUSE_MS = { first: 50, longest: 1_000 };
/** The same after a refused attachment, which only a change of the program or the node can correct. */
export const REFUSAL_PAUSE_MS = { first: 1_000, longest: 10_000 };

/** Waits before the next attempt of an attachment's call. Ends early when the signal aborts, which callers check. */
export function retryPause(
  runtime: Runtime,
  failures: number,
  signal: AbortSignal,
  pauseMs = PAUSE_MS,
): Promise<void> {
  return sleepWithBackoff(runtime, failures, pauseMs, signal).catch(() => {});
}
