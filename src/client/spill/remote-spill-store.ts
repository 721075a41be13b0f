import { durationMs } from "@bufbuild/protobuf/wkt";
import { checkArguments, OPTIONS_OF } from "../../api/checks/arguments.ts";
import { checkReadOptions } from "../../api/checks/spill.ts";
import type { ClientSpillStore, ClientSpillWriter } from "../../api/client-spill.ts";
import type { SpillReader, SpillReadOptions, SpillStats, TierStats } from "../../api/spill.ts";
import type { CallGate } from "../../concurrency/call-gate.ts";
import { HedgerowError } from "../../errors.ts";
import type { SpillStatus, SpillTier } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { Operation } from "../../runtime/operation.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import { callOf } from "../cluster/client-keys.ts";
import type { TransferCalls } from "../transport/transfer-calls.ts";
import type { OpenWriters } from "./open-writers.ts";
import { RemoteSpillReader } from "./remote-spill-reader.ts";
import type { StoreAccess } from "./store-access.ts";

/** The parts of a client that its spill stores share. */
export interface SpillParts {
  readonly calls: TransferCalls;
  readonly writers: OpenWriters;
  /** Counts the calls that the client's `close` waits for. */
  readonly inFlight: CallGate;
}

/** A spill store at some node. All its calls have its handle, so any node accepts them, and none creates a store. */
export class RemoteSpillStore implements ClientSpillStore {
  readonly name: string;
  readonly handle: string;
  readonly maxRecordBytes: number;
  readonly #parts: SpillParts;
  readonly #access: StoreAccess;
  readonly #closed = new AbortController();
  /** The `SpillFree` in flight or done; null before, and after its failure. */
  #freeing: Promise<unknown> | null = null;

  constructor(parts: SpillParts, given: SpillStatus | undefined) {
    const status = checkedStatus(given);
    const { name, handle = "", maxRecordBytes = 0 } = status;
    const { expiryMs } = statsOf(status).limits;
    this.name = name;
    this.handle = handle;
    this.maxRecordBytes = maxRecordBytes;
    this.#parts = parts;
    this.#access = { calls: parts.calls, name, handle, expiryMs, closed: this.#closed.signal };
  }

  writer(): ClientSpillWriter {
    this.#closed.signal.throwIfAborted();
    return this.#parts.writers.open(this.#access, this.maxRecordBytes);
  }

  reader(options?: SpillReadOptions): SpillReader {
    this.#closed.signal.throwIfAborted();
    checkReadOptions(options);
    const flushWriters = () => this.#parts.writers.flushForRead(this.#access);
    return new RemoteSpillReader(this.#access, { ...options }, flushWriters);
  }

  stats(options?: CallOptions): Promise<SpillStats> {
    const { calls, writers, inFlight } = this.#parts;
    return inFlight.run(async () => {
      checkArguments("stats", {}, options, OPTIONS_OF.call);
      using operation = new Operation(
        calls.clock,
        "stats",
        options ?? {},
        Infinity,
        this.#access.closed,
      );
      operation.check();
      await operation.race(writers.tryFlush(this.#access));
      const timeoutMs = options?.timeoutMs === undefined ? undefined : operation.remainingMs();
      const call = callOf({ timeoutMs, signal: options?.signal });
      const { store } = await calls.call("spillFind", { store: this.handle }, call);
      return statsOf(checkedStatus(store));
    });
  }

  async close(): Promise<void> {
    const { calls, writers, inFlight } = this.#parts;
    const reason = new HedgerowError(
      "not_found",
      `spill store ${this.name} was closed: create it again`,
    );
    this.#closed.abort(reason);
    writers.drop(this.#access, reason);
    this.#freeing ??= inFlight.run(() => calls.call("spillFree", { handle: this.handle }));
    try {
      await this.#freeing;
    } catch (error) {
      this.#freeing = null;
      throw error;
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

function checkedStatus(status: SpillStatus | undefined): SpillStatus {
  if (status?.handle && status.limits?.expiry) return status;
  throw new HedgerowError("internal", "the response describes no spill store: check the address");
}

function statsOf(status: SpillStatus): SpillStats {
  const { limits } = status;
  return {
    records: Number(status.records),
    bytes: Number(status.bytes),
    tiers: {
      localMemory: tierOf(status.localMemory),
      localDisk: tierOf(status.localDisk),
      remoteMemory: tierOf(status.remoteMemory),
      remoteDisk: tierOf(status.remoteDisk),
    },
    lost: Number(status.lost),
    outOfReach: Number(status.outOfReach),
    memoryUsed: Number(status.memoryUsed ?? 0),
    diskUsed: Number(status.diskUsed ?? 0),
    limits: {
      memoryBytes: Number(limits?.memoryBytes ?? 0),
      diskBytes: Number(limits?.diskBytes ?? 0),
      expiryMs: limits?.expiry ? durationMs(limits.expiry) : 0,
    },
    references: status.references,
  };
}

function tierOf(tier: SpillTier | undefined): TierStats {
  const { segments = 0, records = 0n, bytes = 0n } = tier ?? {};
  return { segments, records: Number(records), bytes: Number(bytes) };
}
