import { HedgerowError, messageOf } from "../../errors.ts";
import {
  type KeepSegment,
  RoomResponseSchema,
  type SpillOwner,
} from "../../gen/hedgerow/v1/spill_pb.ts";
import type { Logger } from "../../observe/logger.ts";
import type { Timer } from "../../runtime/runtime.ts";
import { encode } from "../../rpc/codec.ts";
import {
  type PeerRoute,
  type Received,
  type ServedStream,
  serve,
  serveStream,
  type PeerStreamInput,
  type StreamRoute,
} from "../../rpc/port.ts";
import { bufferBytes, type BufferPool } from "../buffer-pool.ts";
import { stoppedError } from "../errors.ts";
import { MAX_EXPIRY_MS, MAX_ARROW_BYTES } from "../limits.ts";
import { type HostedSegment, holdInMemory, holdOnDisk } from "./hosted-segment.ts";
import {
  MIN_DISK_BYTES,
  MIN_MEMORY_BYTES,
  LocalCapacity,
  type LocalCapacityOptions,
} from "./local-capacity.ts";
import { CALLS, FETCH, incarnationAt, KEEP, MAX_RENEWED, type SpillPeers } from "./wire.ts";

/** The budgets are the node's, which its own stores share. */
interface SegmentServerOptions extends LocalCapacityOptions {
  readonly logger: Logger;
  readonly buffers: BufferPool;
  readonly cluster: SpillPeers | null;
}

/**
 * Maximum milliseconds to receive a segment, which is longer than any owner tries. Afterwards its reserved capacity
 * is free again.
 */
const MAX_RECEIVE_MS = 120_000;
/** Maximum length of `host:port`, with the longest valid host name. */
const MAX_ADDRESS_LENGTH = 270;

/** Segments of one store of another node, while that node renews their lease. */
interface Holding {
  readonly owner: SpillOwner;
  readonly expiryMs: number;
  readonly segments: Map<number, HostedSegment>;
  /** Fires at the end of the lease. */
  lease: Timer | null;
}

/** Stores segments for other nodes, while those renew their leases. */
export class SegmentServer {
  readonly capacity: LocalCapacity;
  readonly #holdings = new Map<string, Holding>();
  #stopped = false;
  #isLeaving = false;
  /** Addresses whose process is being asked for its incarnation, and whether another one has joined there since. */
  readonly #asking = new Map<string, boolean>();

  constructor(private readonly options: SegmentServerOptions) {
    this.capacity = new LocalCapacity(options);
  }

  readonly routes: readonly PeerRoute[] = [
    serve(CALLS.room, async ({ asker }) => {
      if (asker === "") {
        throw new HedgerowError("invalid_argument", "asker is empty: name the node");
      }
      if (this.#stopped) throw stoppedError();
      return this.capacity.report();
    }),
    serve(CALLS.renewSpill, async ({ owners }) => {
      if (owners.length > MAX_RENEWED) {
        throw new HedgerowError(
          "invalid_argument",
          `too many stores in one renewal: maximum ${MAX_RENEWED}`,
        );
      }
      return { unknown: owners.map(checkOwner).filter((owner) => !this.#renew(keyOf(owner))) };
    }),
    serve(CALLS.freeSpill, async ({ owner }) => {
      this.#free(keyOf(checkOwner(owner)));
      return {};
    }),
  ];

  readonly streamRoutes: readonly StreamRoute[] = [
    serveStream(KEEP, (opening, input, stream) => this.#keep(opening, input, stream)),
    serveStream(FETCH, ({ owner, segment }) => {
      const held = owner && this.#holdings.get(keyOf(owner))?.segments.get(segment);
      if (held !== undefined) return held.chunks();
      throw new HedgerowError("not_found", "no such segment: its lease has ended, or it was freed");
    }),
  ];

  /** Number of other nodes' stores with segments here. */
  get stores(): number {
    return this.#holdings.size;
  }

  /**
   * Called when a process has joined at this address. If it is a new one, frees the segments of its predecessor. If
   * it does not respond, their lease decides.
   */
  memberJoined(address: string): void {
    if (!this.#holdings.values().some(({ owner }) => owner.address === address)) return;
    if (this.#asking.has(address)) this.#asking.set(address, true);
    else void this.#freeFormer(address);
  }

  /** Addresses of the nodes that have segments here. */
  owners(): Set<string> {
    return new Set(this.#holdings.values().map(({ owner }) => owner.address));
  }

  /** Takes no more segments, not even those that are arriving. The others stay readable until `stop`. */
  leave(): void {
    this.#isLeaving = true;
    this.capacity.withdraw();
  }

  stop(): void {
    this.#stopped = true;
    this.capacity.stop();
    for (const key of this.#holdings.keys()) this.#free(key);
  }

  /** Stores a segment. Reserves its capacity before the first byte is sent. */
  #keep(opening: KeepSegment, input: Received, stream: ServedStream): PeerStreamInput {
    const { memory, disk, files } = this.options;
    const budget = opening.inMemory ? memory : disk;
    const bytes = checkOpening(opening);
    if (this.#stopped) throw stoppedError();
    if (this.#isLeaving) throw noSpaceError(opening, "it is stopping");
    if (!opening.inMemory && files === null) throw noSpaceError(opening, "it has no disk");
    const chargedBytes = opening.inMemory
      ? Math.max(bufferBytes(bytes), MIN_MEMORY_BYTES)
      : Math.max(bytes, MIN_DISK_BYTES);
    if (!budget.tryTake(chargedBytes)) {
      this.capacity.refused();
      throw noSpaceError(opening, `${Math.max(0, budget.free)} bytes are free`);
    }
    const kept = this.#receive(opening, bytes, () => budget.give(chargedBytes), input, stream);
    kept.catch(() => {}); // the owner gets the error, if it is still connected
    const { capacity } = this;
    return (async function* () {
      await kept;
      yield encode(RoomResponseSchema, capacity.report());
    })();
  }

  async #receive(
    opening: KeepSegment,
    bytes: number,
    onFreed: () => void,
    input: Received,
    stream: ServedStream,
  ): Promise<void> {
    const { clock, files, logger, buffers } = this.options;
    const late = new HedgerowError(
      "timeout",
      `a segment did not arrive completely within ${MAX_RECEIVE_MS} ms`,
    );
    const timer = clock.schedule(MAX_RECEIVE_MS, () => stream.fail(late));
    let held: HostedSegment;
    try {
      held =
        opening.inMemory || files === null
          ? await holdInMemory(input, bytes, buffers, onFreed)
          : await holdOnDisk(input, bytes, files, onFreed);
    } catch (error) {
      onFreed();
      if (error instanceof HedgerowError) throw error;
      logger.warn("cannot store another node's segment", { error: messageOf(error) });
      if (!opening.inMemory) this.capacity.diskFailed();
      throw noSpaceError(opening, messageOf(error));
    } finally {
      timer.cancel();
    }
    // Frees the segment if the owner does not know that it is here, or if nothing would free it later.
    const isEnded = stream.signal.aborted || this.#stopped;
    if (!isEnded && !this.#isLeaving) return this.#add(opening, held);
    held.free();
    throw isEnded ? stoppedError() : noSpaceError(opening, "it is stopping");
  }

  /** Adds a segment. Replaces an existing one with the same id. */
  #add({ owner, segment, expiryMs }: KeepSegment, held: HostedSegment): void {
    const checked = checkOwner(owner);
    const key = keyOf(checked);
    const known = this.#holdings.get(key);
    const segments = known?.segments ?? new Map<number, HostedSegment>();
    if (!known) this.#holdings.set(key, { owner: checked, expiryMs, segments, lease: null });
    segments.get(segment)?.free();
    segments.set(segment, held);
    this.#renew(key);
  }

  /** Renews the lease of a store's segments. Returns whether there are any. */
  #renew(key: string): boolean {
    const { clock, logger } = this.options;
    const holding = this.#holdings.get(key);
    if (holding === undefined) return false;
    const { owner, segments, expiryMs } = holding;
    holding.lease?.cancel();
    holding.lease = clock.schedule(expiryMs, () => {
      const fields = { owner: owner.address, segments: segments.size };
      logger.info("freed another node's segments: their lease has ended", fields);
      this.#free(key);
    });
    return true;
  }

  #free(key: string): void {
    const holding = this.#holdings.get(key);
    if (holding === undefined) return;
    this.#holdings.delete(key);
    holding.lease?.cancel();
    for (const held of holding.segments.values()) held.free();
  }

  async #freeFormer(address: string): Promise<void> {
    const { cluster, logger } = this.options;
    if (cluster === null) return;
    do {
      this.#asking.set(address, false);
      const incarnation = await incarnationAt(address, cluster, logger);
      for (const [key, { owner }] of this.#holdings) {
        const isFormer = typeof incarnation === "bigint" && owner.incarnation !== incarnation;
        if (isFormer && owner.address === address) this.#free(key);
      }
    } while (this.#asking.get(address) === true);
    this.#asking.delete(address);
  }
}

function keyOf({ address, incarnation, store }: SpillOwner): string {
  return `${address}/${incarnation}/${store}`;
}

function checkOwner(owner: SpillOwner | undefined): SpillOwner {
  const { address } = owner ?? { address: "" };
  if (owner !== undefined && address !== "" && address.length <= MAX_ADDRESS_LENGTH) return owner;
  throw new HedgerowError("invalid_argument", "owner has no valid address: give host:port");
}

/** Checks the request, and returns the segment's bytes. */
function checkOpening({ owner, expiryMs, bytes }: KeepSegment): number {
  checkOwner(owner);
  if (!(expiryMs > 0 && expiryMs <= MAX_EXPIRY_MS)) {
    throw new HedgerowError("invalid_argument", `expiry_ms ${expiryMs}: 1 to ${MAX_EXPIRY_MS}`);
  }
  if (bytes === 0n) throw new HedgerowError("invalid_argument", "a segment of no bytes");
  if (bytes > MAX_ARROW_BYTES) {
    throw new HedgerowError("too_large", `a segment of more than ${MAX_ARROW_BYTES} bytes`);
  }
  return Number(bytes);
}

function noSpaceError({ inMemory }: KeepSegment, why: string): HedgerowError {
  return new HedgerowError(
    "no_space",
    `no ${inMemory ? "memory" : "disk"} for the segment: ${why}`,
  );
}
