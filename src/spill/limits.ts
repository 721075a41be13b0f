import { HedgerowError } from "../errors.ts";
import type { SpillLimits, SpillStats } from "../api/spill.ts";

export const DEFAULT_EXPIRY_MS = 30_000;
export const MIN_EXPIRY_MS = 100;
export const MAX_EXPIRY_MS = 86_400_000;
export const MIN_SEGMENT_BYTES = 4 * 1024;
export const MAX_SEGMENT_BYTES = 8 * 1024 * 1024;
/** Maximum bytes of a segment as a file, including offsets. */
export const MAX_ARROW_BYTES = 2 * MAX_SEGMENT_BYTES + 64 * 1024;
/** Minimum number of segments that fit into the larger limit. */
const SEGMENTS_PER_LIMIT = 16;
/** Maximum segments that leave their buffers at the same time, while another one is filled. */
export const MAX_PLACING = 2;
export const STAGING_SEGMENTS = MAX_PLACING + 1;

/**
 * Maximum bytes by which the staging buffers of all stores may exceed the node's memory limit, whatever the number of
 * stores.
 */
export const MAX_OVERDRAFT_BYTES = 8 * MAX_SEGMENT_BYTES;

/** Compression of segments that are sent to other nodes and stored there. */
export const COMPRESSIONS = ["none", "zstd"] as const;
export type Compression = (typeof COMPRESSIONS)[number];

export interface CompleteLimits {
  readonly memoryBytes: number;
  readonly diskBytes: number;
  readonly expiryMs: number;
  /** Maximum bytes of a segment's values, and so of one record. */
  readonly segmentBytes: number;
}

/** The limits with defaults. Throws `invalid_argument` for an invalid limit. */
export function completeLimits(
  limits: SpillLimits,
  node: { readonly memoryBytes: number; readonly diskBytes: number },
): CompleteLimits {
  const memoryBytes = bytes("memoryBytes", limits.memoryBytes ?? node.memoryBytes);
  const diskBytes = bytes("diskBytes", limits.diskBytes ?? node.diskBytes);
  const expiryMs = limits.expiryMs ?? DEFAULT_EXPIRY_MS;
  if (!isExpiry(expiryMs)) {
    const fix = `give whole milliseconds, ${MIN_EXPIRY_MS} to ${MAX_EXPIRY_MS}`;
    throw new HedgerowError("invalid_argument", `expiryMs ${expiryMs}: ${fix}`);
  }
  const segmentBytes = segmentBytesFor(Math.max(memoryBytes, diskBytes));
  return { memoryBytes, diskBytes, expiryMs, segmentBytes };
}

export function isExpiry(ms: number): boolean {
  return Number.isInteger(ms) && ms >= MIN_EXPIRY_MS && ms <= MAX_EXPIRY_MS;
}

/** The first given limit that differs from the store's; null if there is none. */
export function otherLimit(
  limits: SpillStats["limits"],
  given: SpillLimits,
): keyof SpillLimits | null {
  const keys = ["memoryBytes", "diskBytes", "expiryMs"] as const;
  return keys.find((key) => given[key] !== undefined && given[key] !== limits[key]) ?? null;
}

function segmentBytesFor(largerLimit: number): number {
  const wanted = Math.max(1, largerLimit / SEGMENTS_PER_LIMIT);
  const power = 2 ** Math.floor(Math.log2(wanted));
  return Math.min(MAX_SEGMENT_BYTES, Math.max(MIN_SEGMENT_BYTES, power));
}

function bytes(what: string, given: number): number {
  if (Number.isSafeInteger(given) && given >= 0) return given;
  throw new HedgerowError("invalid_argument", `${what} ${given}: give a whole number of bytes`);
}
