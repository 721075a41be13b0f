import type { AcquireOutcome, Permit, PermitChange, SemaphoreRows } from "../../../store/ports.ts";
import { isGoPermit } from "../go-permits.ts";
import { type PermitWaiter, type PermitRef, PermitQueue } from "./permit-queue.ts";

/**
 * `held`: the owner has a permit, or waits for one, with another grant. `later`: the owner's revoked permit still
 * counts, so the waiter cannot queue yet.
 */
export type RequestOutcome = "acquired" | "waiting" | "full" | "held" | "later";

/** `due`: the next change grants the permit. */
export type RequestStatus = RequestOutcome | "due";

export interface FoundGrant {
  readonly grant: string;
  /** Whether the owner still waits for the permit. */
  readonly waiting: boolean;
}

/** A held permit, as operators see it. */
export interface PermitHolder {
  readonly permit: Permit;
  /** Time of the grant; null if an earlier leader granted the permit. */
  readonly since: number | null;
  readonly expiresAt: number | null;
  /** Whether an operator has revoked the permit. Neither a renewal nor a release changes its expiry then. */
  readonly isRevoked: boolean;
}

/** A permit that has a row in the table, and was not released. */
interface Held extends PermitHolder {
  isRevoked: boolean;
  /** Node that requested the permit last. A client may repeat a call with the same grant at another node. */
  node: string;
  /** See `PermitWaiter.isShared`. */
  isShared: boolean;
  /** When the permit is revoked unless its holder renews it; null: the leader of another cluster revokes it. */
  expiresAt: number | null;
  /** Whether the grant may have been reported to the holder. */
  isReported: boolean;
  /** Whether the holder may have renewed the permit, perhaps under an earlier leader. */
  mayBeRenewed: boolean;
  /** The request that has got the permit; null if an earlier leader granted it. */
  readonly waiter: PermitWaiter | null;
}

/** Maximum permits that one transaction releases, and maximum permits that it grants or marks. */
const MAX_CHANGES = 500;

type Change = Omit<PermitChange, "semaphore">;

/**
 * The leader's state of one semaphore: the permits in the table, and the waiters. Pure. All times are by the leader's
 * clock, in milliseconds. The cost per permit does not depend on the number of permits.
 */
export class SemaphoreState {
  readonly #queue = new PermitQueue();
  /** By owner, like the fields below, since an owner has at most one permit in the table. */
  #held = new Map<string, Held>();
  /** Permits in the table that the next changes delete. */
  #leaving = new Map<string, Permit>();
  /** Revoked permits whose rows the next changes mark. */
  readonly #unmarked = new Set<PermitRef>();
  #limit: number | null = null;
  #events: Permit[] = [];
  #nextExpiry = Number.POSITIVE_INFINITY;
  /** Number of permits that other clusters hold. */
  #foreignCount = 0;
  /** Whether the last read found a permit of Go's hedge. */
  #hasGoPermit = false;

  constructor(private readonly revokeAfterMs: number) {}

  /** Limit of the latest permit; null without permits. */
  get limit(): number | null {
    return this.#limit;
  }

  get waiting(): number {
    return this.#queue.length;
  }

  /** Number of held permits, without released ones whose rows still exist. */
  get taken(): number {
    return this.#held.size;
  }

  /** The first `count` held permits. */
  holders(count: number): PermitHolder[] {
    return this.#held.values().take(count).toArray();
  }

  holderOf(owner: string): PermitHolder | null {
    return this.#held.get(owner) ?? null;
  }

  /**
   * Ends the renewals of a permit. The permit counts against the limit until it expires, since its holder may still be
   * working.
   */
  markRevoked(ref: PermitRef): void {
    const held = this.#heldBy(ref);
    if (held === null || held.isRevoked) return;
    held.isRevoked = true;
    this.#unmarked.add(held.permit);
  }

  /** Whether the permit is revoked, but its row is not marked yet. The next leader would not know of the revocation. */
  isUnmarked(ref: PermitRef): boolean {
    const held = this.#heldBy(ref);
    return held !== null && this.#unmarked.has(held.permit);
  }

  isRevoked(ref: PermitRef): boolean {
    return this.#heldBy(ref)?.isRevoked === true;
  }

  /** The first `count` waiters. A reservation appears as the request that has made it. */
  waiters(count: number): PermitWaiter[] {
    return this.#queue.first(count).map((entry) => entry.reservedBy ?? entry);
  }

  /** Whether this leader has no state to keep. */
  get idle(): boolean {
    return this.#held.size + this.#leaving.size + this.#queue.length === this.#foreignCount;
  }

  /** Whether other clusters or Go's hedge hold permits. Their leaders then also change the table. */
  get shared(): boolean {
    return this.#foreignCount > 0 || this.#hasGoPermit;
  }

  /** Earliest expiry of a permit; Infinity without permits. */
  get nextExpiry(): number {
    return this.#nextExpiry;
  }

  /** Removes and returns the waiters that got their permits or were rejected since the last call. */
  takeEvents(): Permit[] {
    return this.#events.splice(0);
  }

  /**
   * Replaces the state by the rows of the table. `expiryOf` returns when an unknown permit expires. Returns the permits
   * of this cluster whose rows another program has deleted.
   */
  learn(rows: SemaphoreRows, expiryOf: (permit: Permit) => number | null, now: number): Permit[] {
    const [held, leaving] = [this.#held, this.#leaving];
    this.#held = new Map();
    this.#leaving = new Map();
    this.#limit = rows.limit;
    for (const permit of rows.permits) {
      const { owner, grant, holder } = permit;
      const before = held.get(owner);
      if (before?.permit.grant === grant && !isForeign(before)) this.#held.set(owner, before);
      else if (leaving.get(owner)?.grant === grant) this.#leaving.set(owner, permit);
      else if (!this.#grant(permit, now)) {
        const times = { since: null, expiresAt: expiryOf(permit) };
        const isRevoked = permit.revoked === true;
        this.#held.set(owner, {
          permit,
          node: holder,
          isShared: false,
          ...times,
          isReported: true,
          mayBeRenewed: true,
          waiter: null,
          isRevoked,
        });
      }
    }
    this.#foreignCount = this.#held.values().filter(isForeign).toArray().length;
    this.#hasGoPermit = rows.permits.some(isGoPermit);
    this.#findNextExpiry();
    this.#reject(({ permit }) => this.#held.has(permit.owner));
    const own = held.values().filter((each) => !isForeign(each) && !isGoPermit(each.permit));
    const deleted = own.filter(({ permit }) => this.#heldBy(permit) === null);
    return deleted.map(({ permit }) => permit).toArray();
  }

  /** Handles a request for a permit, or a repeated one. */
  apply(waiter: PermitWaiter): RequestStatus {
    const { owner, grant } = waiter.permit;
    const held = this.#held.get(owner);
    if (held !== undefined) {
      const superseded = !isForeign(held) && isSuperseded(held.permit, waiter.permit);
      if (superseded) this.#freePermit(held.permit);
      else if (held.isRevoked) return waiter.waits ? "later" : "full";
      else if (held.permit.grant !== grant) return "held";
      else {
        held.isShared ||= held.node !== waiter.permit.holder;
        held.node = waiter.permit.holder;
        return "acquired";
      }
    }
    const queued = this.#queue.ofOwner(owner);
    const same = queued?.permit.grant === grant;
    if (queued !== null) {
      if (!same && !isSuperseded(queued.permit, waiter.permit)) return "held";
      this.#queue.leave(queued.permit);
    }
    const isShared = same && (queued.isShared || queued.permit.holder !== waiter.permit.holder);
    const since = this.#takeReservation(waiter)?.since ?? waiter.since;
    this.#queue.enter(same ? { ...waiter, since: queued.since, isShared } : { ...waiter, since });
    const status = this.find(waiter.permit) as RequestStatus;
    if (status === "full") this.#queue.leave(waiter.permit);
    return status;
  }

  /**
   * Keeps the position of a request for the call with `waitId`, also if the request has just got its permit. Returns the
   * reservation, or null if the request is unknown.
   */
  reserve(ref: PermitRef, waitId: string): PermitRef | null {
    const waiter = this.#queue.find(ref) ?? this.#heldBy(ref)?.waiter ?? null;
    const reservation = reservedPositionOf(waitId);
    if (waiter === null || this.#queue.ofOwner(reservation.owner) !== null) return null;
    const permit = { ...waiter.permit, ...reservation };
    this.#queue.enter({ ...waiter, permit, waits: true, reservedBy: waiter });
    return reservation;
  }

  hasReservation({ waitId }: PermitWaiter): boolean {
    return waitId !== undefined && this.#queue.find(reservedPositionOf(waitId)) !== null;
  }

  /** State of a request; null if it is not known any more. */
  find(ref: PermitRef): RequestStatus | null {
    if (this.#heldBy(ref) !== null) return "acquired";
    const queued = this.#queue.find(ref);
    if (queued === null) return null;
    if (this.#queue.ahead(queued) < this.#due) return "due";
    return queued.waits ? "waiting" : "full";
  }

  /** The grant with which the owner holds a permit or waits for one; null if neither. */
  grantOf(owner: string): FoundGrant | null {
    const held = this.#held.get(owner);
    if (held !== undefined) return { grant: held.permit.grant, waiting: false };
    const waiter = this.#queue.ofOwner(owner);
    return waiter === null ? null : { grant: waiter.permit.grant, waiting: true };
  }

  /** Whether the permit has a row in the table, even if it was released. */
  isStored(ref: PermitRef): boolean {
    return this.#heldBy(ref) !== null || this.#leaving.get(ref.owner)?.grant === ref.grant;
  }

  /** Whether a client's retry may have the grant of `node`'s request: it has renewed it, or requested it at another node. */
  mayServeRetry(ref: PermitRef, node: string): boolean {
    const held = this.#heldBy(ref);
    if (held?.permit.detached === true && held.mayBeRenewed) return true;
    // The last request may be that of the broken call, whose node has paused.
    if (held?.isShared === true && held.isReported) return true;
    return (held?.node ?? this.#queue.find(ref)?.permit.holder ?? node) !== node;
  }

  /** Like `confirm`, for a renewal by the holder. */
  renew(ref: PermitRef, now: number): boolean {
    const held = this.#heldBy(ref);
    if (held !== null) held.mayBeRenewed = true;
    return this.confirm(ref, now);
  }

  /** Renews a permit, and marks it as reported to its holder. Returns false if the permit is not held. */
  confirm(ref: PermitRef, now: number): boolean {
    const held = this.#heldBy(ref);
    if (held === null || isForeign(held) || held.isRevoked) return false;
    held.isReported = true;
    held.expiresAt = now + this.revokeAfterMs;
    return true;
  }

  /** Releases a permit unless it is revoked, or removes its waiter from the queue. */
  leave(ref: PermitRef): void {
    const held = this.#heldBy(ref);
    if (held !== null && !held.isRevoked) this.#freePermit(held.permit);
    this.#queue.leave(ref);
  }

  /** Like `leave`, unless the grant may have been reported to the holder. */
  abandon(ref: PermitRef): void {
    if (this.#heldBy(ref)?.isReported !== true) this.leave(ref);
  }

  /** Rejects requests that do not want to queue. */
  rejectNonBlocking(): void {
    this.#reject(({ waits }) => !waits);
  }

  /** Revokes matching permits, and returns them. */
  revoke(isOver: (permit: Permit, expiresAt: number | null) => boolean): Permit[] {
    const over = this.#held.values().filter((held) => isOver(held.permit, held.expiresAt));
    const revoked = over.map(({ permit }) => permit).toArray();
    for (const permit of revoked) this.#freePermit(permit);
    return revoked;
  }

  /** Revokes permits that were not renewed in time, and returns them. */
  expire(now: number): Permit[] {
    if (now < this.#nextExpiry) return [];
    const expired = this.revoke((_, expiresAt) => expiresAt !== null && now >= expiresAt);
    this.#findNextExpiry();
    return expired;
  }

  /** The next change to write; null if there is none. */
  plan(): Change | null {
    const leaving = this.#leaving.size;
    // Released permits already count as free. So none is granted while more of them remain than this change can
    // delete.
    const count = leaving > MAX_CHANGES ? 0 : Math.min(MAX_CHANGES, this.#due);
    const due = this.#queue.first(count).filter(({ reservedBy }) => reservedBy === undefined);
    if (leaving + due.length + this.#unmarked.size === 0) return null;
    const limit = due[0]?.limit ?? 1; // only checked when permits are granted
    const others = due.findIndex((waiter) => waiter.limit !== limit); // other limits need a change of their own
    return {
      limit,
      release: this.#leaving.values().take(MAX_CHANGES).toArray(),
      acquire: due.slice(0, others === -1 ? due.length : others).map(({ permit }) => permit),
      ...(this.#unmarked.size > 0 && {
        revoke: this.#unmarked.values().take(MAX_CHANGES).toArray(),
      }),
    };
  }

  /** Applies a committed change. Returns false if the table differs from the expected state. */
  settle(change: Change, outcomes: readonly AcquireOutcome[], now: number): boolean {
    for (const { owner, grant } of change.release) {
      if (this.#leaving.get(owner)?.grant === grant) this.#leaving.delete(owner);
    }
    for (const permit of change.revoke ?? []) this.#unmarked.delete(permit);
    if (this.#held.size + this.#leaving.size === 0) this.#limit = null;
    for (const [i, permit] of change.acquire.entries()) {
      if (outcomes[i] !== "acquired") continue;
      if (!this.#grant(permit, now)) this.#leaving.set(permit.owner, permit);
      this.#limit = change.limit;
    }
    return change.acquire.every((_, i) => outcomes[i] === "acquired");
  }

  /** Gives a permit in the table to its waiter. Returns false if the waiter has left the queue. */
  #grant(permit: Permit, now: number): boolean {
    const waiter = this.#queue.leave(permit);
    if (waiter === null) return false;
    const expiresAt = now + this.revokeAfterMs;
    const { holder: node } = waiter.permit;
    this.#held.set(permit.owner, {
      permit,
      node,
      isShared: waiter.isShared === true,
      since: now,
      expiresAt,
      isReported: false,
      mayBeRenewed: false,
      waiter,
      isRevoked: false,
    });
    this.#nextExpiry = Math.min(this.#nextExpiry, expiresAt);
    this.#events.push(permit);
    return true;
  }

  /** Removes the request's reservation. A client's first attempt does not wait, and so takes only one that is due. */
  #takeReservation({ waitId, waits }: PermitWaiter): PermitWaiter | null {
    if (waitId === undefined) return null;
    const reservation = reservedPositionOf(waitId);
    return waits || this.find(reservation) === "due" ? this.#queue.leave(reservation) : null;
  }

  #freePermit(permit: Permit): void {
    const held = this.#held.get(permit.owner);
    if (held !== undefined && isForeign(held)) this.#foreignCount--;
    this.#held.delete(permit.owner);
    this.#leaving.set(permit.owner, permit);
  }

  #reject(matches: (waiter: PermitWaiter) => boolean): void {
    for (const { permit } of this.#queue.removeWhere(matches)) this.#events.push(permit);
  }

  /** Number of waiters that can get a permit now. */
  get #due(): number {
    return this.#queue.due(this.#held.size);
  }

  #findNextExpiry(): void {
    this.#nextExpiry = Number.POSITIVE_INFINITY;
    for (const { expiresAt } of this.#held.values()) {
      this.#nextExpiry = Math.min(this.#nextExpiry, expiresAt ?? Number.POSITIVE_INFINITY);
    }
  }

  /** The held permit with this grant; null if there is none. */
  #heldBy({ owner, grant }: PermitRef): Held | null {
    const held = this.#held.get(owner);
    return held?.permit.grant === grant ? held : null;
  }
}

/** No caller can have this owner, since a name with a lone surrogate is refused. */
function reservedPositionOf(waitId: string): PermitRef {
  return { owner: `\ud800${waitId}`, grant: waitId };
}

function isForeign({ expiresAt }: Held): boolean {
  return expiresAt === null;
}

/** Whether a newer process at the same address has replaced the holder of the earlier permit. */
export function isSuperseded(earlier: Permit, later: Permit): boolean {
  const isSameAddress = earlier.holder === later.holder;
  return isSameAddress && earlier.incarnation < later.incarnation && !earlier.detached;
}
