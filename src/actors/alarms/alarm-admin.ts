// A bulk retry is a call of `AlarmAdmin.retry`, which makes the failing alarms under a key prefix due at once.
import { HedgerowError, usageError } from "../../errors.ts";
import type { Log } from "../../keys/log.ts";
import { PageTime } from "../../keys/read/page-time.ts";
import { Operation, sleep } from "../../runtime/operation.ts";
import type { CallOptions, Runtime } from "../../runtime/runtime.ts";
import { DEFAULT_TIMEOUT_MS } from "../../store/calls.ts";
import type { LogStore } from "../../store/ports.ts";
import type { ActorAdmin } from "../admin/actor-admin.ts";
import { wallMsOf } from "../admin/alarm-edits.ts";
import { retriedAlarm } from "./stored-alarm.ts";
import { type AlarmRow, formatAlarmRow, readAllAlarmRows, writeInBatches } from "./alarm-rows.ts";
import { type AlarmPhaseName, isOverdue, type ListedAlarm, listedAlarmOf } from "./listed-alarm.ts";

const PAGE_LIMIT = { default: 100, max: 1_000 } as const;
/** Maximum pages of the store that one call reads, so its work is bounded however few alarms match. */
const MAX_READ_PAGES = 10;
/**
 * A bulk retry changes this many keys at once, and checks its remaining time between two such groups. Later groups can
 * be slow, since the alarms that earlier groups have made due are running by then.
 */
const KEYS_PER_PART = 200;
/**
 * Pauses in milliseconds before `#retryDirectly` tries again to write the rows that it has skipped, since they had
 * changed.
 */
const RETRY_PAUSES_MS = [50, 100, 200, 400, 800];
/**
 * Shares of a bulk retry's timeout. It begins another group of keys only while `part` of the timeout is left, and
 * keeps `read` of it for `#retryDirectly`.
 */
const TIME_SHARES = { part: 0.7, read: 0.25 } as const;

/** A page of the alarms of the keys with `prefix`. `after` is `next` of the previous page, or empty. */
export interface AlarmRange {
  readonly prefix: string;
  readonly after: string;
}

export interface AlarmQuery extends AlarmRange {
  /** Selects the alarms in these phases. If the list is empty and `retrying` is not set, all alarms are selected. */
  readonly phases: readonly AlarmPhaseName[];
  /**
   * Also selects the alarms that have had at least two failed attempts, and will be tried again. The phase "failed" has
   * only the alarms that have used up their attempts. Default false.
   */
  readonly retrying?: boolean | undefined;
  /** The number of alarms in a page; 0 means the default of 100. */
  readonly limit: number;
}

export interface RetriedPage {
  /** Number of alarms that have become due. */
  readonly retried: number;
  readonly next: string;
  /** The keys whose alarms may not have been retried, and the error of the first. Absent if there are none. */
  readonly skipped?: { readonly keys: string[]; readonly error: string };
}

/** The progress of one bulk retry. */
interface Retry {
  readonly operation: Operation;
  retried: number;
  /** The errors of the skipped keys. */
  readonly skipped: Map<string, string>;
}

interface RetriedRow extends AlarmRow {
  /** Number of its alarms that have become due. */
  readonly retried: number;
}

interface AlarmAdminOptions {
  readonly runtime: Runtime;
  readonly shutdown: AbortSignal;
  readonly store: Pick<LogStore, "newest">;
  readonly log: Pick<Log, "writer" | "statePrefixes">;
  readonly actors: Pick<ActorAdmin, "retryAlarms">;
  /** Returns those of the keys whose alarm handlers run. Never rejects. */
  readonly findRunning: (keys: string[]) => Promise<readonly string[]>;
}

/**
 * The operator's calls on the stored alarms. They cover only the keys under the cluster's state prefixes, which make
 * keys actors. They work on any node, also without a leader.
 */
export class AlarmAdmin {
  constructor(private readonly options: AlarmAdminOptions) {}

  /** `next` is empty after the last page. Throws `invalid_argument`, and the store's errors. */
  async list(
    query: AlarmQuery,
    call: CallOptions,
  ): Promise<{ alarms: ListedAlarm[]; next: string }> {
    const { phases, retrying = false } = query;
    const isSelected = (alarm: ListedAlarm) =>
      (phases.length === 0 && !retrying) ||
      phases.includes(alarm.phase) ||
      (retrying && alarm.retrying);
    const limit = query.limit || PAGE_LIMIT.default;
    if (limit > PAGE_LIMIT.max) {
      throw usageError(`alarms: limit ${limit}: give a whole number from 1 to ${PAGE_LIMIT.max}`);
    }
    using operation = this.#operation("alarms", call);
    const { found, next } = await this.#firstMatches(query, operation, async (rows) =>
      (await this.describe(rows)).filter(isSelected),
    );
    // Exceed the limit to include all alarms of the last key. The next page starts after that key, and would miss
    // them.
    const last = found[limit - 1]?.key ?? "";
    const alarms = found.filter(({ key }, i) => i < limit || key === last);
    return { alarms, next: found.length > alarms.length ? last : next };
  }

  /**
   * Runs one page of a bulk retry: makes the alarms due that have failed at least once. If the timeout nears, it stops
   * early, and `next` says where to continue. Throws like `list`.
   */
  async retry(range: AlarmRange, call: CallOptions): Promise<RetriedPage> {
    using operation = this.#operation("retryAlarms", call);
    const { found, start, next } = await this.#firstMatches(range, operation, async (rows) =>
      this.#retriedRows(rows),
    );
    const retry: Retry = { operation, retried: 0, skipped: new Map() };
    const parts = partsOf(found);
    let after = start;
    for (const part of parts) {
      if (part !== parts[0] && operation.remainingMs() < TIME_SHARES.part * operation.timeoutMs)
        return pageOf(retry, after ?? "");
      const ownerless = await this.#retryAtOwners(part, retry);
      if (ownerless.length > 0)
        await this.#retryDirectly(ownerless, { ...range, after: after ?? "" }, retry);
      after = part.at(-1)?.key ?? null;
    }
    return pageOf(retry, next);
  }

  /**
   * Lists the alarms in these rows. Asks the leader whether the handlers of overdue ones are running, since those are
   * not late.
   */
  async describe(rows: readonly AlarmRow[]): Promise<ListedAlarm[]> {
    const now = wallMsOf(this.options.runtime.clock);
    // A row only shows that an attempt has begun. Whether it still runs or has crashed must be asked.
    const begun = rows.filter(
      (row) => hasOpenAttempt(row) && row.alarms.some(([, alarm]) => isOverdue(alarm, now)),
    );
    const keys = [...new Set(begun.map(({ key }) => key))];
    const running = new Set(keys.length === 0 ? [] : await this.options.findRunning(keys));
    return rows.flatMap(({ key, alarms }) =>
      alarms.map(([name, alarm]) => listedAlarmOf(key, name, alarm, now, running.has(key))),
    );
  }

  /** Asks each key's owner to retry the key's alarms. Returns the rows without an owner, as on a node without shards. */
  async #retryAtOwners(rows: readonly AlarmRow[], retry: Retry): Promise<AlarmRow[]> {
    const { operation, skipped } = retry;
    const leftMs = operation.remainingMs();
    const timeoutMs = Math.max(leftMs / 2, leftMs - TIME_SHARES.read * operation.timeoutMs);
    const call = { timeoutMs, signal: operation.callerSignal };
    const unsupported = new Set<string>();
    const retryKey = async (key: string) => {
      try {
        const retried = await this.options.actors.retryAlarms(key, call);
        retry.retried += retried;
      } catch (error) {
        if (HedgerowError.is(error, "not_supported")) unsupported.add(key);
        else skipped.set(key, HedgerowError.from(error).message);
      }
    };
    await Promise.all(Array.from(new Set(rows.map(({ key }) => key)), retryKey));
    operation.check();
    return rows.filter(({ key }) => unsupported.has(key));
  }

  /**
   * Retries alarms by writing their rows from this node, for keys without an owner. It reads the rows again through
   * `range`, whose first page must therefore include them.
   */
  async #retryDirectly(rows: readonly AlarmRow[], range: AlarmRange, retry: Retry): Promise<void> {
    const { store, runtime } = this.options;
    const { operation } = retry;
    const open = new Set(rows.map(rowKeyOf));
    // `open` has the rows that are not retried yet, because they changed after the read.
    for (const pauseMs of [0, ...RETRY_PAUSES_MS]) {
      if (pauseMs > 0) {
        const leftMs = operation.remainingMs() - pauseMs;
        if (open.size === 0 || leftMs < TIME_SHARES.read * operation.timeoutMs) break;
        await sleep(runtime.clock, pauseMs, operation.signal);
      }
      const page = await readAllAlarmRows(
        store,
        range.prefix,
        range.after || null,
        operation.limits(),
      );
      retry.retried += await this.#retryRows(page.rows, open, operation);
    }
    for (const { key } of rows.filter((row) => open.has(rowKeyOf(row)))) {
      retry.skipped.set(key, `the alarms of ${JSON.stringify(key)} keep changing: retry again`);
    }
  }

  /** Retries the rows that `open` names, and leaves only the skipped rows in `open`. Returns the number of retried alarms. */
  async #retryRows(
    rows: readonly AlarmRow[],
    open: Set<string>,
    operation: Operation,
  ): Promise<number> {
    const wanted = this.#retriedRows(rows.filter((row) => open.has(rowKeyOf(row))));
    const written = await writeInBatches(wanted, (row) => {
      const options = { ifVersion: row.version, ...operation.limits() };
      return this.options.log.writer.put(rowKeyOf(row), formatAlarmRow(row), options);
    });
    open.clear();
    for (const row of wanted) open.add(rowKeyOf(row));
    for (const row of written) open.delete(rowKeyOf(row));
    return written.reduce((sum, { retried }) => sum + retried, 0);
  }

  /** The new values of the rows that have an alarm to retry. */
  #retriedRows(rows: readonly AlarmRow[]): RetriedRow[] {
    const now = wallMsOf(this.options.runtime.clock);
    return rows.map((row) => retriedRow(row, now)).filter(({ retried }) => retried > 0);
  }

  #operation(what: string, call: CallOptions): Operation {
    const { runtime, shutdown } = this.options;
    return new Operation(runtime.clock, what, call, DEFAULT_TIMEOUT_MS, shutdown);
  }

  /**
   * Reads pages of the store until `select` finds something in one, or the limit of pages or of time is reached. The
   * returned `start` is the key after which the last page read begins.
   */
  async #firstMatches<T>(
    { prefix, after }: AlarmRange,
    operation: Operation,
    select: (rows: AlarmRow[]) => Promise<T[]>,
  ): Promise<{ found: T[]; start: string | null; next: string }> {
    const { runtime, store, log } = this.options;
    if (after !== "" && !after.startsWith(prefix)) {
      const fix = "give `next` of the previous page, with the same prefix";
      throw usageError(`${operation.what}: \`after\` is not under the prefix: ${fix}`);
    }
    if (log.statePrefixes.all().length === 0) return { found: [], start: null, next: "" };
    const exists = (row: AlarmRow) =>
      row.alarms.length > 0 && log.statePrefixes.prefixOf(row.key) !== null;
    const time = new PageTime(runtime.clock, operation.limits());
    let start = after || null;
    for (let pages = 1; ; pages++) {
      const { rows, next } = await readAllAlarmRows(store, prefix, start, operation.limits());
      const found = await select(rows.filter(exists));
      const isDone = found.length > 0 || next === null || pages === MAX_READ_PAGES;
      if (isDone || !(await time.allowsNextRead())) return { found, start, next: next ?? "" };
      start = next;
    }
  }
}

/**
 * Splits sorted rows into groups of `KEYS_PER_PART` keys. A key's two rows stay together, since a page can only end
 * at a key.
 */
function partsOf(rows: readonly AlarmRow[]): AlarmRow[][] {
  const byKey = [...Map.groupBy(rows, ({ key }) => key).values()];
  return Array.from({ length: Math.ceil(byKey.length / KEYS_PER_PART) }, (_, i) =>
    byKey.slice(i * KEYS_PER_PART, (i + 1) * KEYS_PER_PART).flat(),
  );
}

function rowKeyOf({ root, key }: AlarmRow): string {
  return root + key;
}

function hasOpenAttempt({ alarms }: AlarmRow): boolean {
  return alarms.some(([, { at, unended }]) => at !== undefined && unended !== undefined);
}

/** The row after a retry at the time `now`. */
function retriedRow(row: AlarmRow, now: number): RetriedRow {
  const alarms = row.alarms.map(([name, alarm]) => [name, retriedAlarm(alarm, now)] as const);
  const retried = alarms.filter(([, alarm], i) => alarm !== row.alarms[i]?.[1]).length;
  return { ...row, alarms, retried };
}

function pageOf({ retried, skipped }: Retry, next: string): RetriedPage {
  const [error] = skipped.values();
  return {
    retried,
    next,
    ...(error !== undefined && { skipped: { keys: [...skipped.keys()], error } }),
  };
}
