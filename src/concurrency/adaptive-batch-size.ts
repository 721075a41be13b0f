import type { Clock } from "../runtime/runtime.ts";

/** Milliseconds that a batch's rows may add to a transaction. */
const BUDGET_MS = 250;
/** Rows of the smallest batch. Its duration counts as the database's latency. */
const MIN_ROWS = 2;
/** Rows of a batch before any was measured. */
const FIRST_ROWS = 16;
/**
 * Time without a batch after which batches start small again, since the database may have become slow. It grows with the
 * latency, as the pauses of background work do.
 */
const IDLE = { ms: 10_000, latencies: 50 } as const;
/** Maximum ratio of a batch to the largest one that was quick. */
const MAX_GROWTH = 4;

/**
 * The rows of background work in one transaction. Batches shrink if rows are slow. They stay large if each transaction is
 * slow whatever its size, as with a distant replica, since smaller ones would help no caller.
 */
export class AdaptiveBatchSize {
  #rows = FIRST_ROWS;
  #measuredAt = 0;
  #latencyMs = 0;

  constructor(
    private readonly clock: Pick<Clock, "now">,
    private readonly maxRows: number,
  ) {}

  /** Maximum rows of the next batch. */
  get rows(): number {
    const isStale =
      this.clock.now() - this.#measuredAt > IDLE.ms + IDLE.latencies * this.#latencyMs;
    return isStale ? Math.min(this.#rows, FIRST_ROWS) : this.#rows;
  }

  /** Milliseconds that a transaction takes whatever its size; 0 until a small batch has shown them. */
  get latencyMs(): number {
    return this.#latencyMs;
  }

  /** Runs a transaction of at most `rows` rows, and adapts to its duration. `doneOf` counts the changed rows; null: refused. */
  async measure<T>(
    rows: number,
    run: () => Promise<T>,
    doneOf: (result: T) => number | null,
  ): Promise<T> {
    const startedAt = this.clock.now();
    this.#rows = this.rows;
    let done: number | null = null;
    try {
      const result = await run();
      done = doneOf(result);
      return result;
    } finally {
      this.#measuredAt = this.clock.now();
      const ms = this.#measuredAt - startedAt;
      if (done === null) this.#shrinkIfSlow(rows, ms);
      else this.#noteSuccess(done, ms);
    }
  }

  #noteSuccess(rows: number, ms: number): void {
    this.#latencyMs = rows <= MIN_ROWS ? ms : Math.min(this.#latencyMs, ms);
    const allowed = Math.min(this.#rowsInBudget(rows, ms), MAX_GROWTH * rows, this.maxRows);
    if (allowed >= rows) this.#rows = Math.max(this.#rows, allowed);
    else this.#shrinkIfSlow(rows, ms);
  }

  /** At least halves the batch, so it soon reaches the size that shows a greater latency. */
  #shrinkIfSlow(rows: number, ms: number): void {
    const allowed = this.#rowsInBudget(rows, ms);
    if (allowed >= rows) return;
    this.#rows = Math.max(MIN_ROWS, Math.min(this.#rows, allowed, Math.floor(rows / 2)));
  }

  #rowsInBudget(rows: number, ms: number): number {
    return Math.floor((rows * BUDGET_MS) / Math.max(1, ms - this.#latencyMs));
  }
}
