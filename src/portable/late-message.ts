import type { Logger } from "../observe/logger.ts";

/** Reports a message that a stream had asked its source for before it ended. No iterator can take that request back. */
export function warnOfLateMessage(logger: Logger, what: string): void {
  const problem = "a message was dropped, since its source yielded it after the stream had ended";
  logger.warn(`${what}: ${problem}: give each stream a source of its own, such as a list`);
}
