// A dump is the SQL text of a database that a release has written. Its first line is a comment with the `Record` as JSON.
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { LogEntry, RunInfo, ScheduleInfo } from "../../../src/index.ts";

export const DUMPS_FOLDER = join(import.meta.dir, "files");

/** The first version that stores each kind of data. Two releases have the number 0.1.0. */
const SINCE = {
  keys: "0.1.0-early",
  shards: "0.1.0",
  schedules: "0.1.0",
  postgres: "0.1.0",
  deletes: "0.2.0",
  runs: "0.2.0",
  pauses: "0.5.0",
  exports: "0.5.0",
  states: "0.6.0",
  intervals: "0.6.0",
  stateVersions: "0.7.0",
  namedAlarms: "0.8.0",
  ids: "0.8.0",
  keptHistory: "0.9.0",
  queuedCalls: "0.10.0",
  activities: "0.12.0",
} as const;

export type Feature = keyof typeof SINCE;
export type StoreName = "sqlite" | "postgres" | "spanner";

export function hasFeature(version: string, feature: Feature): boolean {
  return Bun.semver.order(version, SINCE[feature]) >= 0;
}

/** The type of a value after its way through JSON. */
type Json<T> = T extends Date ? string : T extends object ? { [K in keyof T]: Json<T[K]> } : T;

/** What the release itself has read from its database. It lacks the fields of features that the release lacks. */
export interface Observed {
  histories: Record<string, Partial<LogEntry>[]>;
  lockToken: string;
  shard?: { name: string; token: string };
  /** The scheduled time of the run that the crash has interrupted. */
  interruptedTime?: string;
  runs?: Json<RunInfo>[];
  schedules?: Json<Pick<ScheduleInfo, "name" | "cron" | "timeZone" | "pausedAt">>[];
  alarmTime?: string;
  namedAlarmTime?: string;
  /** The results of two calls with an id. */
  reply?: string;
  rejection?: string;
  callIds?: { rejected: string; stopped: string };
}

export interface DumpRecord {
  readonly commit: string;
  /** Milliseconds since the epoch. */
  readonly writtenAt: number;
  readonly observed: Observed;
  /** The output of the release's `hedgerow export`. */
  readonly exported?: string;
}

export interface Dump extends DumpRecord {
  readonly version: string;
  readonly store: StoreName;
  readonly sql: string;
}

/** The versions that have a dump of this store, oldest first. */
export function dumpedVersions(store: StoreName): string[] {
  const ending = `.${store}.sql`;
  const files = readdirSync(DUMPS_FOLDER).filter((file) => file.endsWith(ending));
  return files.map((file) => file.slice(0, -ending.length)).sort(Bun.semver.order);
}

export function dumpPath(version: string, store: StoreName): string {
  return join(DUMPS_FOLDER, `${version}.${store}.sql`);
}

export function dumpText(record: DumpRecord, sql: string): string {
  return `-- ${JSON.stringify(record)}\n${sql}`;
}

/** On Spanner the first release stores no lease, so a reader assumes the long one of Go's hedge. This age shortens its wait. */
const FIRST_RELEASE_AGE_MS = 600_000;

/** Reads a dump as if its release had just crashed. Otherwise its ids, lifetimes and rejected calls would have expired. */
export function readDump(version: string, store: StoreName): Dump {
  const stored = readFileSync(dumpPath(version, store), "utf8");
  const ageMs = version === SINCE.keys ? FIRST_RELEASE_AGE_MS : 0;
  const text = moveTimes(stored, recordOf(stored).writtenAt, Date.now() - ageMs);
  return { ...recordOf(text), version, store, sql: text.slice(text.indexOf("\n") + 1) };
}

function recordOf(text: string): DumpRecord {
  return JSON.parse(text.slice("-- ".length, text.indexOf("\n")));
}

/** A text is taken for a time only this near to the dump's time. That spares marks such as the years 1970 and 9999. */
const NEAR_MS = 400 * 86_400_000;
/** Milliseconds or microseconds since the epoch, or a date with its time in UTC. */
const TIME = /(?<!\d)(?:(\d{13})(\d{3})?|(\d{4}-\d\d-\d\d)([T ])(\d\d:\d\d:\d\d))(?!\d)/g;

/** Moves all times of a text by the whole seconds between `fromMs` and `toMs`. */
export function moveTimes(text: string, fromMs: number, toMs: number): string {
  const shiftMs = Math.floor((toMs - fromMs) / 1_000) * 1_000;
  const move = (
    found: string,
    digits: string | undefined,
    micros: string | undefined,
    date: string,
    separator: string,
    time: string,
  ): string => {
    const ms = digits === undefined ? Date.parse(`${date}T${time}Z`) : Number(digits);
    if (Math.abs(ms - fromMs) > NEAR_MS) return found;
    if (digits !== undefined) return `${ms + shiftMs}${micros ?? ""}`;
    return new Date(ms + shiftMs).toISOString().slice(0, 19).replace("T", separator);
  };
  return text.replace(TIME, move);
}
