import { RecentMap } from "../runtime/recent-map.ts";
import type { Clock, Timer } from "../runtime/runtime.ts";
import type { Publication } from "./ring-wire.ts";
import { heldBytes, type Subscribers } from "./subscribers.ts";

/** Maximum milliseconds that an early request waits for its predecessor: enough for one retransmission by TCP. */
export const HOLD_MS = 250;
/** Milliseconds after a member's join in which no missing predecessor is given up. A node that has just started may take requests before its ring's streams are open. */
export const JOIN_HOLD_MS = 2_000;
/** Maximum bytes of all held requests: two rings. */
export const MAX_HELD_BYTES = 8 * 1024 * 1024;
/** Maximum publishers that a table remembers, with about 150 bytes each. */
export const MAX_PUBLISHERS = 65_536;

/** A publisher's last delivered request. */
interface Delivered {
  readonly sequence: number;
  readonly at: number;
}

export interface HeldEntry {
  readonly entry: Publication;
  readonly ring: string;
  readonly index: number;
  readonly bytes: number;
  readonly dueAt: number;
}

/** The early requests of one publisher. */
interface Hold {
  /** Sorted by sequence. */
  readonly entries: HeldEntry[];
  timer: Timer | null;
}

/** Delivers each publisher's requests in the order of their sequence, from whichever ring they come. */
export class PublisherOrder {
  readonly #delivered = new RecentMap<string, Delivered>(MAX_PUBLISHERS);
  readonly #holds = new Map<string, Hold>();
  #heldBytes = 0;
  #joinedAt = Number.NEGATIVE_INFINITY;

  /**
   * The rings' streams open one after another. So the successor of a request that was delivered before `settledAt` may
   * be older than its ring's stream, and is not missing.
   */
  constructor(
    private readonly clock: Clock,
    private readonly subscribers: Pick<Subscribers, "deliver" | "reportGap">,
    private readonly settledAt: number,
  ) {}

  add(entry: Publication, ring: string, index: number): void {
    const { publisher } = entry;
    if (publisher === "") this.subscribers.deliver(entry.messages);
    else if (!this.#holds.has(publisher) && !this.#isEarly(entry)) this.#deliver(entry);
    else this.#hold(entry, ring, index);
  }

  onMemberJoin(): void {
    this.#joinedAt = this.clock.now();
  }

  /** The entries that have arrived, and are not delivered yet. */
  held(): HeldEntry[] {
    return [...this.#holds.values()].flatMap(({ entries }) => entries);
  }

  /** The last delivered sequence of each of the latest `count` publishers. */
  lastSequences(count: number): Map<string, number> {
    const latest = this.#delivered.entries().drop(Math.max(0, this.#delivered.size - count));
    return new Map(latest.map(([publisher, { sequence }]) => [publisher, sequence]));
  }

  /** Takes a request as delivered, so its successor need not wait, and a late predecessor causes a gap. */
  skipTo(publisher: string, sequence: number): void {
    if (sequence <= (this.#delivered.get(publisher)?.sequence ?? 0)) return;
    // The node that knew this sequence may have skipped its successor, which is then not missing.
    this.#delivered.set(publisher, { sequence, at: Number.NEGATIVE_INFINITY });
    const hold = this.#holds.get(publisher);
    if (hold !== undefined) this.#release(publisher, hold, 0);
  }

  stop(): void {
    for (const { timer } of this.#holds.values()) timer?.cancel();
  }

  /**
   * Whether the predecessor may still come. Only for a publisher's lowest request: if that continues its ring, the ring
   * has passed the predecessor already.
   */
  #isEarly({ publisher, sequence, continues }: Publication): boolean {
    return !continues && sequence > (this.#delivered.get(publisher)?.sequence ?? 0) + 1;
  }

  /** Drops a request whose successor was delivered. */
  #deliver({ publisher, sequence, messages }: Publication): void {
    if (sequence <= (this.#delivered.get(publisher)?.sequence ?? 0)) {
      this.subscribers.reportGap("order", new Set(messages.map(({ topic }) => topic)));
      return;
    }
    this.#delivered.set(publisher, { sequence, at: this.clock.now() });
    this.subscribers.deliver(messages);
  }

  #hold(entry: Publication, ring: string, index: number): void {
    const { publisher, sequence, messages } = entry;
    const hold = this.#holds.get(publisher) ?? { entries: [], timer: null };
    this.#holds.set(publisher, hold);
    const bytes = heldBytes(messages);
    const place = hold.entries.findLastIndex((held) => held.entry.sequence <= sequence) + 1;
    hold.entries.splice(place, 0, { entry, ring, index, bytes, dueAt: this.#dueAt(publisher) });
    this.#heldBytes += bytes;
    this.#release(publisher, hold, 0);
  }

  #dueAt(publisher: string): number {
    const dueAt = this.clock.now() + HOLD_MS;
    return this.#expectsPredecessor(publisher)
      ? Math.max(dueAt, this.#joinedAt + JOIN_HOLD_MS)
      : dueAt;
  }

  /** Delivers the requests that are not early. Gives up the predecessors of those up to `dueSequence`, or above the limit. */
  #release(publisher: string, hold: Hold, dueSequence: number): void {
    for (let [first] = hold.entries; first !== undefined; [first] = hold.entries) {
      const { entry, bytes } = first;
      if (this.#isEarly(entry)) {
        if (entry.sequence > dueSequence && this.#heldBytes <= MAX_HELD_BYTES) break;
        if (this.#expectsPredecessor(publisher)) this.subscribers.reportGap("order");
      }
      hold.entries.shift();
      this.#heldBytes -= bytes;
      this.#deliver(entry);
    }
    if (hold.entries.length > 0) hold.timer ??= this.#scheduleRelease(publisher, hold);
    else {
      hold.timer?.cancel();
      this.#holds.delete(publisher);
    }
  }

  /**
   * The predecessor of an unknown publisher's request is probably older than the subscription. If it comes after all,
   * `#deliver` reports the gap.
   */
  #expectsPredecessor(publisher: string): boolean {
    const last = this.#delivered.get(publisher);
    return last !== undefined && last.at >= this.settledAt;
  }

  #scheduleRelease(publisher: string, hold: Hold): Timer {
    const { clock } = this;
    const firstDueAt = hold.entries.reduce((least, { dueAt }) => Math.min(least, dueAt), Infinity);
    return clock.schedule(Math.max(0, firstDueAt - clock.now()), () => {
      const now = Math.max(firstDueAt, clock.now());
      // After a stall of this node, the predecessor may be waiting in a socket. The event loop reads it first.
      hold.timer = clock.schedule(0, () => {
        hold.timer = null;
        const due = hold.entries.findLast(({ dueAt }) => dueAt <= now);
        this.#release(publisher, hold, due?.entry.sequence ?? 0);
      });
    });
  }
}
