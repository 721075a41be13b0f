import { columnsOf } from "./arrow-segment.ts";
import {
  isRemote,
  type RemoteLocation,
  type SegmentLocation,
  type StoredSegment,
} from "./catalog.ts";
import { cut } from "./checksum.ts";
import type { Loader } from "./loader.ts";
import { freeLocation, Placer, type PlacerOptions } from "./placer.ts";
import { SegmentAllocator, type SegmentAllocatorOptions } from "./segment-allocator.ts";

export interface RelocatorOptions extends SegmentAllocatorOptions, PlacerOptions {
  readonly loader: Loader;
  /** Aborts when the store is closed. */
  readonly closed: AbortSignal;
  /** Returns the moves of newly written segments that are in progress. They never reject. */
  readonly firstMoves: () => Iterable<Promise<void>>;
}

/** Moves the segments of one store from a host to the first tier with capacity. They stay readable meanwhile. */
export class Relocator {
  readonly #allocator: SegmentAllocator;
  readonly #placer: Placer;

  constructor(private readonly options: RelocatorOptions) {
    this.#allocator = new SegmentAllocator(options);
    this.#placer = new Placer(options);
  }

  /** The segments that the host has, or may have. */
  segmentsOn(host: string): StoredSegment[] {
    return this.options.catalog.segments.filter(
      ({ location, lost }) =>
        isRemote(location) && location.host === host && (lost === null || lost.mayReturn),
    );
  }

  /** Resolves when each segment that is now on its way to a host is in the catalog, or has failed. */
  async settled(): Promise<void> {
    await Promise.all(this.options.firstMoves());
  }

  /** Throws `no_space`, and the errors of loading. Does nothing once the store is closed. */
  async relocate(stored: StoredSegment): Promise<void> {
    const { catalog, closed, disk, remote } = this.options;
    const { location: old } = stored;
    if (!isRemote(old) || closed.aborted) return;
    try {
      const location = await this.#copy(stored, old);
      if (closed.aborted) return freeLocation(location, disk);
      catalog.relocate(stored, location);
      remote?.forget(old);
    } catch (error) {
      if (!closed.aborted) throw error;
    }
  }

  async #copy(stored: StoredSegment, { layout }: RemoteLocation): Promise<SegmentLocation> {
    const { loader, closed } = this.options;
    const { content: bytes, release } = await loader.file(stored, closed);
    let mayBeSending = false;
    try {
      const segment = this.#allocator.copyToMemory(columnsOf(bytes, layout), layout.count);
      if (segment !== null) return { tier: "localMemory", segment };
      const encoded = { pieces: cut(bytes, layout.lengths), layout };
      return await this.#placer.placeEncoded(encoded, closed, () => (mayBeSending = true));
    } finally {
      release(mayBeSending || closed.aborted);
    }
  }
}
