import type { MessageInitShape } from "@bufbuild/protobuf";
import type { HandlerContext } from "@connectrpc/connect";
import { HedgerowError } from "../../errors.ts";
import type {
  SpillCloseRequest,
  SpillReadRequest,
  SpillReadResponseSchema,
  SpillStatsRequest,
  SpillStatsResponseSchema,
  SpillWriteRequest,
  SpillWriteResponseSchema,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { HedgerowNode } from "../../api/node.ts";
import type { SpillBatch, SpillLimits, SpillStore, SpillWriter } from "../../api/spill.ts";
import { publicError } from "../../rpc/errors.ts";
import type { ClientParts } from "../../node/client-parts.ts";
import { openSpill } from "../../node/spill/open-spill.ts";
import { limitsFromWire, statusToWire } from "../../node/spill/spill-wire.ts";
import { refuseHandle } from "../../api/checks/spill-handle.ts";
import { throwIfEnded } from "../stream-terminator.ts";

/** Maximum bytes of the records in one message, except for a single record. */
const MESSAGE_BYTES = 256 * 1024;
const MAX_MESSAGE_RECORDS = 8192;
/** Maximum stores in one response. */
const MAX_STORES = 1_000;

/** Appends the records of each message, and reads the next one only after the store has taken them. */
export async function spillWrite(
  node: HedgerowNode,
  spill: ClientParts["spill"],
  requests: AsyncIterable<SpillWriteRequest>,
  { signal }: HandlerContext,
): Promise<MessageInitShape<typeof SpillWriteResponseSchema>> {
  await using stack = new AsyncDisposableStack();
  let open = null as { store: SpillStore; writer: SpillWriter; created: boolean } | null;
  let records = 0n;
  const messages = requests[Symbol.asyncIterator]();
  // A function of its own, since a suspended loop would keep the last message in memory until the next has arrived.
  const appendNext = async (): Promise<boolean> => {
    const { done, value: request } = await messages.next();
    if (done === true) return false;
    if (open === null) {
      refuseHandle(request.name, "give it to SpillAppend");
      const { store, created } = openSpill(
        storesOf(node, spill),
        request.name,
        limitsFromWire(request.limits),
      );
      open = { store, writer: stack.use(store.writer()), created };
    } else if (request.name !== "" && request.name !== open.store.name) {
      const message = `SpillWrite: this stream writes to ${open.store.name}: open a new stream for another store`;
      throw new HedgerowError("invalid_argument", message);
    }
    for (const record of request.records) {
      const taken = open.writer.append(record);
      if (taken !== undefined) await taken;
      records++;
    }
    return true;
  };
  try {
    while (await appendNext());
    throwIfEnded(signal);
  } catch (error) {
    throw open === null ? error : withTaken(error, open.store.name, records);
  }
  if (open === null) {
    const message = "SpillWrite: the first message has no name: name the store";
    throw new HedgerowError("invalid_argument", message);
  }
  await stack.disposeAsync(); // releases the store before the response
  return { records, store: statusToWire(open.store), created: open.created };
}

function storesOf(node: HedgerowNode, spill: ClientParts["spill"]) {
  return {
    store: (name: string, limits: SpillLimits) => node.spill(name, limits),
    find: (name: string) => node.findSpill(name),
    checkStaying: () => spill.checkStaying(),
  };
}

/**
 * Adds to an error how many of the call's records were taken. They stay in the store, so the caller continues after
 * them.
 */
function withTaken(error: unknown, name: string, records: bigint): unknown {
  if (HedgerowError.is(publicError(error), "stopped")) {
    const message = `the node is stopping, and spill store ${name} ends with all its records: write it again at another node`;
    return new HedgerowError("stopped", message, { cause: error });
  }
  if (!HedgerowError.is(error) || error.code === "not_found" || records === 0n) return error;
  const { code, message, lost } = error;
  const text = `${message} (records of this call that were written, and stay: ${records})`;
  return new HedgerowError(code, text, { cause: error, ...(lost !== undefined && { lost }) });
}

export async function* spillRead(
  node: HedgerowNode,
  { name, from }: SpillReadRequest,
  { signal }: HandlerContext,
): AsyncGenerator<MessageInitShape<typeof SpillReadResponseSchema>> {
  refuseHandle(name, "give it to SpillFetch");
  const reader = node.findSpill(name).reader({ from: Number(from), signal });
  for await (const batch of reader.batches()) yield* messagesOf(batch);
}

export async function spillClose(node: HedgerowNode, { name }: SpillCloseRequest): Promise<object> {
  refuseHandle(name, "give it to SpillFree");
  await node.findSpill(name).close();
  return {};
}

export function spillStats(
  node: HedgerowNode,
  { name }: SpillStatsRequest,
): MessageInitShape<typeof SpillStatsResponseSchema> {
  refuseHandle(name, "give it to SpillFind");
  const stores = name === "" ? node.spillStores().slice(0, MAX_STORES) : [node.findSpill(name)];
  return { stores: stores.map(statusToWire) };
}

/** Each message must be encoded before the next step, since its views are valid only until then. */
function* messagesOf(batch: SpillBatch) {
  for (let at = 0; at < batch.length;) {
    const first = BigInt(batch.first + at);
    const records: Uint8Array<ArrayBufferLike>[] = [];
    let bytes = 0;
    while (at < batch.length && bytes < MESSAGE_BYTES && records.length < MAX_MESSAGE_RECORDS) {
      const record = batch.at(at++);
      records.push(record);
      bytes += record.length;
    }
    yield { first, records };
  }
}
