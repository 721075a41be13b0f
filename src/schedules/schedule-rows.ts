import { SCHEDULE_PREFIX } from "../api/checks/schedules.ts";
import type { KeyPage, PutOptions } from "../api/keys.ts";
import { HedgerowError } from "../errors.ts";
import type { Log } from "../keys/log.ts";
import { SCHEDULE_ROWS } from "../keys/read/prefix-rules.ts";
import type { CallOptions } from "../runtime/runtime.ts";
import { isCopyOutdated, rowOfState, type ProgressCopy, stateOfRow } from "./stored-forms.ts";
import {
  openRun,
  parsePauseChange,
  parseProgress,
  parseRuns,
  parseState,
  type PauseChange,
  type ScheduleState,
  type StoredRun,
} from "./schedule-state.ts";

// Both the progress and the newest entries of the history are part of the state.

const STATE_PREFIX = `${SCHEDULE_ROWS}state/`;
const ARCHIVE_PREFIX = `${SCHEDULE_ROWS}runs/`;
const PAUSE_PREFIX = `${SCHEDULE_ROWS}pause/`;

/**
 * Number of the history's newest entries that stay in the state. Once the state has twice as many, the older ones move
 * to a second row, the archive.
 */
export const RECENT_RUNS = 10;
export const KEPT_RUNS = 100;

/** The rows of a schedule as read. null: the row does not exist. */
export interface StoredSchedule {
  readonly state: ScheduleState | "damaged" | null;
  readonly progress: ProgressCopy;
  /**
   * When `progress`, the copy in the key `schedule/NAME`, was written, in milliseconds since the
   * epoch by the database's clock.
   */
  readonly progressWrittenAt: number;
  readonly pauseChange: PauseChange | null;
}

/** Options of a write under the schedule's lock. The database rejects the write once the lock has a later holder. */
export type FencedWrite = CallOptions & { readonly fence: NonNullable<PutOptions["fence"]> };

/**
 * Reads and writes the rows of schedules, which are keys in the cluster's key-value log. A schedule has up to four: its
 * state, the archive of its older runs, the last pause or resumption that was made during an attempt, and a copy of its
 * progress for exports. Each put replaces its row.
 */
export class ScheduleRows {
  constructor(private readonly log: Pick<Log, "put" | "reader" | "writer">) {}

  /** Names of all schedules that have a state. */
  names(call: CallOptions): Promise<string[]> {
    return this.#names(STATE_PREFIX, call);
  }

  /** Names of all schedules with a row for a pause or resumption that was made during an attempt. */
  namesWithPauseChange(call: CallOptions): Promise<string[]> {
    return this.#names(PAUSE_PREFIX, call);
  }

  async read(name: string, call: CallOptions): Promise<StoredSchedule> {
    const [state, copy, pauseChange] = await Promise.all([
      this.#readState(name, call),
      this.#readCopy(name, call),
      this.pauseChange(name, call),
    ]);
    return { state, ...copy, pauseChange };
  }

  /** Like `read`, but reads only the state if that has a running attempt, and then returns the attempt. */
  async readUnlessRunning(
    name: string,
    call: CallOptions,
  ): Promise<StoredSchedule | { readonly running: StoredRun }> {
    const state = await this.#readState(name, call);
    const running = state === null || state === "damaged" ? undefined : openRun(state);
    if (running !== undefined) return { running };
    const [copy, pauseChange] = await Promise.all([
      this.#readCopy(name, call),
      this.pauseChange(name, call),
    ]);
    return { state, ...copy, pauseChange };
  }

  /** Returns null if the row is missing or damaged. */
  async pauseChange(name: string, call: CallOptions): Promise<PauseChange | null> {
    const [entry] = await this.log.reader.get(`${PAUSE_PREFIX}${name}`, call);
    return entry === undefined ? null : parsePauseChange(entry.value);
  }

  /** Throws `fenced` if the schedule's lock has had another holder since the attempt with `change.token`. */
  async writePauseChange(name: string, change: PauseChange, call: CallOptions): Promise<void> {
    const fence = { name: `${SCHEDULE_PREFIX}${name}`, token: change.token };
    await this.#put(`${PAUSE_PREFIX}${name}`, change, { ...call, fence });
  }

  /** Whether the schedule has a state, even a damaged one. */
  async hasState(name: string, call: CallOptions): Promise<boolean> {
    return (await this.#readState(name, call)) !== null;
  }

  /** Returns null if the state is missing or damaged. */
  async state(name: string, call: CallOptions): Promise<ScheduleState | null> {
    const state = await this.#readState(name, call);
    return state === "damaged" ? null : state;
  }

  /** The kept history, newest first. `recent` are the runs of a state that was read before this call. */
  async history(
    name: string,
    recent: readonly StoredRun[],
    call: CallOptions,
  ): Promise<StoredRun[]> {
    const [entry] = await this.log.reader.get(`${ARCHIVE_PREFIX}${name}`, call);
    const archived = entry === undefined ? [] : parseRuns(entry.value);
    // Moving runs to the archive writes the archive first and the state second, so both rows may have the same run.
    const known = new Set(recent.map(identityOf));
    const older = archived.filter((run) => !known.has(identityOf(run)));
    return [...recent, ...older].slice(0, KEPT_RUNS);
  }

  async writeState(name: string, state: ScheduleState, write: FencedWrite): Promise<void> {
    await this.#put(`${STATE_PREFIX}${name}`, rowOfState(state), write);
  }

  /**
   * Writes the state, and then the copy of its progress unless `stored`, the copy as it was read, is up to date. After
   * a crash between the two writes, the next process that reads the rows finds the copy behind and writes it again.
   */
  async write(
    name: string,
    state: ScheduleState,
    stored: ProgressCopy,
    write: FencedWrite,
  ): Promise<void> {
    await this.writeState(name, state, write);
    await this.writeCopy(name, state, stored, write);
  }

  /** Writes the copy of the state's progress if `stored` is outdated. */
  async writeCopy(
    name: string,
    state: ScheduleState,
    stored: ProgressCopy,
    write: FencedWrite,
  ): Promise<void> {
    if (!isCopyOutdated(stored, state)) return;
    await this.#put(`${SCHEDULE_PREFIX}${name}`, state.progress, write);
  }

  /**
   * Marks the attempt with the fence's token as `undelivered`: its client may never have received it. Does nothing if
   * the attempt has ended. Another node may write the attempt's outcome with the same token. The put must not replace
   * that outcome, so it succeeds only if the row is unchanged since the read.
   */
  async markUndelivered(name: string, write: FencedWrite): Promise<void> {
    const key = `${STATE_PREFIX}${name}`;
    const [entry] = await this.log.reader.get(key, { timeoutMs: write.timeoutMs });
    const row = entry && parseState(entry.value);
    const run = row && openRun(row);
    if (!run || run.token !== write.fence.token) return;
    const marked = { ...row, runs: row.runs.with(0, { ...run, undelivered: true }) };
    try {
      await this.#put(key, marked, { ...write, ifVersion: entry.version });
    } catch (error) {
      if (!HedgerowError.is(error, "conflict", "fenced")) throw error;
    }
  }

  /**
   * Writes the state after an attempt. Reads the copy of the progress again: a user may have stored a value of their
   * own in its key `schedule/NAME` during the attempt, and that must not be overwritten.
   */
  async writeEnd(name: string, ended: ScheduleState, write: FencedWrite): Promise<void> {
    const { progress } = await this.#readCopy(name, write);
    await this.write(name, await this.archive(name, ended, write), progress, write);
  }

  /**
   * Whether a state that is missing still has an older version, with the runs in it. That is so in data that a
   * release before 0.10.0 has stored, whose deletions erased nothing.
   */
  async isDeletedOnly(name: string, call: CallOptions): Promise<boolean> {
    const versions = await this.log.reader.get(`${STATE_PREFIX}${name}`, { ...call, limit: 2 });
    return versions.length === 2;
  }

  /**
   * Deletes all rows of the schedule in one commit, and has their older versions erased, since the error messages of
   * runs may contain personal data. The key `schedule/NAME` stays if it has a user's value instead of the copy of the
   * progress.
   */
  async purge(name: string, write: FencedWrite): Promise<void> {
    const { progress } = await this.#readCopy(name, write);
    const prefixes = [STATE_PREFIX, ARCHIVE_PREFIX, PAUSE_PREFIX];
    if (progress !== "foreign") prefixes.push(SCHEDULE_PREFIX);
    await this.log.writer.purgeAll(
      prefixes.map((prefix) => prefix + name),
      write,
    );
  }

  /** Moves older runs to the archive if the state has too many. Returns the state to write. */
  async archive(name: string, state: ScheduleState, write: FencedWrite): Promise<ScheduleState> {
    if (state.runs.length < 2 * RECENT_RUNS) return state;
    const older = await this.history(name, state.runs.slice(RECENT_RUNS), write);
    await this.#put(`${ARCHIVE_PREFIX}${name}`, older, write);
    return { ...state, runs: state.runs.slice(0, RECENT_RUNS) };
  }

  async #names(prefix: string, call: CallOptions): Promise<string[]> {
    const names: string[] = [];
    for (let pageToken: string | null = ""; pageToken !== null;) {
      const page: KeyPage = await this.log.reader.keys({ ...call, prefix, pageToken });
      names.push(...page.keys.map(({ key }) => key.slice(prefix.length)));
      pageToken = page.nextPageToken;
    }
    return names;
  }

  async #readState(name: string, call: CallOptions): Promise<StoredSchedule["state"]> {
    const [entry] = await this.log.reader.get(`${STATE_PREFIX}${name}`, call);
    if (entry === undefined) return null;
    const stored = parseState(entry.value);
    return stored === null ? "damaged" : stateOfRow(stored);
  }

  async #readCopy(
    name: string,
    call: CallOptions,
  ): Promise<Pick<StoredSchedule, "progress" | "progressWrittenAt">> {
    const [entry] = await this.log.reader.get(`${SCHEDULE_PREFIX}${name}`, call);
    const progress = entry === undefined ? null : parseProgress(entry.value);
    return { progress, progressWrittenAt: (entry?.timestamp ?? 0) / 1e3 };
  }

  #put(key: string, value: unknown, write: FencedWrite & PutOptions): Promise<unknown> {
    return this.log.put(key, JSON.stringify(value), { ...write, noAppend: true });
  }
}

function identityOf({ time, attempt, outcome, ended }: StoredRun): string {
  return `${time} ${attempt} ${outcome} ${ended}`;
}
