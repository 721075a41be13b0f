import type { MemberRecord } from "../members/member.ts";
import { RecentMap } from "../runtime/recent-map.ts";
import type { Timer } from "../runtime/runtime.ts";
import { otherMembers, type TopicContext } from "./context.ts";
import {
  CHECKPOINT_MS,
  type DeliveryCheckpoint,
  MAX_CHECKPOINT_PUBLISHERS,
  type RingProgress,
} from "./hand-over/delivery-checkpoint.ts";
import { HOLD_MS, PublisherOrder } from "./publisher-order.ts";
import { RingFollower, type RingStart } from "./ring-follower.ts";
import type { RingServer } from "./ring-server.ts";
import { type EntryListener, type RingCursor, ringName } from "./ring-wire.ts";
import type { Subscribers } from "./subscribers.ts";

/** Maximum milliseconds that a node's first subscription waits for the streams of its members. */
export const FIRST_WAIT_MS = 250;
/** Milliseconds without a stream until the first gap. A busy node that has just started needs a part of them. */
export const UNREACHABLE_MS = 2_000;
/** Milliseconds between further gaps, which limit how long a cache misses an invalidation. */
export const GAP_INTERVAL_MS = 5_000;
/** Maximum unlisted members whose positions are kept, so one that returns after a partition repeats no entry. */
const MAX_UNLISTED_CURSORS = 10_000;
/** Maximum rings of former members in a checkpoint. */
const MAX_FORMER_RINGS = 1_000;
/** Milliseconds for which checkpoints name such a ring: longer than a member keeps it, or it would be replayed whole. */
const FORMER_RING_MS = 2 * CHECKPOINT_MS;

/** The ring of a process that is no longer a member. */
interface FormerRing {
  /** Index of the first entry that has not arrived. */
  readonly next: number;
  /** When this node stopped following the ring, or learned of its end. */
  readonly at: number;
  /** Whether `next` is the ring's end. */
  readonly isWhole: boolean;
}

/**
 * Follows the rings of all members, and passes their entries through `PublisherOrder` to the subscribers. Reports a gap
 * whenever a ring's entries may be missing. Exists while the node has subscribers.
 */
export class FollowedRings {
  /** By the member's name. */
  readonly #followers = new Map<string, RingFollower>();
  readonly #unlistedCursors = new RecentMap<string, RingCursor>(MAX_UNLISTED_CURSORS);
  /** By the ring's name. */
  readonly #formerRings = new RecentMap<string, FormerRing>(MAX_FORMER_RINGS);
  readonly #observers = new Set<EntryListener>();
  readonly #beganAt: number;
  /** The followers whose present outage is in the log. */
  readonly #reported = new WeakSet<RingFollower>();
  readonly #order: PublisherOrder;
  readonly #firstWait: Timer;
  /** Time of the first confirmation; Infinity before. */
  #readySince = Number.POSITIVE_INFINITY;
  #outageCheck: Timer | null = null;

  constructor(
    private readonly context: TopicContext,
    private readonly subscribers: Subscribers,
    private readonly ownRing: Pick<RingServer, "name" | "end">,
  ) {
    const { clock } = context.runtime;
    this.#beganAt = clock.now();
    this.#order = new PublisherOrder(clock, subscribers, clock.now() + FIRST_WAIT_MS + HOLD_MS);
    this.#firstWait = clock.schedule(FIRST_WAIT_MS, () => this.#confirm());
    for (const member of otherMembers(context)) this.#follow(member, "end");
    this.#confirmIfOpen();
  }

  /** Whether a new subscriber gets each later message, or a gap. */
  get isReady(): boolean {
    return this.#readySince < Number.POSITIVE_INFINITY;
  }

  /** Number of members without an open stream. */
  get unreachable(): number {
    return this.#connecting().length;
  }

  get formerRings(): ReadonlyMap<string, FormerRing> {
    return this.#formerRings;
  }

  /** Takes an entry of a member's ring, or of this node's own. */
  readonly add: EntryListener = (entry, ring, index) => {
    if (this.#observers.size > 0) {
      for (const observer of this.#observers) observer(entry, ring, index);
    }
    this.#order.add(entry, ring, index);
  };

  /** Passes each entry to the observer as it arrives, before it is put in order. */
  observe(observer: EntryListener): Disposable {
    this.#observers.add(observer);
    return { [Symbol.dispose]: () => void this.#observers.delete(observer) };
  }

  /** How far each ring is delivered, by its name. */
  progress(): Map<string, RingProgress> {
    const now = this.context.runtime.clock.now();
    const rings = new Map<string, RingProgress>();
    for (const [ring, { next, at }] of this.#formerRings) {
      if (now - at <= FORMER_RING_MS) rings.set(ring, { next, held: [], isListed: false });
    }
    for (const { ring, cursor } of this.#followers.values())
      rings.set(ring, { next: cursor?.index ?? 0, held: [], isListed: true });
    rings.set(this.ownRing.name, { next: this.ownRing.end, held: [], isListed: true });
    for (const { ring, index } of this.#order.held()) rings.get(ring)?.held.push(index);
    return rings;
  }

  takeCheckpoint(): DeliveryCheckpoint {
    const { clock, random } = this.context.runtime;
    return {
      token: `${random.id()}${random.id()}`,
      takenAt: clock.now(),
      followedMs: clock.now() - this.#beganAt,
      rings: this.progress(),
      sequences: this.#order.lastSequences(MAX_CHECKPOINT_PUBLISHERS),
    };
  }

  /** Notes the ends of stopped nodes' rings, and the publishers' requests, that resumed subscribers get from a replay. */
  skipReplayed(
    ends: ReadonlyMap<string, number>,
    sequences: DeliveryCheckpoint["sequences"],
  ): void {
    const at = this.context.runtime.clock.now();
    for (const [ring, next] of ends) {
      if (this.#formerRings.get(ring)?.isWhole !== true)
        this.#formerRings.set(ring, { next, at, isWhole: true });
    }
    for (const [publisher, sequence] of sequences) this.#order.skipTo(publisher, sequence);
  }

  /** See RingFollower.opened. Returns undefined for a process that is no member. */
  opened(address: string, incarnation: number): Promise<void> | undefined {
    return this.#followers
      .values()
      .find(({ member }) => member.address === address && member.incarnation === incarnation)
      ?.opened;
  }

  onMembersChange(): void {
    const members = new Map(otherMembers(this.context).map((member) => [member.name, member]));
    for (const [name, follower] of this.#followers) {
      if (members.get(name)?.incarnation !== follower.member.incarnation) this.#unfollow(follower);
    }
    for (const [name, member] of members) {
      if (this.#followers.has(name)) continue;
      this.#order.onMemberJoin();
      this.#follow(member, this.#startOf(member));
    }
    this.#confirmIfOpen();
  }

  stop(): void {
    this.#firstWait.cancel();
    this.#outageCheck?.cancel();
    this.#order.stop();
    for (const follower of this.#followers.values()) follower.stop();
  }

  #startOf({ name, address, incarnation }: MemberRecord): RingStart {
    const former = this.#formerRings.get(ringName(incarnation, address));
    if (former !== undefined) return { ring: incarnation, index: former.next };
    return this.#unlistedCursors.get(name) ?? "start";
  }

  #follow(member: MemberRecord, start: RingStart): void {
    const follower: RingFollower = new RingFollower(this.context, member, start, {
      onEntry: this.add,
      onOverrun: () => this.subscribers.reportGap("overrun"),
      onOpen: (skippedUntil) => {
        if (skippedUntil >= this.#readySince) this.subscribers.reportGap("unreachable");
        this.#confirmIfOpen();
        if (!this.#reported.delete(follower)) return;
        this.context.logger.info("topics of a member arrive again", { member: member.address });
      },
      onBreak: () => this.#scheduleOutageCheck(UNREACHABLE_MS),
    });
    this.#followers.set(member.name, follower);
    this.#scheduleOutageCheck(UNREACHABLE_MS);
  }

  #unfollow(follower: RingFollower): void {
    const { member, ring, cursor, isDrained } = follower;
    follower.stop();
    this.#followers.delete(member.name);
    if (cursor !== null) this.#unlistedCursors.set(member.name, cursor);
    const isWhole = isDrained || this.context.gossip.leftWithoutPublishing(member);
    const at = this.context.runtime.clock.now();
    this.#formerRings.set(ring, { next: cursor?.index ?? 0, at, isWhole });
    if (!isWhole) this.subscribers.reportGap("member_lost");
  }

  #connecting(): RingFollower[] {
    return [...this.#followers.values()].filter(({ connectingSince }) => connectingSince !== null);
  }

  #confirmIfOpen(): void {
    if (!this.isReady && this.unreachable === 0) this.#confirm();
  }

  #confirm(): void {
    this.#firstWait.cancel();
    this.#readySince = this.context.runtime.clock.now();
    this.subscribers.confirm();
  }

  #scheduleOutageCheck(ms: number): void {
    this.#outageCheck ??= this.context.runtime.clock.schedule(ms, () => {
      this.#outageCheck = null;
      this.#checkOutages();
    });
  }

  /** One timer serves all members, so ten unreachable members cause no more gaps than one. */
  #checkOutages(): void {
    const now = this.context.runtime.clock.now();
    const dueAt = ({ connectingSince }: RingFollower) => (connectingSince ?? now) + UNREACHABLE_MS;
    const connecting = this.#connecting();
    const overdue = connecting.filter((follower) => dueAt(follower) <= now);
    if (overdue.length > 0) {
      for (const follower of overdue) this.#logOutage(follower);
      this.#scheduleOutageCheck(GAP_INTERVAL_MS);
      this.subscribers.reportGap("unreachable");
    } else if (connecting.length > 0) {
      this.#scheduleOutageCheck(Math.ceil(Math.min(...connecting.map(dueAt)) - now));
    }
  }

  #logOutage(follower: RingFollower): void {
    if (this.#reported.has(follower)) return;
    this.#reported.add(follower);
    const { member, error } = follower;
    const fix = "check that member, and the network to it";
    this.context.logger.warn(`topics of a member do not arrive, so subscribers get gaps: ${fix}`, {
      member: member.address,
      error: error?.message ?? "no response",
    });
  }
}
