import type { MessageInitShape } from "@bufbuild/protobuf";
import { HedgerowError } from "../../errors.ts";
import { BacklogPartSchema, BacklogQuerySchema } from "../../gen/hedgerow/v1/topics_pb.ts";
import { decode, encode } from "../../rpc/codec.ts";
import type { StreamKind } from "../../rpc/port.ts";
import type { TopicContext } from "../context.ts";
import { ENTRY_COST_BYTES } from "../topic-ring.ts";
import type { DeliveryCheckpoint } from "./delivery-checkpoint.ts";

/** A node has at most one such stream to a member for each of its replays and adoptions. */
export const BACKLOG_STREAM: StreamKind<typeof BacklogQuerySchema> = {
  name: "topic-backlog",
  opening: BacklogQuerySchema,
  isExempt: true,
  hasFixedLimit: true,
};

export type BacklogWanted = NonNullable<MessageInitShape<typeof BacklogQuerySchema>["wanted"]>;

/** The entries of a ring from `start` to its end. See RingSliceHeader in topics.proto. */
export interface RingSlice {
  readonly ring: string;
  readonly incarnation: number;
  readonly start: number;
  /** Each is an encoded RingUpdate with an entry. */
  readonly updates: Uint8Array[];
  /** By the clock of the node that has this object. null: the ring may still grow. */
  readonly endedAt: number | null;
  readonly isTooOld: boolean;
}

/** The checkpoints and entries with which subscriptions resume at another node. */
export interface Backlog {
  readonly checkpoints: DeliveryCheckpoint[];
  readonly slices: RingSlice[];
}

export function endOf({ start, updates }: RingSlice): number {
  return start + updates.length;
}

/** Times travel as ages, since the nodes' clocks have nothing in common. */
export function* encodeBacklog(
  { checkpoints, slices }: Backlog,
  now: number,
): Generator<Uint8Array> {
  for (const { token, takenAt, followedMs, rings, sequences } of checkpoints) {
    const maps = { rings: Object.fromEntries(rings), sequences: Object.fromEntries(sequences) };
    const value = { token, ageMs: now - takenAt, followedMs, ...maps };
    yield encode(BacklogPartSchema, { part: { case: "checkpoint", value } });
  }
  for (const { updates, endedAt, ...fields } of slices) {
    const header = { ...fields, ...(endedAt !== null && { endedMs: now - endedAt }) };
    yield encode(BacklogPartSchema, { part: { case: "slice", value: header } });
    for (const value of updates)
      yield encode(BacklogPartSchema, { part: { case: "update", value } });
  }
}

export interface BacklogRead {
  readonly signal: AbortSignal;
  /** Called with the memory of each part. It throws to end the read. */
  reserve(bytes: number): void;
}

/** Reads from a member. Throws the stream's error. */
export async function readBacklog(
  { peers, runtime }: TopicContext,
  address: string,
  wanted: BacklogWanted,
  { signal, reserve }: BacklogRead,
): Promise<Backlog> {
  const { checkpoints, slices }: Backlog = { checkpoints: [], slices: [] };
  const parts = await peers.stream(address, BACKLOG_STREAM, { wanted }, [], { signal });
  const now = runtime.clock.now();
  await parts.each((bytes) => {
    reserve(bytes.length + ENTRY_COST_BYTES);
    const { part } = decode(BacklogPartSchema, new Uint8Array(bytes));
    const lastSlice = slices.at(-1);
    if (part.case === "checkpoint") {
      const { token, ageMs, followedMs } = part.value;
      const rings = new Map(Object.entries(part.value.rings));
      const sequences = new Map(Object.entries(part.value.sequences));
      checkpoints.push({ token, takenAt: now - ageMs, followedMs, rings, sequences });
    } else if (part.case === "slice") {
      const { ring, incarnation, start, endedMs, isTooOld } = part.value;
      const endedAt = endedMs === undefined ? null : now - endedMs;
      slices.push({ ring, incarnation, start, updates: [], endedAt, isTooOld });
    } else if (part.case === "update" && lastSlice !== undefined)
      lastSlice.updates.push(part.value);
    else throw new HedgerowError("invalid_argument", "topics: a part of a backlog is malformed");
  });
  return { checkpoints, slices };
}
