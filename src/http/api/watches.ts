import type { MessageInitShape } from "@bufbuild/protobuf";
import { durationFromMs } from "@bufbuild/protobuf/wkt";
import type { HandlerContext } from "@connectrpc/connect";
import type { MemberInfo } from "../../api/members.ts";
import type { WatchBatch } from "../../api/watches.ts";
import type {
  WatchLogRequest,
  WatchLogResponseSchema,
  WatchMembersRequest,
  WatchMembersResponseSchema,
  WatchPrefixRequest,
  WatchPrefixResponseSchema,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { PAGE_SIZE } from "../../keys/read/page.ts";
import { LAST_VERSION } from "../../keys/watch/key-watch.ts";
import { IS_MOVABLE } from "../../keys/watch/lasting-outage.ts";
import { PAGE_METER } from "../../keys/watch/page-meter.ts";
import type { HedgerowNode } from "../../api/node.ts";
import { memberToWire } from "../../rpc/member-wire.ts";
import type { Clock } from "../../runtime/runtime.ts";
import { UncachedIterator } from "../../runtime/uncached-iterator.ts";
import { entryBytes, fillPage } from "../../store/store-rules.ts";
import { watchedToWire } from "./watched-entries.ts";
import { TIMED_HEARTBEAT_MS, withHeartbeats } from "../feed/heartbeats.ts";
import type { CallMeter } from "../memory/call-meters.ts";
import { throwIfEnded } from "../stream-terminator.ts";

type MeteredContext = HandlerContext & { readonly meter?: CallMeter | undefined };

/** Yields the versions of a key. */
export function watchLog(
  node: HedgerowNode,
  clock: Clock,
  { key, fromId, lastVersion, heartbeats }: WatchLogRequest,
  { signal, meter }: MeteredContext,
): AsyncIterable<MessageInitShape<typeof WatchLogResponseSchema>> {
  const options = {
    fromId,
    signal,
    [LAST_VERSION]: lastVersion,
    [PAGE_METER]: meter?.createWatchMeter(),
    // The clients of all releases set both fields, and resume. Other callers may not.
    [IS_MOVABLE]: heartbeats && fromId !== undefined,
  };
  async function* versions() {
    for await (const entry of new UncachedIterator(node.watch(key, options))) {
      yield { entry: watchedToWire([entry])[0] };
    }
    throwIfEnded(signal);
  }
  return heartbeats ? withHeartbeats(clock, versions(), () => ({})) : versions();
}

type PrefixResponse = MessageInitShape<typeof WatchPrefixResponseSchema>;

/** Converts the batches of one prefix watch. Splits a batch that exceeds a page, since clients limit a message's size. */
export class PrefixResponses {
  /** The last complete batch without its entries. */
  #last: PrefixResponse & { readonly cursor: string };
  /** The batch in progress, with the entries that are left. */
  #rest: WatchBatch | null = null;

  /** `cursor`: that of the request. */
  constructor(cursor: string) {
    this.#last = { cursor };
  }

  get heartbeat(): PrefixResponse {
    return this.#last;
  }

  /** Whether the batch in progress has a further response. */
  get hasNext(): boolean {
    return this.#rest !== null;
  }

  begin(batch: WatchBatch): void {
    this.#rest = batch;
  }

  takeNext(): PrefixResponse {
    const batch = this.#rest as WatchBatch;
    const { entries, cursor, synced, error } = batch;
    if (entries.length > 1) {
      const { taken, more } = fillPage(entries, entryBytes, { ...PAGE_SIZE, count: Infinity });
      if (more) {
        this.#rest = { ...batch, entries: entries.slice(taken.length) };
        return { entries: watchedToWire(taken), cursor: this.#last.cursor, partial: true };
      }
    }
    this.#rest = null;
    const outage = error && { code: error.code, message: error.message };
    this.#last = { cursor, synced, outage };
    return { cursor, synced, outage, entries: watchedToWire(entries) };
  }
}

/** Yields the batches of a prefix watch. */
export function watchPrefix(
  node: HedgerowNode,
  clock: Clock,
  { prefix, cursor: from, heartbeats, timed }: WatchPrefixRequest,
  { signal, meter }: MeteredContext,
): AsyncIterable<PrefixResponse> {
  const responses = new PrefixResponses(from);
  const heartbeat = () => responses.heartbeat;
  const pages = meter?.createWatchMeter();
  const options = { prefix, cursor: from || undefined, signal, [PAGE_METER]: pages };
  async function* batches(): AsyncGenerator<PrefixResponse> {
    for await (const batch of new UncachedIterator(node.watch(options))) {
      responses.begin(batch);
      while (responses.hasNext) yield responses.takeNext();
    }
    throwIfEnded(signal);
  }
  async function* timedBatches() {
    const began = clock.now();
    for await (const batch of withHeartbeats(clock, batches(), heartbeat, TIMED_HEARTBEAT_MS)) {
      if (pages?.isPaused === true) continue; // a heartbeat would hide the lag of a mirror
      yield { ...batch, elapsed: durationFromMs(Math.floor(clock.now() - began)) };
    }
  }
  if (timed) return timedBatches();
  return heartbeats ? withHeartbeats(clock, batches(), heartbeat) : batches();
}

/** Yields the list of members, and a new list after each change. A slow reader skips intermediate lists. */
export function watchMembers(
  node: HedgerowNode,
  clock: Clock,
  { participantsOnly, heartbeats }: WatchMembersRequest,
  { signal }: HandlerContext,
): AsyncIterable<MessageInitShape<typeof WatchMembersResponseSchema>> {
  let last: MessageInitShape<typeof WatchMembersResponseSchema> = {};
  async function* lists() {
    let members: readonly MemberInfo[] | null = null;
    let wake = () => {};
    const observer = (changed: readonly MemberInfo[]) => {
      members = changed;
      wake();
    };
    const end = node.observe(observer, { participantsOnly });
    signal.addEventListener("abort", () => wake(), { once: true });
    members = node.members();
    try {
      while (!signal.aborted) {
        if (members === null) {
          await new Promise<void>((resolve) => (wake = resolve));
        } else {
          last = { members: members.map(memberToWire) };
          members = null;
          yield last;
        }
      }
    } finally {
      end();
    }
    throwIfEnded(signal);
  }
  return heartbeats ? withHeartbeats(clock, lists(), () => last) : lists();
}
