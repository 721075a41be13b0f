import type { DescMethod } from "@bufbuild/protobuf";
import type { ClientMemory } from "../../concurrency/client-memory.ts";
import { HedgerowService } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { BodyMeter } from "../../rpc/read-body.ts";
import { pathOf } from "../../rpc/server.ts";
import type { Clock } from "../../runtime/runtime.ts";
import { isOpen } from "../access/access.ts";
import { BatchMeter } from "./batch-meter.ts";
import { BlockedStreams, type ResumableStream } from "./blocked-streams.ts";
import { PageBudget, WatchMeter } from "./page-budget.ts";

const { method: methods } = HedgerowService;

/** Memory of a call in progress, without its request. */
const CALL_BYTES = 8 * 1024;
/** Memory of an open stream, with its watch if it has one. */
const STREAM_BYTES = 24 * 1024;
/** A request is held as it came, decoded, and encoded for the leader or the database. */
const COPIES = 3;
/** Requests above these bytes are bulk work, which leaves memory for smaller ones. */
const LARGE_REQUEST_BYTES = 64 * 1024;

/** Calls that keep a lease or free memory, and the operator's view. They pass a full node. See also `withWaitMemory`. */
const ALWAYS_ADMITTED: ReadonlySet<string> = new Set(
  [
    methods.acquireLock,
    methods.releaseLock,
    methods.acquireSemaphore,
    methods.releaseSemaphore,
    methods.batchClaims,
    methods.keepHold,
    methods.cancelWait,
    methods.acquireRun,
    methods.renewRun,
    methods.finishRun,
    methods.attach,
    methods.renewAttachment,
    methods.watchAttachment,
    methods.finishDeliveries,
    methods.detach,
    methods.changeFeed,
    methods.readStream,
    methods.awaitStreams,
    methods.closeStream,
    methods.spillClose,
    methods.spillFree,
    methods.status,
  ].map(pathOf),
);

const WITH_BATCH: ReadonlySet<string> = new Set(
  [methods.writeStream, methods.spillAppend].map(pathOf),
);

const BULK_STREAMS: ReadonlySet<string> = new Set(
  [methods.streamToLeader, methods.streamBroadcast, methods.spillRead, methods.spillWrite].map(
    pathOf,
  ),
);

const RESUMABLE: ReadonlySet<DescMethod> = new Set([
  methods.watchFeed,
  methods.watchLog,
  methods.watchPrefix,
  methods.watchMembers,
  methods.subscribe,
]);

/** Returns the meter for a call of the path; undefined if the call is not counted. */
export type CallMeters = (path: string) => CallMeter | undefined;

/** Without a memory limit no call is counted, so calls then cost no further work. */
export function callMeters(memory: ClientMemory, clock: Clock): CallMeters {
  const blocked = new BlockedStreams(memory, clock);
  return (path) => {
    if (memory.limit === Infinity || ALWAYS_ADMITTED.has(path) || isOpen(path)) return undefined;
    return new CallMeter(memory, blocked, path);
  };
}

/** Counts the memory of one call or stream, until `release`. */
export class CallMeter implements BodyMeter {
  #state: "call" | "stream" | "bulk stream" | "released" = "call";
  #requestBytes = 0;
  /** Counts the request in this meter's place. */
  readonly #batch: BatchMeter | null;
  /** For an open stream of messages or records. */
  #bulk: { requestBytes: number; readonly leave: () => void } | null = null;

  constructor(
    private readonly memory: ClientMemory,
    private readonly blocked: BlockedStreams,
    private readonly path: string,
  ) {
    this.#batch = WITH_BATCH.has(path) ? new BatchMeter(memory) : null;
  }

  /** An open stream is not refused, since its earlier messages have had their effect. */
  countBody(length: number): void {
    if (this.#batch !== null) {
      this.#batch.countBody(length);
      return;
    }
    if (this.#bulk !== null) {
      this.memory.countBulk(COPIES * length - this.#bulk.requestBytes);
      this.#bulk.requestBytes = COPIES * length;
    }
    if (this.#state === "stream") this.#setRequestBytes(COPIES * length);
    const bytes = CALL_BYTES + COPIES * length;
    if (this.#state !== "call" || bytes <= this.#requestBytes) return;
    this.#setRequestBytes(0); // a request is not refused for its own size
    if (!this.memory.hasCapacity("requests")) throw this.memory.refusalError();
    if (length > LARGE_REQUEST_BYTES && !this.memory.hasCapacityForLargeRequest())
      throw this.memory.bulkRefusalError();
    this.#setRequestBytes(bytes);
  }

  /** Counts the call as an open stream from now on. Throws `overloaded`. */
  openStream(): void {
    if (this.#state !== "call") return;
    this.#setRequestBytes(0);
    if (BULK_STREAMS.has(this.path)) {
      this.#bulk = { requestBytes: 0, leave: this.memory.openStream(this.memory.senders) };
      this.#state = "bulk stream";
      return;
    }
    if (!this.memory.hasCapacity("streams")) throw this.memory.refusalError();
    this.memory.take("streams", STREAM_BYTES);
    this.#state = "stream";
  }

  /** The meter for the pages of a stream with a single watch. */
  createWatchMeter(): WatchMeter {
    return new WatchMeter(new PageBudget(this.memory));
  }

  /** Counts a write of the method's stream that its connection cannot take until `sent` settles. */
  countBlockedWrite(
    method: DescMethod,
    sent: Promise<unknown>,
    length: number,
    stream: ResumableStream,
  ): void {
    if (this.#bulk !== null) {
      const { incoming } = this.memory.senders;
      const release = (): void => incoming.change(-length);
      incoming.change(length);
      sent.then(release, release);
      return;
    }
    this.blocked.add(sent, length, RESUMABLE.has(method) ? stream : null);
  }

  release(): void {
    if (this.#state === "stream") this.memory.release("streams", STREAM_BYTES);
    this.#state = "released";
    this.#batch?.release();
    this.memory.countBulk(-(this.#bulk?.requestBytes ?? 0));
    this.#bulk?.leave();
    this.#bulk = null;
    this.#setRequestBytes(0);
  }

  #setRequestBytes(bytes: number): void {
    this.memory.change("requests", bytes - this.#requestBytes);
    this.#requestBytes = bytes;
  }
}
