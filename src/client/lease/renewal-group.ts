import { HedgerowError } from "../../errors.ts";
import { BlockMeter } from "../../portable/claims/block-meter.ts";
import type { Clock, Random, Timer } from "../../runtime/runtime.ts";
import type { NodeAddresses } from "../transport/node-addresses.ts";
import type { ClaimKind, Duplicate } from "./claim-kind.ts";
import {
  type ClaimLease,
  RENEWAL_SHARE,
  type SharedRenewals,
  shareOfLease,
} from "./claim-lease.ts";

/** Maximum milliseconds between two comparisons of the clock with a deadline. Timers do not count a suspend. */
const CHECK_EVERY_MS = 1_000;
/** Maximum milliseconds between the requests for an unconfirmed claim, since its work waits for them. */
const MAX_UNCONFIRMED_PAUSE_MS = 500;
/** Maximum open requests that name one claim. A silent node would otherwise get hundreds for an unconfirmed claim with a long lease. */
const MAX_OPEN_REQUESTS = 16;
/** Maximum total weight of a client's duplicates. Without it, thousands of claims would make a slow node slower. */
const MAX_DUPLICATE_WEIGHT = 256;
/** A duplicate weighs its number of claims divided by this number, rounded up. */
const CLAIMS_PER_WEIGHT = 64;
/** Milliseconds without shared requests after a node or proxy has refused one. */
const REFUSED_MS = 10_000;

/** The state that all groups of a client share. */
interface GroupOwner {
  readonly clock: Clock;
  readonly random: Random;
  readonly addresses: NodeAddresses;
  /** Total weight of the duplicates of all kinds. */
  duplicateWeight: number;
}

interface RenewalRequest extends Duplicate {
  readonly url: string;
  /** Time of the group's first request since its last success. */
  readonly firstSentAt: number;
  /** Time of the next request if this one fails. */
  readonly retryAt: number;
}

/** The claims that one request renews. This class decides when that request is sent, sent again, and to which node. */
export class RenewalGroup {
  readonly blocks: BlockMeter;
  /** Each member has the function that is called when it leaves. */
  readonly members = new Map<ClaimLease, () => void>();
  /** The requests since the last success that have not ended. */
  readonly #open = new Set<RenewalRequest>();
  /** The latest request since the last success. */
  #latest: RenewalRequest | null = null;
  /** Time of the next request. */
  #sendAt = -Infinity;
  /** Milliseconds that the last successful request has taken. */
  #latencyMs = 0;
  #timer: Timer | null = null;

  /** Without `shared`, the group has one claim, which makes its own calls. */
  constructor(
    private readonly renewer: GroupOwner,
    private readonly kind: ClaimKind,
    private readonly shared?: SharedRenewals,
  ) {
    this.blocks = new BlockMeter(renewer.clock);
  }

  /** Adds a member. Resolves when it has left: its lease has ended, or needs another group. */
  add(lease: ClaimLease): Promise<void> {
    return new Promise((resolve) => {
      lease.group = this;
      if (this.members.set(lease, resolve).size > 1) return;
      this.#sendAt = lease.renewedAt + lease.shareMs(RENEWAL_SHARE);
      this.#tick();
    });
  }

  remove(lease: ClaimLease): void {
    this.members.get(lease)?.();
    this.members.delete(lease);
    if (this.members.size > 0) return;
    this.#timer?.cancel();
    this.#endRetries();
  }

  /** Ends the leases that have expired, sends a request if one is due, and sets the timer for the next call. */
  #tick(): void {
    const { clock } = this.renewer;
    const now = clock.now();
    let checkAt = now + CHECK_EVERY_MS;
    for (const lease of this.members.keys()) {
      if (lease.deadline <= now) lease.onLost();
      else checkAt = Math.min(checkAt, lease.deadline);
    }
    const [first] = this.members.keys();
    if (first === undefined) return;
    if (now >= this.#sendAt) this.#renew(first, now);
    const pauseMs = Math.min(checkAt, this.#sendAt) - now;
    this.blocks.expectTimer(pauseMs);
    this.#timer?.cancel();
    this.#timer = clock.schedule(pauseMs, () => this.#tick());
  }

  /** Sends a request if the limits allow it. The lease of the member `first` sets the pace. */
  #renew(first: ClaimLease, now: number): void {
    const [renewer, latest] = [this.renewer, this.#latest];
    const { addresses } = renewer;
    let pauseMs = Math.min(
      first.shareMs(1 / 32),
      first.isConfirmed ? Infinity : MAX_UNCONFIRMED_PAUSE_MS,
    );
    if (latest && now >= latest.firstSentAt + first.shareMs(1 / 8)) {
      addresses.reconnect(latest.url); // behind a Service only a new connection reaches another node
      pauseMs *= 0.5 + renewer.random.next(); // a round-robin balancer could give each retry to the same node
    }
    const retryAt = now + pauseMs;
    // A node that was slow gets longer before the first duplicate, which would slow it further.
    const slowMs = latest ? 0 : Math.min(2 * this.#latencyMs, first.shareMs(1 / 4));
    this.#sendAt = Math.max(retryAt, now + slowMs);

    const leases = [...this.members.keys()].filter((each) => each.openRequests < MAX_OPEN_REQUESTS);
    if (leases.length === 0) return;
    const isDuplicate = latest && this.#open.size > 0 && now < latest.sentAt + first.shareMs(1 / 4);
    const weight = isDuplicate ? Math.ceil(leases.length / CLAIMS_PER_WEIGHT) : 0;
    if (renewer.duplicateWeight + weight > MAX_DUPLICATE_WEIGHT) return;
    const url = latest ? addresses.after(latest.url) : addresses.current;
    this.#latest = { url, sentAt: now, firstSentAt: latest?.firstSentAt ?? now, retryAt, weight };
    this.#open.add(this.#latest);
    if (isDuplicate) this.kind.duplicates.add(this.#latest);
    renewer.duplicateWeight += weight;
    void this.#send(this.#latest, first, leases);
  }

  /** Sends the request for these members, and applies its response. It succeeds if it renews a claim. */
  async #send(
    request: RenewalRequest,
    first: ClaimLease,
    leases: readonly ClaimLease[],
  ): Promise<void> {
    for (const lease of leases) lease.openRequests++;
    const call = { onlyAt: request.url, timeoutMs: first.shareMs(1 / 2) };
    const sent = this.shared?.send(leases.map(itemOf), call) ?? first.renewAlone(call);
    const result = await sent.catch(HedgerowError.from);
    const now = this.renewer.clock.now();
    if (result === "alone") this.kind.refusedUntil = now + REFUSED_MS;
    const outcomes = Array.isArray(result) ? result : leases.map(() => result);
    const leaseMs = outcomes.find((each): each is number => typeof each === "number" && each > 0);
    if (leaseMs !== undefined) this.#onSuccess(request, leaseMs, now);
    if (request === this.#latest) this.#sendAt = request.retryAt;
    this.#open.delete(request);
    this.#discount(request);
    for (const [position, lease] of leases.entries()) {
      lease.openRequests--;
      if (!this.members.has(lease)) continue;
      lease.apply(outcomes[position] ?? "alone", request.sentAt, now);
      const needsOtherGroup = this.kind.shares(lease, now) !== (this.shared !== undefined);
      if (needsOtherGroup && lease.failure === null) this.remove(lease);
    }
    this.#tick();
  }

  #onSuccess(request: RenewalRequest, leaseMs: number, now: number): void {
    const { url, sentAt, firstSentAt } = request;
    // A duplicate that this request has overtaken shows no overload: it waits at a node that may be frozen.
    for (const duplicate of this.kind.duplicates) {
      if (duplicate.sentAt > sentAt) break;
      this.#discount(duplicate);
    }
    if (!this.#open.has(request)) return;
    // Only a success moves the client's other calls. A healthy node is silent too while it waits for a new leader.
    if (sentAt > firstSentAt) this.renewer.addresses.prefer(url);
    this.#sendAt = sentAt + shareOfLease(leaseMs, RENEWAL_SHARE);
    this.#latencyMs = now - sentAt;
    this.#endRetries();
  }

  /** Stops counting the open requests. Their responses may still extend leases. */
  #endRetries(): void {
    for (const request of this.#open) this.#discount(request);
    this.#open.clear();
    this.#latest = null;
  }

  #discount(request: Duplicate): void {
    if (this.kind.duplicates.delete(request)) this.renewer.duplicateWeight -= request.weight;
  }
}

function itemOf({ grant }: ClaimLease): unknown {
  return grant.shared?.item;
}
