import type { DescMethod } from "@bufbuild/protobuf";
import type { ClientMemory } from "../../concurrency/client-memory.ts";
import { ActorService, HedgerowService, RunService } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { BodyMeter } from "../../rpc/read-body.ts";
import { pathOf } from "../../rpc/server.ts";
import type { Clock } from "../../runtime/runtime.ts";
import { isOpen } from "../access/access.ts";
import { ArrivalMeter, type ArrivingBytes } from "./arrival-meter.ts";
import { BatchMeter } from "./batch-meter.ts";
import { BlockedStreams, type ResumableStream } from "./blocked-streams.ts";
import { PageBudget, WatchMeter } from "./page-budget.ts";
import { StreamUpload, type StreamUploadOptions, type UploadBacklog } from "./stream-upload.ts";

const { method: methods } = HedgerowService;

/** Memory of a call in progress, without its request. */
const CALL_BYTES = 8 * 1024;
/** Memory of an open stream, with its watch if it has one. */
const STREAM_BYTES = 24 * 1024;
/** A request is held as it came, decoded, and encoded for the leader or the database. */
const COPIES = 3;
/** Requests above these bytes are bulk work, which leaves memory for smaller ones. */
const LARGE_REQUEST_BYTES = 64 * 1024;

/** Calls that keep a lease or free memory, and the operator's view. They pass a full node. See also `withWaitMemory` and `ArrivalMeter`. */
const ALWAYS_ADMITTED: ReadonlySet<string> = new Set(
  [
    methods.acquireLock,
    methods.releaseLock,
    methods.acquireSemaphore,
    methods.releaseSemaphore,
    methods.batchClaims,
    methods.cancelWait,
    methods.acquireRun,
    RunService.method.awaitRuns,
    methods.renewRun,
    RunService.method.renewRuns,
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
    ActorService.method.listRunningSteps,
    ActorService.method.acquireActivities,
    ActorService.method.finishActivities,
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

/** Estimated memory of a call in progress whose request has this length. */
export function bytesOfCall(length: number): number {
  return CALL_BYTES + COPIES * length;
}

/** Returns the meter for a call of the path; undefined if the call is not counted. */
export type CallMeters = (path: string) => CallMeter | undefined;

/** Without a memory limit no call is counted, so calls then cost no further work. */
export function callMeters(memory: ClientMemory, clock: Clock): CallMeters {
  const shared = {
    clock,
    blocked: new BlockedStreams(memory, clock),
    arriving: { claims: 0, medium: 0, large: 0 },
    backlog: { bytes: 0 },
  };
  return (path) => (memory.limit === Infinity ? undefined : new CallMeter(memory, shared, path));
}

/** The state that all meters of a node share. */
interface SharedByMeters {
  readonly clock: Clock;
  readonly blocked: BlockedStreams;
  readonly arriving: ArrivingBytes;
  readonly backlog: UploadBacklog;
}

/** Counts the memory of one call or stream, until `release`. */
export class CallMeter implements BodyMeter {
  #state: "call" | "always admitted" | "stream" | "bulk stream" | "released" = "call";
  #requestBytes = 0;
  /** Counts the request in this meter's place. */
  readonly #body: BodyMeter | null = null;
  #upload: StreamUpload | null = null;
  /** Ends the count of an open stream of messages or records. */
  #leaveBulk: (() => void) | null = null;

  constructor(
    private readonly memory: ClientMemory,
    private readonly shared: SharedByMeters,
    private readonly path: string,
  ) {
    if (WITH_BATCH.has(path)) {
      this.#body = new BatchMeter(memory);
    } else if (ALWAYS_ADMITTED.has(path) || isOpen(path)) {
      this.#body = new ArrivalMeter(memory, shared.arriving, path);
      this.#state = "always admitted";
    }
  }

  countBody(length: number): void {
    if (this.#body !== null) {
      this.#body.countBody(length);
      return;
    }
    const bytes = bytesOfCall(length);
    if (this.#state !== "call" || bytes <= this.#requestBytes) return;
    this.#setRequestBytes(0); // a request is not refused for its own size
    if (!this.memory.hasCapacity("requests")) throw this.memory.refusalError();
    if (length > LARGE_REQUEST_BYTES && !this.memory.hasCapacityForLargeRequest())
      throw this.memory.bulkRefusalError();
    this.#setRequestBytes(bytes);
  }

  onBodyReceived(): void {
    this.#body?.onBodyReceived?.();
  }

  /** Counts a stream of requests, in place of `countBody`. */
  openUpload(options: StreamUploadOptions): StreamUpload {
    const { backlog, clock } = this.shared;
    this.#upload = new StreamUpload(this.memory, backlog, clock, options);
    return this.#upload;
  }

  /** Counts the call as an open stream from now on. Throws `overloaded`. */
  openStream(): void {
    if (this.#state !== "call") return;
    this.#setRequestBytes(0);
    if (BULK_STREAMS.has(this.path)) {
      this.#leaveBulk = this.memory.openStream(this.memory.senders);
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
    if (this.#state === "always admitted") return;
    if (this.#state === "bulk stream") {
      const { incoming } = this.memory.senders;
      const release = (): void => incoming.change(-length);
      incoming.change(length);
      sent.then(release, release);
      return;
    }
    this.shared.blocked.add(sent, length, RESUMABLE.has(method) ? stream : null);
  }

  release(): void {
    if (this.#state === "stream") this.memory.release("streams", STREAM_BYTES);
    this.#state = "released";
    this.#body?.release();
    this.#upload?.release();
    this.#leaveBulk?.();
    this.#leaveBulk = null;
    if (this.#requestBytes > 0) this.#setRequestBytes(0);
  }

  #setRequestBytes(bytes: number): void {
    this.memory.change("requests", bytes - this.#requestBytes);
    this.#requestBytes = bytes;
  }
}
