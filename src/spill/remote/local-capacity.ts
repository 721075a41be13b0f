import type { MessageInitShape } from "@bufbuild/protobuf";
import { RoomResponseSchema } from "../../gen/hedgerow/v1/spill_pb.ts";
import { encode } from "../../rpc/codec.ts";
import type { Clock, Timer } from "../../runtime/runtime.ts";
import type { ScratchFiles } from "../../runtime/scratch.ts";
import type { Budget } from "../budget.ts";
import type { SpillPeers } from "./wire.ts";

/** Minimum bytes that another node's segment is charged: for an entry in memory, or for a file with its descriptor. */
export const MIN_MEMORY_BYTES = 4 * 1024;
export const MIN_DISK_BYTES = 64 * 1024;
/** Minimum milliseconds between two notices to the members. */
const PAUSE_MS = 1_000;
/** Milliseconds that a failed disk counts as full. */
const DISK_FULL_MS = 10_000;
/** Minimum change of the capacity for a new notice, as a share of the last published value. */
const NOTICEABLE_SHARE = 1 / 8;

export interface LocalCapacityOptions {
  readonly clock: Clock;
  readonly memory: Budget;
  readonly disk: Budget;
  readonly files: ScratchFiles | null;
  readonly cluster: Pick<SpillPeers, "notices" | "incarnation"> | null;
}

interface Space {
  readonly memory: number;
  readonly disk: number;
}

/** This node's free capacity for other nodes' segments, and its publication to the members. */
export class LocalCapacity {
  /** The last notice. null if another one must follow even without a change. */
  #published: Space | null = null;
  /** Time until which the disk counts as full, whatever its limit. */
  #diskFullUntil = 0;
  #refusals = 0;
  #timer: Timer | null = null;
  #stopped = false;
  #isWithdrawn = false;

  constructor(private readonly options: LocalCapacityOptions) {}

  /** Publishes the capacity now, and later after each noticeable change. */
  start(): void {
    const { cluster, clock } = this.options;
    if (cluster?.notices === undefined || this.#stopped) return;
    const space = this.#space();
    if (this.#published === null || isNoticeable(this.#published, space)) {
      this.#published = space;
      cluster.notices.publish(encode(RoomResponseSchema, bigints(space)));
    }
    this.#timer = clock.schedule(PAUSE_MS, () => this.start());
  }

  /** Reports no capacity from now on. */
  withdraw(): void {
    this.#isWithdrawn = true;
  }

  stop(): void {
    this.#stopped = true;
    this.#timer?.cancel();
  }

  /** The capacity, as a response to a node that asks or has just sent a segment. */
  report(): MessageInitShape<typeof RoomResponseSchema> {
    const { cluster } = this.options;
    const stamp = BigInt(cluster?.notices?.stamp() ?? 0);
    return { ...bigints(this.#space()), incarnation: cluster?.incarnation ?? 0n, stamp };
  }

  /** Number of segments that were rejected for lack of capacity. */
  get refusals(): number {
    return this.#refusals;
  }

  /** Records a rejected segment. Its sender assumes no capacity here until it receives a newer notice. */
  refused(): void {
    this.#refusals++;
    this.#published = null;
  }

  /**
   * Records a disk error below the limit, and reports the disk as full. Otherwise each other node would lose a transfer
   * to find out.
   */
  diskFailed(): void {
    this.#diskFullUntil = this.options.clock.now() + DISK_FULL_MS;
    this.refused();
  }

  #space(): Space {
    if (this.#isWithdrawn) return { memory: 0, disk: 0 };
    const { memory, disk, files, clock } = this.options;
    const hasDisk = files !== null && clock.now() >= this.#diskFullUntil;
    return {
      memory: memory.free < MIN_MEMORY_BYTES ? 0 : memory.free,
      disk: !hasDisk || disk.free < MIN_DISK_BYTES ? 0 : disk.free,
    };
  }
}

export function isNoticeable(before: Space, now: Space): boolean {
  return differs(before.memory, now.memory) || differs(before.disk, now.disk);
}

function differs(before: number, now: number): boolean {
  return now !== before && Math.abs(now - before) >= before * NOTICEABLE_SHARE;
}

function bigints({ memory, disk }: Space) {
  return { memory: BigInt(memory), disk: BigInt(disk) };
}
