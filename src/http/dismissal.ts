import type { HedgerowError } from "../errors.ts";
import { refusedAtStopError } from "../rpc/server.ts";
import { isOpen } from "./access/access.ts";

/** The header in which an attached process sends the id of its attachment. */
export const ATTACHMENT_HEADER = "hedgerow-attachment";

/**
 * The phase of a stop in which a node serves only its attached processes, which have no other node. The listeners stay
 * open for them, and send other clients away.
 */
export class Dismissal {
  readonly #begun = new AbortController();

  /** `isAttached`: whether an attachment with this id is live. */
  constructor(private readonly isAttached: (id: string) => boolean) {}

  /** Aborts when the phase begins. */
  get signal(): AbortSignal {
    return this.#begun.signal;
  }

  begin(): void {
    this.#begun.abort();
  }

  /** Whether a call with this value of ATTACHMENT_HEADER is served during the phase. */
  spares(attachment: string | null | undefined): boolean {
    return typeof attachment === "string" && this.isAttached(attachment);
  }

  /** The error that sends a caller to another node; null if the call is served. */
  refusal(path: string, attachment: string | null | undefined): HedgerowError | null {
    if (!this.signal.aborted || isOpen(path) || this.spares(attachment)) return null;
    return refusedAtStopError();
  }
}
