import type { RateLimitedWarner } from "../../observe/rate-limited-warner.ts";

/** Reports a message that a stream had asked its source for before it ended. No iterator can take that request back. */
export function warnOfLateMessage(warner: RateLimitedWarner, what: string): void {
  const problem = "a message was dropped, since its source yielded it after the stream had ended";
  const fix = "if streams share a source, such as a queue, give each a list of its own";
  warner.warn(`late message of ${what}`, `${what}: ${problem}: ${fix}`, {});
}
