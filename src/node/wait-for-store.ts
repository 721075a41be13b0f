import { errorFields, HedgerowError } from "../errors.ts";
import type { Logger } from "../observe/logger.ts";
import { RateLimitedWarner } from "../observe/rate-limited-warner.ts";
import { isPortInUse } from "../rpc/bind.ts";
import { type Operation, sleepWithBackoff } from "../runtime/operation.ts";
import type { Runtime } from "../runtime/runtime.ts";
import { isUnanswered } from "../store/outage-logger.ts";

/** Milliseconds between attempts. */
const PAUSE_MS = { first: 250, longest: 2_000 };

interface StoreWait {
  readonly runtime: Runtime;
  readonly logger: Logger;
  /** Ends the wait with its reason. */
  readonly starting: Operation;
  /** Called before the first attempt, and after each that the store has failed. */
  readonly onStoreWait: (hasFailed: boolean) => void;
}

/** Retries a node's start while the store fails it. A failed `start` must leave nothing open. */
export async function waitForStore<T>(
  start: () => Promise<T>,
  { runtime, logger, starting, onStoreWait }: StoreWait,
): Promise<T> {
  const warner = new RateLimitedWarner(runtime.clock, logger);
  logger.info("connecting to the database: the node starts when it responds");
  onStoreWait(false);
  for (let attempt = 0; ; attempt++) {
    try {
      return await start();
    } catch (error) {
      if (!isStoreFailure(error)) throw error;
      starting.check();
      onStoreWait(true);
      warner.warn(error.code, "waiting for the database", errorFields(error));
    }
    await sleepWithBackoff(runtime, attempt, PAUSE_MS, starting.signal);
  }
}

/** Refusals count too, since an outage can cause them: a full disk, or a password in the middle of its rotation. */
function isStoreFailure(error: unknown): error is HedgerowError {
  if (!HedgerowError.is(error)) return false;
  const { code } = error;
  return (
    (isUnanswered(code) || code === "store_failed" || code === "overloaded") && !isPortInUse(error)
  );
}
