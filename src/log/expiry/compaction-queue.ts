import type { Trim } from "../../store/ports.ts";

interface Known {
  /** When this node learned of the newest version, by its own clock in milliseconds. */
  readonly since: number;
  /** Timestamp of that version, microseconds since the epoch. */
  readonly newest: number;
  /** Timestamp of the newest version since then. */
  latest: number;
}

/**
 * Keys whose old versions can be deleted after a delay. The delay counts from when this node learned of the newest
 * version, by its own clock. So older versions have at least that age, whatever wall clocks say.
 */
export class CompactionQueue {
  /** In order of `since`. */
  readonly #known = new Map<string, Known>();

  constructor(
    private readonly delayMs: number,
    private readonly maxKeys: number,
  ) {}

  get room(): number {
    return this.maxKeys - this.#known.size;
  }

  /** Records a new version of a key. Returns false if the queue is full. */
  note(key: string, timestamp: number, now: number): boolean {
    const known = this.#known.get(key);
    if (known !== undefined) {
      known.latest = Math.max(known.latest, timestamp);
      return true;
    }
    if (this.room <= 0) return false;
    this.#known.set(key, { since: now, newest: timestamp, latest: timestamp });
    return true;
  }

  /** Takes at most `count` keys whose delay is over. A key that was written since then stays queued. */
  take(now: number, count: number): Trim[] {
    const taken: Trim[] = [];
    for (const [key, { since, newest, latest }] of this.#known) {
      if (taken.length === count || now - since < this.delayMs) break;
      taken.push({ key, before: newest });
      this.#known.delete(key);
      if (latest > newest) this.note(key, latest, now);
    }
    return taken;
  }
}
