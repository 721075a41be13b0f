import { HedgerowError, messageOf } from "../../errors.ts";
import { checksumOf, cut } from "../checksum.ts";
import { freeBuffer } from "../../runtime/free-buffer.ts";
import type { ArrowSegment } from "../arrow-segment.ts";
import type { Packed, RemoteLocation, RemoteSegments } from "../catalog.ts";

/** The fastest level. Higher ones are slower than most links. */
const LEVEL = 1;
/** Uncompressed bytes per frame, which are copied at a time. Larger frames compress no better at this level. */
const FRAME_BYTES = 1024 * 1024;
/** Maximum size relative to the segment. Smaller savings are not worth the decompression. */
const MAX_PACKED_SHARE = 0.9;

/**
 * Compresses segments for other nodes. Those nodes store the bytes unchanged, and do not know about the compression.
 */
export class CompressedSegments implements RemoteSegments {
  constructor(private readonly inner: RemoteSegments) {}

  async put(
    encoded: ArrowSegment,
    signal: AbortSignal,
    onFailed?: () => void,
  ): Promise<RemoteLocation> {
    const smaller = await pack(encoded, signal);
    if (smaller === null) return this.inner.put(encoded, signal, onFailed);
    const { pieces, packed } = smaller;
    const { layout } = encoded;
    const { bytes, frames: lengths, checksums } = packed;
    const sent = { pieces, layout: { ...layout, bytes, lengths, checksums } };
    let mayBeSending = false;
    const location = await this.inner.put(sent, signal, () => {
      mayBeSending = true;
    });
    // Frees the compressed bytes only if the single node that was tried has acknowledged them. A failed attempt may
    // still be sending them, and freeing them would break its connection, which other streams share.
    if (!mayBeSending) pieces.forEach(freeBuffer);
    return { ...location, layout, packed };
  }

  async fetch(
    location: RemoteLocation,
    into: Uint8Array,
    signal?: AbortSignal,
    onBytes?: (end: number) => void,
  ): Promise<void> {
    const { layout, packed } = location;
    if (packed === undefined) return this.inner.fetch(location, into, signal, onBytes);
    const bytes = into.subarray(layout.bytes);
    await this.inner.fetch(location, bytes, signal);
    await unpack(bytes, packed, into.subarray(0, layout.bytes), signal);
  }

  forget(location: RemoteLocation): void {
    this.inner.forget(location);
  }

  free(): void {
    this.inner.free();
  }
}

/**
 * Compresses the segment's bytes on the runtime's threads. Returns null if that saves less than a tenth. Throws the
 * signal's reason.
 */
export async function pack(
  { pieces, layout }: ArrowSegment,
  signal: AbortSignal,
): Promise<{ readonly pieces: readonly Uint8Array[]; readonly packed: Packed } | null> {
  const most = layout.bytes * MAX_PACKED_SHARE;
  const frames: Uint8Array[] = [];
  let bytes = 0;
  for (const part of joined(pieces, new Uint8Array(Math.min(FRAME_BYTES, layout.bytes)))) {
    const frame = await Bun.zstdCompress(part, { level: LEVEL });
    signal.throwIfAborted();
    bytes += frame.length;
    frames.push(frame);
    if (bytes <= most) continue;
    frames.forEach(freeBuffer);
    return null;
  }
  const lengths = frames.map(({ length }) => length);
  return { pieces: frames, packed: { bytes, frames: lengths, checksums: frames.map(checksumOf) } };
}

/**
 * Decompresses into `into`, which must have the segment's length. Throws `data_lost` if the bytes differ from the
 * compressed ones, and the signal's reason.
 */
export async function unpack(
  bytes: Uint8Array,
  { frames, checksums }: Packed,
  into: Uint8Array,
  signal?: AbortSignal,
): Promise<void> {
  const parts = cut(bytes, frames);
  if (parts.some((part, i) => checksumOf(part) !== checksums[i])) {
    throw damagedError("the checksum differs from that of the sent data");
  }
  let at = 0;
  for (const part of parts) {
    const unpacked = await Bun.zstdDecompress(part).catch((error: unknown) => {
      throw damagedError(messageOf(error), error); // for example without free memory
    });
    signal?.throwIfAborted();
    if (at + unpacked.length <= into.length) into.set(unpacked, at);
    at += unpacked.length;
    freeBuffer(unpacked);
  }
  if (at !== into.length) {
    throw damagedError("the segment's length differs from the compressed one");
  }
}

function damagedError(why: string, cause?: unknown): HedgerowError {
  return new HedgerowError("data_lost", why, { cause });
}

/**
 * The pieces' bytes in parts of the length of `buffer`; the last one may be shorter. Each part is overwritten by the
 * next.
 */
function* joined(pieces: readonly Uint8Array[], buffer: Uint8Array): Generator<Uint8Array> {
  let filled = 0;
  for (const piece of pieces) {
    for (let at = 0; at < piece.length;) {
      const part = piece.subarray(at, at + buffer.length - filled);
      buffer.set(part, filled);
      filled += part.length;
      at += part.length;
      if (filled < buffer.length) continue;
      yield buffer;
      filled = 0;
    }
  }
  if (filled > 0) yield buffer.subarray(0, filled);
}
