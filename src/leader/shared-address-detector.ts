import type { LeaseTiming } from "../lease/timing.ts";
import type { Address } from "../rpc/port.ts";
import type { Clock } from "../runtime/runtime.ts";
import type { LockRow } from "../store/ports.ts";

/** Renewals that prove a running process. A single one may be the late renewal of a predecessor at this address. */
const PROVING_RENEWALS = 2;

/** A term that has this node's address, and was not gained by this process. */
interface ForeignTerm {
  readonly token: number;
  readonly heartbeatId: string;
  /** Time of the first read of that heartbeat. */
  readonly readAt: number;
  readonly renewals: number;
}

/**
 * Detects a leader on another machine that has this node's address, as containers of two hosts may have. The lock's row
 * then names this node's address, and is renewed while this node does not lead.
 */
export class SharedAddressDetector {
  #ownToken: number | null = null;
  #term: ForeignTerm | null = null;

  constructor(
    private readonly self: Address,
    private readonly clock: Clock,
    private readonly timing: LeaseTiming,
  ) {}

  /** Whether another running process leads with this node's address. */
  get isShared(): boolean {
    // A contender reads the row once in `takeoverAgeMs`.
    const renewals = this.#renewalsIfReadWithin(2 * this.timing.takeoverAgeMs);
    return renewals !== null && renewals >= PROVING_RENEWALS;
  }

  /** Whether further reads of the row must tell a running process from a dead predecessor. */
  get isUndecided(): boolean {
    const renewals = this.#renewalsIfReadWithin(this.timing.takeoverAgeMs);
    return renewals !== null && renewals < PROVING_RENEWALS;
  }

  /** Called with each row of the lock that was read. */
  onRow({ writer, token, heartbeatId, ageMs }: LockRow): void {
    const known = this.#term?.token === token ? this.#term : null;
    if (writer !== this.self || token === this.#ownToken || ageMs === Infinity) this.#term = null;
    else if (heartbeatId !== known?.heartbeatId) {
      const renewals = known === null ? 0 : known.renewals + 1;
      this.#term = { token, heartbeatId, readAt: this.clock.now(), renewals };
    }
  }

  /** Called when this node has gained the lease. */
  onOwnTerm(token: number): void {
    this.#ownToken = token;
    this.#term = null;
  }

  /** Returns null unless a foreign term had a new heartbeat in the last `ms` milliseconds. */
  #renewalsIfReadWithin(ms: number): number | null {
    const term = this.#term;
    return term !== null && this.clock.now() - term.readAt < ms ? term.renewals : null;
  }
}
