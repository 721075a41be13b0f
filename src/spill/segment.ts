import { HedgerowError, messageOf } from "../errors.ts";
import type { Budget } from "./budget.ts";
import { bufferBytes, type BufferPool, type RecordBuffer } from "./buffer-pool.ts";
import type { Columns } from "./batch.ts";
import { CHECKSUM_BLOCK_BYTES, RunningChecksum } from "./checksum.ts";

/** Minimum number of offsets at the start. */
const MIN_SLOTS = 64;
/** Assumed bytes of a record while the real size is unknown. */
const RECORD_BYTES = 256;
const OFFSET_BYTES = Int32Array.BYTES_PER_ELEMENT;
/** Up to this many bytes a loop is faster than a call. */
const SHORT_BYTES = 16;
/** Faster than `set`: by 3 of 24 ns at 100 B, and by a quarter at 1 KiB. */
const { copy } = Buffer.prototype;

export interface SegmentOptions {
  /** Maximum bytes of the values. */
  readonly size: number;
  /** Expected number of records; 0: unknown. The segment can grow beyond it. */
  readonly expected: number;
  readonly buffers: BufferPool;
  readonly memory: Budget;
  /** Whether the segment will leave memory. If so, its offsets may exceed the limit, and it is filled with pauses. */
  readonly staged: boolean;
}

/** Bytes that a segment takes from the budget before its first record. */
export function segmentBytes(size: number, expected: number): number {
  return size + slotsFor(size, expected) * OFFSET_BYTES;
}

/** The smallest size of a segment for so many records, with these bytes in all. */
export function sizeFor(count: number, valueBytes: number): number {
  return Math.max(valueBytes, (count + 1) * OFFSET_BYTES);
}

/** Records in memory, in the layout of an Arrow Binary column: values, and offsets into them. */
export class Segment implements Columns {
  count = 0;
  /** Used bytes of the values. */
  end = 0;
  offsets: Int32Array<ArrayBuffer>;
  readonly values: Uint8Array<ArrayBuffer>;
  /** Bytes of values at the next pause. */
  #limit: number;
  readonly valuesSum: RunningChecksum;
  readonly #buffer: RecordBuffer;
  readonly #maxSlots: number;
  #freed = false;

  /**
   * The caller must have taken `segmentBytes` from the budget. `free` returns them. So does the constructor if the
   * system has no memory; it then throws `no_space`.
   */
  constructor(private readonly options: SegmentOptions) {
    const { size, expected, buffers, memory } = options;
    const slots = slotsFor(size, expected);
    const [buffer, offsets] = allocate(memory, size + slots * OFFSET_BYTES, () => [
      buffers.get(size),
      offsetsFrom(buffers, slots),
    ]);
    this.#buffer = buffer;
    this.values = buffer.bytes;
    this.valuesSum = new RunningChecksum(buffer.bytes);
    this.offsets = offsets;
    this.#maxSlots = maxSlots(size);
    this.#limit = options.staged ? Math.min(size, CHECKSUM_BLOCK_BYTES) : size;
  }

  /**
   * Appends a record. Returns false without any change if the segment is full, or needs a pause. Throws `no_space` if
   * the system has no memory.
   */
  append(record: Uint8Array): boolean {
    const { values, end: start } = this;
    const end = start + record.length;
    const next = this.count + 1;
    if (end > this.#limit) return false;
    let { offsets } = this;
    if (next >= offsets.length) {
      if (!this.#grow()) return false;
      ({ offsets } = this);
    }
    offsets[next] = end; // not valid until `count` includes it
    if (record.length > SHORT_BYTES) copy.call(record, values, start);
    else for (let i = 0; i < record.length; i++) values[start + i] = record[i] as number;
    this.count = next;
    this.end = end;
    return true;
  }

  /** Appends the records from index `from` with one copy, as far as they need no pause and no more offsets. Returns their number. */
  appendRun(records: Columns, from: number): number {
    const { offsets, count } = this;
    const given = records.offsets;
    const start = given[from] as number;
    const shift = this.end - start;
    const most = Math.min(given.length - 1 - from, offsets.length - 1 - count);
    let taken = 0;
    for (; taken < most; taken++) {
      const end = (given[from + taken + 1] as number) + shift;
      if (end > this.#limit) break;
      offsets[count + taken + 1] = end;
    }
    const values = records.values.subarray(start, given[from + taken]);
    this.values.set(values, this.end);
    this.count += taken;
    this.end += values.length;
    return taken;
  }

  /**
   * Appends a record after a pause. Updates the checksum first, which takes a quarter of the time while the data is
   * in the cache.
   */
  appendAfterPause(record: Uint8Array): boolean {
    if (this.#limit === this.values.length) return false;
    this.valuesSum.advance(this.end);
    const further = this.end + Math.max(CHECKSUM_BLOCK_BYTES, record.length);
    this.#limit = Math.min(this.values.length, further);
    return this.append(record);
  }

  /** Copies the first `count` records into this segment, which must be empty and have space for them. */
  copyFrom({ offsets, values }: Columns, count: number): void {
    this.count = count;
    this.end = offsets[count] as number;
    this.offsets.set(offsets.subarray(0, count + 1));
    this.values.set(values.subarray(0, this.end));
    this.#limit = Math.min(this.values.length, this.#limit + this.end);
  }

  /** Bytes taken from the budget. */
  get allocated(): number {
    return this.values.length + this.offsets.byteLength;
  }

  /** Keeps the buffer from being reused while a reader has it. */
  pin(): void {
    this.#buffer.pins++;
  }

  unpin(): void {
    this.#buffer.pins--;
  }

  /** Frees the memory. Idempotent. */
  free(): void {
    if (this.#freed) return;
    this.#freed = true;
    const { memory, buffers } = this.options;
    memory.give(this.allocated);
    buffers.put(this.#buffer); // first, since a full node keeps only one buffer, and this is the larger one
    buffers.put({ bytes: new Uint8Array(this.offsets.buffer), pins: this.#buffer.pins });
  }

  #grow(): boolean {
    const slots = Math.min(this.#maxSlots, this.offsets.length * 2);
    const bytes = (slots - this.offsets.length) * OFFSET_BYTES;
    const { buffers, memory, staged } = this.options;
    if (bytes === 0) return false;
    if (staged) memory.take(bytes);
    else if (!memory.tryTake(bytes)) return false;
    const grown = allocate(memory, bytes, () => offsetsFrom(buffers, slots));
    grown.set(this.offsets);
    this.offsets = grown; // readers keep the old offsets, which are still correct
    return true;
  }
}

/** Offsets take at most as many bytes as the values. */
function maxSlots(size: number): number {
  return Math.max(MIN_SLOTS, size / OFFSET_BYTES);
}

function slotsFor(size: number, expected: number): number {
  const wanted = (expected || Math.ceil(size / RECORD_BYTES)) + 1;
  const rounded = bufferBytes(wanted * OFFSET_BYTES) / OFFSET_BYTES;
  return Math.min(maxSlots(size), Math.max(MIN_SLOTS, rounded));
}

/** The first offset is 0. The others are undefined. */
function offsetsFrom(buffers: BufferPool, slots: number): Int32Array<ArrayBuffer> {
  const offsets = new Int32Array(buffers.get(slots * OFFSET_BYTES).bytes.buffer);
  offsets[0] = 0;
  return offsets;
}

/** Allocates memory. Returns the bytes to the budget if the system has none. */
function allocate<T>(memory: Budget, bytes: number, make: () => T): T {
  try {
    return make();
  } catch (cause) {
    memory.give(bytes);
    const message = `no memory for ${bytes} bytes of a segment: ${messageOf(cause)}`;
    throw new HedgerowError("no_space", message, { cause });
  }
}
