import { create } from "@bufbuild/protobuf";
import { durationFromMs, durationMs } from "@bufbuild/protobuf/wkt";
import { BinaryWriter, WireType } from "@bufbuild/protobuf/wire";
import type { SpillLimits, SpillStore, TierStats } from "../api/spill.ts";
import { HedgerowError } from "../errors.ts";
import {
  type SpillFetchResponse,
  SpillFetchResponseSchema,
  type SpillLimits as WireLimits,
  type SpillStatus,
  SpillStatusSchema,
} from "../gen/hedgerow/v1/hedgerow_pb.ts";
import { batchEncodingOf } from "../rpc/batch-encoding.ts";
import type { WireBatch } from "../rpc/byte-batch.ts";
import { decodeAndKeep } from "../rpc/kept-encoding.ts";
import { isExpiry, MAX_EXPIRY_MS, MIN_EXPIRY_MS, otherLimit } from "../spill/limits.ts";

// The limits, the status and the records of a spill store, in the terms of the client API.

/** The spill stores of a node. */
interface Stores<Store> {
  /** Creates the store if it does not exist. */
  store(name: string, limits: SpillLimits): Store;
  /** Throws `not_found`. */
  find(name: string): Store;
}

/** A limit of a store that differs from the caller's, in bytes or seconds. */
interface OtherLimit {
  readonly limit: keyof SpillLimits;
  readonly has: number;
  readonly given: number;
}

/** Returns the store of this name, and whether it was created. */
export function openSpill<Store extends SpillStore>(
  stores: Stores<Store>,
  name: string,
  limits: SpillLimits,
  describe = differenceByField,
): { readonly store: Store; readonly created: boolean } {
  try {
    const store = stores.find(name);
    checkSame(store, limits, describe);
    return { store, created: false };
  } catch (error) {
    if (!HedgerowError.is(error, "not_found")) throw error;
    return { store: stores.store(name, limits), created: true };
  }
}

/** The text for SpillWrite has this API's field names. The CLI of each release reads the field and its value from it. */
function differenceByField({ limit, has, given }: OtherLimit): string {
  const [field, unit] = limit === "expiryMs" ? ["limits.expiry", "s"] : [`limits.${limit}`, ""];
  return `${field} ${has}${unit}, not ${given}${unit}: SpillClose it first, or omit ${field}`;
}

/** The text for SpillOpen names no field or call, since each client has its own names. */
export function differenceInWords({ limit, has, given }: OtherLimit): string {
  const difference =
    limit === "expiryMs"
      ? `an expiry of ${has}s, not ${given}s`
      : `a ${limit === "memoryBytes" ? "memory" : "disk"} limit of ${has} bytes, not ${given}`;
  return `${difference}: close it first, or omit that limit`;
}

/** Throws `other_limit` if the store has other limits. */
function checkSame(
  store: SpillStore,
  wanted: SpillLimits,
  describe: (other: OtherLimit) => string,
): void {
  const { limits } = store.stats();
  const limit = otherLimit(limits, wanted);
  if (limit === null) return;
  const scale = limit === "expiryMs" ? 1e3 : 1;
  const other = { limit, has: limits[limit] / scale, given: (wanted[limit] ?? 0) / scale };
  throw new HedgerowError(
    "other_limit",
    `spill store ${store.name} exists with ${describe(other)}`,
  );
}

export function limitsFromWire(limits: WireLimits | undefined): SpillLimits {
  const { memoryBytes, diskBytes, expiry } = limits ?? {};
  if (expiry !== undefined && !isExpiry(durationMs(expiry))) {
    const message = `limits.expiry ${durationMs(expiry) / 1e3}s: give whole milliseconds, ${MIN_EXPIRY_MS / 1e3}s to ${MAX_EXPIRY_MS / 1e3}s`;
    throw new HedgerowError("invalid_argument", message);
  }
  return {
    ...(memoryBytes !== undefined && { memoryBytes: Number(memoryBytes) }),
    ...(diskBytes !== undefined && { diskBytes: Number(diskBytes) }),
    ...(expiry !== undefined && { expiryMs: durationMs(expiry) }),
  };
}

export function statusToWire(store: SpillStore): SpillStatus {
  const { records, bytes, tiers, limits, references, lost, outOfReach, memoryUsed, diskUsed } =
    store.stats();
  return create(SpillStatusSchema, {
    name: store.name,
    handle: store.handle,
    maxRecordBytes: store.maxRecordBytes,
    memoryUsed: BigInt(memoryUsed),
    diskUsed: BigInt(diskUsed),
    limits: {
      memoryBytes: BigInt(limits.memoryBytes),
      diskBytes: BigInt(limits.diskBytes),
      expiry: durationFromMs(limits.expiryMs),
    },
    references,
    lost: BigInt(lost),
    outOfReach: BigInt(outOfReach),
    records: BigInt(records),
    bytes: BigInt(bytes),
    localMemory: tierToWire(tiers.localMemory),
    localDisk: tierToWire(tiers.localDisk),
    remoteMemory: tierToWire(tiers.remoteMemory),
    remoteDisk: tierToWire(tiers.remoteDisk),
  });
}

function tierToWire({ records, bytes, segments }: TierStats) {
  return { records: BigInt(records), bytes: BigInt(bytes), segments };
}

/** Returns a response with a copy of the records. That copy is the encoded response, so sending it needs no other. */
export function fetchResponseOf(records: WireBatch, to: number): SpillFetchResponse {
  const { field } = SpillFetchResponseSchema;
  const end = new BinaryWriter().tag(field.to.number, WireType.Varint).uint64(to).finish();
  const bytes = Buffer.concat([...batchEncodingOf(field.records, records), end]);
  return decodeAndKeep(SpillFetchResponseSchema, bytes);
}
