import type { Clock, Timer } from "../../runtime/runtime.ts";

/** Bytes that wait in one feed, from which further watches are paused. A burst of 20,000 small versions stays below. */
export const MAX_UNSENT_WATCH_BYTES = 64 * 1024 * 1024;
/** Watches resume only below half of the limit, so their elements fit beside the next ones of running watches. */
const RESUME_BELOW_BYTES = MAX_UNSENT_WATCH_BYTES / 2;
/** Maximum bytes that one watch counts, so one large value pauses no other watch. */
export const MAX_COUNTED_BYTES = MAX_UNSENT_WATCH_BYTES / 8;
/** Elements that a watch sends while others are paused, before it is paused too. A key's page is then read only once. */
export const ELEMENTS_PER_TURN = 32;
/** Milliseconds that a resumed watch keeps its bytes. Its element may never come, if the key was erased meanwhile. */
export const RESERVATION_MS = 5_000;

/** The bytes that one watch counts in a `WatchBudget`. Only the budget changes the fields. */
export class BudgetShare {
  /** Bytes of the element that is queued, or that was dropped. */
  bytes = 0;
  isQueued = false;
  /** Runs from the resumption until the next element. */
  reservation: Timer | null = null;
  /** Elements that were queued while other watches were paused. */
  elements = 0;
}

/** Limits the bytes that the watches of one feed hold for its client. Paused watches resume in FIFO order. */
export class WatchBudget<Watch extends { readonly share: BudgetShare }> {
  readonly #paused = new Set<Watch>();
  #queuedBytes = 0;
  #reservedBytes = 0;

  /** `onCapacity` is called when `takeResumable` has a watch, but not by `remove`. */
  constructor(
    private readonly clock: Clock,
    private readonly onCapacity: () => void,
  ) {}

  /** Counts an element until `markSent`. Returns false if the watch must drop the element and pause. */
  admit(watch: Watch, bytes: number): boolean {
    const { share } = watch;
    this.#free(share);
    share.bytes = Math.min(bytes, MAX_COUNTED_BYTES);
    share.elements = this.#paused.size === 0 ? 0 : share.elements + 1;
    if (this.#queuedBytes >= MAX_UNSENT_WATCH_BYTES || share.elements > ELEMENTS_PER_TURN) {
      this.#paused.add(watch);
      return false;
    }
    share.isQueued = true;
    this.#queuedBytes += share.bytes;
    return true;
  }

  markSent({ share }: Watch): void {
    this.#freeAndNotify(share);
  }

  /** The caller must then call `takeResumable`, unless the feed has ended. */
  remove(watch: Watch): void {
    this.#free(watch.share);
    this.#paused.delete(watch);
  }

  /** Returns the next watch that may resume, or null. Reserves the bytes of the element that the watch has dropped. */
  takeResumable(): Watch | null {
    if (!this.#hasResumable) return null;
    const watch = this.#paused.values().next().value as Watch;
    const { share } = watch;
    this.#paused.delete(watch);
    share.elements = 0;
    share.reservation = this.clock.schedule(RESERVATION_MS, () => this.#freeAndNotify(share));
    this.#reservedBytes += share.bytes;
    return watch;
  }

  get #hasResumable(): boolean {
    return this.#paused.size > 0 && this.#queuedBytes + this.#reservedBytes < RESUME_BELOW_BYTES;
  }

  #freeAndNotify(share: BudgetShare): void {
    this.#free(share);
    if (this.#hasResumable) this.onCapacity();
  }

  #free(share: BudgetShare): void {
    if (share.isQueued) this.#queuedBytes -= share.bytes;
    if (share.reservation !== null) this.#reservedBytes -= share.bytes;
    share.reservation?.cancel();
    share.reservation = null;
    share.isQueued = false;
  }
}
