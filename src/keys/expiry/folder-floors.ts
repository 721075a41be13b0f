import { parseFields } from "./due-rows.ts";

// The leader erases old tombstones. A floor is a timestamp above which none was erased, so a watch or list that
// continues from below it may miss a deletion, and must expire. The global floor covers all keys. This file keeps a
// floor for each folder, which is a beginning of a key: see `foldersOf`.

/** Key of the row whose value is the `FolderFloors`, as JSON. The row has the id `-`, so each write replaces it. */
export const FOLDER_FLOORS_KEY = "__hedgerow/folder-floors";

/** Maximum depth of a folder. Deeper prefixes share the floor of their folder at this depth. */
const MAX_DEPTH = 4;
/** Maximum folders of one depth, so the row stays below 10 KB. */
const MAX_FOLDERS = 64;

/** A folder's hash and its floor, or a lock's name and a fencing token, which is a timestamp too. */
type Pair<Name> = [name: Name, timestamp: number];

/** The floors of the folders of one depth. */
interface Level {
  /**
   * The highest floor of the folders that were dropped from the list to keep it within MAX_FOLDERS. Any folder that is
   * not listed has this floor.
   */
  readonly rest: number;
  /** The floor of each folder. A folder is stored as its hash, since its name could reveal a purged key. */
  readonly folders: Pair<number>[];
}

/**
 * For each folder of keys, the timestamp of the newest erased tombstone. An erasure under `a/` therefore does not
 * expire a watcher of `b/`. All timestamps only rise. See "Folder floors" in DESIGN.md.
 */
export interface FolderFloors {
  /**
   * The minimum floor of every folder. Stored data may be from a leader that erased without updating the folders, and did not
   * add its term to `terms`. After such a term any folder may have lost tombstones, so `base` rises to the global
   * floor.
   */
  readonly base: number;
  /**
   * The greatest floor that is recorded here. A global floor above it shows that a leader has erased keys without
   * updating the folders.
   */
  readonly top: number;
  /** The floors of the folders, with the depth as the index. */
  readonly levels: Level[];
  /**
   * For each cluster on the table, the name of its leader's lock and the token of the last recorded term. The floors
   * include all of that cluster's erasures up to that term.
   */
  readonly terms: Pair<string>[];
}

/** A term whose leader updates the folder floors when it erases. */
export interface RecordingTerm {
  readonly lockName: string;
  readonly token: number;
  /**
   * The fencing token of the last leader before this process took over; null if there was none, undefined if unknown.
   * If `terms` lacks that token, that leader may have erased keys without updating the folders.
   */
  readonly predecessorToken: number | null | undefined;
}

const NO_FLOORS: FolderFloors = { base: 0, top: 0, levels: [], terms: [] };

/**
 * Decodes the row. A value that this release does not understand counts as empty, and readers then use the global
 * floor.
 */
export function parseFolderFloors(value: string | null): FolderFloors {
  const { base, top, levels, terms } = parseFields(value ?? "{}");
  const isValid =
    [base, top].every(Number.isSafeInteger) &&
    Array.isArray(levels) &&
    levels.every((level) => Number.isSafeInteger(level?.rest) && arePairs(level.folders)) &&
    arePairs(terms);
  return isValid ? ({ base, top, levels, terms } as FolderFloors) : NO_FLOORS;
}

function arePairs(value: unknown): boolean {
  const isPair = (pair: unknown): boolean => Array.isArray(pair) && Number.isSafeInteger(pair[1]);
  return Array.isArray(value) && value.every(isPair);
}

/**
 * Records a term. Raises `base` if an earlier term may have erased keys without updating the folders. `floor` is the
 * global floor, read in this term.
 */
export function withTerm(floors: FolderFloors, term: RecordingTerm, floor: number): FolderFloors {
  const { lockName, token, predecessorToken } = term;
  const terms = new Map(floors.terms);
  const covered = terms.get(lockName);
  const hasNoGap =
    covered === undefined
      ? predecessorToken === null
      : covered >= token || covered >= (predecessorToken ?? Infinity);
  terms.set(lockName, Math.max(token, covered ?? 0));
  const base = hasNoGap && floor <= floors.top ? floors.base : Math.max(floors.base, floor);
  return { ...floors, base, top: Math.max(floors.top, floor), terms: [...terms] };
}

/** Raises the floors of the tombstones' folders. */
export function withErasures(
  floors: FolderFloors,
  tombstones: readonly { readonly key: string; readonly timestamp: number }[],
): FolderFloors {
  const byDepth = floors.levels.map(({ folders }) => new Map(folders));
  for (const { key, timestamp } of tombstones) {
    for (const [depth, folder] of foldersOf(key).entries()) {
      const folders = byDepth[depth] ?? new Map<number, number>();
      byDepth[depth] = folders;
      folders.set(folder, Math.max(timestamp, folders.get(folder) ?? 0));
    }
  }
  const levels = byDepth.map((folders, depth): Level => {
    const newestFirst = [...folders].sort((a, b) => b[1] - a[1]);
    const rest = Math.max(floors.levels[depth]?.rest ?? 0, newestFirst[MAX_FOLDERS]?.[1] ?? 0);
    return { rest, folders: newestFirst.filter(([, timestamp]) => timestamp > rest) };
  });
  const top = Math.max(floors.top, ...tombstones.map(({ timestamp }) => timestamp));
  return { ...floors, top, levels };
}

/**
 * Returns the floor of a prefix. The terms in `terms` have erased no tombstone under the prefix whose timestamp is
 * greater.
 */
export function floorOfPrefix({ base, top, levels }: FolderFloors, prefix: string): number {
  const floors = foldersOf(prefix).map((folder, depth) => {
    const { rest = 0, folders = [] } = levels[depth] ?? {};
    return Math.max(rest, folders.find(([hash]) => hash === folder)?.[1] ?? 0);
  });
  return Math.max(base, Math.min(top, ...floors));
}

/**
 * The hashes of a key's or prefix's folders, by depth. The folders are its first character, and its beginnings up to
 * each `/` or `:`. Those of `app/cart:7` are `a`, `app/` and `app/cart:`.
 */
function foldersOf(text: string): number[] {
  const ends = text === "" ? [] : [1];
  for (let i = 0; i < text.length && ends.length <= MAX_DEPTH; i++)
    if (text[i] === "/" || text[i] === ":") ends.push(i + 1);
  return ends.map((end) => Bun.hash.crc32(text.slice(0, end)));
}
