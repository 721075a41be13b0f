import { now } from "./time.ts";

/** Minimum pause in milliseconds while only the navigation shows the result. */
const BACKGROUND_PAUSE_MS = 5_000;

/** Repeats a read, one at a time. `read` shows its result or its failure, and returns the pause in milliseconds. */
export class Poller {
  #readAt = 0;
  #pauseMs = 0;
  #isReading = false;
  #isOutdated = false;

  constructor(private readonly read: () => Promise<number>) {}

  /** Reads if the pause is over. `isShown`: whether the open view shows the result. */
  tick(isShown = true): void {
    const pauseMs = isShown ? this.#pauseMs : Math.max(this.#pauseMs, BACKGROUND_PAUSE_MS);
    if (!this.#isReading && now() >= this.#readAt + pauseMs) void this.#run();
  }

  /** Reads now, or after the current read. */
  refresh(): void {
    if (this.#isReading) this.#isOutdated = true;
    else void this.#run();
  }

  async #run(): Promise<void> {
    this.#isReading = true;
    try {
      do {
        this.#isOutdated = false;
        this.#pauseMs = await this.read();
        this.#readAt = now();
      } while (this.#isOutdated);
    } finally {
      this.#isReading = false;
    }
  }
}
