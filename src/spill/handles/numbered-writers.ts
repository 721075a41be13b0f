import { KeyedMutex } from "../../concurrency/keyed-mutex.ts";
import { HedgerowError, usageError } from "../../errors.ts";
import type { BatchItems } from "../../rpc/byte-batch.ts";
import type { Operation } from "../../runtime/operation.ts";
import { RecentMap } from "../../runtime/recent-map.ts";
import type { Appender } from "../appender.ts";

/** Maximum writers that a store remembers. */
export const MAX_WRITERS = 10_000;

/** The writers of clients in one store. It counts the records of each writer, so a repeated batch adds nothing. */
export class NumberedWriters {
  readonly #writers = new RecentMap<number, { taken: number }>(MAX_WRITERS);
  /** A batch may arrive again while its first call still waits for a buffer. */
  readonly #mutex = new KeyedMutex("a spill store");
  #lastNumber = 0;

  constructor(
    private readonly name: string,
    private readonly appender: Appender,
  ) {}

  /** Returns the number of a new writer. No number is used twice. */
  add(): number {
    this.#writers.set(++this.#lastNumber, { taken: 0 });
    return this.#lastNumber;
  }

  /**
   * Appends those records that the store has not taken yet. `first` counts the writer's records before them.
   *
   * A record that waits for a buffer cannot be withdrawn. So after the operation's end this waits for that record, counts
   * it, and only then throws.
   */
  async append(
    number: number,
    first: number,
    records: BatchItems,
    operation: Operation,
  ): Promise<void> {
    const writer = this.#writers.get(number);
    if (writer === undefined) {
      const message = `spill store ${this.name} has no writer ${number}: open another writer`;
      throw new HedgerowError("not_found", message);
    }
    this.#writers.set(number, writer);
    using _held = await this.#mutex.take(String(number), operation);
    if (first > writer.taken) {
      const problem = `first is ${first}, but writer ${number} has appended ${writer.taken} records`;
      throw usageError(`spill store ${this.name}: ${problem}: send the earlier batches first`);
    }
    const end = first + records.length;
    while (writer.taken < end) {
      operation.check();
      writer.taken += this.appender.appendRun(records, writer.taken - first);
      if (writer.taken === end) return;
      const pending = this.appender.append(records.at(writer.taken - first));
      if (pending !== undefined) await pending;
      writer.taken++;
    }
  }
}
