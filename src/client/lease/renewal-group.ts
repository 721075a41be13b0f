import { HedgerowError } from "../../errors.ts";
import { BlockMeter } from "../../portable/block-meter.ts";
import type { Clock, Timer } from "../../runtime/runtime.ts";
import type { NodeAddresses } from "../transport/node-addresses.ts";
import type { ClaimKind } from "./claim-kind.ts";
import type { ClaimLease, SharedRenewals } from "./claim-lease.ts";

/** Maximum milliseconds between two comparisons of the clock with a deadline. Timers do not count a suspend. */
const CHECK_EVERY_MS = 1_000;
/** Maximum milliseconds between the requests for an unconfirmed claim, since its work waits for them. */
const MAX_UNCONFIRMED_PAUSE_MS = 500;
/** Maximum open requests of one group. A silent node would otherwise get hundreds for an unconfirmed claim with a long lease. */
const MAX_OPEN_REQUESTS = 16;
/** Maximum total weight of a client's duplicates. Without it, thousands of claims would make a slow node slower. */
const MAX_DUPLICATE_WEIGHT = 256;
/** A duplicate weighs its number of claims divided by this number, rounded up. */
const CLAIMS_PER_WEIGHT = 64;
/** Milliseconds without shared requests after a node or proxy has refused one. In a rollout a newer node follows soon. */
const REFUSED_MS = 10_000;

/** The state that all groups of a client share. */
interface GroupOwner {
  readonly clock: Clock;
  readonly addresses: NodeAddresses;
  /** Total weight of the open duplicates. */
  duplicateWeight: number;
  /** The time at which a group has last replaced the connections of each address. */
  readonly reconnectedAt: Map<string, number>;
}

interface RenewalRequest {
  readonly url: string;
  readonly sentAt: number;
  /** Time of the next request if this one fails. */
  readonly retryAt: number;
  /** Whether an earlier request has failed, or is still open. */
  readonly isRetry: boolean;
  /** 0 unless the request is a duplicate: one that was sent beside an open request of its group. */
  readonly weight: number;
}

/** The claims that one request renews. This class decides when that request is sent, sent again, and to which node. */
export class RenewalGroup {
  readonly blocks: BlockMeter;
  /** Each member has the function that ends its `keep`. */
  readonly members = new Map<ClaimLease, () => void>();
  /** The requests since the last success that have not ended. */
  readonly #open = new Set<RenewalRequest>();
  /** The time of the first request since the last success, and the latest request. null if there is none. */
  #tries: { readonly since: number; readonly latest: RenewalRequest } | null = null;
  /** No request leaves before this time. */
  #retryAt = -Infinity;
  /** Milliseconds that the last successful request has taken. */
  #latencyMs = 0;
  #timer: Timer | null = null;
  #wakeAt = Infinity;

  /** Without `shared`, the group has one claim, which makes its own calls. */
  constructor(
    private readonly renewer: GroupOwner,
    private readonly kind: ClaimKind,
    private readonly shared?: SharedRenewals,
  ) {
    this.blocks = new BlockMeter(renewer.clock);
  }

  /** Renews the lease. Resolves when it has ended, or needs another group. */
  keep(lease: ClaimLease): Promise<void> {
    return new Promise((resolve) => {
      lease.group = this;
      this.members.set(lease, resolve);
      if (lease.renewAt < this.#wakeAt) this.#tick();
    });
  }

  remove(lease: ClaimLease): void {
    this.members.get(lease)?.();
    this.members.delete(lease);
    if (this.members.size > 0) return;
    this.#timer?.cancel();
    this.#wakeAt = Infinity;
    this.#close(this.#open);
  }

  /** Ends the leases that have expired, sends a request if one is due, and sets the timer for the next call. */
  #tick(): void {
    const { clock } = this.renewer;
    const now = clock.now();
    let first: ClaimLease | null = null;
    let checkAt = now + CHECK_EVERY_MS;
    for (const lease of this.members.keys()) {
      if (lease.deadline <= now) lease.onLost();
      else if (first === null || lease.renewAt < first.renewAt) first = lease;
      if (lease.deadline > now) checkAt = Math.min(checkAt, lease.deadline);
    }
    if (first === null || this.members.size === 0) return; // a lost claim's work may release the others
    if (now >= Math.max(first.renewAt, this.#retryAt)) this.#renew(first, now);
    this.#wakeAt = Math.min(checkAt, Math.max(first.renewAt, this.#retryAt));
    this.blocks.expectTimer(this.#wakeAt - now);
    this.#timer?.cancel();
    this.#timer = clock.schedule(this.#wakeAt - now, () => this.#tick());
  }

  /** Sends a request if the limits allow it. `first` is the member that was due first, and its lease sets the pace. */
  #renew(first: ClaimLease, now: number): void {
    const [renewer, tries] = [this.renewer, this.#tries];
    const maxPauseMs = first.isConfirmed ? Infinity : MAX_UNCONFIRMED_PAUSE_MS;
    const retryAt = now + Math.min(first.shareMs(1 / 32), maxPauseMs);
    // A node that was slow gets longer before the first duplicate, which would slow it further.
    const slowMs = tries === null ? Math.min(2 * this.#latencyMs, first.shareMs(1 / 4)) : 0;
    this.#retryAt = Math.max(retryAt, now + slowMs);
    const weight = this.#open.size === 0 ? 0 : Math.ceil(this.members.size / CLAIMS_PER_WEIGHT);
    if (this.#open.size >= MAX_OPEN_REQUESTS) return;
    if (renewer.duplicateWeight + weight > MAX_DUPLICATE_WEIGHT) return;

    if (tries !== null && now >= tries.since + first.shareMs(1 / 8)) this.#reconnect(tries.latest);
    const { addresses } = renewer;
    const url = tries === null ? addresses.current : addresses.after(tries.latest.url);
    const request = { url, sentAt: now, retryAt, weight, isRetry: tries !== null };
    this.#tries = { since: tries?.since ?? now, latest: request };
    this.#open.add(request);
    renewer.duplicateWeight += weight;
    void this.#send(request, first);
  }

  /** Replaces a request's connections, unless they are newer. Behind a Service only a new connection reaches another node. */
  #reconnect({ url, sentAt }: RenewalRequest): void {
    const { clock, addresses, reconnectedAt } = this.renewer;
    if ((reconnectedAt.get(url) ?? -Infinity) > sentAt) return;
    reconnectedAt.set(url, clock.now());
    addresses.reconnect(url);
  }

  /** Sends the request for all members, and applies its response. It succeeds if no member needs a further one. */
  async #send(request: RenewalRequest, first: ClaimLease): Promise<void> {
    const { url, sentAt } = request;
    const leases = [...this.members.keys()];
    // A duplicate ends sooner, so one that a frozen node has got soon makes way for another.
    const call = { onlyAt: url, timeoutMs: first.shareMs(request.weight > 0 ? 1 / 4 : 1 / 2) };
    const sent = this.shared?.send(leases.map(itemOf), call) ?? first.renewAlone(call);
    const result = await sent.catch(HedgerowError.from);
    const [now, wasOpen] = [this.renewer.clock.now(), this.#open.has(request)];
    if (result === "alone") this.kind.refusedUntil = now + REFUSED_MS;
    let [hasRenewed, hasFailed] = [false, false];
    for (const [position, lease] of leases.entries()) {
      if (!this.members.has(lease)) continue;
      lease.apply(Array.isArray(result) ? (result[position] ?? "alone") : result, sentAt, now);
      const needsOtherGroup = this.kind.shares(lease, now) !== (this.shared !== undefined);
      if (needsOtherGroup && lease.failure === null) this.remove(lease);
      if (lease.renewedAt >= sentAt) hasRenewed = true;
      else hasFailed ||= this.members.has(lease);
    }
    if (wasOpen && !hasFailed) {
      // Only a success moves the client's other calls. A healthy node is silent too while it waits for a new leader.
      if (hasRenewed && request.isRetry) this.renewer.addresses.prefer(url);
      [this.#tries, this.#retryAt, this.#latencyMs] = [null, -Infinity, now - sentAt];
      this.#close(this.#open);
    }
    if (request === this.#tries?.latest) this.#retryAt = request.retryAt;
    this.#close([request]);
    this.#tick();
  }

  /** Stops counting these requests as open. Their responses may still extend leases. */
  #close(requests: Iterable<RenewalRequest>): void {
    for (const request of requests)
      if (this.#open.delete(request)) this.renewer.duplicateWeight -= request.weight;
  }
}

function itemOf({ grant }: ClaimLease): unknown {
  return grant.shared?.item;
}
