import type { RecordBatch, Schema } from "apache-arrow";
import { HedgerowError } from "../errors.ts";
import type { Columns } from "./batch.ts";
import { checksumOf, RunningChecksums } from "./checksum.ts";
import type { Segment } from "./segment.ts";

/** Location of the columns in a segment's bytes, and checksums to verify them. */
export interface Layout {
  readonly bytes: number;
  readonly count: number;
  readonly offsetsAt: number;
  readonly valuesAt: number;
  readonly valueBytes: number;
  /** Lengths and checksums of the pieces. */
  readonly lengths: readonly number[];
  readonly checksums: readonly bigint[];
}

/** A segment as an Arrow IPC file, in pieces. Two of them are the segment's own arrays. */
export interface ArrowSegment {
  readonly pieces: readonly Uint8Array[];
  readonly layout: Layout;
}

/** Name of the only column. */
export const COLUMN = "record";

type Arrow = typeof import("apache-arrow");

let arrow: Arrow | null = null;

/** Loads apache-arrow at first use, since this takes 60 ms. Returns null once it is loaded. */
export function loadArrow(): Promise<void> | null {
  if (arrow !== null) return null;
  return import("apache-arrow").then((loaded) => {
    arrow = loaded;
  });
}

/**
 * Encodes a segment as an Arrow file (arrow.apache.org/docs/format/Columnar.html) with one record batch of one Binary
 * column. Copies no records. `loadArrow` must have finished.
 */
export function encodeArrow(segment: Segment): ArrowSegment {
  if (arrow === null) throw new HedgerowError("internal", "apache-arrow is not loaded");
  const { count, end } = segment;
  const offsets = segment.offsets.subarray(0, count + 1);
  const values = segment.values.subarray(0, end);
  const column = arrow.makeData({
    type: new arrow.Binary(),
    length: count,
    nullCount: 0,
    valueOffsets: offsets,
    data: values,
  });
  const schema = new arrow.Schema([new arrow.Field(COLUMN, column.type, false)]);
  const rows = arrow.makeData({
    type: new arrow.Struct(schema.fields),
    length: count,
    nullCount: 0,
    children: [column],
  });
  const pieces = written(arrow, new arrow.RecordBatch(schema, rows));
  const checksums: bigint[] = [];
  let bytes = 0;
  let offsetsAt = 0;
  let valuesAt = 0; // a segment of only empty records has no piece of values
  for (const piece of pieces) {
    const isValues = piece.buffer === values.buffer;
    if (isValues) valuesAt = bytes;
    else if (piece.buffer === offsets.buffer) offsetsAt = bytes;
    checksums.push(isValues ? segment.valuesSum.of(end) : checksumOf(piece));
    bytes += piece.length;
  }
  const lengths = pieces.map(({ length }) => length);
  const layout = { bytes, count, offsetsAt, valuesAt, valueBytes: end, lengths, checksums };
  return { pieces, layout };
}

/** Writes the file. Collects the writer's pieces directly, without its asynchronous queue. */
function written(loaded: Arrow, batch: RecordBatch): Uint8Array[] {
  const pieces: Uint8Array[] = [];
  class Pieces extends loaded.AsyncByteQueue {
    override write(piece: ArrayBufferView): void {
      const { buffer, byteOffset, byteLength } = piece;
      if (byteLength > 0) pieces.push(new Uint8Array(buffer, byteOffset, byteLength));
    }
  }
  /**
   * Also writes the schema before the batches, as the format requires, for readers that treat the file as a stream
   * after its magic bytes. apache-arrow writes the schema only to the footer.
   */
  class FileWriter extends loaded.RecordBatchFileWriter {
    protected override _writeSchema(schema: Schema): this {
      return super._writeSchema(schema)._writeMessage(loaded.Message.from(schema));
    }
  }
  const writer = new FileWriter();
  writer.reset(new Pieces());
  writer.write(batch);
  writer.finish();
  return pieces;
}

/**
 * The columns in a segment's bytes, as views. Throws `data_lost` if the bytes differ from what was written. `sums`:
 * checksums that were already computed.
 */
export function decodeArrow(
  bytes: Uint8Array<ArrayBuffer>,
  layout: Layout,
  sums = new RunningChecksums(bytes, layout.lengths),
): Columns {
  const same =
    bytes.length === layout.bytes && sums.all().every((sum, i) => sum === layout.checksums[i]);
  if (!same)
    throw new HedgerowError("data_lost", "the checksum differs from that of the written data");
  return columnsOf(bytes, layout);
}

/** The columns in a segment's verified bytes, as views. */
export function columnsOf(bytes: Uint8Array, layout: Layout): Columns {
  return {
    offsets: new Int32Array(bytes.buffer, bytes.byteOffset + layout.offsetsAt, layout.count + 1),
    values: bytes.subarray(layout.valuesAt, layout.valuesAt + layout.valueBytes),
  };
}
