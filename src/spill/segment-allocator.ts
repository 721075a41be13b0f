import type { Columns } from "./batch.ts";
import type { Budget } from "./budget.ts";
import { bufferBytes, type BufferPool } from "./buffer-pool.ts";
import type { Catalog, StoredSegment } from "./catalog.ts";
import {
  type CompleteLimits,
  MAX_OVERDRAFT_BYTES,
  MIN_SEGMENT_BYTES,
  STAGING_SEGMENTS,
} from "./limits.ts";
import { Segment, segmentBytes, sizeFor } from "./segment.ts";

/** A segment that is being filled, or is full. A staged one must still be moved to its final location. */
export interface ActiveSegment {
  readonly stored: StoredSegment;
  readonly segment: Segment;
  readonly staged: boolean;
}

export interface SegmentAllocatorOptions {
  readonly limits: CompleteLimits;
  readonly memory: Budget;
  readonly buffers: BufferPool;
  readonly catalog: Catalog;
}

/** Factor for the number of offsets, relative to the previous segment. */
const SLOT_MARGIN = 1.05;
/** Maximum share of the memory limit that is reserved for staging. */
const STAGING_SHARE = 1 / 2;
/** Minimum size of the last segments in memory, as shares of the segment size and of the memory limit. */
const MIN_SEGMENT_SHARE = 1 / 4;
const MIN_LIMIT_SHARE = 1 / 16;
/**
 * Size of a store's only staging buffer while other stores use the whole overdraft. These small buffers have a second
 * overdraft of the same size, which lets many stores be written at once.
 */
const SMALL_STAGING_BYTES = 256 * 1024;
/** Factor that leaves space for rounding up. */
const ROUNDING = 0.95;

/** Maximum size of a trimmed segment, as a share of its former size. A smaller gain is not worth the copy. */
const TRIMMED_SHARE = 7 / 8;

/** The bytes of a segment's values, and its number of records. */
interface Shape {
  readonly size: number;
  readonly count: number;
}

/**
 * Creates segments: in memory while the limit allows it, then in staging buffers. A store's first segment starts small
 * and doubles. In all methods `staged` is the number of the store's other staging buffers.
 */
export class SegmentAllocator {
  constructor(private readonly options: SegmentAllocatorOptions) {}

  /**
   * Adds a segment with space for such a record. Returns null if too many staging buffers of all stores are in use. May
   * throw `no_space`.
   */
  next(recordBytes: number, staged: number): ActiveSegment | null {
    const { catalog } = this.options;
    const { count = 0, valueBytes = 0 } = catalog.segments.at(-1) ?? {};
    const size = this.#roundUp(Math.max(recordBytes, 2 * sizeFor(count, valueBytes)));
    const wanted = { size, count: Math.ceil(count * SLOT_MARGIN) };
    const least = { size: recordBytes, count: 0 };
    const inMemory = this.#inMemory(wanted, least, staged);
    const segment = inMemory ?? this.#inStaging(wanted, least, staged);
    if (segment === null) return null;
    const stored = catalog.add({ tier: "localMemory", segment });
    return { segment, staged: inMemory === null, stored };
  }

  /**
   * Replaces the segment by a larger one, with space for such a record. Returns null if the segment is full, or the
   * limits allow no larger one. May throw `no_space`.
   */
  grow(active: ActiveSegment, recordBytes: number, staged: number): ActiveSegment | null {
    const { limits, memory } = this.options;
    const { count, end, values, allocated } = active.segment;
    const least = { size: sizeFor(count + 1, end + recordBytes), count: count + 1 };
    if (least.size > limits.segmentBytes || least.size <= values.length) return null;
    const size = this.#roundUp(least.size);
    const wanted = { size, count: Math.ceil(((least.count * size) / least.size) * SLOT_MARGIN) };
    let grown: Segment | null;
    memory.give(allocated); // the limits must allow only the new segment
    try {
      grown = active.staged
        ? this.#inStaging(wanted, least, staged)
        : this.#inMemory(wanted, least, staged);
    } finally {
      memory.take(allocated);
    }
    return grown && replace(active, grown);
  }

  /** Replaces the segment by one that holds only its records, unless that saves little. May throw `no_space`. */
  trim(active: ActiveSegment): ActiveSegment {
    const { count, end, allocated } = active.segment;
    const size = bufferBytes(sizeFor(count, end));
    const bytes = segmentBytes(size, count);
    if (bytes > allocated * TRIMMED_SHARE) return active;
    this.options.memory.take(bytes);
    return replace(active, this.#make({ size, count }, active.staged));
  }

  /** Returns a segment with a copy of the records, or null if the limit does not allow it. May throw `no_space`. */
  copyToMemory(records: Columns, count: number): Segment | null {
    const shape = { size: bufferBytes(sizeFor(count, records.values.length)), count };
    const segment = this.#inMemory(shape, shape, 0);
    segment?.copyFrom(records, count);
    return segment;
  }

  /** Whether the limit allows a staged segment to stay in memory. */
  canKeepInMemory({ segment }: ActiveSegment, staged: number): boolean {
    return this.options.memory.free >= this.#spare(staged, segment.allocated);
  }

  /** The next power of two among the sizes of segments. */
  #roundUp(bytes: number): number {
    const power = 2 ** Math.ceil(Math.log2(Math.max(MIN_SEGMENT_BYTES, bytes)));
    return Math.min(this.options.limits.segmentBytes, power);
  }

  /** Memory to reserve for staging buffers that do not exist yet. */
  #spare(staged: number, segment: number): number {
    const { limits, memory } = this.options;
    const each = Math.max(segment, limits.segmentBytes);
    return Math.min((STAGING_SEGMENTS - staged) * each, memory.effectiveLimit * STAGING_SHARE);
  }

  #inMemory(wanted: Shape, least: Shape, staged: number): Segment | null {
    const { limits, memory } = this.options;
    const whole = segmentBytes(wanted.size, wanted.count);
    const spare = this.#spare(staged, whole);
    if (memory.tryTake(whole, spare)) return this.#make(wanted, false);
    const share = ((memory.free - spare) / whole) * ROUNDING;
    const smaller = shrunk(wanted, Math.floor((wanted.size * share) / 8) * 8, least);
    const worthwhile = Math.min(
      limits.segmentBytes * MIN_SEGMENT_SHARE,
      memory.effectiveLimit * MIN_LIMIT_SHARE,
    );
    if (smaller.size < Math.max(least.size, worthwhile)) return null;
    if (!memory.tryTake(segmentBytes(smaller.size, smaller.count), spare)) return null;
    return this.#make(smaller, false);
  }

  #inStaging(wanted: Shape, least: Shape, staged: number): Segment | null {
    const { memory } = this.options;
    let shape = wanted;
    if (memory.overdraft >= MAX_OVERDRAFT_BYTES) {
      const isFull = staged > 0 || memory.overdraft >= 2 * MAX_OVERDRAFT_BYTES;
      // Only a single record may exceed the small buffer.
      if (isFull || (least.count > 1 && least.size > SMALL_STAGING_BYTES)) return null;
      const size = Math.min(wanted.size, Math.max(SMALL_STAGING_BYTES, least.size));
      shape = shrunk(wanted, size, least);
    }
    memory.take(segmentBytes(shape.size, shape.count));
    return this.#make(shape, true);
  }

  #make({ size, count: expected }: Shape, staged: boolean): Segment {
    const { buffers, memory } = this.options;
    return new Segment({ size, expected, buffers, memory, staged });
  }
}

/** The shape with a smaller size, and fewer records in proportion. */
function shrunk(wanted: Shape, size: number, least: Shape): Shape {
  return { size, count: Math.max(least.count, Math.ceil((wanted.count * size) / wanted.size)) };
}

/** Moves the records to the new segment. A reader of the old one keeps its buffer. */
function replace(active: ActiveSegment, segment: Segment): ActiveSegment {
  segment.copyFrom(active.segment, active.segment.count);
  active.stored.location = { tier: "localMemory", segment };
  active.segment.free();
  return { ...active, segment };
}
