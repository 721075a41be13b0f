// Writes and reads a spill store by its handle, with the generated client.
import type { Client } from "@connectrpc/connect";
import type { HedgerowService } from "../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { BatchBuilder, BatchItems, type WireBatch } from "../../src/rpc/byte-batch.ts";
import { record } from "./spill.ts";

export type ApiClient = Client<typeof HedgerowService>;

export function batchOf(records: Iterable<Uint8Array>): WireBatch {
  const builder = new BatchBuilder();
  for (const each of records) builder.add(each);
  return builder.toWire();
}

/** A batch of `record(from)` up to, but not including, `record(to)`. */
export function numberedBatch(from: number, to: number, bytes = 100): WireBatch {
  return batchOf(Array.from({ length: to - from }, (_, i) => record(from + i, bytes)));
}

/** Appends `record(0)` and its successors as a new writer, in batches of about 1 MB. `next` gives each call's client. */
export async function appendNumbered(
  next: () => ApiClient,
  handle: string,
  count: number,
  bytes: number,
): Promise<void> {
  const { writer } = await next().spillAppend({ handle });
  const perBatch = Math.floor(1e6 / (bytes + 4));
  for (let first = 0; first < count; first += perBatch) {
    const records = numberedBatch(first, Math.min(count, first + perBatch), bytes);
    await next().spillAppend({ handle, writer, first: BigInt(first), records });
  }
}

/** Reads to the end, and throws unless record i is `record(i)`. Returns the number of records. */
export async function checkNumbered(
  next: () => ApiClient,
  handle: string,
  bytes: number,
): Promise<number> {
  for (let i = 0; ;) {
    const { records, to } = await next().spillFetch({ handle, from: BigInt(i) });
    for (const got of new BatchItems(records)) {
      if (Buffer.compare(got, record(i, bytes)) !== 0) throw new Error(`record ${i} is another`);
      i++;
    }
    if (BigInt(i) === to) return i;
    if (records === undefined) throw new Error(`an empty response at ${i} of ${to} records`);
  }
}
