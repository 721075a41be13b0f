import { DUE_PREFIX } from "../../store/limits.ts";
import type { Fence, StoredEntry, VersionHead } from "../../store/ports.ts";
import { type Mark, ttlOf } from "../marks.ts";
import type { Change, Write } from "../write.ts";

// A due row tells the leader that a version needs work later. A key has at most one row of each kind, so a put with a
// ttl never replaces the record of a pending purge.

/** Characters of a key that its due row's key repeats. A longer key adds its hash. */
const MAX_PLAIN_LENGTH = 128;

export const DUE_KINDS = ["ttl", "ephemeral", "purge"] as const;
export type DueKind = (typeof DUE_KINDS)[number];

/** The version for which a due row was written. */
export interface DueVersion {
  readonly key: string;
  readonly id: string;
  /** Timestamp of the due row: minimum that of the version, and before those of later commits. */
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

/** Due rows lie in the order of their keys, so neighbouring keys share the pages of the database's index. */
export function dueKey(kind: DueKind, key: string): string {
  if (key.length <= MAX_PLAIN_LENGTH) return duePrefix(kind) + key;
  const beginning = key.slice(0, MAX_PLAIN_LENGTH).toWellFormed();
  return duePrefix(kind) + beginning + Bun.SHA256.hash(key, "base64url");
}

/** The `-` rows that are committed with a write. They must directly follow the write's own rows. */
export function dueRows({ id, changes, fence }: Write): Change[] {
  const rows: Change[] = [];
  for (const { key, mark } of changes) {
    const kind = kindOf(mark);
    if (kind === null) continue;
    const details = { ttl: { ttlMs: ttlOf(mark) }, ephemeral: { fence }, purge: {} }[kind];
    rows.push({ key: dueKey(kind, key), value: JSON.stringify({ key, id, ...details }), mark: "" });
  }
  return rows;
}

function kindOf(mark: Mark): DueKind | null {
  if (mark === "" || mark === "deleted") return null;
  if (mark === "purged") return "purge";
  return mark === "ephemeral" ? "ephemeral" : "ttl";
}

/** null for a row that this release does not understand. */
export function parseDueRow({ key: rowKey, value, timestamp }: StoredEntry): DueRow | null {
  const { key, id, ttlMs, fence } = parseFields(value);
  if (typeof key !== "string" || typeof id !== "string" || id === "") return null;
  const kind = DUE_KINDS.find((each) => rowKey.startsWith(duePrefix(each)));
  if (kind === undefined || rowKey !== dueKey(kind, key)) return null;
  if (kind === "ttl") return typeof ttlMs === "number" ? { kind, key, id, timestamp, ttlMs } : null;
  if (kind === "ephemeral") return isFence(fence) ? { kind, key, id, timestamp, fence } : null;
  return { kind, key, id, timestamp };
}

function parseFields(json: string): Record<string, unknown> {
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

/** Whether `head` is this version. A later `-` row has the same id, and a greater timestamp. */
export function isSameVersion(due: DueVersion, head: VersionHead): boolean {
  return head.id === due.id && head.timestamp <= due.timestamp;
}
