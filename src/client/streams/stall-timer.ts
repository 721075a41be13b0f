import type { Clock, Timer } from "../../runtime/runtime.ts";

/** Milliseconds for which unread replies may block a program that has never taken one. It probably sends everything first. */
const NEVER_READ_MS = 2_000;
/** The same for a program that has taken a reply, and may only be slow. */
const SLOW_READER_MS = 30_000;

/** Finds a deadlock of a sender: its input waits for the handler, and the handler waits until the sender reads its replies. */
export class StallTimer {
  #hasRead = false;
  /** Start of the stall, or the time of the last reply that the program has taken since. */
  #since = 0;
  #timer: Timer | null = null;

  constructor(
    private readonly clock: Clock,
    private readonly onDeadlock: () => void,
  ) {}

  /** `isStalled`: a message waits while the buffer of replies is full. */
  update(isStalled: boolean): void {
    if (!isStalled) {
      this.#timer?.cancel();
      this.#timer = null;
    } else if (this.#timer === null) {
      this.#since = this.clock.now();
      this.#check();
    }
  }

  noteRead(): void {
    this.#hasRead = true;
    if (this.#timer !== null) this.#since = this.clock.now();
  }

  #check(): void {
    const endsAt = this.#since + (this.#hasRead ? SLOW_READER_MS : NEVER_READ_MS);
    const remainingMs = endsAt - this.clock.now();
    if (remainingMs <= 0) this.onDeadlock();
    else this.#timer = this.clock.schedule(remainingMs, () => this.#check());
  }
}
