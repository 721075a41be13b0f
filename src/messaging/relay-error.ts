import type { HedgerowError } from "../errors.ts";

/**
 * Thrown by a handler of Hedgerow's own, such as the one that relays messages to another process. The sender gets
 * `error` itself, and may try again. All other errors of a handler become `handler_failed`.
 */
export class RelayError extends Error {
  constructor(readonly error: HedgerowError) {
    super(error.message);
  }
}
