import { MIN_CLOCK_RATE } from "../../attach/grant-ledger.ts";
import type { RenewAttachmentRequest } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { Clock } from "../../runtime/runtime.ts";

/**
 * A worker's lease. It has the form of a grant for a shard that no key has, so a client aborts its handlers when the
 * time is over, and refuses late deliveries. The token only tells one grant from the next, and fences no write.
 */
export class WorkerGrant {
  #token = 1;
  /** `sequence` of the first response that listed the token; 0 before it. */
  #listedSince = 0n;
  #isInUse = false;
  /** Whether a response has omitted the listed token. It is never listed again. */
  #isWithdrawn = false;
  #heldUntil = -Infinity;
  /** The end of the granted time, for a worker whose clock is slow. */
  #endsAt = -Infinity;

  constructor(
    private readonly clock: Clock,
    readonly shard: number,
  ) {}

  /** The token under which steps are delivered; null if the worker uses none now. */
  get token(): string | null {
    const holds = this.#isInUse && !this.#isWithdrawn && this.clock.now() < this.#heldUntil;
    return holds ? String(this.#token) : null;
  }

  /** Milliseconds for which the worker may still count on the grant. */
  get openForMs(): number {
    return Math.max(0, this.#endsAt - this.clock.now());
  }

  /** Applies a renewal's report of the grant. If the worker has lost it, the next grant has a new token. */
  confirm({ applied, inUse }: RenewAttachmentRequest): void {
    // A request that has crossed the first response with a token says nothing about that token.
    if (this.#listedSince > 0n && applied >= this.#listedSince) {
      this.#isInUse = inUse?.shardTokens[this.shard] === String(this.#token);
      if (!this.#isInUse) this.#replaceToken();
    }
  }

  /** Grants `forMs` milliseconds in the response to a renewal. Returns the tokens of that response, by shard. */
  extend(sequence: bigint, forMs: number): Readonly<Record<number, string>> {
    if (forMs <= 0 && this.#listedSince > 0n) this.#isWithdrawn = true;
    if (forMs <= 0 || this.#isWithdrawn) return {};
    const now = this.clock.now();
    this.#listedSince ||= sequence;
    this.#heldUntil = now + forMs;
    this.#endsAt = Math.max(this.#endsAt, now + forMs / MIN_CLOCK_RATE);
    return { [this.shard]: String(this.#token) };
  }

  #replaceToken(): void {
    this.#token++;
    this.#listedSince = 0n;
    this.#isWithdrawn = false;
    this.#endsAt = -Infinity;
  }
}
