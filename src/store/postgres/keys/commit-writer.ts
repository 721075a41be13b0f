import { HedgerowError } from "../../../errors.ts";
import type { CallOptions } from "../../../runtime/runtime.ts";
import { checkCommit } from "../../argument-checks.ts";
import { fencedError, timeLeft } from "../../calls.ts";
import {
  type Commit,
  type CommitOutcome,
  type Entry,
  type Fence,
  type LogAbilities,
  NO_APPEND_ID,
} from "../../ports.ts";
import type { Value } from "../connection/connection.ts";
import { GuardedWriter, mayWaitAgain, writeGuard } from "../connection/guarded-writer.ts";
import type { ConnectionLane } from "../connection/connection-lane.ts";
import { COMMIT_CONFLICT, isLockTimeout, isTableLockTimeout, isUntranslatable } from "../errors.ts";
import type { TableOrder } from "../schema/table-order.ts";
import type { Tables } from "../schema/tables.ts";
import {
  fenceTable,
  fenceValues,
  isNewest,
  keyHash,
  MICROS,
  REPLACE_ROW,
  selectVersion,
  TIMELINE,
} from "../sql.ts";
import { BoundValues } from "./bound-values.ts";
import { LockedRows } from "./locked-rows.ts";
import { unstorableTexts } from "./unstorable-texts.ts";

/** Runs commits, and finds the keys that caused the error if the server rejects one. */
export class CommitWriter {
  // Separate writers, since callers often abandon direct writes, which must not delay the leader's commits.
  readonly leaders: GuardedWriter;
  readonly #direct: GuardedWriter;
  readonly #lockedRows: LockedRows;

  constructor(
    private readonly lane: ConnectionLane,
    private readonly tables: Tables,
    private readonly order: TableOrder,
  ) {
    this.leaders = new GuardedWriter(lane, tables);
    this.#direct = new GuardedWriter(lane, tables);
    this.#lockedRows = new LockedRows(lane, tables);
  }

  async commit(commit: Commit, fence: Fence | null, options: CallOptions): Promise<CommitOutcome> {
    const rest = timeLeft(this.lane.runtime.clock, options);
    const writer = fence === null ? this.#direct : this.leaders;
    for (;;) {
      const abilities = await this.#abilitiesFor(commit, rest());
      checkCommit(commit, fence, abilities);
      const stillLocked = await this.#lockedRows.recheck(commit, rest());
      if (stillLocked !== null) return stillLocked;
      const statement = abilities.hasTableOrder ? orderedCommit : unorderedCommit;
      const { text, values } = statement(this.tables, commit, fence);
      try {
        const [row] = await writer.writeOnce<CommitRow>("commit", rest(), text, values);
        if (row === undefined) throw fencedError(fence?.name ?? "");
        return outcomeOf(row, commit.rows);
      } catch (error) {
        if (isUntranslatable(error)) return this.#unstorableOutcome(commit, error, rest);
        if (abilities.hasTableOrder && (await this.order.noticeLoss(error, rest()))) continue;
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

  /** Reads the database only for a commit that needs an order which this store has not seen yet. */
  async #abilitiesFor({ rows, expected }: Commit, options: CallOptions): Promise<LogAbilities> {
    const { abilities } = this.order;
    if (abilities.hasTableOrder) return abilities;
    const keys = new Set(rows.map(({ key }) => key));
    const needsOrder = keys.size < rows.length || expected.some(({ key }) => !keys.has(key));
    return needsOrder ? this.order.readAbilities(options) : abilities;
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

function outcomeOf({ time, timestamps }: CommitRow, rows: readonly Entry[]): CommitOutcome {
  if (time === null) return { kind: "refused" };
  const first = Number(time) - rows.length + 1;
  const listed = timestamps?.split(",");
  return {
    kind: "committed",
    timestamps: rows.map((_, i) => (listed === undefined ? first + i : Number(listed[i]))),
    time: Number(time),
  };
}

function tableLockedError(): HedgerowError {
  const problem = "commit: another transaction holds the log table's lock, nothing was written";
  const fix = "check the synchronous replicas, and run hedgerow doctor";
  return new HedgerowError("unavailable", `${problem}: ${fix}`);
}

/** A commit's statement, which `GuardedWriter` runs. It returns no row if the leader's fence fails. */
interface CommitStatement {
  readonly text: string;
  readonly values: readonly Value[];
}

/** The result of a commit's statement. */
interface CommitRow {
  /** The log's time; null if the commit was refused. */
  readonly time: string | null;
  /** The rows' timestamps, separated by commas. Absent if they are consecutive, and end with `time`. */
  readonly timestamps?: string;
}

/** The commit on tables with an order. It locks the fences' rows before the table, like all other writers. */
export function orderedCommit(
  tables: Tables,
  { rows, expected, fences, validUntil, timeline, after }: Commit,
  fence: Fence | null,
): CommitStatement {
  const bound = new BoundValues(fenceValues(fence));
  const parameters = [
    ...rowColumns(rows, bound),
    bound.addColumn(expected, "uuid", ({ key }) => keyHash(key)),
    bound.addColumn(expected, "text", ({ id }) => id),
    bound.addColumn(expected, "bigint", ({ timestamp }) => timestamp ?? null),
    bound.add(lastValidTime(validUntil), "bigint"),
  ];
  let holds = fencesHold(tables, fences, bound);
  if (timeline !== undefined)
    holds += ` AND ('x' || ${TIMELINE})::bit(32)::bigint = ${bound.add(timeline, "bigint")}`;
  let write = `${tables.commit}(${parameters})`;
  if (after !== undefined)
    write = `CASE WHEN ${tables.tick}(1, ${bound.add(after, "bigint")}) > 0 THEN ${write} END`;
  const time = `CASE WHEN ${holds} THEN ${write} END`;
  return withFence(tables, fence, bound, ` SELECT ${time} AS time FROM fence`);
}

/**
 * The commit on tables without an order, which older releases up to 0.1.0 (104a0bd9) create. It checks its conditions
 * in the statement's snapshot, then changes the rows of `logtable_keys`, which makes the writers of a key wait for each
 * other. It fails with COMMIT_CONFLICT if an expected key was written since the snapshot. Parts without input are left
 * out, since the server would start them anyway.
 */
function unorderedCommit(
  tables: Tables,
  { rows, expected, fences, validUntil }: Commit,
  fence: Fence | null,
): CommitStatement {
  const bound = new BoundValues(fenceValues(fence));
  const byKey = new Map(expected.map((version) => [version.key, version]));
  const columns = [
    ...rowColumns(rows, bound),
    // Empty arrays are shorter to send than nulls, and unnest treats both alike.
    bound.addColumn(byKey.size > 0 ? rows : [], "text", ({ key }) => byKey.get(key)?.id ?? null),
    bound.addColumn(
      byKey.size > 0 ? rows : [],
      "bigint",
      ({ key }) => byKey.get(key)?.timestamp ?? null,
    ),
  ];
  const checks =
    byKey.size === 0
      ? "NULL::text AS seen, true AS holds"
      : `CASE WHEN i.expected_id IS NOT NULL
          THEN coalesce((SELECT newest::text FROM ${tables.keys} AS k WHERE k.hash = i.hash), '') END AS seen,
        i.expected_id IS NULL OR ${isNewest(tables, "i.hash", "i.expected_id", "i.expected_time")} AS holds`;
  const insert = `INSERT INTO ${tables.log} (hash, id, timestamp, key, value, leader)
    SELECT hash, id, newest, key, value, leader FROM written`;
  const replaced = rows.some(({ id }) => id === NO_APPEND_ID)
    ? `, replaced AS (${insert} WHERE id = '-' ${REPLACE_ROW})`
    : "";
  const body = `input AS MATERIALIZED (SELECT i.*, ${checks}
      FROM unnest(${columns}) WITH ORDINALITY AS i (hash, key, id, value, leader, expected_id, expected_time, n)),
    go AS MATERIALIZED (SELECT ${MICROS} AS micros FROM fence WHERE ${fencesHold(tables, fences, bound)}
      AND ${MICROS} <= ${bound.add(lastValidTime(validUntil), "bigint")}
      AND NOT EXISTS (SELECT FROM input AS i
        WHERE NOT holds OR id <> '-' AND (SELECT true FROM (${selectVersion(tables, "i.id", "i.hash")}) AS l))),
    head AS (INSERT INTO ${tables.keys} AS k (hash, key, newest, newest_id, expected)
      SELECT hash, key, micros, id, seen FROM input, go ORDER BY hash
      ON CONFLICT (hash) DO UPDATE SET newest_id = excluded.newest_id, newest = CASE
        WHEN excluded.expected <> k.newest::text THEN ('${COMMIT_CONFLICT} ' || k.newest)::bigint
        ELSE greatest(k.newest + 1, excluded.newest) END
      RETURNING hash, newest),
    written AS (SELECT * FROM input JOIN head USING (hash)),
    added AS (${insert} WHERE id <> '-')${replaced}
    SELECT (SELECT greatest(${MICROS}, (SELECT max(newest) FROM head)) FROM go) AS time,
      array_to_string(ARRAY(SELECT newest FROM written ORDER BY n), ',') AS timestamps FROM fence`;
  return withFence(tables, fence, bound, `, ${body}`);
}

function rowColumns(rows: readonly Entry[], bound: BoundValues): string[] {
  return [
    bound.addColumn(rows, "uuid", ({ key }) => keyHash(key)),
    bound.addColumn(rows, "text", ({ key }) => key),
    bound.addColumn(rows, "text", ({ id }) => id),
    bound.addColumn(rows, "text", ({ value }) => value),
    bound.addColumn(rows, "text", ({ leader }) => leader),
  ];
}

/** Begins a statement with the table `fence`. */
function withFence(
  tables: Tables,
  fence: Fence | null,
  { values }: BoundValues,
  rest: string,
): CommitStatement {
  const guard = writeGuard(tables, values.length + 1);
  return { text: `WITH ${fenceTable(tables, fence !== null, guard)}${rest}`, values };
}

/** Whether all locks have their tokens. The row locks block take-overs until the commit ends. */
function fencesHold(tables: Tables, fences: readonly Fence[], bound: BoundValues): string {
  if (fences.length === 0) return "true";
  const names = bound.addColumn(fences, "text", ({ name }) => name);
  const tokens = bound.addColumn(fences, "bigint", ({ token }) => token);
  return `NOT EXISTS (SELECT * FROM unnest(${names}, ${tokens}) EXCEPT SELECT * FROM (SELECT name, token
    FROM ${tables.lock} WHERE name = ANY (${names}) AND timeline = ${TIMELINE} ORDER BY name FOR KEY SHARE) AS held)`;
}

function lastValidTime(validUntil: number): number {
  return Math.min(validUntil, Number.MAX_SAFE_INTEGER);
}
