import { usageError } from "../../errors.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import type { StoredEntry } from "../../store/ports.ts";
import { entryBytes, fillPage } from "../../store/store-rules.ts";
import { type Cursor, cursorExpiredError, formatCursor, parseCursor } from "./cursor.ts";
import { entryOf, isDeleted, type LogEntry } from "../entry.ts";
import { checkAboveFloor, SURELY_KEPT_MS, withoutPurged } from "./hidden-versions.ts";
import { checkPageLimit, type KeysOptions, MAX_SKIPPED_KEYS } from "./key-page.ts";
import type { StoredLogOptions } from "../options.ts";
import { PAGE_SIZE } from "./page.ts";
import { checkPrefix, isHiddenFrom } from "./prefix-rules.ts";

export type ListOptions = KeysOptions;

/** A page of keys with their values, in the store's order. */
export interface ListPage {
  /** Each key's version at the moment of the first page. Any page may have fewer entries than the limit, or none. */
  readonly entries: readonly LogEntry[];
  /** That moment, the same on all pages. A watch from this cursor yields all later changes. */
  readonly cursor: string;
  /** Token for the next page; null after the last page. */
  readonly nextPageToken: string | null;
}

/** Minimum keys of one query, since deleted keys do not count for a page. */
const MIN_QUERY_KEYS = 100;

type SnapshotOptions = Pick<StoredLogOptions, "store" | "runtime" | "retention">;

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
  readonly from: Cursor | null;
}

/** See HedgerowNode.list. */
export async function readListPage(
  options: SnapshotOptions,
  { prefix = "", limit = PAGE_SIZE.count, pageToken = "", ...call }: ListOptions,
): Promise<ListPage> {
  checkPrefix(prefix);
  checkPageLimit("list", limit);
  const from = pageToken === "" ? null : parsePageToken(pageToken, prefix);
  const { rows, cursor } = await readSnapshot(options, { what: "list", prefix, limit, from }, call);
  return {
    entries: rows.map(entryOf),
    cursor: formatCursor({ at: cursor.at, snapshot: null }, prefix),
    nextPageToken: cursor.snapshot === null ? null : formatCursor(cursor, prefix),
  };
}

function parsePageToken(token: string, prefix: string): Cursor {
  const cursor = parseCursor("list: the page token", token, prefix);
  if (cursor?.snapshot) return cursor;
  const shown = JSON.stringify(token.slice(0, 100));
  throw usageError(`list: page token ${shown} is invalid: use nextPageToken of the previous page`);
}

/** Reads the next keys of a snapshot, without deleted ones. Throws `expired` if its versions may be gone. */
export async function readSnapshot(
  { store, runtime, retention }: SnapshotOptions,
  read: SnapshotRead,
  call: CallOptions,
): Promise<SnapshotPart> {
  const { what, from } = read;
  const readAt = runtime.clock.now();
  const end = await store.end(call);
  const at = from?.at ?? end;
  if (at > end) throw cursorExpiredError(what, "the position is beyond the table's end");
  const { rows, next } = await readExistingKeys(store, read, at, call);
  const partOf = (rows: readonly StoredEntry[], startedAt: number): SnapshotPart => {
    return { rows, cursor: { at, snapshot: next === null ? null : { after: next, startedAt } } };
  };
  if (!from?.snapshot) {
    const now = next === null ? 0 : await store.time(call);
    return partOf(rows, Math.max(0, Math.floor(now - (runtime.clock.now() - readAt) * 1_000)));
  }
  const { startedAt } = from.snapshot;
  // An unchanged table has had no purge since the snapshot began.
  const visible = end === at ? rows : await withoutPurged(store, rows, call);
  await checkAboveFloor(what, store, at, call);
  if (retention !== null && (await store.time(call)) - startedAt > SURELY_KEPT_MS * 1_000) {
    const problem = `the snapshot is older than ${SURELY_KEPT_MS / 1_000} s, and its versions may have been deleted`;
    throw cursorExpiredError(what, problem);
  }
  return partOf(visible, startedAt);
}

/** Fills a page. `next` is the key after which the next page starts; null after the last page. */
async function readExistingKeys(
  store: SnapshotOptions["store"],
  { prefix, limit, from }: SnapshotRead,
  at: number,
  call: CallOptions,
): Promise<{ readonly rows: readonly StoredEntry[]; readonly next: string | null }> {
  const size = { ...PAGE_SIZE, count: Math.max(limit, MIN_QUERY_KEYS) };
  const isListed = (row: StoredEntry) => !isDeleted(row) && !isHiddenFrom(prefix, row.key);
  let rows: StoredEntry[] = [];
  let next = from?.snapshot?.after ?? null;
  for (let scanned = 0; scanned < MAX_SKIPPED_KEYS; scanned += size.count) {
    const page = await store.newest(prefix, at, next, size, call);
    const found = [...rows, ...page.entries.filter(isListed)];
    const { taken, more } = fillPage(found, entryBytes, { ...PAGE_SIZE, count: limit });
    rows = taken;
    next = more ? (taken.at(-1) as StoredEntry).key : page.next;
    if (more || next === null || rows.length === limit) break;
  }
  return { rows, next };
}
