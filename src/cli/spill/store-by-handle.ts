import { durationMs } from "@bufbuild/protobuf/wkt";
import { KeepAlive } from "../../client/spill/keep-alive.ts";
import { HedgerowError } from "../../errors.ts";
import type { SpillStatus } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { BatchBuilder, BatchItems } from "../../rpc/byte-batch.ts";
import { DEFAULT_EXPIRY_MS } from "../../spill/limits.ts";
import type { HedgerowClient } from "../client.ts";
import type { CliContext } from "../context.ts";

/** Options of each call. A node waits 10 s for a silent host. */
const CALL = { timeoutMs: 30_000 };

/** Consecutive records, and the index of the first. */
export interface RecordPart {
  readonly first: bigint;
  readonly records: readonly Uint8Array[];
}

/** A spill store at any node. It stays alive until this is disposed, even while a pipe of the command is silent. */
export class StoreByHandle implements Disposable {
  readonly #keepAlive: KeepAlive;

  private constructor(
    { runtime, stop }: CliContext,
    private readonly client: HedgerowClient,
    private readonly handle: string,
    expiryMs: number,
  ) {
    const calls = { clock: runtime.clock, shutdown: stop };
    this.#keepAlive = new KeepAlive(calls, expiryMs, () => this.status());
  }

  /** Throws `not_found`. */
  static async find(
    context: CliContext,
    client: HedgerowClient,
    handle: string,
  ): Promise<StoreByHandle> {
    const { store } = await client.spillFind({ store: handle }, CALL);
    const expiry = store?.limits?.expiry;
    return new StoreByHandle(
      context,
      client,
      handle,
      expiry ? durationMs(expiry) : DEFAULT_EXPIRY_MS,
    );
  }

  async status(): Promise<SpillStatus | undefined> {
    return (await this.#keepAlive.track(this.client.spillFind({ store: this.handle }, CALL))).store;
  }

  /** Appends each group of records as soon as it arrives. Returns the number of all records. */
  async append(groups: AsyncIterable<readonly Uint8Array[]>): Promise<bigint> {
    const { client, handle } = this;
    const { writer } = await this.#keepAlive.track(client.spillAppend({ handle }, CALL));
    let first = 0n;
    for await (const group of groups) {
      for (const batch of batchesOf(group)) {
        const request = { handle, writer, first, records: batch.toWire() };
        await this.#keepAlive.track(client.spillAppend(request, CALL));
        first += BigInt(batch.length);
      }
    }
    return first;
  }

  /** Yields the records from this index that exist when it begins. */
  async *read(from: bigint): AsyncGenerator<RecordPart> {
    const { client, handle } = this;
    let end: { readonly to: bigint } | undefined;
    for (let first = from; end === undefined || first < end.to;) {
      const fetching = client.spillFetch({ handle, from: first, ...end }, CALL);
      const response = await this.#keepAlive.track(fetching);
      end ??= { to: response.to };
      if (first >= end.to) return;
      const records = [...new BatchItems(response.records)];
      if (records.length === 0)
        throw new HedgerowError(
          "internal",
          `the response lacks record ${first}: read again from there`,
        );
      yield { first, records };
      first += BigInt(records.length);
    }
  }

  [Symbol.dispose](): void {
    this.#keepAlive.stop();
  }
}

function* batchesOf(records: readonly Uint8Array[]): Generator<BatchBuilder> {
  let batch = new BatchBuilder();
  for (const record of records) {
    if (!batch.fits(record.length)) {
      yield batch;
      batch = new BatchBuilder();
    }
    batch.add(record);
  }
  yield batch;
}
