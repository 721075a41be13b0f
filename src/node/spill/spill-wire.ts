import { create } from "@bufbuild/protobuf";
import { durationFromMs, durationMs } from "@bufbuild/protobuf/wkt";
import { BinaryWriter, WireType } from "@bufbuild/protobuf/wire";
import type { SpillLimits, SpillStore, TierStats } from "../../api/spill.ts";
import { HedgerowError } from "../../errors.ts";
import {
  type SpillFetchResponse,
  SpillFetchResponseSchema,
  type SpillLimits as WireLimits,
  type SpillStatus,
  SpillStatusSchema,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { batchEncodingOf } from "../../rpc/batch-encoding.ts";
import type { WireBatch } from "../../rpc/byte-batch.ts";
import { decodeAndKeep } from "../../rpc/kept-encoding.ts";
import { isExpiry, MAX_EXPIRY_MS, MIN_EXPIRY_MS } from "../../spill/limits.ts";

// The limits, the status and the records of a spill store, in the terms of the client API.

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
