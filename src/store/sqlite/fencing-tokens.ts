import type { Statement } from "bun:sqlite";
import { type CallOptions, machineBootId } from "../../runtime/runtime.ts";
import { timeLeft } from "../calls.ts";
import { rising } from "../store-rules.ts";
import type { Connection } from "./connection.ts";
import { META_TABLE } from "./schema.ts";

/** Microseconds by which the bound is ahead of a token. So at most one takeover in this time waits for the disk. */
const AHEAD_MICROS = 10_000_000;
const LAST = "last_token";
const BOUND = "token_bound/";

type WriteInMemory = <T>(options: CallOptions, work: () => T) => Promise<T>;

/**
 * Creates the tokens of one file. Each is greater than all earlier ones, even if rows were deleted, the wall clock
 * was set back, or a power failure lost a token. For that, a bound on the disk limits the tokens of this boot, and
 * the next boot's tokens start above it.
 */
export class FencingTokens {
  readonly #read: Statement<{ name: string; value: number }, []>;
  readonly #write: Statement<unknown, [string, number]>;
  readonly #dropBounds: Statement<unknown, []>;
  /** Number of durable writes that have begun. */
  #durableWrites = 0;

  constructor(private readonly connection: Connection) {
    const bounds = `name >= '${BOUND}' AND name < '${BOUND}~'`;
    this.#read = connection.prepare(
      `SELECT name, value FROM ${META_TABLE} WHERE name = '${LAST}' OR (${bounds})`,
    );
    this.#write = connection.prepare(
      `INSERT INTO ${META_TABLE} (name, value) VALUES (?, ?)
       ON CONFLICT (name) DO UPDATE SET value = excluded.value`,
    );
    this.#dropBounds = connection.prepare(`DELETE FROM ${META_TABLE} WHERE ${bounds}`);
  }

  /**
   * Runs `work` as a transaction that creates a token, and syncs it to the disk only if it must be durable. `work`
   * returns null if `next` does. `writeInMemory` runs the attempts that are not durable.
   */
  async write<T>(
    what: string,
    options: CallOptions,
    work: (durable: boolean) => T | null,
    writeInMemory: WriteInMemory = (call, step) => this.connection.write(what, call, step, false),
  ): Promise<T> {
    const rest = timeLeft(this.connection.runtime.clock, options);
    let durableWrites: number;
    // One durable write moves the bound for all concurrent callers. A sync for each would block the event loop.
    do {
      durableWrites = this.#durableWrites;
      const result = await writeInMemory(rest(), () => work(false));
      if (result !== null) return result;
    } while (this.#durableWrites !== durableWrites);
    this.#durableWrites++;
    return (await this.connection.write(what, rest(), () => work(true))) as T; // a durable attempt never returns null
  }

  /**
   * Called within a transaction. Returns the next token after `earlier` and all others. Returns null, and writes
   * nothing, if the token would exceed the bound and the transaction is not durable.
   */
  next(earlier: number, durable: boolean): number | null {
    const { clock } = this.connection.runtime;
    const ownBound = `${BOUND}${machineBootId(clock)}`;
    let last = earlier;
    let bound = 0;
    for (const { name, value } of this.#read.all()) {
      if (name === ownBound) bound = value;
      else last = Math.max(last, value);
    }
    const token = rising(clock.wallMicros(), last);
    if (token > bound) {
      if (!durable) return null;
      this.#dropBounds.run();
      this.#write.run(ownBound, token + AHEAD_MICROS);
    }
    this.#write.run(LAST, token);
    return token;
  }
}
