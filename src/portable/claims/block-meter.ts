import type { Clock } from "../../runtime/runtime.ts";

/** Milliseconds by which a timer may be late in a healthy process. */
const TOLERANCE_MS = 50;
/** Minimum milliseconds of blocks that count as the cause of an expiry. */
const MIN_CAUSE_MS = 200;
/** Number of blocks that are remembered. */
const MAX_BLOCKS = 64;

interface Block {
  readonly from: number;
  readonly to: number;
}

/**
 * Measures how long this process was blocked or suspended, by the delays of a holder's timers. It has no timer of its
 * own. A block may have begun before a timer was due, so each duration is a minimum.
 */
export class BlockMeter {
  readonly #blocks: Block[] = [];
  #dueAt = Number.POSITIVE_INFINITY;

  constructor(private readonly clock: Pick<Clock, "now">) {}

  /** Called when the holder sets its next timer, in place of the previous one. */
  expectTimer(ms: number): void {
    const now = this.clock.now();
    if (now - this.#dueAt > TOLERANCE_MS) this.#blocks.push({ from: this.#dueAt, to: now });
    if (this.#blocks.length > MAX_BLOCKS) this.#blocks.shift();
    this.#dueAt = now + Math.max(0, ms);
  }

  /** Total milliseconds of the blocks that have ended after `since`. */
  blockedMsSince(since: number): number {
    return totalMs(this.#blocksSince(since));
  }

  /** Like `blockedMsSince(sentAt)` if blocks have taken a third of the lease from `sentAt` to `deadline`; else 0. */
  blockedMsOfLease(sentAt: number, deadline: number): number {
    const blocks = this.#blocksSince(sentAt).filter(({ from }) => from < deadline);
    const within = blocks.map(({ from, to }) => ({ from, to: Math.min(to, deadline) }));
    const isCause = totalMs(within) >= Math.max(MIN_CAUSE_MS, (deadline - sentAt) / 3);
    return isCause ? totalMs(blocks) : 0;
  }

  /** Includes the delay of a timer that has not run yet. */
  #blocksSince(since: number): Block[] {
    const pending = { from: this.#dueAt, to: this.clock.now() };
    return [...this.#blocks, pending].filter(
      ({ from, to }) => to > since && to - from > TOLERANCE_MS,
    );
  }
}

/** The cause of a loss, for errors and logs. */
export function blockedText(blockedMs: number): string {
  return `this process was blocked or suspended for at least ${Math.round(blockedMs)} ms`;
}

/** The fix of a warning about a blocked process. */
export const BLOCKED_FIX = "move long work off the event loop, or use a longer lease";

function totalMs(blocks: readonly Block[]): number {
  return blocks.reduce((sum, { from, to }) => sum + to - from, 0);
}
