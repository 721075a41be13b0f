import { HedgerowError } from "../../errors.ts";
import type { Logger } from "../../observe/logger.ts";
import type { Clock } from "../../runtime/runtime.ts";
import type { Catalog, Loss } from "../catalog.ts";
import type { CompleteLimits } from "../limits.ts";

export interface SegmentHostsOptions {
  readonly name: string;
  readonly catalog: Catalog;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly limits: CompleteLimits;
  /** Called when the first segment is stored on another node. */
  readonly onFirst: () => void;
}

/** A store's segments on one node. */
interface Placed {
  /** Incarnation of the process that stores them; null if unknown. */
  incarnation: bigint | null;
  /** Send time of the last renewal that was answered. */
  renewedAt: number;
}

/**
 * Maximum milliseconds that readers wait for a host. Less if its lease is shorter, since the host has then freed the
 * segments.
 */
const MAX_OUTAGE_MS = 10_000;
const RETRY_MS = 200;
const MAX_RETRY_MS = 1_000;
/** Milliseconds between attempts after `MAX_OUTAGE_MS`. */
const TRY_EVERY_MS = 5_000;
/** Minimum timeout of an attempt, even after `MAX_OUTAGE_MS`. */
const TRY_FOR_MS = 1_000;
/** Milliseconds without an attempt after which an outage is forgotten. */
const STALE_MS = 60_000;

/** A period in which a host does not respond to readers. */
interface Outage {
  /** Start of the outage, by the clock's `now`. */
  readonly since: number;
  triedAt: number;
  tries: number;
  why: string;
}

/**
 * The hosts of one store's segments, with incarnation, last renewal and outage of each. An outage counts for all
 * segments of a host. So a reader that continues after one segment does not wait again for the next.
 */
export class SegmentHosts {
  readonly #placed = new Map<string, Placed>();
  readonly #outages = new Map<string, Outage>();
  readonly #maxOutageMs: number;

  constructor(private readonly options: SegmentHostsOptions) {
    this.#maxOutageMs = Math.min(MAX_OUTAGE_MS, options.limits.expiryMs);
  }

  addresses(): IterableIterator<string> {
    return this.#placed.keys();
  }

  has(host: string): boolean {
    return this.#placed.has(host);
  }

  /** Called when the host has stored a segment. `incarnation`: the incarnation that the host itself reported. */
  add(host: string, sentAt: number, incarnation: bigint | null): void {
    if (incarnation !== null) this.noteIncarnation(host, incarnation);
    const placed = this.#placed.get(host);
    if (placed === undefined) {
      this.#placed.set(host, { incarnation, renewedAt: sentAt });
      if (this.#placed.size === 1) this.options.onFirst();
    } else placed.renewedAt = Math.max(placed.renewedAt, sentAt);
  }

  /** Called when all segments have moved away from the host. Its end is then no loss. */
  remove(host: string): void {
    this.#placed.delete(host);
    this.endOutage(host);
  }

  /** Records the incarnation of the process at the address. */
  noteIncarnation(host: string, incarnation: bigint): void {
    const placed = this.#placed.get(host);
    if (placed === undefined) return;
    placed.incarnation ??= incarnation; // if this is another process, its next renewal shows it
    if (placed.incarnation !== incarnation) this.lost(host, "its node was restarted");
  }

  /**
   * Called when the host does not respond, or no process listens there. Its segments count as out of reach or lost,
   * unless the lease was renewed meanwhile.
   */
  silent(host: string, askedAt: number, hasNoProcess: boolean): void {
    const placed = this.#placed.get(host);
    if (placed === undefined || placed.renewedAt > askedAt) return;
    if (hasNoProcess) this.options.catalog.regain(host); // marked again below with the new reason
    const loss = hasNoProcess
      ? goneFrom(host, "no process listens there")
      : ({ code: "out_of_reach", why: noResponseFrom(host) } as const);
    this.#markLost(host, { ...loss, mayReturn: true });
  }

  renewed(host: string, sentAt: number): void {
    const placed = this.#placed.get(host);
    if (placed === undefined) return;
    placed.renewedAt = Math.max(placed.renewedAt, sentAt);
    this.endOutage(host);
    this.options.catalog.regain(host);
  }

  /** Called after a failed renewal. When the last confirmed lease is over, the host has freed the segments. */
  notRenewed(host: string): void {
    const placed = this.#placed.get(host);
    if (placed === undefined) return;
    const { clock, limits } = this.options;
    const ageMs = clock.now() - placed.renewedAt;
    if (ageMs > limits.expiryMs) this.lost(host, `not reached for ${Math.round(ageMs)} ms`);
  }

  /** Marks the segments that were stored before `until` as lost. The next append reports it. */
  lost(host: string, why: string, until = Number.POSITIVE_INFINITY): void {
    const placed = this.#placed.get(host);
    if (placed === undefined || placed.renewedAt > until) return;
    this.#placed.delete(host);
    this.options.catalog.regain(host); // marked again below with the new reason
    this.#markLost(host, goneFrom(host, why));
  }

  /**
   * Checks a host before a series of attempts. Throws `out_of_reach` if the waiting time is over and a recent attempt
   * failed.
   */
  checkOutage(host: string): void {
    const now = this.options.clock.now();
    const outage = this.#outageOf(host, now);
    const everyMs = Math.min(TRY_EVERY_MS, this.#maxOutageMs); // shorter than the waiting time, so a single failure never blocks the next attempt
    if (outage === undefined || now >= outage.triedAt + everyMs) return;
    if (now >= outage.since + this.#maxOutageMs) throw outOfReachError(host, outage);
  }

  /** Timeout of one attempt. */
  tryForMs(host: string): number {
    const now = this.options.clock.now();
    const outage = this.#outageOf(host, now);
    if (outage === undefined) return Infinity;
    return Math.max(outage.since + this.#maxOutageMs - now, TRY_FOR_MS);
  }

  /**
   * Records a failed attempt. Returns the pause before the next one. Throws `out_of_reach` when the waiting time is
   * over.
   */
  pauseMs(host: string, why: string): number {
    const now = this.options.clock.now();
    const outage = this.#outageOf(host, now) ?? { since: now, triedAt: now, tries: 0, why };
    outage.triedAt = now;
    outage.tries++;
    outage.why = why;
    this.#outages.set(host, outage);
    if (now >= outage.since + this.#maxOutageMs) throw outOfReachError(host, outage);
    return Math.min(RETRY_MS * outage.tries, MAX_RETRY_MS);
  }

  /** Ends the outage: the host has responded, or is known to be gone. */
  endOutage(host: string): void {
    this.#outages.delete(host);
  }

  #outageOf(host: string, now: number): Outage | undefined {
    const outage = this.#outages.get(host);
    return outage !== undefined && now < outage.triedAt + STALE_MS ? outage : undefined;
  }

  #markLost(host: string, loss: Loss): void {
    const { catalog, logger, name } = this.options;
    const segments = catalog.lose(host, loss);
    const { code, why } = loss;
    const what = code === "data_lost" ? "spilled records lost" : "spilled records out of reach";
    logger.warn(what, { store: name, holder: host, segments, why });
  }
}

function outOfReachError(host: string, { why }: Outage): HedgerowError {
  return new HedgerowError("out_of_reach", `${noResponseFrom(host)} (${why})`);
}

/** Describes records on a node that does not respond. */
function noResponseFrom(host: string): string {
  return `they are on ${host}, which does not respond`;
}

/** The loss of segments whose host no longer has them. */
export function goneFrom(host: string, why: string): Loss {
  return { code: "data_lost", why: `they were on ${host}: ${why}` };
}
