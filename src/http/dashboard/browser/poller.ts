import { now } from "./time.ts";

/** Repeats a read, one at a time. `read` shows its result or its failure, and returns the pause in milliseconds. */
export class Poller {
  #dueAt = 0;
  #isReading = false;
  #isOutdated = false;

  constructor(private readonly read: () => Promise<number>) {}

  /** Reads if the pause is over. */
  tick(): void {
    if (!this.#isReading && now() >= this.#dueAt) void this.#run();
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
        const pauseMs = await this.read();
        this.#dueAt = now() + pauseMs;
      } while (this.#isOutdated);
    } finally {
      this.#isReading = false;
    }
  }
}
