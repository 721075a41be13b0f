import { HedgerowError } from "../../errors.ts";
import type { Received } from "../../rpc/port.ts";
import { freeBufferPart } from "../../runtime/free-buffer.ts";
import type { ScratchFiles } from "../../runtime/scratch.ts";
import { bufferBytes, type BufferPool } from "../buffer-pool.ts";
import { chunksOf } from "./wire.ts";

/** A segment stored for another node, as opaque bytes. */
export interface HostedSegment {
  /**
   * The bytes as messages to send. They stay unchanged until the last message was requested, even if the segment is
   * freed meanwhile.
   */
  chunks(): Iterable<Uint8Array>;
  free(): void;
}

/** Bytes per write to a file. */
const WRITE_BYTES = 1024 * 1024;
/** Additional bytes that each waiting message counts. Without them the number of empty messages would be unlimited. */
const CHUNK_COST_BYTES = 64;

/**
 * Stores a segment in memory, in a buffer of `bufferBytes`. Throws the input's errors, and `invalid_argument` if the
 * number of bytes differs from the announced one. Calls `onFreed` once, when the segment is freed.
 */
export async function holdInMemory(
  input: Received,
  bytes: number,
  buffers: BufferPool,
  onFreed: () => void,
): Promise<HostedSegment> {
  const size = bufferBytes(bytes);
  const buffer = buffers.get(size);
  let at = 0;
  await input.each((chunk) => {
    checkLength(at + chunk.length, bytes);
    buffer.bytes.set(chunk, at);
    at += chunk.length;
  });
  checkLength(at, bytes, true);
  return {
    chunks() {
      buffer.pins++;
      return pinnedChunks(buffer.bytes.subarray(0, bytes), () => buffer.pins--);
    },
    free() {
      onFreed();
      buffers.put(buffer);
    },
  };
}

/** Views of the bytes. Unpins them after the last view, or when the caller leaves. */
function pinnedChunks(bytes: Uint8Array, unpin: () => void): Iterable<Uint8Array> {
  const chunks = (function* () {
    try {
      yield new Uint8Array(); // skipped below, since a generator that never started would not unpin
      yield* chunksOf([bytes]);
    } finally {
      unpin();
    }
  })();
  chunks.next();
  return chunks;
}

/** Stores a segment in a file. Also throws the system's errors. */
export async function holdOnDisk(
  input: AsyncIterable<Uint8Array>,
  bytes: number,
  files: ScratchFiles,
  onFreed: () => void,
): Promise<HostedSegment> {
  const file = files.create();
  let waiting: Uint8Array[] = [];
  let waitingBytes = 0;
  const write = async () => {
    await file.write(waiting);
    waiting.forEach(freeBufferPart);
    waiting = [];
    waitingBytes = 0;
  };
  try {
    let received = 0;
    for await (const chunk of input) {
      received += chunk.length;
      checkLength(received, bytes);
      waiting.push(chunk);
      waitingBytes += chunk.length + CHUNK_COST_BYTES;
      if (waitingBytes >= WRITE_BYTES) await write();
    }
    await write();
    checkLength(received, bytes, true);
  } catch (error) {
    file.close();
    throw error;
  }
  return {
    chunks() {
      const mapped = file.map();
      file.pin();
      return pinnedChunks(mapped, () => file.unpin());
    },
    free() {
      onFreed();
      file.close();
    },
  };
}

/** Throws if more bytes than announced have arrived, or fewer when the input has ended. */
function checkLength(received: number, announced: number, hasEnded = false): void {
  if (received === announced || (received < announced && !hasEnded)) return;
  const given = received > announced ? `more than ${announced}` : received;
  const message = `expected a segment of ${announced} bytes, received ${given}`;
  throw new HedgerowError("invalid_argument", message);
}
