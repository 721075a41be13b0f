import type { ChangePage, LogStore, StoredEntry } from "../../store/ports.ts";
import { entryBytes, fillPage } from "../../store/store-rules.ts";
import { PAGE_SIZE } from "../read/page.ts";
import { isHiddenFrom } from "../read/prefix-rules.ts";
import { MIN_SHARED_READS } from "./batched-read.ts";
import { commonPrefix, PrefixMap } from "./prefix-map.ts";
import { READ_LIMITS } from "./watch-target.ts";
import { readWholeChanges, withoutPurgedChanges } from "./whole-changes.ts";

/**
 * Maximum microseconds between the positions of one scan. Running watchers are at most 30 s apart, and must not wait for
 * the scan of an old cursor.
 */
const MAX_SPREAD = 60_000_000;
/** Maximum pages of one scan, which holds their rows until it ends. */
const MAX_PAGES = 32;
/** Estimated costs of a row in bytes: to read it without its value, and to skip it in the database. */
const ROW_COST = { read: 500, skip: 25 } as const;

/** A read of the changes of a prefix after a position. */
export interface PrefixRead {
  readonly prefix: string;
  readonly after: number;
}

/**
 * Serves many reads by one scan of the table's changes from their oldest position. Returns a page of visible changes for
 * each read, or null if the read must be made by itself.
 */
export async function scanForPrefixes(
  store: LogStore,
  reads: readonly PrefixRead[],
): Promise<(ChangePage | null)[]> {
  const groups = groupByPosition(reads).filter(({ length }) => length >= MIN_SHARED_READS);
  const pages = new Map<PrefixRead, ChangePage | null>();
  // On Spanner a scan would read all versions under the common prefix, which may be the whole table.
  if (groups.length > 0 && (await store.abilities(READ_LIMITS)).scansForChanges !== true) {
    for (const group of groups) {
      const scan = await scanGroup(store, group);
      if (scan === null) continue;
      for (const read of group) pages.set(read, pageOfRead(scan, read));
    }
  }
  return reads.map((read) => pages.get(read) ?? null);
}

/** The groups of reads with near positions. Groups and reads are ordered from the newest position to the oldest. */
function groupByPosition(reads: readonly PrefixRead[]): PrefixRead[][] {
  const groups: PrefixRead[][] = [];
  let oldestAllowed = Infinity;
  for (const read of reads.toSorted((a, b) => b.after - a.after)) {
    if (read.after < oldestAllowed) {
      groups.push([]);
      oldestAllowed = read.after - MAX_SPREAD;
    }
    groups.at(-1)?.push(read);
  }
  return groups;
}

/** The end of a scan, and the visible rows of each prefix. */
interface Scan extends Omit<ChangePage, "entries"> {
  readonly rows: ReadonlyMap<string, readonly StoredEntry[]>;
}

/** null if single reads are cheaper. */
async function scanGroup(store: LogStore, group: readonly PrefixRead[]): Promise<Scan | null> {
  const rows = new PrefixMap<StoredEntry[]>();
  for (const { prefix } of group) rows.set(prefix, []);
  const common = commonPrefix(rows.keys());
  const watched: StoredEntry[] = [];
  let position = (group.at(-1) as PrefixRead).after;
  let more = true;
  for (let pages = 0; more && pages < MAX_PAGES; pages++) {
    const page = await readWholeChanges(store, common, position);
    if (page.more && isCheaperToSkip(page.entries, group.length)) return null;
    for (const row of page.entries) if (rows.matching([row.key]).size > 0) watched.push(row);
    ({ position, more } = page);
  }
  for (const row of await withoutPurgedChanges(store, watched, more)) {
    for (const prefix of rows.matching([row.key])) {
      if (!isHiddenFrom(prefix, row.key)) rows.get(prefix)?.push(row);
    }
  }
  return { rows, position, more };
}

/** Whether it costs less that each read skips these rows, than that one scan reads them with their values. */
function isCheaperToSkip(rows: readonly StoredEntry[], reads: number): boolean {
  const readCost = rows.reduce((sum, row) => sum + ROW_COST.read + entryBytes(row), 0);
  return rows.length * reads * ROW_COST.skip < readCost;
}

/** null if the scan ended before the read's position, or has more than a page for it. */
function pageOfRead({ rows, position, more }: Scan, read: PrefixRead): ChangePage | null {
  if (position < read.after) return null;
  const entries = rows.get(read.prefix)?.filter(({ timestamp }) => timestamp > read.after) ?? [];
  return fillPage(entries, entryBytes, PAGE_SIZE).more ? null : { entries, position, more };
}
