import { HedgerowError, messageOf } from "../errors.ts";
import { decodeArrow, encodeArrow, loadArrow } from "./arrow-segment.ts";
import type { Columns } from "./batch.ts";
import { bufferBytes, type BufferPool } from "./buffer-pool.ts";
import type { RemoteSegments, SegmentLocation, StoredSegment } from "./catalog.ts";
import { RunningChecksums } from "./checksum.ts";
import { lostRecordsError } from "./errors.ts";

/** A segment in use by a reader. */
export interface Loaded<Content> {
  readonly content: Content;
  /**
   * Called once, when the reader has finished with the segment. `isInUse`: the reader has left but may still use the
   * content, so its memory must not change.
   */
  release(isInUse?: boolean): void;
}

/** A segment as the bytes of an Arrow file, and the columns in them. */
interface LoadedFile extends Pick<Loaded<unknown>, "release"> {
  readonly bytes: Uint8Array<ArrayBuffer>;
  readonly columns: Columns;
}

/** Loads segments for readers from any location. */
export class Loader {
  constructor(
    private readonly name: string,
    private readonly remote: RemoteSegments | null,
    private readonly buffers: BufferPool,
  ) {}

  /**
   * Loads a segment. Also tries one that counts as lost. Throws `data_lost` and `out_of_reach` with the range of
   * records.
   */
  async load(stored: StoredSegment, signal?: AbortSignal): Promise<Loaded<Columns>> {
    const { location } = stored;
    if (location.tier !== "localMemory") {
      const file = await this.#fetch(stored, location, signal);
      return file ? { content: file.columns, release: file.release } : this.load(stored, signal);
    }
    const { segment } = location;
    segment.pin();
    const release = (isInUse = false) => {
      if (!isInUse) segment.unpin();
    };
    return { content: segment, release };
  }

  /** Loads a segment as the bytes of an Arrow file. Throws like `load`. */
  async file(stored: StoredSegment, signal?: AbortSignal): Promise<Loaded<Uint8Array>> {
    await loadArrow();
    const { location } = stored;
    if (location.tier !== "localMemory") {
      const file = await this.#fetch(stored, location, signal);
      return file ? { content: file.bytes, release: file.release } : this.file(stored, signal);
    }
    const { pieces, layout } = encodeArrow(location.segment);
    const { bytes, release } = this.#memory(layout.bytes);
    let at = 0;
    for (const piece of pieces) {
      bytes.set(piece, at);
      at += piece.length;
    }
    return { content: bytes, release };
  }

  /** Returns null if the segment has moved meanwhile, and its old location has failed. */
  async #fetch(
    stored: StoredSegment,
    location: Exclude<SegmentLocation, { tier: "localMemory" }>,
    signal?: AbortSignal,
  ): Promise<LoadedFile | null> {
    const { layout } = location;
    try {
      if (location.tier === "localDisk") return loadFile(location);
      if (this.remote === null) throw new HedgerowError("internal", "no other nodes");
      const packedBytes = location.packed?.bytes ?? 0;
      const { bytes: memory, release } = this.#memory(layout.bytes + packedBytes);
      const bytes = memory.subarray(0, layout.bytes);
      const sums = new RunningChecksums(bytes, layout.lengths);
      await this.remote.fetch(location, memory, signal, (end) => sums.advance(end));
      return { bytes, columns: decodeArrow(bytes, layout, sums), release };
    } catch (error) {
      if (!HedgerowError.is(error, "data_lost", "out_of_reach")) throw error;
      if (stored.location !== location) return null;
      const code = error.code === "data_lost" ? "data_lost" : "out_of_reach";
      const { lost } = stored;
      // A known loss is reported as such, even if the host does not respond.
      const known = code === "out_of_reach" && lost?.code === "data_lost" ? lost : null;
      throw lostRecordsError(this.name, stored, known ?? { code, why: error.message }, "reading");
    }
  }

  /** Memory for one segment, which is reused for the next ones. */
  #memory(length: number): Pick<LoadedFile, "bytes" | "release"> {
    const buffer = this.buffers.getForFetch(bufferBytes(length));
    const release = (isInUse = false) => {
      if (!isInUse) this.buffers.put(buffer);
    };
    return { bytes: buffer.bytes.subarray(0, length), release };
  }
}

/** Keeps the file unchanged while a reader uses it, even if its store is closed meanwhile. */
function loadFile({ file, layout }: Extract<SegmentLocation, { tier: "localDisk" }>): LoadedFile {
  file.pin();
  const release = () => file.unpin();
  try {
    const bytes = file.map();
    return { bytes, columns: decodeArrow(bytes, layout), release };
  } catch (error) {
    release();
    if (HedgerowError.is(error)) throw error;
    throw new HedgerowError("data_lost", messageOf(error), { cause: error }); // such as for lack of memory
  }
}
