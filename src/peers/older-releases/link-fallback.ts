// Needed for the older releases up to 0.1.0, which lack the method Link. Calls to their nodes are unary
// requests, and streams use the method Carry.
import { HedgerowError } from "../../errors.ts";
import type { Clock } from "../../runtime/runtime.ts";
import type { PeerResponse } from "../reply-error.ts";

/** Milliseconds until a link to such a node is tried again, since an upgrade may have replaced the node. */
const FALLBACK_MS = 60_000;

/** Remembers that one peer has no links. */
export class LinkFallback {
  /** End of the fallback; null if it never started. */
  #until: number | null = null;

  constructor(private readonly clock: Clock) {}

  get isActive(): boolean {
    return this.#until !== null && this.clock.now() < this.#until;
  }

  /** Called when the peer has responded that it lacks the method Link. */
  start(): void {
    this.#until = this.clock.now() + FALLBACK_MS;
  }
}

/** Whether a node of this cluster has responded that it does not have the method. `error` is from `replyError`. */
export function isUnknownRoute({ status }: PeerResponse, error: HedgerowError): boolean {
  // Release 0.1.0 (3ca1cb9) responds with `not_found`.
  return status === 404 && HedgerowError.is(error, "not_supported", "not_found");
}
