import type { CallBounds } from "../concurrency/call-limiter.ts";

/** Limits of the messages of one kind for an HTTP callback. Those of waiting ones also bound an attached process's broadcasts. */
export const SERVICE_BOUNDS: CallBounds = {
  running: 256,
  runningBytes: Infinity,
  waiting: 1_024,
  waitingBytes: 64 * 1024 * 1024,
};

/** Maximum characters of a service's error that the sender gets. */
export const MAX_ERROR_CHARACTERS = 500;

/** Maximum milliseconds for which a planned hand-over waits for the running handlers of an attached process. */
export const DRAIN_MS = 500;
