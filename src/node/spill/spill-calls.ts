import type { DescMessage, DescMethodUnary, MessageShape } from "@bufbuild/protobuf";
import { isHandle, refuseHandle } from "../../api/checks/spill-handle.ts";
import { CallGate } from "../../concurrency/call-gate.ts";
import type { ClientMemory } from "../../concurrency/client-memory.ts";
import { HedgerowError, usageError } from "../../errors.ts";
import {
  HedgerowService,
  type SpillAppendRequest,
  type SpillFetchRequest,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { batchBytesOf, BatchItems, checkBatchBytes, type WireBatch } from "../../rpc/byte-batch.ts";
import { freeKept } from "../../rpc/kept-encoding.ts";
import { type PeerHandler, type PeerRoute, serve, type ServedCall } from "../../rpc/port.ts";
import { Operation } from "../../runtime/operation.ts";
import type { Clock } from "../../runtime/runtime.ts";
import { fetchRecords } from "../../spill/handles/fetch-records.ts";
import { LoadedSegments } from "../../spill/handles/loaded-segments.ts";
import type { LocalSpillStore } from "../../spill/local-spill-store.ts";
import type { Spill } from "../../spill/spill.ts";
import type { CallForwarder } from "../call-forwarder.ts";
import { differenceInWords, openSpill } from "./open-spill.ts";
import { fetchResponseOf, limitsFromWire, statusToWire } from "./spill-wire.ts";

const { spillOpen, spillFind, spillAppend, spillFetch, spillFree } = HedgerowService.method;

export interface SpillCallsOptions {
  readonly clock: Clock;
  readonly spill: Spill;
  readonly forwarder: CallForwarder;
  readonly memory: ClientMemory;
  /** Maximum appends and fetches in progress for this node's stores. Default: no limit. */
  readonly maxCalls?: number | undefined;
}

/** Serves the calls with a spill store's handle. A node without a client listener also serves them, for other members. */
export class SpillCalls {
  readonly clientRoutes: readonly PeerRoute[];
  readonly #gate: CallGate;
  readonly #loaded: LoadedSegments;

  constructor(private readonly options: SpillCallsOptions) {
    const { clock, spill, memory, maxCalls } = options;
    this.#gate = new CallGate(maxCalls);
    this.#loaded = new LoadedSegments(clock, memory);
    const handleOf = ({ handle }: { readonly handle: string }) => checkedHandle(handle);
    const free = this.#route(spillFree, handleOf, async ({ handle }) => {
      await spill.find(handle).close();
      return {};
    });
    this.clientRoutes = [
      serve(spillOpen, async ({ name, limits }) => {
        refuseHandle(name, "give it to SpillFind");
        return useStatus(openSpill(spill, name, limitsFromWire(limits), differenceInWords).store);
      }),
      this.#route(
        spillFind,
        ({ store }) => (isHandle(store) ? store : null),
        async ({ store }) => useStatus(spill.find(store)),
      ),
      this.#route(spillAppend, handleOf, (request, call) => this.#append(request, call)),
      this.#route(spillFetch, handleOf, (request, call) => this.#fetch(request, call)),
      serve(spillFree, async (request, call) => {
        await free.handle(request, call).catch((error: unknown) => {
          if (!HedgerowError.is(error, "not_found")) throw error;
        });
        return {};
      }),
    ];
  }

  #route<I extends DescMessage, O extends DescMessage>(
    method: DescMethodUnary<I, O>,
    idOf: (request: MessageShape<I>) => string | null,
    handle: PeerHandler<I, O>,
  ): PeerRoute {
    return this.options.forwarder.route({ method, noun: "spill store", idOf, handle });
  }

  async #append(request: SpillAppendRequest, call: ServedCall) {
    const { handle, writer, first, records } = request;
    const items = new BatchItems(records);
    checkBatchBytes("records", items);
    if (writer === 0n && (items.length > 0 || first > 0n))
      throw usageError("the batch has no writer: get a number by a SpillAppend without records");
    const bytes = batchBytesOf(items);
    return this.#run("SpillAppend", handle, bytes, call, async ({ writers }, operation) => {
      if (writer === 0n) return { writer: BigInt(writers.add()) };
      await writers.append(Number(writer), Number(first), items, operation);
      freeKept(request);
      return { writer };
    });
  }

  #fetch(request: SpillFetchRequest, call: ServedCall) {
    return this.#run("SpillFetch", request.handle, 0, call, async (store, operation) => {
      const from = Number(request.from);
      const to = Math.min(store.count, Number(request.to ?? Infinity));
      if (from >= to) return { to: BigInt(to) };
      const copy = (records: WireBatch) => fetchResponseOf(records, to);
      return fetchRecords(store, { from, to }, this.#loaded, operation, copy);
    });
  }

  /** Runs the work of a call with a request of `bytes`. The work counts against the limits until it ends, even after its call. */
  async #run<T>(
    what: string,
    handle: string,
    bytes: number,
    { timeoutMs, signal, headers }: ServedCall,
    work: (store: LocalSpillStore, operation: Operation) => Promise<T>,
  ): Promise<T> {
    const { clock, spill, memory } = this.options;
    const store = spill.find(handle);
    // The client listener has admitted and counted the request of a call that was not forwarded.
    const isForwarded = headers === undefined;
    if (isForwarded && !memory.hasCapacity("requests")) throw memory.refusalError();
    if (isForwarded && bytes > 0 && !memory.hasCapacityForLargeRequest())
      throw memory.bulkRefusalError();
    const countedBytes = isForwarded ? bytes : 0;
    using operation = new Operation(clock, what, { signal }, timeoutMs);
    const leaveGate = this.#gate.enter({ calls: 1, bytes });
    const leaveStore = store.references.take();
    memory.take("requests", countedBytes);
    return await operation.race(
      work(store, operation).finally(() => {
        memory.release("requests", countedBytes);
        leaveStore();
        leaveGate();
      }),
    );
  }
}

/** Returns the response with a store's status. That counts as a use, which delays the store's expiry. */
function useStatus(store: LocalSpillStore) {
  store.references.take()();
  return { store: statusToWire(store) };
}

function checkedHandle(text: string): string {
  if (isHandle(text)) return text;
  throw usageError("this is no handle of a spill store: get one from SpillOpen or SpillFind");
}
