import { HedgerowError } from "../../errors.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import { fenced, timeLeft } from "../calls.ts";
import { type Commit, type CommitOutcome, type Entry, type Fence, NO_APPEND_ID } from "../ports.ts";
import { type CommitRow, unorderedCommit } from "./commit-statement.ts";
import { isLockTimeout, isUntranslatable } from "./errors.ts";
import { GuardedWriter, mayWaitAgain } from "./guarded-writer.ts";
import type { ConnectionPool } from "./pool.ts";
import { keyHash, selectVersion } from "./sql.ts";
import type { Tables } from "./tables.ts";
import { unstorableTexts } from "./unstorable-texts.ts";

/** Maximum number of locked keys that a writer remembers. */
const MAX_LOCKED_KEYS = 1_000;

/** Runs commits, and finds the keys at fault if the server rejects one. */
export class CommitWriter {
  // Separate writers, since callers often abandon direct writes, which must not delay the leader's commits.
  readonly leaders: GuardedWriter;
  readonly #direct: GuardedWriter;
  /** Keys whose rows were locked at their last commit. They are probed first, since a wait delays other keys. */
  readonly #lockedKeys = new Map<string, HedgerowError>();

  constructor(
    private readonly pool: ConnectionPool,
    private readonly tables: Tables,
  ) {
    this.leaders = new GuardedWriter(pool, tables);
    this.#direct = new GuardedWriter(pool, tables);
  }

  async commit(commit: Commit, fence: Fence | null, options: CallOptions): Promise<CommitOutcome> {
    const rest = timeLeft(this.pool.runtime.clock, options);
    const writer = fence === null ? this.#direct : this.leaders;
    const { text, values } = unorderedCommit(this.tables, commit, fence);
    for (;;) {
      const errors = await this.#probeLockedKeys(commit.rows, rest());
      if (errors.size > 0) return { kind: "failed", errors };
      try {
        const [row] = await writer.writeOnce<CommitRow>("commit", rest(), text, values);
        if (row === undefined) throw fenced(fence?.name ?? "");
        return outcomeOf(row);
      } catch (error) {
        if (isUntranslatable(error)) return this.#unstorableOutcome(commit, error, rest);
        if (!isLockTimeout(error)) throw error;
        const locked = await this.#findLockedKeys(commit.rows, rest());
        if (locked.length > 0) return this.#lockedOutcome(locked, HedgerowError.from(error));
        if (!mayWaitAgain(rest())) throw error;
      }
    }
  }

  /** Resolves when no abandoned commit can take effect any more. */
  async settle(what: string, rest: () => CallOptions): Promise<void> {
    await this.leaders.settle(what, rest());
    await this.#direct.settle(what, rest());
  }

  #lockedOutcome(keys: readonly string[], error: HedgerowError): CommitOutcome {
    if (this.#lockedKeys.size >= MAX_LOCKED_KEYS) this.#lockedKeys.clear();
    for (const key of keys) this.#lockedKeys.set(key, error);
    return { kind: "failed", errors: new Map(keys.map((key) => [key, error])) };
  }

  /** The errors of the keys that are still locked. Forgets the other keys of these rows. */
  async #probeLockedKeys(
    rows: readonly Entry[],
    options: CallOptions,
  ): Promise<ReadonlyMap<string, HedgerowError>> {
    const errors = new Map<string, HedgerowError>();
    if (this.#lockedKeys.size === 0) return errors;
    const suspects = rows.filter(({ key }) => this.#lockedKeys.has(key));
    const locked = new Set(await this.#findLockedKeys(suspects, options));
    for (const { key } of suspects) {
      const error = this.#lockedKeys.get(key);
      if (error !== undefined && locked.has(key)) errors.set(key, error);
      else this.#lockedKeys.delete(key);
    }
    return errors;
  }

  /** The keys whose rows another transaction locks. Waits neither for a row nor for a replica. */
  async #findLockedKeys(rows: readonly Entry[], options: CallOptions): Promise<string[]> {
    if (rows.length === 0) return [];
    const { keys, log } = this.tables;
    const isLocked = (table: string, row: string) =>
      `(SELECT true FROM ${table} AS r WHERE ${row})
        AND (SELECT true FROM ${table} AS r WHERE ${row} FOR NO KEY UPDATE SKIP LOCKED) IS NULL`;
    const replaced = `r.ctid = (SELECT place FROM (${selectVersion(this.tables, "'-'", "a.hash", "ctid AS place, *")}) AS v)`;
    const text = `SELECT n::int FROM unnest($1::uuid[], $2::int[]) WITH ORDINALITY AS a (hash, replaces, n)
      WHERE set_config('synchronous_commit', 'off', true) = 'off'
        AND (${isLocked(keys, "r.hash = a.hash")} OR replaces = 1 AND ${isLocked(log, replaced)})`;
    const found = await this.pool.read<{ n: number }>("commit", options, text, [
      rows.map(({ key }) => keyHash(key)),
      rows.map(({ id }) => (id === NO_APPEND_ID ? 1 : 0)),
    ]);
    return found.map(({ n }) => rows[n - 1]?.key as string);
  }

  /** The outcome of a commit with a text that the database's encoding lacks. */
  async #unstorableOutcome(
    { rows, expected, fences }: Commit,
    cause: unknown,
    rest: () => CallOptions,
  ): Promise<CommitOutcome> {
    const textsOf = ({ key, id, value, leader }: Entry) => [key, id, value, leader];
    const conditions = [...expected.map(({ id }) => id), ...fences.map(({ name }) => name)];
    const texts = [...rows.flatMap(textsOf), ...conditions];
    const unstorable = await unstorableTexts(this.pool, "commit", texts, rest);
    if (unstorable.size === 0) throw cause;
    const errors = new Map<string, HedgerowError>();
    for (const row of rows) {
      const error = textsOf(row)
        .map((text) => unstorable.get(text))
        .find(Boolean);
      if (error !== undefined) errors.set(row.key, error);
    }
    // No version and no lock has such a text, so its condition does not hold.
    return errors.size > 0 ? { kind: "failed", errors } : { kind: "refused" };
  }
}

function outcomeOf({ time, timestamps }: CommitRow): CommitOutcome {
  if (time === null) return { kind: "refused" };
  const each = timestamps === "" ? [] : timestamps.split(",").map(Number);
  return { kind: "committed", timestamps: each, time: Number(time) };
}
