import { MAX_BATCH_BYTES, OFFSET_BYTES, type WireBatch } from "../../rpc/byte-batch.ts";
import type { Operation } from "../../runtime/operation.ts";
import type { Columns } from "../batch.ts";
import { type Catalog, isRemote, type StoredSegment } from "../catalog.ts";
import type { LoadedSegments, SegmentSource } from "./loaded-segments.ts";

/** Indexes of records: `from` up to, but not including, `to`. */
interface RecordRange {
  readonly from: number;
  readonly to: number;
}

/**
 * Returns what `copy` makes of the first records of a range, as far as they are in one segment and fit into a batch. Their
 * memory is valid only during that call. The range must exist, and not be empty. Throws the errors of a reader, and the operation's reason.
 */
export async function fetchRecords<Copy>(
  store: SegmentSource & { readonly catalog: Catalog },
  range: RecordRange,
  loaded: LoadedSegments,
  operation: Operation,
  copy: (records: WireBatch) => Copy,
): Promise<Copy> {
  const { catalog, closed } = store;
  const position = catalog.positionOf(range.from);
  const stored = catalog.segments[position] as StoredSegment;
  const next = catalog.segments[position + 1];
  const { location } = stored;
  const read = (columns: Columns) => {
    const { records, end } = batchOf(columns, stored, range);
    return { copied: copy(records), end };
  };
  const reading =
    location.tier === "localMemory"
      ? read(location.segment)
      : loaded.read(store, stored, operation, read);
  if (next !== undefined && next.first < range.to && isRemote(next.location))
    loaded.prefetch(store, next);
  try {
    return (await reading).copied;
  } catch (error) {
    closed.throwIfAborted(); // a closed store throws `not_found`, not `data_lost`
    throw error;
  }
}

/** Returns the batch, and the index after its last record. */
function batchOf({ offsets, values }: Columns, stored: StoredSegment, { from, to }: RecordRange) {
  const rest = offsets.subarray(from - stored.first, Math.min(to, stored.end) - stored.first + 1);
  const start = rest[0] as number;
  const count = fittingCount(rest);
  const shifted = new Int32Array(count + 1);
  for (let i = 1; i <= count; i++) shifted[i] = (rest[i] as number) - start;
  const records: WireBatch = {
    values: values.subarray(start, rest[count]),
    offsets: new Uint8Array(shifted.buffer),
  };
  return { records, end: from + count };
}

/** Number of the first records that fit into a batch; at least 1. */
function fittingCount(offsets: Int32Array): number {
  const start = offsets[0] as number;
  let low = 1;
  let high = offsets.length - 1;
  while (low < high) {
    const middle = (low + high + 1) >> 1;
    const bytes = (offsets[middle] as number) - start + OFFSET_BYTES * (middle + 1);
    if (bytes <= MAX_BATCH_BYTES) low = middle;
    else high = middle - 1;
  }
  return low;
}
