import type { ScratchFile } from "../runtime/scratch.ts";
import { type SpillStats, type Tier, TIERS, type TierStats } from "../api/spill.ts";
import type { ArrowSegment, Layout } from "./arrow-segment.ts";
import type { Segment } from "./segment.ts";

/** Location of a segment. */
export type SegmentLocation =
  | { readonly tier: "localMemory"; readonly segment: Segment }
  | { readonly tier: "localDisk"; readonly file: ScratchFile; readonly layout: Layout }
  | RemoteLocation;

/** A segment's bytes as consecutive zstd frames (RFC 8878). */
export interface Packed {
  readonly bytes: number;
  /** Lengths of the frames. */
  readonly frames: readonly number[];
  /** A checksum per frame, so only frames that were compressed here are decompressed. */
  readonly checksums: readonly bigint[];
}

export interface RemoteLocation {
  readonly tier: "remoteMemory" | "remoteDisk";
  readonly host: string;
  /** Id of the segment at that node, unique in this store. */
  readonly id: number;
  readonly layout: Layout;
  /** How the segment is compressed there, if it is. */
  readonly packed?: Packed;
}

export function isRemote(location: SegmentLocation): location is RemoteLocation {
  return location.tier === "remoteMemory" || location.tier === "remoteDisk";
}

/** Memory and disks of other nodes, as one store uses them. */
export interface RemoteSegments {
  /**
   * Stores the segment on another node. Throws `no_space`, and the signal's reason. Calls `onFailed` for each node
   * that failed. Data for that node may still be on its way from the segment's memory.
   */
  put(encoded: ArrowSegment, signal: AbortSignal, onFailed?: () => void): Promise<RemoteLocation>;
  /**
   * Copies the segment's bytes to the beginning of `into`, which also needs space for their compressed form. `onBytes`
   * is called with the number of bytes that have arrived, and with a smaller one if they arrive again. Throws
   * `data_lost` if the bytes are gone, `out_of_reach` if their node does not respond for some time, and the signal's
   * reason.
   */
  fetch(
    location: RemoteLocation,
    into: Uint8Array,
    signal: AbortSignal | undefined,
    onBytes?: (end: number) => void,
  ): Promise<void>;
  /** Called when a segment has moved away from this location. Fetches no longer wait for its host. */
  forget(location: RemoteLocation): void;
  /** Frees all of the store's segments in the background. Segments on unreachable nodes expire with their leases. */
  free(): void;
}

/** Reason why a segment is not available. */
export interface Loss {
  /** The segment is gone, or its node does not respond and may do so later. */
  readonly code: "data_lost" | "out_of_reach";
  readonly why: string;
  /** Whether the segment is available again if its node responds. */
  readonly mayReturn?: boolean;
}

/** A segment of a store, wherever it is located. */
export class StoredSegment {
  lost: Loss | null = null;

  constructor(
    /** Index of the first record. */
    readonly first: number,
    public location: SegmentLocation,
  ) {}

  get count(): number {
    const { location } = this;
    return location.tier === "localMemory" ? location.segment.count : location.layout.count;
  }

  get valueBytes(): number {
    const { location } = this;
    return location.tier === "localMemory" ? location.segment.end : location.layout.valueBytes;
  }

  /** Index after the last record. */
  get end(): number {
    return this.first + this.count;
  }
}

/** The segments of a store, in the order of their records. */
export class Catalog {
  readonly segments: StoredSegment[] = [];
  onLost: () => void = () => {};
  /** Unavailable segments, unordered. */
  readonly #lost = new Set<StoredSegment>();

  get count(): number {
    return this.segments.at(-1)?.end ?? 0;
  }

  add(location: SegmentLocation): StoredSegment {
    const stored = new StoredSegment(this.count, location);
    this.segments.push(stored);
    return stored;
  }

  /** Records that a segment has moved, and so is available. */
  relocate(stored: StoredSegment, location: SegmentLocation): void {
    stored.location = location;
    stored.lost = null;
    this.#lost.delete(stored);
  }

  /** Index of the segment with record `index`, which must exist. */
  positionOf(index: number): number {
    let low = 0;
    let high = this.segments.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if ((this.segments[middle] as StoredSegment).first <= index) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  /** The first segment that is gone, or else the first one that is unavailable now. */
  get lost(): StoredSegment | undefined {
    if (this.#lost.size === 0) return undefined; // the usual case, on a frequent path
    const lost = [...this.#lost].sort((one, other) => one.first - other.first);
    return lost.find((stored) => stored.lost?.code === "data_lost") ?? lost[0];
  }

  /** Marks the available segments on a node as lost. Returns their number. */
  lose(host: string, loss: Loss): number {
    const marked = this.segments.filter(
      ({ location, lost }) => isRemote(location) && location.host === host && lost === null,
    );
    for (const stored of marked) {
      stored.lost = loss;
      this.#lost.add(stored);
    }
    if (marked.length > 0) this.onLost();
    return marked.length;
  }

  /** Marks the segments on a node as available, except those that are gone for good. */
  regain(host: string): void {
    for (const stored of this.#lost) {
      const { location, lost } = stored;
      if (!isRemote(location) || location.host !== host || !lost?.mayReturn) continue;
      stored.lost = null;
      this.#lost.delete(stored);
    }
  }

  stats(): Pick<SpillStats, "records" | "bytes" | "tiers" | "lost" | "outOfReach"> {
    const tiers = Object.fromEntries(
      TIERS.map((tier) => [tier, { segments: 0, records: 0, bytes: 0 }]),
    ) as Record<Tier, Writable<TierStats>>;
    let bytes = 0;
    const missing = { data_lost: 0, out_of_reach: 0 };
    for (const stored of this.segments) {
      const tier = tiers[stored.location.tier];
      tier.segments++;
      tier.records += stored.count;
      tier.bytes += stored.valueBytes;
      bytes += stored.valueBytes;
      if (stored.lost !== null) missing[stored.lost.code] += stored.count;
    }
    const { data_lost: lost, out_of_reach: outOfReach } = missing;
    return { records: this.count, bytes, tiers, lost, outOfReach };
  }
}

type Writable<T> = { -readonly [K in keyof T]: T[K] };
