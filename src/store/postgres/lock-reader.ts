import { TurnBatcher } from "../../concurrency/turn-batcher.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import type { SharedCall } from "./connection/connection-lane.ts";
import type { GuardedWriter } from "./connection/guarded-writer.ts";
import { isUntranslatable } from "./errors.ts";

/** With two pending statements, a silent connection does not delay the next read. */
const LIMITS = { pending: 2, size: 500 };

interface Waiting<Row> extends SharedCall<Row | undefined> {
  readonly name: string;
}

/**
 * Reads the rows of many users' locks with one statement. Waits for the writer's abandoned statements, since a caller
 * that sees a lock as taken must not get it later by one of them.
 */
export class LockReader<Row extends { readonly name: string }> {
  readonly #batcher: TurnBatcher<Waiting<Row>>;

  /** `statement` selects the rows whose names are in the array $1. */
  constructor(
    private readonly writer: GuardedWriter,
    private readonly statement: string,
  ) {
    this.#batcher = new TurnBatcher(writer.runtime.clock, LIMITS, (batch) => this.#read(batch));
  }

  read(name: string, options: CallOptions): Promise<Row | undefined> {
    return this.writer.lane.share<Row | undefined>("read", "read the lock", options, (call) =>
      this.#batcher.add({ ...call, name }),
    );
  }

  async #read(batch: readonly Waiting<Row>[]): Promise<void> {
    const { writer, statement } = this;
    const timeoutMs =
      Math.max(...batch.map(({ deadline }) => deadline)) - writer.runtime.clock.now();
    const names = batch.map(({ name }) => name);
    try {
      const rows = await writer.readSettled<Row>("read the lock", { timeoutMs }, statement, [
        names,
      ]);
      const byName = new Map(rows.map((row) => [row.name, row]));
      for (const { name, resolve } of batch) resolve(byName.get(name));
    } catch (error) {
      if (batch.length === 1 || !isUntranslatable(error)) {
        for (const { reject } of batch) reject(error);
        return;
      }
      // Only the names that the database's encoding lacks fail.
      await this.#read(batch.slice(0, batch.length / 2));
      await this.#read(batch.slice(batch.length / 2));
    }
  }
}
