import { type BatchLimits, TurnBatcher } from "../../concurrency/turn-batcher.ts";
import type { Clock } from "../../runtime/runtime.ts";

/** Minimum reads that share a query. Fewer cost little one by one, and need no second query for their rows. */
export const MIN_SHARED_READS = 8;

interface WaitingRead<Request, Result> {
  readonly request: Request;
  readonly resolve: (result: Result) => void;
  readonly reject: (error: unknown) => void;
}

/** A kind of read that many watchers make with one query. A read never joins a query that has started. */
export class BatchedRead<Request, Result> {
  readonly #batcher: TurnBatcher<WaitingRead<Request, Result>>;

  /** `readAll` returns a result for each request. Its error is the error of each read. */
  constructor(
    clock: Clock,
    limits: BatchLimits,
    readAll: (requests: readonly Request[]) => Promise<readonly Result[]>,
  ) {
    this.#batcher = new TurnBatcher(clock, limits, async (reads) => {
      try {
        const results = await readAll(reads.map(({ request }) => request));
        for (const [i, { resolve }] of reads.entries()) resolve(results[i] as Result);
      } catch (error) {
        for (const { reject } of reads) reject(error);
      }
    });
  }

  /** Reads together with the other requests of this turn of the event loop. */
  read(request: Request): Promise<Result> {
    return new Promise((resolve, reject) => this.#batcher.add({ request, resolve, reject }));
  }

  /** Reads at once, unless too many queries are in progress. */
  readNow(request: Request): Promise<Result> {
    return new Promise((resolve, reject) => this.#batcher.addUrgent({ request, resolve, reject }));
  }
}
