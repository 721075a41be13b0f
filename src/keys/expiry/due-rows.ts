import { DUE_PREFIX } from "../../store/reserved-names.ts";
import { type Fence, NO_APPEND_ID, type StoredEntry, type VersionHead } from "../../store/ports.ts";
import { type Mark, ttlOf } from "../marks.ts";
import type { Change, Write } from "../write.ts";
import { truncate } from "../../runtime/truncate.ts";

// A due row is written for a key with a ttl, for an ephemeral key, and for a purge.
//
// The first two kinds of due row have the id `-`, which makes each write replace the last. Each purge appends a due row
// instead: a replaced row gets a new timestamp, so a key that is purged often would never become old enough to be
// erased.

/** Maximum characters of a key that are copied into its due row's key. A longer key is cut, and its hash is added. */
const MAX_PLAIN_LENGTH = 128;

export const DUE_KINDS = ["ttl", "ephemeral", "purge"] as const;
export type DueKind = (typeof DUE_KINDS)[number];

/** The version for which a due row was written. */
export interface DueVersion {
  readonly key: string;
  readonly id: string;
  /** The due row's timestamp. It is at least the version's timestamp, and less than that of any later commit. */
  readonly timestamp: number;
}

export type DueRow = DueVersion &
  (
    | { readonly kind: "ttl"; readonly ttlMs: number }
    | { readonly kind: "ephemeral"; readonly fence: Fence }
    | { readonly kind: "purge" }
  );

export function duePrefix(kind: DueKind): string {
  return `${DUE_PREFIX}${kind}/`;
}

/**
 * The key of a due row. It contains the user's key, so the due rows of neighboring keys share pages of the database's
 * index.
 */
export function dueKey(kind: DueKind, key: string): string {
  if (key.length <= MAX_PLAIN_LENGTH) return duePrefix(kind) + key;
  const beginning = truncate(key, MAX_PLAIN_LENGTH);
  return duePrefix(kind) + beginning + Bun.SHA256.hash(key, "base64url");
}

export interface DueChange extends Change {
  /**
   * Whether the row is appended under a new id, or replaces the row with the id `-`. An appended row cannot take the id
   * of the user's write. A later write may use that id again while this row still exists, and the two due rows would
   * then collide.
   */
  readonly isAppended: boolean;
}

/**
 * The due rows that are committed with a write. In the commit they must directly follow the write's own rows, since
 * `isSameVersion` compares their timestamps.
 */
export function dueRows({ id, changes, fence }: Write): DueChange[] {
  const rows: DueChange[] = [];
  for (const { key, mark } of changes) {
    const kind = kindOf(mark);
    if (kind === null) continue;
    const details = { ttl: { ttlMs: ttlOf(mark) }, ephemeral: { fence }, purge: {} }[kind];
    const value = JSON.stringify({ key, id, ...details });
    const isAppended = kind === "purge" && id !== NO_APPEND_ID;
    rows.push({ key: dueKey(kind, key), value, mark: "", isAppended });
  }
  return rows;
}

function kindOf(mark: Mark): DueKind | null {
  if (mark === "" || mark === "deleted") return null;
  if (mark === "purged") return "purge";
  return mark === "ephemeral" ? "ephemeral" : "ttl";
}

/** Decodes a due row. Returns null for a row that this release does not understand. */
export function parseDueRow({ key: rowKey, value, timestamp }: StoredEntry): DueRow | null {
  const { key, id, ttlMs, fence } = parseFields(value);
  if (typeof key !== "string" || typeof id !== "string" || id === "") return null;
  const kind = DUE_KINDS.find((each) => rowKey.startsWith(duePrefix(each)));
  if (kind === undefined || rowKey !== dueKey(kind, key)) return null;
  if (kind === "ttl") return typeof ttlMs === "number" ? { kind, key, id, timestamp, ttlMs } : null;
  if (kind === "ephemeral") return isFence(fence) ? { kind, key, id, timestamp, fence } : null;
  return { kind, key, id, timestamp };
}

/** The fields of a JSON object; none for any other text. */
export function parseFields(json: string): Record<string, unknown> {
  try {
    return Object(JSON.parse(json));
  } catch {
    return {};
  }
}

function isFence(value: unknown): value is Fence {
  const { name, token } = Object(value) as Record<string, unknown>;
  return typeof name === "string" && typeof token === "number";
}

/** The key and id of the due row that names the lock of a key's last ephemeral version. */
export function ephemeralRowId(key: string): Pick<StoredEntry, "key" | "id"> {
  return { key: dueKey("ephemeral", key), id: NO_APPEND_ID };
}

/**
 * The lock that an ephemeral version belongs to. `row` is the due row that `ephemeralRowId` names. Returns null if
 * that row is gone, or describes a later version of the key.
 */
export function lockOfVersion(version: VersionHead, row: StoredEntry | null): Fence | null {
  const due = row && parseDueRow(row);
  return due?.kind === "ephemeral" && isSameVersion(due, version) ? due.fence : null;
}

/**
 * Whether `head` is the version for which the due row was written. The id alone does not prove it, since all writes
 * with the id `-` share that id.
 */
export function isSameVersion(due: DueVersion, head: VersionHead): boolean {
  return head.id === due.id && head.timestamp <= due.timestamp;
}
