import { type Duration, durationMs } from "@bufbuild/protobuf/wkt";
import type {
  AttachResponse,
  Grants,
  RenewAttachmentResponse,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { type BlockMeter, blockedText } from "../../portable/claims/block-meter.ts";
import type { Clock, Timer } from "../../runtime/runtime.ts";
import { ClientGrant, LEADERSHIP } from "./client-grant.ts";

/** Maximum milliseconds for which a lost grant stays in use while its work runs. The next holder waits for that. */
const LOST_WORK_MS = 1_000;
/** Maximum milliseconds between two comparisons of the clock with the deadlines. Timers do not count a suspend. */
const CHECK_EVERY_MS = 1_000;

export interface GrantTableOptions {
  readonly clock: Clock;
  readonly blocks: BlockMeter;
  readonly lockNames: Pick<AttachResponse, "leaderLock" | "shardLockPrefix">;
  readonly onGained: (grants: readonly ClientGrant[]) => void;
  /** Called after the signals have aborted. */
  readonly onLost: (grants: readonly ClientGrant[]) => void;
  /** Called after `onLost` if the time was over. `blockedMs` is 0 unless a block of this process was the cause. */
  readonly onExpired: (grants: readonly ClientGrant[], blockedMs: number) => void;
  /** Called when the grants in use have changed. */
  readonly onUseChanged: () => void;
}

/**
 * The grants of one attachment. Each lasts for the lease of the newest response, counted from when its request was sent,
 * and a lost token never returns. Does no I/O. See "Gaining and losing grants" in DESIGN.md.
 */
export class GrantTable {
  /** The held grants by shard. */
  readonly #held = new Map<number, ClientGrant>();
  /** Lost grants whose work still runs, each with the end of its use. */
  readonly #draining = new Map<ClientGrant, Promise<void>>();
  /** Sequence of the newest applied response, and the tokens that it listed. */
  #applied = 0n;
  #listed: ReadonlyMap<number, string> = new Map();
  /** Time at which the request of the newest applied response was sent. */
  #sentAt = Number.NEGATIVE_INFINITY;
  #leaderDeadline = Number.NEGATIVE_INFINITY;
  #shardsDeadline = Number.NEGATIVE_INFINITY;
  /** No held grant ends before this time. */
  #nextDeadline = Number.POSITIVE_INFINITY;
  #timer: Timer | null = null;
  #isClosed = false;

  constructor(private readonly options: GrantTableOptions) {}

  /** The grant of a shard or of LEADERSHIP; null if the process does not hold it now. */
  held(shard: number): ClientGrant | null {
    this.#loseExpired();
    return this.#held.get(shard) ?? null;
  }

  /** The grants of shards that the process holds now. */
  heldShards(): ClientGrant[] {
    this.#loseExpired();
    return [...this.#held.values()].filter(({ shard }) => shard !== LEADERSHIP);
  }

  /** The fields of the next renewal that confirm the end of grants. */
  report(): { applied: bigint; inUse: Omit<Grants, "$typeName"> } {
    this.#loseExpired();
    const inUse = { leaderToken: "", shardTokens: {} as Grants["shardTokens"] };
    for (const { shard, token } of [...this.#draining.keys(), ...this.#held.values()]) {
      if (shard === LEADERSHIP) inUse.leaderToken = token;
      else inUse.shardTokens[shard] = token;
    }
    return { applied: this.#applied, inUse };
  }

  /** Applies the response to a request that was sent at `sentAt`. Returns false if a newer one is applied already. */
  apply(sequence: bigint, sentAt: number, response: RenewAttachmentResponse): boolean {
    if (sequence <= this.#applied) return false;
    const listed = tokensOf(response.held);
    this.#loseExpired();
    this.#loseWhere(({ shard, token }) => listed.get(shard) !== token);
    const added = [...listed].filter(([shard, token]) => this.#listed.get(shard) !== token);
    this.#applied = sequence;
    this.#listed = listed;
    this.#sentAt = sentAt;
    this.#leaderDeadline = sentAt + leaseMsOf(response.leaderLease);
    this.#shardsDeadline = sentAt + leaseMsOf(response.shardsLease);
    if (added.length > 0) this.#gain(added);
    this.#watchDeadlines();
    return true;
  }

  /** Loses the grant whose fence the database has refused. */
  invalidate(fence: { readonly name: string; readonly token: string }): void {
    this.#loseWhere(({ name, token }) => name === fence.name && token === fence.token);
  }

  /** Loses all grants, and gains no more. Resolves when none is in use. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#loseExpired();
    this.#loseWhere(() => true);
    this.#watchDeadlines();
    await Promise.all(this.#draining.values());
  }

  #gain(added: readonly (readonly [shard: number, token: string])[]): void {
    const { clock, lockNames, onGained, onUseChanged } = this.options;
    const now = clock.now();
    const gained = added
      .filter(([shard]) => !this.#isClosed && now < this.#deadlineOf(shard))
      .map(([shard, token]) => {
        const name =
          shard === LEADERSHIP ? lockNames.leaderLock : lockNames.shardLockPrefix + shard;
        return new ClientGrant(shard, name, token, this.#remainingMs);
      });
    for (const grant of gained) this.#held.set(grant.shard, grant);
    this.#watchDeadlines();
    onUseChanged(); // also for a grant that came too late: the next request confirms its end
    if (gained.length > 0) onGained(gained);
  }

  readonly #remainingMs = (grant: ClientGrant): number => {
    if (this.held(grant.shard) !== grant) return 0;
    return Math.max(0, this.#deadlineOf(grant.shard) - this.options.clock.now());
  };

  #deadlineOf(shard: number): number {
    return shard === LEADERSHIP ? this.#leaderDeadline : this.#shardsDeadline;
  }

  #loseExpired(): void {
    const now = this.options.clock.now();
    if (now < this.#nextDeadline) return;
    const blockedMs = this.options.blocks.blockedMsOfLease(this.#sentAt, this.#nextDeadline);
    const cause = blockedMs > 0 ? blockedText(blockedMs) : undefined;
    const expired = this.#loseWhere(({ shard }) => this.#deadlineOf(shard) <= now, cause);
    this.#watchDeadlines();
    if (expired.length > 0) this.options.onExpired(expired, blockedMs);
  }

  /** Returns the lost grants. */
  #loseWhere(isLost: (grant: ClientGrant) => boolean, cause?: string): ClientGrant[] {
    const lost = [...this.#held.values()].filter(isLost);
    if (lost.length === 0) return lost;
    // The table is complete before the program's listeners run, since they may read it.
    for (const grant of lost) {
      grant.lossCause = cause;
      this.#held.delete(grant.shard);
      this.#draining.set(grant, this.#drain(grant));
    }
    for (const grant of lost) grant.abort();
    this.options.onLost(lost);
    return lost;
  }

  async #drain(grant: ClientGrant): Promise<void> {
    await grant.work.drained(this.options.clock, LOST_WORK_MS);
    this.#draining.delete(grant);
    this.options.onUseChanged();
  }

  #watchDeadlines(): void {
    const { clock } = this.options;
    this.#nextDeadline = Math.min(
      ...[...this.#held.keys()].map((shard) => this.#deadlineOf(shard)),
    );
    this.#timer?.cancel();
    if (this.#held.size === 0) return;
    this.#timer = clock.schedule(Math.min(this.#nextDeadline - clock.now(), CHECK_EVERY_MS), () => {
      this.#loseExpired();
      this.#watchDeadlines();
    });
  }
}

function tokensOf(grants: Grants | undefined): Map<number, string> {
  const shards = Object.entries(grants?.shardTokens ?? {});
  const tokens = new Map(shards.map(([shard, token]) => [Number(shard), token]));
  return grants?.leaderToken ? tokens.set(LEADERSHIP, grants.leaderToken) : tokens;
}

export function leaseMsOf(duration: Duration | undefined): number {
  return duration === undefined ? 0 : durationMs(duration);
}
