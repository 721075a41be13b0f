import { parseTtl } from "../../api/checks/keys.ts";
import { usageError } from "../../errors.ts";
import { type HistoryTimes, historyTimesOf } from "../../keys/state-prefixes/history-setting.ts";
import { type ExportRecords, RFC_3339 } from "./export-records.ts";
import type { InputEntry } from "./input-format.ts";
import { jsonFields, type JsonReader } from "./json-reader.ts";
import type { SpooledKey } from "./key-spool.ts";

// Hedgerow's own format, which docs/reference/export.md defines. Every later release must read each version.

const FORMAT = "hedgerow-keys";
/** An export without pauses and queued calls keeps the first version, which every release can import. */
const VERSIONS = { ofKeys: 1, withRecords: 2 } as const;

/** Minimum `ttl` of a put. A key with less time left gets this one. */
export const MIN_TTL_MS = 1_000;

/** The state prefixes that an export covers, and those of their times of history that exceed the default. */
export interface ExportedPrefixes {
  readonly prefixes: readonly string[];
  readonly historyTimes: HistoryTimes;
}

const NO_PREFIXES: ExportedPrefixes = { prefixes: [], historyTimes: new Map() };

/** The first line. `exportedAt` is in milliseconds since the epoch. */
export function exportHeader(
  exportedAt: number,
  { prefixes, historyTimes } = NO_PREFIXES,
  hasRecords = false,
): string {
  const header = {
    format: FORMAT,
    version: hasRecords ? VERSIONS.withRecords : VERSIONS.ofKeys,
    time: new Date(exportedAt).toISOString(),
    statePrefixes: prefixes.length === 0 ? undefined : prefixes,
    keepHistoryMs: historyTimes.size === 0 ? undefined : Object.fromEntries(historyTimes),
  };
  return `${JSON.stringify(header)}\n`;
}

export function exportLine({ key, value, ttlMs }: SpooledKey): string {
  return `${JSON.stringify({ key, value, ttlMs: ttlMs ?? undefined })}\n`;
}

/** The last line, which shows that the file is complete. */
export function exportTrailer(count: number): string {
  return `${JSON.stringify({ end: true, count })}\n`;
}

export const FORMATS_FIX =
  'give the output of "hedgerow export", "etcdctl get --prefix -w json" or "consul kv export"';

export function isExportHeader(value: unknown): boolean {
  return jsonFields(value).format === FORMAT;
}

/** Gets the parts of an export that are no keys. */
export interface ExportReceiver {
  /** Called for each header. */
  readonly onPrefixes: (exported: ExportedPrefixes) => void;
  readonly records: ExportRecords;
}

/**
 * Reads one export up to its last object. `readNext` reads each object after the header, and returns undefined if there
 * is none. Throws `invalid_argument` for another format or version.
 */
export async function* readExport(
  reader: JsonReader,
  header: unknown,
  readNext: () => Promise<unknown>,
  { onPrefixes, records }: ExportReceiver,
): AsyncGenerator<InputEntry> {
  const exportedAt = timeOfHeader(reader, header);
  onPrefixes({
    prefixes: prefixesOfHeader(reader, header),
    historyTimes: historyTimesOfHeader(reader, header),
  });
  for (let count = 0; ; count++) {
    const lastLine = reader.line;
    const value = await readNext();
    if (value === undefined || isExportHeader(value)) {
      const problem = `the export ends after line ${lastLine}, without its last line`;
      throw usageError(`${problem}: copy the whole file, or export again`);
    }
    const fields = jsonFields(value);
    if (fields.end === true) {
      if (fields.count === count) return;
      const fix = "export again, or correct the count if you added or removed lines";
      throw reader.lineError(`has another "count" than the ${count} of the keys before it`, fix);
    }
    if (!records.addLine(reader, fields)) yield entryOf(reader, fields, exportedAt);
  }
}

function timeOfHeader(reader: JsonReader, header: unknown): number {
  if (!isExportHeader(header))
    throw reader.lineError("is not the header of an export", FORMATS_FIX);
  const { version, time } = jsonFields(header);
  if (typeof version === "number" && version > VERSIONS.withRecords)
    throw reader.lineError(`names version ${version} of the format`, "use a newer hedgerow");
  const exportedAt = typeof time === "string" && RFC_3339.test(time) ? Date.parse(time) : NaN;
  if ((version !== VERSIONS.ofKeys && version !== VERSIONS.withRecords) || Number.isNaN(exportedAt))
    throw reader.lineError('needs "version": 1 or 2, and a "time" as in RFC 3339');
  return exportedAt;
}

function prefixesOfHeader(reader: JsonReader, header: unknown): readonly string[] {
  const { statePrefixes = [] } = jsonFields(header);
  if (Array.isArray(statePrefixes) && statePrefixes.every((each) => typeof each === "string"))
    return statePrefixes;
  throw reader.lineError('needs a list of texts as "statePrefixes"');
}

function historyTimesOfHeader(reader: JsonReader, header: unknown): HistoryTimes {
  const times = historyTimesOf(jsonFields(header).keepHistoryMs ?? {});
  if (times !== null) return times;
  throw reader.lineError(
    'needs milliseconds by prefix as "keepHistoryMs", from those of a minute to those of 3650 days',
  );
}

function entryOf(
  reader: JsonReader,
  { key, value, ttlMs = null, ...others }: Readonly<Record<string, unknown>>,
  exportedAt: number,
): InputEntry {
  if (typeof key !== "string" || typeof value !== "string")
    throw reader.lineError('needs the texts "key" and "value"');
  if (Object.keys(others).length > 0)
    throw reader.lineError('has a field other than "key", "value" and "ttlMs"');
  if (ttlMs !== null && !isLifetime(ttlMs))
    throw reader.lineError('needs whole milliseconds as "ttlMs", from 1 to those of 3650 days');
  return { position: `line ${reader.line}`, key, value, ttlMs, exportedAt };
}

function isLifetime(ms: unknown): ms is number {
  const isPositive = typeof ms === "number" && Number.isInteger(ms) && ms > 0;
  return isPositive && parseTtl(Math.max(ms, MIN_TTL_MS)) !== null;
}
