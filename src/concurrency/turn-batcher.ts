import type { Clock } from "../runtime/runtime.ts";

export interface BatchLimits {
  /** Maximum batches in progress. */
  readonly pending: number;
  /** Maximum items per batch. */
  readonly size: number;
}

/** Groups the items of one turn of the event loop, and those that arrive while too many batches are in progress. */
export class TurnBatcher<Item> {
  readonly #waiting: Item[] = [];
  #pending = 0;
  #isDue = false;

  /** `run` handles a batch, and never rejects. */
  constructor(
    private readonly clock: Clock,
    private readonly limits: BatchLimits,
    private readonly run: (batch: readonly Item[]) => Promise<void>,
  ) {}

  /** Adds an item to a batch that has not started yet. */
  add(item: Item): void {
    this.#waiting.push(item);
    this.#startSoon();
  }

  #startSoon(): void {
    if (this.#isDue || this.#waiting.length === 0 || this.#pending >= this.limits.pending) return;
    this.#isDue = true;
    this.clock.schedule(0, () => void this.#start());
  }

  async #start(): Promise<void> {
    const batch = this.#waiting.splice(0, this.limits.size);
    this.#isDue = false;
    this.#pending++;
    this.#startSoon();
    await this.run(batch);
    this.#pending--;
    this.#startSoon();
  }
}
