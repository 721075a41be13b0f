import { durationMs } from "@bufbuild/protobuf/wkt";
import { RecordSender } from "../../client/spill/record-sender.ts";
import { RemoteSpillReader } from "../../client/spill/remote-spill-reader.ts";
import { closedWriterError } from "../../client/spill/remote-spill-writer.ts";
import type { StoreAccess } from "../../client/spill/store-access.ts";
import { RECORDS_TIMEOUT_MS, type TransferCalls } from "../../client/transport/transfer-calls.ts";
import type { SpillStatus } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { silentLogger } from "../../observe/logger.ts";
import { RateLimitedWarner } from "../../observe/rate-limited-warner.ts";
import { DEFAULT_EXPIRY_MS } from "../../spill/limits.ts";
import type { HedgerowClient } from "../client.ts";
import type { CliContext } from "../context.ts";

/** Consecutive records, and the index of the first. */
export interface RecordPart {
  readonly first: bigint;
  readonly records: readonly Uint8Array[];
}

/** A spill store at any node. The client's writer and reader keep it alive, even while a pipe of the command is silent. */
export class StoreByHandle {
  private constructor(private readonly store: StoreAccess) {}

  /** Throws `not_found`. */
  static async find(
    { runtime: { clock }, stop }: CliContext,
    client: HedgerowClient,
    handle: string,
  ): Promise<StoreByHandle> {
    const calls: TransferCalls = {
      clock,
      warner: new RateLimitedWarner(clock, silentLogger),
      shutdown: stop,
      call: (name, request, options) =>
        client[name](request as never, { timeoutMs: RECORDS_TIMEOUT_MS, ...options }) as never,
    };
    const { store } = await calls.call("spillFind", { store: handle });
    const expiry = store?.limits?.expiry;
    const expiryMs = expiry ? durationMs(expiry) : DEFAULT_EXPIRY_MS;
    const name = store?.name ?? handle;
    return new StoreByHandle({ calls, name, handle, expiryMs, closed: stop });
  }

  async status(): Promise<SpillStatus | undefined> {
    const { calls, handle } = this.store;
    return (await calls.call("spillFind", { store: handle })).store;
  }

  /** Appends each group of records as soon as it arrives. Returns the number of all records. */
  async append(groups: AsyncIterable<readonly Uint8Array[]>): Promise<bigint> {
    const sender = new RecordSender(this.store, () => {});
    let count = 0;
    try {
      for await (const group of groups) {
        for (const record of group) while (!sender.tryAdd(record)) await sender.sendOldest();
        await sender.flush();
        count += group.length;
      }
    } finally {
      sender.drop(closedWriterError(this.store.name));
    }
    return BigInt(count);
  }

  /** Yields the records from this index that exist when it begins. */
  async *read(from: bigint): AsyncGenerator<RecordPart> {
    const options = { from: Number(from), signal: this.store.closed };
    const reader = new RemoteSpillReader(this.store, options, async () => {});
    for await (const batch of reader.batches())
      yield { first: BigInt(batch.first), records: [...batch] };
  }
}
