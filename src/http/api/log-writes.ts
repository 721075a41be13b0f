import type { DescMethod, MessageInitShape } from "@bufbuild/protobuf";
import { durationMs, type Timestamp } from "@bufbuild/protobuf/wkt";
import { usageError } from "../../errors.ts";
import { type Admission, IS_ADMITTED, type Load } from "../../concurrency/call-gate.ts";
import {
  type DeleteRequest,
  type DeleteResponseSchema,
  HedgerowService,
  type KeyPut,
  type PurgeRequest,
  type PutRequest,
  type TransactRequest,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { PutResult, TransactionOptions } from "../../api/keys.ts";
import { VALID_UNTIL, type Validity } from "../../keys/commit/log-clock.ts";
import { RESTORES, type Restoration } from "../../keys/state-prefixes/state-checks.ts";
import type { HedgerowNode } from "../../api/node.ts";
import { type PeerRoute, type ServedCall, serve } from "../../rpc/port.ts";
import { timestampOf } from "../../rpc/timestamp.ts";

const { method: methods } = HedgerowService;

/** Handles Put, Transact, Delete and Purge. The caller must pass each call through its gate, with `loadOf`. */
export function writeRoutes(node: HedgerowNode): PeerRoute[] {
  return [
    serve(methods.put, async (request, call) => {
      const { key, value, noAppend, ifVersion } = request;
      const options = { noAppend, ifVersion, ...optionsOf(request, call) };
      return resultToWire(await node.put(key, value, options));
    }),
    serve(methods.transact, async (request, call) =>
      resultToWire(await (request.noAppend ? replace : transact)(node, request, call)),
    ),
    serve(methods.delete, (request, call) => remove(node, "delete", request, call)),
    serve(methods.purge, (request, call) => remove(node, "purge", request, call)),
  ];
}

/** The load of a call with values; undefined for other calls. */
export function loadOf(method: DescMethod, request: unknown): Load | undefined {
  if (method === methods.put) return { calls: 1, bytes: (request as PutRequest).value.length };
  if (method !== methods.transact) return undefined;
  const { conditions, puts, deletes } = request as TransactRequest;
  let bytes = 0;
  for (const { key, version } of conditions) bytes += key.length + version.length;
  for (const { key, value } of puts) bytes += key.length + value.length;
  for (const key of deletes) bytes += key.length;
  return { calls: 1, bytes };
}

function transact(
  node: HedgerowNode,
  request: TransactRequest,
  call: ServedCall,
): Promise<PutResult> {
  const transaction = {
    if: request.conditions.map(({ key, version }) => ({ key, version })),
    put: request.puts.map(putFromWire),
    delete: request.deletes,
  };
  const options: TransactionOptions & Restoration = {
    ...optionsOf(request, call),
    [RESTORES]: request.restores,
  };
  return node.transaction(transaction, options);
}

/** Handles a Transact with `no_append`, which the library knows only as a put. */
function replace(
  node: HedgerowNode,
  request: TransactRequest,
  call: ServedCall,
): Promise<PutResult> {
  const { conditions, puts, deletes } = request;
  const [put] = puts;
  const isOnePut = put !== undefined && puts.length === 1 && deletes.length === 0;
  if (!isOnePut || conditions.length > 1 || conditions.some(({ key }) => key !== put.key)) {
    const fix = "give one put, and at most one condition on its key";
    throw usageError(`transaction: no_append is only for one key: ${fix}`);
  }
  const { key, value, ...lifetime } = putFromWire(put);
  const options = { noAppend: true, ifVersion: conditions[0]?.version, ...lifetime };
  return node.put(key, value, { ...options, ...optionsOf(request, call) });
}

async function remove(
  node: HedgerowNode,
  what: "delete" | "purge",
  request: DeleteRequest | PurgeRequest,
  call: ServedCall,
): Promise<Omit<MessageInitShape<typeof DeleteResponseSchema>, "$typeName">> {
  const { key, prefix, partial, id, ifVersion } = request;
  const options = optionsOf(request, call);
  if ((key === "") === (prefix === "")) {
    const problem = key === "" ? "the request names no keys" : "the request has key and prefix";
    throw usageError(`${what}: ${problem}: give either a key, or a prefix that is not empty`);
  }
  if (key !== "") return resultToWire(await node[what](key, { ifVersion, ...options }));
  if (id !== "" || ifVersion !== undefined) {
    throw usageError(`${what}: a prefix takes no id and no if_version: drop them, or give a key`);
  }
  return { count: await node[what]({ prefix, partial }, options) };
}

/** The options that all writes share. The gate alone limits the writes of clients. */
function optionsOf(
  {
    id,
    fence,
    directWrite,
    validUntil,
  }: Pick<PutRequest, "id" | "fence" | "directWrite" | "validUntil">,
  { timeoutMs, signal }: ServedCall,
): TransactionOptions & Admission & Validity {
  return {
    ...(id !== "" && { id }),
    fence,
    directWrite,
    timeoutMs,
    signal,
    [IS_ADMITTED]: true,
    [VALID_UNTIL]: lastValidTimeOf(validUntil),
  };
}

/** Converts to microseconds since the epoch. A time before the epoch becomes 0, which has passed as well. */
export function lastValidTimeOf(time: Timestamp | undefined): number {
  if (time === undefined) return Infinity;
  return Math.max(0, Number(time.seconds) * 1e6 + Math.floor(time.nanos / 1e3));
}

function putFromWire({ key, value, ttl, ephemeral }: KeyPut) {
  return { key, value, ttl: ttl && `${durationMs(ttl)}ms`, ephemeral };
}

function resultToWire({ id, timestamp, version }: PutResult) {
  return { id, timestamp: timestampOf(timestamp), version };
}
