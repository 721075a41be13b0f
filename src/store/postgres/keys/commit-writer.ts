import { HedgerowError } from "../../../errors.ts";
import type { CallOptions } from "../../../runtime/runtime.ts";
import { checkCommit } from "../../argument-checks.ts";
import { fencedError, timeLeft } from "../../calls.ts";
import type {
  Commit,
  CommitOptions,
  CommitOutcome,
  CommitShortcuts,
  Entry,
  Fence,
  LogAbilities,
} from "../../ports.ts";
import type { Row } from "../connection/connection.ts";
import { GuardedWriter, mayWaitAgain } from "../connection/guarded-writer.ts";
import type { ConnectionLane } from "../connection/connection-lane.ts";
import { isDenied, isLockTimeout, isTableLockTimeout, isUntranslatable } from "../errors.ts";
import { findOwnerProblem } from "../schema/object-owners.ts";
import type { Tables } from "../schema/tables.ts";
import { fenceValues } from "../sql.ts";
import { BoundValues } from "./bound-values.ts";
import {
  callCommit,
  type CommitStatement,
  expectedColumns,
  orderedOutcome,
  rowColumns,
  UNCONFIRMED_REFUSAL,
  withFence,
} from "./commit-statement.ts";
import { conditionalCommit } from "./conditional-commit.ts";
import { inboxCommit } from "./inbox-commit.ts";
import { LockedRows } from "./locked-rows.ts";
import { unstorableTexts } from "./unstorable-texts.ts";

export const ABILITIES: LogAbilities = { versionsPerKey: "any", backgroundRowsPerCommit: 64 };

/** Runs commits, and finds the keys that caused the error if the server rejects one. */
export class CommitWriter {
  // Separate writers, since callers often abandon direct writes, which must not delay the leader's commits.
  readonly leaders: GuardedWriter;
  readonly #direct: GuardedWriter;
  readonly #lockedRows: LockedRows;

  constructor(
    private readonly lane: ConnectionLane,
    private readonly tables: Tables,
  ) {
    this.leaders = new GuardedWriter(lane, tables);
    this.#direct = new GuardedWriter(lane, tables);
    this.#lockedRows = new LockedRows(lane, tables);
  }

  async commit(
    commit: Commit,
    fence: Fence | null,
    options: CommitOptions,
  ): Promise<CommitOutcome> {
    const rest = timeLeft(this.lane.runtime.clock, options);
    const writer = fence === null ? this.#direct : this.leaders;
    let { shortcuts } = options;
    checkCommit(commit, fence, ABILITIES);
    for (;;) {
      const stillLocked = await this.#lockedRows.recheck(commit, rest());
      if (stillLocked !== null) return stillLocked;
      const { text, values, outcomeOf } = this.#statementOf(commit, fence, shortcuts);
      try {
        const rows = await writer.writeOnce<Row>("commit", rest(), text, values);
        if (rows.length === 0) throw fencedError(fence?.name ?? "");
        return outcomeOf(rows);
      } catch (error) {
        if (isUntranslatable(error) && shortcuts !== undefined) {
          shortcuts = undefined; // the text may be only in the lookup
          continue;
        }
        if (isUntranslatable(error)) return this.#unstorableOutcome(commit, error, rest);
        if (isDenied(error)) throw await this.#explainDenial(error, rest());
        if (!isLockTimeout(error)) throw error;
        if (!isTableLockTimeout(error)) {
          const locked = await this.#lockedRows.find(commit, HedgerowError.from(error), rest());
          if (locked !== null) return locked;
        }
        if (!mayWaitAgain(rest())) throw isTableLockTimeout(error) ? tableLockedError() : error;
      }
    }
  }

  /** Resolves when no abandoned commit can take effect any more. */
  async settle(what: string, rest: () => CallOptions): Promise<void> {
    await this.leaders.settle(what, rest());
    await this.#direct.settle(what, rest());
  }

  /** The server's error does not say whose right is missing. It may be that of the functions' owner. */
  async #explainDenial(denial: unknown, options: CallOptions): Promise<unknown> {
    const found = await findOwnerProblem(this.lane, this.tables, options).catch(() => null); // the denial counts
    if (found?.isBroken !== true) return denial;
    return new HedgerowError(
      "store_failed",
      `commit: ${found.problem}: hedgerow doctor prints the repair`,
    );
  }

  /** A lookup must not miss an abandoned commit that may still take effect, so it comes along only if there is none. */
  #statementOf(
    commit: Commit,
    fence: Fence | null,
    shortcuts: CommitShortcuts | undefined,
  ): CommitStatement {
    if (commit.queuedCalls !== undefined) return inboxCommit(this.tables, commit, fence);
    if (shortcuts === undefined) return orderedCommit(this.tables, commit, fence);
    const isSettled = this.leaders.isSettled && this.#direct.isSettled;
    const lookup = commit.expected.length > 0 && isSettled ? shortcuts.lookup() : null;
    return lookup === null
      ? orderedCommit(this.tables, commit, fence, false)
      : conditionalCommit(this.tables, commit, fence, lookup, shortcuts.parts());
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
    const unstorable = await unstorableTexts(this.lane, "commit", texts, rest);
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

function tableLockedError(): HedgerowError {
  const problem = "commit: another transaction holds the log table's lock, nothing was written";
  const fix = "check the synchronous replicas, and run hedgerow doctor";
  return new HedgerowError("unavailable", `${problem}: ${fix}`);
}

/** The plain commit. `confirmsRefusal`: whether a refusal also waits for synchronous replicas. */
export function orderedCommit(
  tables: Tables,
  commit: Commit,
  fence: Fence | null,
  confirmsRefusal = true,
): CommitStatement {
  const bound = new BoundValues(fenceValues(fence));
  const arrays = [...rowColumns(commit.rows, bound), ...expectedColumns(commit.expected, bound)];
  const call = callCommit(tables, commit, arrays, bound);
  const time = confirmsRefusal ? call : `coalesce(${call}, ${UNCONFIRMED_REFUSAL})`;
  return {
    ...withFence(tables, fence, bound, ` SELECT ${time} AS time FROM fence`),
    outcomeOf: ([row]) => orderedOutcome(row?.time, commit.rows.length, confirmsRefusal),
  };
}
