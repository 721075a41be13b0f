import { messageOf } from "../errors.ts";
import { TopicService } from "../gen/hedgerow/v1/topics_pb.ts";
import type { MemberRecord } from "../members/member.ts";
import { outsideTraces } from "../observe/trace-context.ts";
import { otherMembers, type TopicContext } from "./context.ts";

/** Timeout of AnnounceRing. Gossip has informed a member by then. */
export const ANNOUNCE_RING_MS = 1_000;
/** Maximum concurrent calls, since each may open a connection. */
const MAX_CALLS = 8;

interface AnnouncedRing {
  /** Whether the member has a stream of the ring, and so needs no announcement. */
  isFollowedBy(member: MemberRecord): boolean;
  /** Makes the node's stop wait for the work. */
  track(work: Promise<void>): void;
}

/**
 * Notifies the members of this node's first message. Gossip may be slower than a publisher's next request through
 * another node, or than this node's stop.
 */
export class RingAnnouncer {
  /** The members that were not called yet. */
  #waiting: MemberRecord[] = [];

  constructor(
    private readonly context: TopicContext,
    private readonly ring: AnnouncedRing,
  ) {}

  start(): void {
    this.#waiting = otherMembers(this.context);
    this.#startCallers(MAX_CALLS);
  }

  /** Calls all remaining members at once, since a stop waits only briefly. */
  flush(): void {
    this.#startCallers(Number.POSITIVE_INFINITY);
  }

  #startCallers(limit: number): void {
    for (let i = 0; i < limit && this.#waiting.length > 0; i++)
      this.ring.track(outsideTraces(() => this.#callWaiting()));
  }

  async #callWaiting(): Promise<void> {
    for (let member = this.#waiting.pop(); member !== undefined; member = this.#waiting.pop()) {
      if (!this.ring.isFollowedBy(member)) await this.#call(member.address);
    }
  }

  async #call(address: string): Promise<void> {
    const { peers, gossip, logger, self, shutdown } = this.context;
    const request = { address: self, incarnation: BigInt(gossip.incarnation) };
    const options = { timeoutMs: ANNOUNCE_RING_MS, signal: shutdown };
    try {
      await peers.unary(address, TopicService.method.announceRing, request, options);
    } catch (error) {
      // A member that misses entries finds that out by itself, and reports a gap.
      logger.debug("ring not announced", { member: address, error: messageOf(error) });
    }
  }
}
