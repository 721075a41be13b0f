import { create, type MessageInitShape } from "@bufbuild/protobuf";
import type { CallOptions } from "@connectrpc/connect";
import { HedgerowError } from "../../errors.ts";
import {
  type Entry,
  HedgerowService,
  WatchPrefixRequestSchema,
  type WatchPrefixResponse,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { Clock } from "../../runtime/runtime.ts";
import type { Calls } from "./calls.ts";
import { resumedStream } from "./resumed-stream.ts";

/**
 * Yields whole batches, never `partial` ones. If a stream breaks off, or its node stays without the database, the
 * watch continues after the last batch at the next node. Yields heartbeats only if the caller asks for them.
 */
export async function* watchPrefix(
  calls: Calls,
  clock: Clock,
  given: MessageInitShape<typeof WatchPrefixRequestSchema>,
  { timeoutMs = Infinity, ...options }: CallOptions,
): AsyncGenerator<WatchPrefixResponse, void, undefined> {
  const { prefix, cursor, heartbeats, timed } = create(WatchPrefixRequestSchema, given);
  let last: BatchState | null = null;
  let collected: Entry[] = [];
  /** Consecutive responses of the current stream that reported an outage. The second is a heartbeat. */
  let outages = 0;
  const request = () => {
    collected = [];
    outages = 0;
    return { prefix, cursor: last?.cursor ?? cursor, heartbeats: true, timed };
  };
  const failureIn = ({ outage }: WatchPrefixResponse) => {
    outages = outage === undefined ? 0 : outages + 1;
    return outage && outages > 1 ? new HedgerowError("unavailable", outage.message) : null;
  };
  const method = HedgerowService.method.watchPrefix;
  const watch = { method, request, failureIn, deadline: clock.now() + timeoutMs };
  for await (const response of resumedStream(calls, clock, watch, options)) {
    collected = collected.length === 0 ? response.entries : collected.concat(response.entries);
    if (response.partial) continue;
    // Other watches may share the response.
    const batch = collected === response.entries ? response : { ...response, entries: collected };
    const state = stateOf(response);
    const hasChanged = collected.length > 0 || last === null || !isSameState(state, last);
    collected = [];
    last = state;
    if (hasChanged || heartbeats || timed) yield batch;
  }
}

/** The part of a batch that a heartbeat repeats. */
interface BatchState {
  readonly cursor: string;
  readonly synced: boolean;
  readonly hasOutage: boolean;
}

function stateOf({ cursor, synced, outage }: WatchPrefixResponse): BatchState {
  return { cursor, synced, hasOutage: outage !== undefined };
}

function isSameState(a: BatchState, b: BatchState): boolean {
  return a.cursor === b.cursor && a.synced === b.synced && a.hasOutage === b.hasOutage;
}
