import { usageError } from "../../errors.ts";
import type { Log } from "../../keys/log.ts";
import { PageTime } from "../../keys/read/page-time.ts";
import { MAX_ERROR_CHARACTERS } from "../../messaging/service-bounds.ts";
import { Operation } from "../../runtime/operation.ts";
import type { CallOptions, Runtime } from "../../runtime/runtime.ts";
import { DEFAULT_TIMEOUT_MS } from "../../store/calls.ts";
import type { LogStore } from "../../store/ports.ts";
import { ALARM_ROWS, LATE_ALARM_MS, type StoredAlarm } from "../stored-alarm.ts";
import { type AlarmRow, readAlarmRows, writeInBatches } from "./alarm-rows.ts";

const PAGE_LIMIT = { default: 100, max: 1_000 } as const;
/** Maximum pages of the store that one call reads, so its work is bounded however few alarms match. */
const MAX_READ_PAGES = 10;

export type AlarmPhaseName = "pending" | "late" | "failed";

export interface ListedAlarm {
  readonly key: string;
  readonly phase: AlarmPhaseName;
  /** Time of the next attempt in milliseconds since the epoch; null if the alarm has failed. */
  readonly at: number | null;
  readonly attempts: number;
  /** Empty: none. */
  readonly error: string;
}

/** A page of the alarms of the keys with `prefix`. `after` is `next` of the previous page, or empty. */
export interface AlarmRange {
  readonly prefix: string;
  readonly after: string;
}

export interface AlarmQuery extends AlarmRange {
  /** Empty: all. */
  readonly phases: readonly AlarmPhaseName[];
  /** 0: the default. */
  readonly limit: number;
}

type ExistingRow = AlarmRow & { readonly alarm: StoredAlarm };

interface AlarmAdminOptions {
  readonly runtime: Runtime;
  readonly shutdown: AbortSignal;
  readonly store: Pick<LogStore, "newest">;
  readonly log: Pick<Log, "writer" | "statePrefixes">;
  /** Returns those of the keys whose alarm handlers run. Never rejects. */
  readonly findRunning: (keys: string[]) => Promise<readonly string[]>;
}

/** The operator's calls on the stored alarms of the declared prefixes. They work on any node, also without a leader. */
export class AlarmAdmin {
  constructor(private readonly options: AlarmAdminOptions) {}

  /** `next` is empty after the last page. Throws `invalid_argument`, and the store's errors. */
  async list(
    query: AlarmQuery,
    call: CallOptions,
  ): Promise<{ alarms: ListedAlarm[]; next: string }> {
    const { phases } = query;
    const limit = query.limit || PAGE_LIMIT.default;
    if (limit > PAGE_LIMIT.max) {
      throw usageError(`alarms: limit ${limit}: give a whole number from 1 to ${PAGE_LIMIT.max}`);
    }
    using operation = this.#operation("alarms", call);
    const { found, next } = await this.#firstMatches(query, operation, async (rows) =>
      (await this.#describe(rows)).filter(
        ({ phase }) => phases.length === 0 || phases.includes(phase),
      ),
    );
    const alarms = found.slice(0, limit);
    return { alarms, next: found.length > limit ? (alarms.at(-1) as ListedAlarm).key : next };
  }

  /** Makes the failed alarms of a page due. An alarm that changes meanwhile stays as it is. Throws like `list`. */
  async retry(range: AlarmRange, call: CallOptions): Promise<{ retried: number; next: string }> {
    const { runtime, log } = this.options;
    using operation = this.#operation("retryAlarms", call);
    const { found, next } = await this.#firstMatches(range, operation, async (rows) =>
      rows.filter(({ alarm }) => alarm.at === undefined),
    );
    const due: StoredAlarm = { at: Math.floor(runtime.clock.wallMicros() / 1e3) };
    const retried = await writeInBatches(found, ({ key, version }) =>
      log.writer.put(ALARM_ROWS + key, JSON.stringify(due), {
        ifVersion: version,
        ...limitsOf(operation),
      }),
    );
    return { retried, next };
  }

  #operation(what: string, call: CallOptions): Operation {
    const { runtime, shutdown } = this.options;
    return new Operation(runtime.clock, what, call, DEFAULT_TIMEOUT_MS, shutdown);
  }

  /** Reads pages of the store until `select` finds something in one. */
  async #firstMatches<T>(
    { prefix, after }: AlarmRange,
    operation: Operation,
    select: (rows: ExistingRow[]) => Promise<T[]>,
  ): Promise<{ found: T[]; next: string }> {
    const { runtime, store, log } = this.options;
    if (after !== "" && !after.startsWith(prefix)) {
      const fix = "give `next` of the previous page, with the same prefix";
      throw usageError(`${operation.what}: \`after\` is not under the prefix: ${fix}`);
    }
    if (log.statePrefixes.all().length === 0) return { found: [], next: "" };
    const exists = (row: AlarmRow): row is ExistingRow =>
      row.alarm !== null && log.statePrefixes.prefixOf(row.key) !== null;
    const time = new PageTime(runtime.clock, limitsOf(operation));
    let start = after || null;
    for (let pages = 1; ; pages++) {
      const { rows, next } = await readAlarmRows(store, prefix, start, limitsOf(operation));
      const found = await select(rows.filter(exists));
      const isDone = found.length > 0 || next === null || pages === MAX_READ_PAGES;
      if (isDone || !(await time.allowsNextRead())) return { found, next: next ?? "" };
      start = next;
    }
  }

  async #describe(rows: readonly ExistingRow[]): Promise<ListedAlarm[]> {
    const lateBefore = this.options.runtime.clock.wallMicros() / 1e3 - LATE_ALARM_MS;
    const isOverdue = ({ at }: StoredAlarm) => at !== undefined && at < lateBefore;
    // The stored alarm does not show whether its attempt still runs.
    const begun = rows.filter(({ alarm }) => isOverdue(alarm) && alarm.unended !== undefined);
    const running = new Set(
      begun.length === 0 ? [] : await this.options.findRunning(begun.map(({ key }) => key)),
    );
    return rows.map(({ key, alarm }) => {
      const { at = null, attempts = 0, error = "" } = alarm;
      const isLate = isOverdue(alarm) && !running.has(key);
      const phase = at === null ? "failed" : isLate ? "late" : "pending";
      return {
        key,
        phase,
        at,
        attempts,
        error: error.slice(0, MAX_ERROR_CHARACTERS).toWellFormed(),
      };
    });
  }
}

function limitsOf(operation: Operation): CallOptions {
  return { timeoutMs: operation.remainingMs(), signal: operation.callerSignal };
}
