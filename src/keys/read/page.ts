import type { LogEntry, PageOptions, VersionPage } from "../../api/keys.ts";
import { usageError } from "../../errors.ts";
import { readRange } from "../../store/store-rules.ts";
import { checkStoredId } from "../../store/argument-checks.ts";
import type { LogCursor, PageSize, ReadLimit, StoredEntry } from "../../store/ports.ts";
import type { ReadOptions } from "../../store/small-values.ts";
import { entryOf, isDeleted } from "../entry.ts";
import type { StoredLogOptions } from "../options.ts";
import { isPurge, readPurgeTombstones, withoutPurged } from "./hidden-versions.ts";

/** Limits of a page. As JSON a page takes at most six times as many bytes, which fits into a response. */
export const PAGE_SIZE: PageSize = { count: 1_000, bytes: 1024 * 1024 };

/** Marks the options of a `get` of the newest version: see `ReadOptions.omitsLargeValue`. */
export const OMITS_LARGE_VALUE = Symbol("omitsLargeValue");

export interface ValueLimit {
  readonly [OMITS_LARGE_VALUE]?: boolean;
}

type VersionSource = Pick<StoredLogOptions, "store" | "purgeDue">;

/** Reads a key's visible versions, newest first. */
export async function readVersions(
  source: VersionSource,
  key: string,
  limit: ReadLimit,
  call: ReadOptions,
): Promise<LogEntry[]> {
  const { store, purgeDue } = source;
  const rows = await store.read(key, limit, call);
  const purging = purgeDue(rows.slice(0, 1), call.timeoutMs);
  if (purging !== null && (await purging).has(key))
    return readVersions({ store, purgeDue: () => null }, key, limit, call);
  if (!readRange(limit).oldestFirst) return visibleEntries(rows, limit);
  const purge = (await readPurgeTombstones(store, [key], call)).get(key);
  return (purge === undefined ? rows : [purge]).map(entryOf);
}

/** Reads a page of at most 1,000 versions and 1 MiB, but at least one version. */
export async function readPage(
  source: VersionSource,
  key: string,
  { limit = 0, pageToken = "", ...call }: PageOptions,
): Promise<VersionPage<LogEntry>> {
  const { store, purgeDue } = source;
  const { oldestFirst, count } = readRange(limit);
  // One version always fits into a page, and stores have a faster read for it.
  if (oldestFirst || (count === 1 && pageToken === ""))
    return { entries: await readVersions(source, key, limit, call), nextPageToken: null };
  const { before, left } = pageToken === "" ? { before: null, left: count } : positionOf(pageToken);
  const size = { ...PAGE_SIZE, count: Math.min(left, PAGE_SIZE.count) };
  const page = await store.readPage(key, before, size, call);
  const purging = before === null ? purgeDue(page.entries.slice(0, 1), call.timeoutMs) : null;
  if (purging !== null && (await purging).has(key))
    return readPage({ store, purgeDue: () => null }, key, { limit, ...call });
  // A purge may have followed the previous page.
  const rows = before === null ? page.entries : await withoutPurged(store, page.entries, call);
  const last = rows.at(-1);
  const rest = left - rows.length;
  const reachesPurge = rows.length < page.entries.length || rows.some(isPurge);
  const isLast = !page.more || last === undefined || rest === 0 || reachesPurge;
  return {
    entries: visibleEntries(rows, limit),
    nextPageToken: isLast ? null : tokenOf(last, rest),
  };
}

/** The entries of rows that are ordered newest first. Only a history shows tombstones, and it ends at a purge. */
function visibleEntries(rows: readonly StoredEntry[], limit: ReadLimit): LogEntry[] {
  const isHistory = limit > 0 || limit === -1;
  if (!isHistory) return rows.filter((row) => !isDeleted(row)).map(entryOf);
  const purge = rows.findIndex(isPurge);
  return (purge < 0 ? rows : rows.slice(0, purge + 1)).map(entryOf);
}

/** `left`: number of versions on later pages; Infinity: all. */
function tokenOf({ timestamp, id }: LogCursor, left: number): string {
  return `${left === Infinity ? "all" : left}.${timestamp}.${id}`;
}

function positionOf(token: string): { readonly before: LogCursor; readonly left: number } {
  const [, left = "", timestamp = "", id = ""] =
    /^(all|[1-9]\d{0,15})\.(\d{1,16})\.(.*)$/s.exec(token) ?? [];
  if (left === "") {
    throw usageError(
      `get: page token ${JSON.stringify(token.slice(0, 100))} is invalid: use nextPageToken of the previous page`,
    );
  }
  checkStoredId(id);
  const before = { timestamp: Number(timestamp), id };
  return { before, left: left === "all" ? Infinity : Number(left) };
}
