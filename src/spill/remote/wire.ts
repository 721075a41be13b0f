import { HedgerowError, messageOf } from "../../errors.ts";
import {
  FetchSegmentSchema,
  KeepSegmentSchema,
  type SpillOwner,
  SpillService,
} from "../../gen/hedgerow/v1/spill_pb.ts";
import type { Logger } from "../../observe/logger.ts";
import { isRefusedConnection } from "../../rpc/errors.ts";
import type { Peers } from "../../rpc/port.ts";

/** The streams that carry segments, and the related calls. */
export const KEEP = { name: "spill.keep", opening: KeepSegmentSchema, isBytes: true } as const;
export const FETCH = { name: "spill.fetch", opening: FetchSegmentSchema, isBytes: true } as const;
export const CALLS = SpillService.method;

/** Maximum milliseconds for one segment's transfer. */
export const TRANSFER_MS = 60_000;
/** Maximum milliseconds until a host accepts the stream. */
export const OPEN_MS = 4_000;
/** Maximum milliseconds that an owner waits for its moves before it responds to `MoveSpill`. */
export const MOVE_WAIT_MS = 1_000;
const INCARNATION_TIMEOUT_MS = 3_000;
/** Maximum stores in one renewal. */
export const MAX_RENEWED = 1_000;
/**
 * Bytes of one message. Larger ones are more likely to have memory of their own on arrival, which can be freed
 * (`freeBufferPart`).
 */
const CHUNK_BYTES = 4 * 1024 * 1024;

/** The other nodes, as spill stores use them. */
export interface SpillPeers {
  readonly peers: Peers;
  /** This node's address. */
  readonly self: string;
  /** Start of this process. It stays the same while the process runs. */
  readonly incarnation: bigint;
  /** Addresses of the other nodes that may store segments. */
  readonly others: () => string[];
  /** Publishes this node's capacity. Absent: other nodes must ask. */
  readonly notices?: NoticePublisher | undefined;
}

/** Publishes notices to the members; see Gossip. */
export interface NoticePublisher {
  publish(body: Uint8Array): void;
  stamp(): number;
}

/** Identifies a store to the hosts of its segments. */
export type OwnerId = Pick<SpillOwner, "address" | "incarnation" | "store">;

/** Views of the pieces as messages of limited size. */
export function* chunksOf(pieces: readonly Uint8Array[]): Generator<Uint8Array, undefined> {
  for (const piece of pieces) {
    for (let at = 0; at < piece.length; at += CHUNK_BYTES) {
      yield piece.subarray(at, at + CHUNK_BYTES);
    }
  }
}

/** Whether the other machine reported that no process listens at the address. */
export function isConnectionRefused(error: unknown): boolean {
  return error instanceof HedgerowError && isRefusedConnection(error.cause);
}

/**
 * The incarnation of the process at the address; "none" if no process listens there, null if unknown. The member list
 * cannot tell, since a running process raises its incarnation when another node claims one in its name.
 */
export async function incarnationAt(
  address: string,
  { peers, self }: SpillPeers,
  logger: Logger,
): Promise<bigint | "none" | null> {
  const options = { timeoutMs: INCARNATION_TIMEOUT_MS };
  try {
    const { incarnation } = await peers.unary(address, CALLS.room, { asker: self }, options);
    return incarnation;
  } catch (error) {
    const fields = { address, error: messageOf(error) };
    logger.debug("cannot find out which process is at the address", fields);
    return isConnectionRefused(error) ? "none" : null;
  }
}
