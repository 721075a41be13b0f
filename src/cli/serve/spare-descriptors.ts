import { closeSync, openSync } from "node:fs";
import { HedgerowError, systemErrorCode } from "../../errors.ts";
import type { HttpListener } from "../../http/listener.ts";
import type { Logger } from "../../observe/logger.ts";
import type { Clock, Timer } from "../../runtime/runtime.ts";

/** Number of file descriptors reserved for the store and for peers. */
const SPARE = 64;
/** Milliseconds between checks. */
const POLL_EVERY_MS = 250;

/**
 * Reserves file descriptors for the store and for peers, by keeping some open. When all others are used by clients'
 * connections, it pauses the listeners and frees the reserved ones, until enough are free again.
 */
export function keepSpareDescriptors(
  clock: Clock,
  listeners: readonly Pick<HttpListener, "pause" | "resume">[],
  logger: Logger,
): Timer {
  const held: number[] = [];
  let isPaused = false;
  const pause = () => {
    for (const listener of listeners) listener.pause();
    hold(held, 0);
    isPaused = true;
    logger.warn("no file descriptors left: clients cannot connect until others close connections");
  };
  const poll = () => {
    timer = clock.schedule(POLL_EVERY_MS, poll);
    const isEnough = hold(held, isPaused ? 2 * SPARE : SPARE + 1);
    if (!isEnough && !isPaused) return pause();
    hold(held, isEnough ? SPARE : 0);
    if (!isEnough || !isPaused) return;
    try {
      for (const listener of listeners) listener.resume();
      isPaused = false;
      logger.info("clients can connect again");
    } catch (error) {
      if (!HedgerowError.is(error, "unavailable")) throw error;
      logger.warn("the http port cannot be opened again yet", { error: error.message });
    }
  };
  let timer = clock.schedule(0, poll);
  return {
    cancel() {
      timer.cancel();
      hold(held, 0);
    },
  };
}

/** Opens or closes descriptors until there are `count`. Returns false if the process cannot open more. */
function hold(held: number[], count: number): boolean {
  for (const descriptor of held.splice(count)) closeSync(descriptor);
  try {
    while (held.length < count) held.push(openSync("/", "r"));
    return true;
  } catch (error) {
    const code = systemErrorCode(error);
    if (code !== "EMFILE" && code !== "ENFILE") throw error;
    return false;
  }
}
