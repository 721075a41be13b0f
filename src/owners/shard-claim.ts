import { HedgerowError } from "../errors.ts";
import { checkOnRead } from "../runtime/abort.ts";
import type { ShardToken } from "../store/shard-ports.ts";

/** Milliseconds that work may continue after its claim has ended. */
export const WORK_GRACE_MS = 1_000;

/** `handed-over`: in a planned move or a stop. `lost`: in any other way. */
export type ClaimEnd = "handed-over" | "lost";

/** This node's claim to a shard, from the take to the loss, with the work for the shard's keys. */
export class ShardClaim implements ShardToken {
  readonly #end = new AbortController();
  readonly #idle: (() => void)[] = [];
  #running = 0;
  #drains = 0;
  #granted: Promise<void> | null = null;
  #endedAt = Number.POSITIVE_INFINITY;
  #endedBy: ClaimEnd | null = null;

  /** `expire` ends the claim if its lease is over. Each read of the signal calls it. */
  constructor(
    readonly shard: number,
    readonly token: number,
    expire: () => void = () => {},
  ) {
    checkOnRead(this.#end.signal, () => this.#endedAt < Infinity || expire());
  }

  /** Aborts when the claim is lost or released. */
  get signal(): AbortSignal {
    return this.#end.signal;
  }

  /** null while the claim lasts. */
  get endedBy(): ClaimEnd | null {
    return this.#endedBy;
  }

  /** Resolves when no attached process counts on this claim any more; null if none does. */
  get granted(): Promise<void> | null {
    return this.#granted;
  }

  /** Whether messages must wait for the shard's next owner. */
  get isDraining(): boolean {
    return this.#drains > 0;
  }

  /** Whether work runs for one of the shard's keys. */
  get isBusy(): boolean {
    return this.#running > 0;
  }

  /** Whether the next claim may begin: no grant is open, and all work has ended or its grace period is over. */
  isOver(now: number): boolean {
    if (this.#granted !== null) return false;
    return this.#running === 0 || now - this.#endedAt >= WORK_GRACE_MS;
  }

  /** Records the claim's one grant to an attached process. No grace period ends it: the caller disposes the result. */
  grant(): Disposable {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#granted = promise;
    return {
      [Symbol.dispose]: () => {
        this.#granted = null;
        resolve();
      },
    };
  }

  /** Begins work for one of the shard's keys. Dispose the result when the work has ended. */
  begin(): Disposable {
    this.#running++;
    return {
      [Symbol.dispose]: () => {
        this.#running--;
        if (this.#running === 0) for (const resolve of this.#idle.splice(0)) resolve();
      },
    };
  }

  /** Resolves when the grant and all work have ended. */
  idle(): Promise<void> {
    if (this.#granted !== null) return this.#granted.then(() => this.idle());
    return this.workEnded();
  }

  /** Keeps further messages from the handler until the result is disposed. */
  drain(): Disposable {
    this.#drains++;
    return { [Symbol.dispose]: () => void this.#drains-- };
  }

  workEnded(): Promise<void> {
    if (this.#running === 0) return Promise.resolve();
    return new Promise((resolve) => void this.#idle.push(resolve));
  }

  /** Ends the claim. Its work should end soon. */
  end(now: number, by: ClaimEnd = "lost"): void {
    if (this.#endedAt < Infinity) return;
    this.#endedAt = now;
    this.#endedBy = by;
    this.#end.abort(new HedgerowError("moved", "this node no longer owns the key"));
  }
}
