import type { OwnedKey } from "../../api/owners.ts";
import { CallGate } from "../../concurrency/call-gate.ts";
import { HedgerowError } from "../../errors.ts";
import { checkOnRead } from "../../runtime/abort.ts";

/** The number that stands for the leadership among the numbers of shards. */
export const LEADERSHIP = -1;

/** The leadership or a shard under one fencing token. A lost grant is never held again. */
export class ClientGrant {
  /** The handlers and tasks that run under this grant. */
  readonly work = new CallGate();
  /** Added to the signal's reason, if the loss has an unusual cause. */
  lossCause: string | undefined;
  readonly #end = new AbortController();
  #isAborted = false;

  constructor(
    /** Number of the shard, or LEADERSHIP. */
    readonly shard: number,
    /** Name of the lock, for a fence. */
    readonly name: string,
    readonly token: string,
    /** Compares the clock. Returns 0 for a lost grant. */
    private readonly remainingMs: (grant: ClientGrant) => number,
  ) {
    checkOnRead(this.#end.signal, () => this.heldForMs > 0 || this.abort());
  }

  /** Milliseconds until the grant ends unless it is renewed; 0 once it is lost. */
  get heldForMs(): number {
    return this.remainingMs(this);
  }

  /** Aborts when the grant is lost. Reading it compares the clock, so it is correct after a pause. */
  get signal(): AbortSignal {
    return this.#end.signal;
  }

  /** The ownership of one of the shard's keys. */
  ownedKey(key: string, signal: () => AbortSignal): OwnedKey {
    const grant = this;
    return {
      key,
      name: grant.name,
      token: grant.token,
      get signal() {
        return signal();
      },
      get heldForMs() {
        return grant.heldForMs;
      },
    };
  }

  abort(): void {
    if (this.#isAborted) return; // Deno's `abort` reads the signal, which calls this method again
    this.#isAborted = true;
    this.#end.abort(grantLostError(this.shard, this.lossCause));
  }
}

export function grantLostError(shard: number, cause?: string): HedgerowError {
  const since = cause === undefined ? "" : `, since ${cause}`;
  return shard === LEADERSHIP
    ? new HedgerowError("not_leader", `this process no longer leads${since}`)
    : new HedgerowError("moved", `this process no longer owns the key${since}`);
}
