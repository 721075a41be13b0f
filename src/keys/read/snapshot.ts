import type { ListOptions, ListPage } from "../../api/keys.ts";
import { HedgerowError, usageError } from "../../errors.ts";
import { RENEWS_SNAPSHOT, type SnapshotRenewal } from "../../portable/keys/renews-snapshot.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import { DEFAULT_TIMEOUT_MS } from "../../store/calls.ts";
import type { SnapshotPage, StoredEntry } from "../../store/ports.ts";
import { entryBytes, fillPage } from "../../store/store-rules.ts";
import {
  type Cursor,
  cursorExpiredError,
  formatCursor,
  parseCursor,
  type SnapshotCursor,
} from "./cursor.ts";
import { entryOf, isDeleted } from "../entry.ts";
import { checkSnapshotKept, SURELY_KEPT_MS, withoutPurged } from "./hidden-versions.ts";
import { checkPageLimit, MAX_SKIPPED_KEYS } from "./key-page.ts";
import type { StoredLogOptions } from "../options.ts";
import { checkNotLost } from "../promotions.ts";
import { PAGE_SIZE } from "./page.ts";
import { PageTime } from "./page-time.ts";
import { checkPrefix, isHiddenFrom } from "./prefix-rules.ts";

/** Minimum keys of one query, since deleted keys do not count for a page. */
const MIN_QUERY_KEYS = 100;

/**
 * Added to the position in the page token of a list that may have states. 0.11.0 reads and writes such
 * tokens too. Timestamps reach this value in the year 2112.
 */
const STATES_OFFSET = 2 ** 52;

type SnapshotOptions = Pick<
  StoredLogOptions,
  "store" | "locks" | "runtime" | "retention" | "purgeDue" | "statePrefixes" | "promotions"
>;

/** A part of a snapshot, and the position after it. */
export interface SnapshotPart {
  readonly rows: readonly StoredEntry[];
  readonly cursor: Cursor;
}

interface SnapshotRead {
  readonly what: "list" | "watch";
  readonly prefix: string;
  readonly limit: number;
  /** The position after the previous part. null: starts a snapshot at the table's end. */
  readonly from: SnapshotCursor | null;
  /** The key after which a new snapshot starts. Default: it starts at the first key. */
  readonly startAfter?: string;
}

/** See HedgerowNode.list. */
export async function readListPage(
  options: SnapshotOptions,
  given: ListOptions & SnapshotRenewal,
): Promise<ListPage> {
  const { prefix = "", limit = PAGE_SIZE.count, pageToken = "", ...call } = given;
  checkPrefix(prefix);
  checkPageLimit("list", limit);
  const from = pageToken === "" ? null : parsePageToken(pageToken, prefix);
  const readPart = given[RENEWS_SNAPSHOT] === true ? readOrRenewSnapshot : readSnapshot;
  const { rows, cursor } = await readPart(options, { what: "list", prefix, limit, from }, call);
  const at = cursor.at + (options.statePrefixes.touches(prefix) ? STATES_OFFSET : 0);
  return {
    entries: rows.map(entryOf),
    cursor: formatCursor({ at: cursor.at, snapshot: null }, prefix),
    nextPageToken: cursor.snapshot === null ? null : formatCursor({ ...cursor, at }, prefix),
  };
}

function parsePageToken(token: string, prefix: string): SnapshotCursor {
  const cursor = parseCursor("list: the page token", token, prefix);
  if (cursor?.snapshot) return cursor;
  const shown = JSON.stringify(token.slice(0, 100));
  throw usageError(`list: page token ${shown} is invalid: use nextPageToken of the previous page`);
}

/** Reads the next keys of a snapshot, without deleted ones. Throws `expired` if its versions may be gone. */
export function readSnapshot(
  options: SnapshotOptions,
  read: SnapshotRead,
  call: CallOptions,
): Promise<SnapshotPart> {
  const { from } = read;
  if (from === null) return readFirstPart(options, read, call);
  const at = from.at < STATES_OFFSET ? from.at : from.at - STATES_OFFSET;
  return readLaterPart(options, { ...read, from: { ...from, at } }, call);
}

/** Like `readSnapshot`, but replaces an expired snapshot by a new one, which starts after the same key. */
async function readOrRenewSnapshot(
  options: SnapshotOptions,
  read: SnapshotRead,
  call: CallOptions,
): Promise<SnapshotPart> {
  const { clock } = options.runtime;
  const deadline = clock.now() + (call.timeoutMs ?? DEFAULT_TIMEOUT_MS);
  try {
    return await readSnapshot(options, read, call);
  } catch (error) {
    if (read.from === null || !HedgerowError.is(error, "expired")) throw error;
    const renewed = { ...read, from: null, startAfter: read.from.snapshot.after };
    return await readFirstPart(options, renewed, { ...call, timeoutMs: deadline - clock.now() });
  }
}

/** A snapshot of one part takes a single read. */
async function readFirstPart(
  options: SnapshotOptions,
  read: SnapshotRead,
  call: CallOptions,
): Promise<SnapshotPart> {
  const { store, runtime, promotions } = options;
  const readAt = runtime.clock.now();
  const { timeline } = promotions;
  const page = await readExistingKeys(options, read, call);
  if (promotions.timeline !== timeline) return await readFirstPart(options, read, call);
  if (runtime.clock.now() - readAt > SURELY_KEPT_MS) {
    if (expiresByAge(options, read)) throw tooOldError(read);
    if (read.what === "list") await checkSnapshotKept(options, { ...read, at: page.at }, call);
  }
  const now = page.next === null ? 0 : await store.time(call);
  return partOf(page, Math.max(0, Math.floor(now - (runtime.clock.now() - readAt) * 1_000)));
}

async function readLaterPart(
  options: SnapshotOptions,
  read: SnapshotRead & { readonly from: SnapshotCursor },
  call: CallOptions,
): Promise<SnapshotPart> {
  const { store } = options;
  const { what, from } = read;
  const { at } = from;
  const { startedAt } = from.snapshot;
  const end = await store.end(call);
  if (at > end) throw cursorExpiredError(what, "the position is beyond the table's end");
  // An unchanged table has had no purge since the snapshot began.
  const page = await readExistingKeys(options, read, call, end !== at);
  checkNotLost(what, at, await options.promotions.readLostRanges(call));
  await checkSnapshotKept(options, { ...read, at }, call);
  if (
    expiresByAge(options, read) &&
    (await store.time(call)) - startedAt > SURELY_KEPT_MS * 1_000
  ) {
    throw tooOldError(read);
  }
  return partOf(page, startedAt);
}

/** Whether `keepVersions` or `keepAge` limits the snapshot to 50 s. A watch of states skips deleted versions anyway. */
function expiresByAge(
  { retention, statePrefixes }: SnapshotOptions,
  { what, prefix }: SnapshotRead,
): boolean {
  return retention !== null && !(what === "watch" && statePrefixes.isTrimmed(prefix));
}

function tooOldError({ what }: SnapshotRead): HedgerowError {
  const problem = `the snapshot is older than ${SURELY_KEPT_MS / 1_000} s, and its versions may have been deleted`;
  return cursorExpiredError(what, problem);
}

function partOf({ entries, next, at }: SnapshotPage, startedAt: number): SnapshotPart {
  const cursor =
    next === null ? { at, snapshot: null } : { at, snapshot: { after: next, startedAt } };
  return { rows: entries, cursor };
}

/** Fills a page with the keys that users see. `mayHavePurges`: a purge may have followed the snapshot's moment. */
async function readExistingKeys(
  { store, runtime, purgeDue }: SnapshotOptions,
  { what, prefix, limit, from, startAfter }: SnapshotRead,
  call: CallOptions,
  mayHavePurges = false,
): Promise<SnapshotPage> {
  const time = new PageTime(runtime.clock, call);
  const size = { ...PAGE_SIZE, count: Math.max(limit, MIN_QUERY_KEYS) };
  const isListed = (row: StoredEntry) => !isDeleted(row) && !isHiddenFrom(prefix, row.key);
  let entries: StoredEntry[] = [];
  let at = from?.at ?? null;
  let next = from?.snapshot.after ?? startAfter ?? null;
  for (let scanned = size.count; ; scanned += size.count) {
    const page = await store.newest(prefix, at, next, size, call);
    const listed = page.entries.filter(isListed);
    const visible = mayHavePurges ? await withoutPurged(store, listed, call) : listed;
    const purged = await purgeDue(visible, time.remainingMs);
    const found = [...entries, ...visible.filter(({ key }) => !purged?.has(key))];
    const { taken, more } = fillPage(found, entryBytes, { ...PAGE_SIZE, count: limit });
    entries = taken;
    at = page.at;
    next = more ? (taken.at(-1) as StoredEntry).key : page.next;
    const isFull = more || entries.length === limit;
    // A watcher continues by itself, and an empty batch shows that the watch is alive.
    const isDone = isFull || next === null || (what === "watch" && scanned >= MAX_SKIPPED_KEYS);
    if (isDone || !(await time.allowsNextRead())) return { entries, next, at };
  }
}
