import { parseTtl } from "../../api/checks/keys.ts";
import { usageError } from "../../errors.ts";
import type { InputEntry, KeyInput } from "./input-format.ts";
import { jsonFields, type JsonReader } from "./json-reader.ts";
import type { SpooledKey } from "./key-spool.ts";

// Hedgerow's own format, which docs/guide/moving-data.md defines. Every later release must read version 1.

const FORMAT = "hedgerow-keys";
const VERSION = 1;
const RFC_3339 = /^\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)$/;

/** Minimum `ttl` of a put. A key with less time left gets this one. */
export const MIN_TTL_MS = 1_000;

/** The first line. `exportedAt` is in milliseconds since the epoch. */
export function exportHeader(exportedAt: number): string {
  const time = new Date(exportedAt).toISOString();
  return `${JSON.stringify({ format: FORMAT, version: VERSION, time })}\n`;
}

export function exportLine({ key, value, ttlMs }: SpooledKey): string {
  return `${JSON.stringify({ key, value, ttlMs: ttlMs ?? undefined })}\n`;
}

/** The last line, which shows that the file is complete. */
export function exportTrailer(count: number): string {
  return `${JSON.stringify({ end: true, count })}\n`;
}

/** Reads the first line. Throws `invalid_argument` for another format or version. */
export async function openExport(reader: JsonReader): Promise<KeyInput> {
  const { format, version, time } = jsonFields(await reader.readLine());
  if (format !== FORMAT) throw reader.lineError("is not the header of an export", FORMATS_FIX);
  if (typeof version === "number" && version > VERSION)
    throw reader.lineError(`names version ${version} of the format`, "use a newer hedgerow");
  const exportedAt = typeof time === "string" && RFC_3339.test(time) ? Date.parse(time) : NaN;
  if (version !== VERSION || Number.isNaN(exportedAt))
    throw reader.lineError('needs "version": 1, and a "time" as in RFC 3339');
  return { exportedAt, entries: readEntries(reader) };
}

export const FORMATS_FIX =
  'give the output of "hedgerow export", "etcdctl get --prefix -w json" or "consul kv export"';

async function* readEntries(reader: JsonReader): AsyncGenerator<InputEntry> {
  let lastLine = reader.line;
  for (let count = 0; (await reader.peek()) !== ""; count++) {
    const fields = jsonFields(await reader.readLine());
    if (fields.end === true) {
      if (fields.count === count) return await reader.expectEnd();
      const fix = "export again, or correct the count if you added or removed lines";
      throw reader.lineError(`has another "count" than the ${count} of the keys before it`, fix);
    }
    lastLine = reader.line;
    yield entryOf(reader, fields);
  }
  const problem = `the export ends after line ${lastLine}, without its last line`;
  throw usageError(`${problem}: copy the whole file, or export again`);
}

function entryOf(
  reader: JsonReader,
  { key, value, ttlMs = null, ...others }: Readonly<Record<string, unknown>>,
): InputEntry {
  if (typeof key !== "string" || typeof value !== "string")
    throw reader.lineError('needs the texts "key" and "value"');
  if (Object.keys(others).length > 0)
    throw reader.lineError('has a field other than "key", "value" and "ttlMs"');
  if (ttlMs !== null && !isLifetime(ttlMs))
    throw reader.lineError('needs whole milliseconds as "ttlMs", from 1 to those of 3650 days');
  return { position: `line ${reader.line}`, key, value, ttlMs };
}

function isLifetime(ms: unknown): ms is number {
  const isPositive = typeof ms === "number" && Number.isInteger(ms) && ms > 0;
  return isPositive && parseTtl(Math.max(ms, MIN_TTL_MS)) !== null;
}
