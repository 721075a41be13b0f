import { create, type MessageInitShape } from "@bufbuild/protobuf";
import type { CallOptions } from "@connectrpc/connect";
import { HedgerowError } from "../errors.ts";
import {
  type Entry,
  HedgerowService,
  WatchPrefixRequestSchema,
  type WatchPrefixResponse,
} from "../gen/hedgerow/v1/hedgerow_pb.ts";
import { sleep } from "../runtime/operation.ts";
import type { Clock } from "../runtime/runtime.ts";
import type { Calls } from "./calls.ts";
import { mayRepeat } from "./retry.ts";

/** Pause before the next stream, in milliseconds. Each stream responds at once, and may break right after that. */
const REOPEN_PAUSE_MS = 50;

/**
 * Yields whole batches, never `partial` ones. If a stream breaks off, the watch continues after the last batch, at any
 * node that responds. Yields heartbeats only if the caller asks for them.
 */
export async function* watchPrefix(
  calls: Calls,
  clock: Clock,
  given: MessageInitShape<typeof WatchPrefixRequestSchema>,
  { timeoutMs = Infinity, ...options }: CallOptions,
): AsyncGenerator<WatchPrefixResponse, void, undefined> {
  const { prefix, cursor, heartbeats } = create(WatchPrefixRequestSchema, given);
  const deadline = clock.now() + timeoutMs;
  let last: BatchState | null = null;
  // Once a node has responded, retries are unlimited, so the watch outlasts any outage.
  for (let retries: number | undefined; ; retries = Infinity) {
    const request = { prefix, cursor: last?.cursor ?? cursor, heartbeats: true };
    const call = { ...options, timeoutMs: Math.max(1, deadline - clock.now()) };
    const responses: AsyncIterable<WatchPrefixResponse> = calls.stream(
      HedgerowService.method.watchPrefix,
      [request],
      call,
      retries,
    );
    let hasResponded = false;
    let collected: Entry[] = [];
    try {
      for await (const response of responses) {
        hasResponded = true;
        collected = collected.concat(response.entries);
        if (response.partial) continue;
        const batch = { ...response, entries: collected };
        const state = stateOf(response);
        const isNews = collected.length > 0 || last === null || !isSameState(state, last);
        collected = [];
        last = state;
        if (isNews || heartbeats) yield batch;
      }
      return;
    } catch (error) {
      // A stream that ends without a response has used up its retries.
      if (!hasResponded || !mayRepeat(HedgerowError.from(error), "none")) throw error;
      if (clock.now() >= deadline) throw error;
    }
    await sleep(clock, REOPEN_PAUSE_MS, options.signal).catch(() => {}); // the next stream reports an abort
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
