import { create, type MessageInitShape } from "@bufbuild/protobuf";
import type { Timestamp } from "@bufbuild/protobuf/wkt";
import type { CallOptions } from "@connectrpc/connect";
import { NO_APPEND_ID } from "../../api/keys.ts";
import { HedgerowError } from "../../errors.ts";
import {
  type Entry,
  HedgerowService,
  WatchLogRequestSchema,
  type WatchLogResponse,
  WatchLogResponseSchema,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { Clock } from "../../runtime/runtime.ts";
import type { Calls } from "./calls.ts";
import { resumedStream } from "./resumed-stream.ts";

export interface WatchLogOptions extends CallOptions {
  /** Yields the current value first. Only for a request without `fromId`. Default false. */
  readonly initial?: boolean | undefined;
  /** The key's newest versions at the start. Only for a request without `fromId`. Default: the watch reads them. */
  readonly start?: Promise<Entry[]> | undefined;
  /** Reads the key's newest versions after the watch's position was erased. Default: one read, which may fail the watch. */
  readonly readAgain?: () => Promise<Entry[]>;
}

/**
 * Yields each version of a key once. If a stream breaks off, the watch continues after the last version, at any node
 * that responds.
 */
export async function* watchLog(
  calls: Calls,
  clock: Clock,
  given: MessageInitShape<typeof WatchLogRequestSchema>,
  { timeoutMs = Infinity, initial, start, readAgain, ...options }: WatchLogOptions,
): AsyncGenerator<WatchLogResponse, void, undefined> {
  const { key, fromId } = create(WatchLogRequestSchema, given);
  const deadline = clock.now() + timeoutMs;
  const callNow = () => {
    const { signal, headers } = options;
    const limit = deadline < Infinity && { timeoutMs: Math.max(1, deadline - clock.now()) };
    return { ...limit, ...(signal && { signal }), ...(headers && { headers }) };
  };
  const readNewest = () => calls.positionReads.readNewest(key, callNow);
  const position = new WatchPosition(fromId ?? "");
  if (fromId === undefined) position.begin(await (start ?? readNewest()));
  if (initial && position.current)
    yield create(WatchLogResponseSchema, { entry: position.current });
  const method = HedgerowService.method.watchLog;
  const request = () => {
    const { fromId, lastVersion } = position;
    return { key, fromId, heartbeats: true, ...(lastVersion !== null && { lastVersion }) };
  };
  for (let isEstablished = fromId === undefined; ; isEstablished = true) {
    const watch = { method, request, deadline, isEstablished };
    try {
      for await (const response of resumedStream(calls, clock, watch, options)) {
        if (response.entry !== undefined && position.pass(response.entry)) yield response;
      }
      return;
    } catch (error) {
      // A node refuses a version that no longer exists.
      if (!HedgerowError.is(error, "invalid_argument") || !position.isAfterSeenVersion) throw error;
      if (!position.skipErased(await (readAgain ?? readNewest)()))
        throw expiredError(key, position.fromId);
    }
  }
}

function expiredError(key: string, after: string): HedgerowError {
  const versions = `versions of ${JSON.stringify(key)} after ${JSON.stringify(after)}`;
  return new HedgerowError(
    "expired",
    `watch: ${versions} may have been deleted: start a new watch`,
  );
}

/** Position of a watch in its key's versions, for continuing in another stream. */
class WatchPosition {
  #newest: Entry | null = null;
  /** Version of the last entry; "" after a node has refused the position. */
  #version = "";

  /** `after`: id of the last version that is not `-`; "": none. */
  constructor(private after: string) {}

  /** Start of the next stream. It names a key's only `-` row, so the node notices if that row is lost. */
  get fromId(): string {
    return this.after || this.#version;
  }

  /** The version of a `-` row after `fromId`, so the node notices if that row is lost; null: there is none. */
  get lastVersion(): string | null {
    return this.after !== "" && this.#newest?.id === NO_APPEND_ID ? this.#version : null;
  }

  /** The version at the position; null if the key has no value there. */
  get current(): Entry | null {
    return this.#newest?.deleted ? null : this.#newest;
  }

  /** Whether the next stream starts after a version that did exist. */
  get isAfterSeenVersion(): boolean {
    return this.#newest !== null && this.fromId !== "";
  }

  /**
   * Sets the position from the versions at the start of the watch, newest first. If the first stream breaks off, the
   * next one starts there.
   */
  begin(newest: readonly Entry[]): void {
    this.#newest = newest[0] ?? null;
    this.#version = newest[0]?.version ?? "";
    this.after = newest.find(({ id }) => id !== NO_APPEND_ID)?.id ?? "";
  }

  /** Moves the position to this version. Returns whether the version is new. */
  pass(entry: Entry): boolean {
    if (this.#newest !== null && isPassed(entry, this.#newest, this.after)) return false;
    this.#newest = entry;
    this.#version = entry.version;
    if (entry.id !== NO_APPEND_ID) this.after = entry.id;
    return true;
  }

  /**
   * Called when the version `fromId` has been erased, as each purge's tombstone is in the end. `newest` are the key's
   * versions now. Returns false if the watch may have missed a later version, or if a restore has left only an earlier one.
   */
  skipErased(newest: readonly Entry[]): boolean {
    const hasMissedDeletion = newest.length === 0 && this.#newest?.deleted !== true;
    const isEarlier = ({ timestamp }: Entry) => compare(timestamp, this.#newest?.timestamp) < 0;
    const mayHaveGap =
      this.after !== "" && newest.some((entry) => entry.id !== NO_APPEND_ID || isEarlier(entry));
    if (hasMissedDeletion || mayHaveGap) return false;
    this.after = "";
    this.#version = "";
    return true;
  }
}

/** Whether the entry is `last`, or an earlier one with the id `-` or `after`. After a promotion other earlier timestamps are new. */
function isPassed(entry: Entry, last: Entry, after: string): boolean {
  const order = compare(entry.timestamp, last.timestamp);
  if (entry.id === last.id) return order === 0;
  return order <= 0 && (entry.id === NO_APPEND_ID || entry.id === after);
}

function compare(a: Timestamp | undefined, b: Timestamp | undefined): number {
  return Number((a?.seconds ?? 0n) - (b?.seconds ?? 0n)) || (a?.nanos ?? 0) - (b?.nanos ?? 0);
}
