import { HedgerowError } from "../errors.ts";

/** Maximum bytes of a batch's values and offsets together, unless it has only one item. */
export const MAX_BATCH_BYTES = 1024 * 1024;
/** The same for a batch that a client sends. Its whole request must fit into the 1 MiB that nginx accepts by default. */
export const MAX_SENT_BATCH_BYTES = 1_000_000;

export const OFFSET_BYTES = Int32Array.BYTES_PER_ELEMENT;
/** A builder's buffers start small, since most batches of a stream have one short message. */
const FIRST_VALUE_BYTES = 1024;
const FIRST_OFFSETS = 16;

/** The fields of the message `ByteBatch`: messages or records in the layout of an Arrow Binary column. */
export interface WireBatch {
  readonly values: Uint8Array;
  readonly offsets: Uint8Array;
}

/** The items of a received batch, as views of its memory. */
export class BatchItems implements Iterable<Uint8Array> {
  readonly length: number;
  readonly values: Uint8Array;
  /** `length + 1` offsets: item `i` is `values` from `offsets[i]` to `offsets[i + 1]`. */
  readonly offsets: Int32Array;

  /** An absent batch is empty. Throws `invalid_argument` if the offsets do not describe the values. */
  constructor(batch: WireBatch | undefined) {
    this.values = batch?.values ?? new Uint8Array();
    this.offsets = offsetsOf(batch?.offsets ?? new Uint8Array(), this.values.length);
    this.length = this.offsets.length - 1;
  }

  at(i: number): Uint8Array {
    return this.values.subarray(this.offsets[i], this.offsets[i + 1]);
  }

  *[Symbol.iterator](): IterableIterator<Uint8Array> {
    for (let i = 0; i < this.length; i++) yield this.at(i);
  }
}

/** Bytes of a batch's values and offsets. */
export function batchBytesOf({ length, values, offsets }: BatchItems): number {
  return length === 0 ? 0 : values.length + offsets.byteLength;
}

/** Throws `too_large` for a batch of several items above `MAX_BATCH_BYTES`. */
export function checkBatchBytes(noun: "messages" | "records", items: BatchItems): void {
  const bytes = batchBytesOf(items);
  if (items.length <= 1 || bytes <= MAX_BATCH_BYTES) return;
  const problem = `a batch of several ${noun} has ${bytes} bytes, the limit is ${MAX_BATCH_BYTES}`;
  throw new HedgerowError("too_large", `${problem}: split it`);
}

function offsetsOf(bytes: Uint8Array, valueBytes: number): Int32Array {
  if (bytes.length % OFFSET_BYTES !== 0) throw invalidOffsetsError();
  // A field may start at any address, so the bytes are copied. All supported machines are little-endian.
  const offsets = new Int32Array(Math.max(1, bytes.length / OFFSET_BYTES));
  new Uint8Array(offsets.buffer).set(bytes);
  let end = 0;
  for (const offset of offsets) {
    if (offset < end) throw invalidOffsetsError();
    end = offset;
  }
  if (offsets[0] !== 0 || end !== valueBytes) throw invalidOffsetsError();
  return offsets;
}

function invalidOffsetsError(): HedgerowError {
  const fix = "give 32-bit integers that rise from 0 to the length of the values";
  return new HedgerowError("invalid_argument", `a batch has invalid offsets: ${fix}`);
}

/** Copies items into a batch. */
export class BatchBuilder {
  #values = new Uint8Array(FIRST_VALUE_BYTES);
  #offsets = new Int32Array(FIRST_OFFSETS);
  #length = 0;
  #valueBytes = 0;

  /** Number of items. */
  get length(): number {
    return this.#length;
  }

  /** Bytes of the values and offsets. */
  get bytes(): number {
    return this.#valueBytes + OFFSET_BYTES * (this.#length + 1);
  }

  /** Whether an item of this size stays within `MAX_SENT_BATCH_BYTES`, or would be the only one. */
  fits(itemBytes: number): boolean {
    return this.#length === 0 || this.bytes + itemBytes + OFFSET_BYTES <= MAX_SENT_BATCH_BYTES;
  }

  add(item: Uint8Array): void {
    const end = this.#valueBytes + item.length;
    if (end > this.#values.length) {
      const grown = new Uint8Array(Math.max(end, Math.min(4 * end, MAX_BATCH_BYTES)));
      grown.set(this.#values.subarray(0, this.#valueBytes));
      this.#values = grown;
    }
    if (this.#length + 1 === this.#offsets.length) {
      const grown = new Int32Array(4 * this.#offsets.length);
      grown.set(this.#offsets);
      this.#offsets = grown;
    }
    this.#values.set(item, this.#valueBytes);
    this.#valueBytes = end;
    this.#offsets[++this.#length] = end;
  }

  /** Removes all items, and keeps the buffers. The next items overwrite the results of `toWire`. */
  clear(): void {
    this.#length = 0;
    this.#valueBytes = 0;
  }

  /** The items that were added. Until `clear`, later items do not change the result. */
  toWire(): WireBatch {
    const offsetBytes = this.#length === 0 ? 0 : OFFSET_BYTES * (this.#length + 1);
    return {
      values: this.#values.subarray(0, this.#valueBytes),
      offsets: new Uint8Array(this.#offsets.buffer, 0, offsetBytes),
    };
  }
}
