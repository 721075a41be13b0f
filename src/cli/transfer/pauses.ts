// Moves the pauses of schedules. A new cluster may not know a schedule yet, so the import can create its paused state.
import { SCHEDULE_PREFIX } from "../../api/checks/schedules.ts";
import { HedgerowError } from "../../errors.ts";
import { SCHEDULE_ROWS } from "../../keys/read/prefix-rules.ts";
import { rowOfState, stateOfRow } from "../../schedules/stored-forms.ts";
import { isPaused, withPauseChange } from "../../schedules/schedule-pause.ts";
import {
  parsePauseChange,
  parseProgress,
  parseState,
  type ScheduleState,
} from "../../schedules/schedule-state.ts";
import type { HedgerowClient } from "../client.ts";
import type { ExportedPause } from "./export-records.ts";
import { digestOf, JOURNAL_ROWS } from "./import-journal.ts";
import type { RecordCounts, RecordImport } from "./import-plan.ts";
import { listPages, readNewest } from "./read-cluster-keys.ts";
import { quotedKey } from "./read-input.ts";

const STATE_ROWS = `${SCHEDULE_ROWS}state/`;
const PAUSE_ROWS = `${SCHEDULE_ROWS}pause/`;

/** Yields the pauses of the schedules whose key `schedule/NAME` has the prefix. */
export async function* readPauses(
  client: HedgerowClient,
  prefix: string,
): AsyncGenerator<ExportedPause> {
  if (!SCHEDULE_PREFIX.startsWith(prefix) && !prefix.startsWith(SCHEDULE_PREFIX)) return;
  const names = prefix.slice(SCHEDULE_PREFIX.length);
  const pagesOf = (rows: string) => listPages(client, rows + names, { renewSnapshot: true });
  const changes = new Map<string, string>();
  for await (const rows of pagesOf(PAUSE_ROWS))
    for (const { key, value } of rows) changes.set(key.slice(PAUSE_ROWS.length), value);
  for await (const rows of pagesOf(STATE_ROWS)) {
    for (const { key, value } of rows) {
      const schedule = key.slice(STATE_ROWS.length);
      const state = stateOf(value, changes.get(schedule));
      if (state?.pause === undefined || !isPaused(state)) continue;
      const { cron, timeZone, pause } = state;
      yield { schedule, cron, timeZone, pausedAt: new Date(pause.from).toISOString() };
    }
  }
}

/** Call it after the keys, since a later import of the key `schedule/NAME` would count as a run, and end the pause. */
export async function importPauses(
  pauses: Iterable<ExportedPause>,
  options: RecordImport,
): Promise<RecordCounts> {
  const counts = { created: 0, unchanged: 0, kept: 0 };
  for (const pause of pauses) counts[await importPause(pause, options)]++;
  return counts;
}

async function importPause(
  pause: ExportedPause,
  options: RecordImport,
): Promise<keyof RecordCounts> {
  const { client, progress, dryRun, replace } = options;
  const name = pause.schedule;
  const marker = `${JOURNAL_ROWS}pause/${digestOf(name, pause.pausedAt)}`;
  const keys = [STATE_ROWS + name, PAUSE_ROWS + name, SCHEDULE_PREFIX + name, marker];
  const [row, change, copy, imported] = await readNewest(
    client,
    keys.map((key) => ({ key })),
  );
  const state = row && stateOf(row.value, change?.value);
  if (state && isPaused(state)) {
    if (!dryRun && imported === undefined) await client.transact({ puts: [{ key: marker }] });
    return "unchanged";
  }
  if (imported !== undefined && !replace) {
    const problem = "was resumed or deleted after an import of this pause, and stays so";
    await progress.remark(`the schedule ${quotedKey(name)} ${problem}: --replace pauses it again`);
    return "kept";
  }
  if (dryRun) return "created";
  if (state) {
    await client.pauseSchedule({ name });
    await client.transact({ puts: [{ key: marker }] });
    return "created";
  }
  const key = STATE_ROWS + name;
  const value = JSON.stringify(rowOfState(pausedState(pause, copy?.value)));
  try {
    const conditions = [{ key, version: row?.version ?? "" }];
    await client.transact({ conditions, puts: [{ key, value }], noAppend: true });
  } catch (error) {
    if (!HedgerowError.is(error, "conflict")) throw error;
    return await importPause(pause, options); // a process has just declared the schedule
  }
  await client.transact({ puts: [{ key: marker }] });
  return "created";
}

/** Returns null for a damaged state. */
function stateOf(text: string, change: string | undefined): ScheduleState | null {
  const row = parseState(text);
  return row && withPauseChange(stateOfRow(row), parsePauseChange(change ?? ""));
}

/** The state of a schedule that no process has declared. `copy` is the value of its key `schedule/NAME`. */
function pausedState({ cron, timeZone, pausedAt }: ExportedPause, copy = ""): ScheduleState {
  const from = Date.parse(pausedAt);
  const copied = parseProgress(copy);
  const progress = typeof copied === "string" ? { time: from, attempt: 0, done: true } : copied;
  const counts = { crashes: 0, failures: 0, runs: [] };
  return {
    cron,
    timeZone,
    since: progress.time,
    declaredBy: "",
    progress,
    ...counts,
    pause: { from },
  };
}
