import { HedgerowError } from "../../errors.ts";
import type { Clock } from "../../runtime/runtime.ts";
import { timeIndex } from "./ddl.ts";
import { Grpc, grpcCode } from "./errors.ts";

/** Milliseconds after which an index that was unusable is tried again. */
const RETRY_MS = 600_000;

/** Codes with which Spanner may refuse a query whose index is missing, or is still being filled. */
const UNUSABLE_CODES: ReadonlySet<number | null> = new Set([
  Grpc.INVALID_ARGUMENT,
  Grpc.NOT_FOUND,
  Grpc.FAILED_PRECONDITION,
]);

/**
 * The optional index of a key's versions by time. It does not cover the queries, so they must name it: Spanner might
 * otherwise read a key's whole history to find its newest version.
 */
export class TimeIndex {
  /** The log table's name without the index. */
  readonly plainTable: string;
  readonly #indexedTable: string;
  #retryAt = Number.NEGATIVE_INFINITY;

  constructor(
    logTable: string,
    private readonly clock: Clock,
  ) {
    this.plainTable = `\`${logTable}\``;
    this.#indexedTable = `${this.plainTable}@{FORCE_INDEX=\`${timeIndex(logTable)}\`}`;
  }

  /** Runs a call with the log table's name for a FROM clause. If Spanner refuses the index, runs it again without. */
  async use<T>(call: (table: string) => Promise<T>): Promise<T> {
    if (this.clock.now() < this.#retryAt) return await call(this.plainTable);
    try {
      return await call(this.#indexedTable);
    } catch (error) {
      if (!isRefusedQuery(error)) throw error;
    }
    const result = await call(this.plainTable);
    this.#retryAt = this.clock.now() + RETRY_MS;
    return result;
  }
}

/** Only `store_failed` shows that nothing was written. */
function isRefusedQuery(error: unknown): boolean {
  return HedgerowError.is(error, "store_failed") && UNUSABLE_CODES.has(grpcCode(error.cause));
}
