import type { CallOptions as WireCallOptions } from "@connectrpc/connect";
import type { LogEntry } from "../../api/keys.ts";
import type {
  Mirror,
  MirrorOptions,
  PrefixWatchOptions,
  WatchBatch,
  WatchOptions,
} from "../../api/watches.ts";
import { errorFields, HedgerowError, messageOf } from "../../errors.ts";
import type { Entry } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { checkKey } from "../../limits.ts";
import type { Logger } from "../../observe/logger.ts";
import {
  logMirrorError,
  type MirrorBatch,
  type MirrorSource,
  openMirror,
} from "../../portable/mirror.ts";
import { NEVER_MS } from "../../rpc/proxy-error.ts";
import { sleep } from "../../runtime/operation.ts";
import type { Runtime } from "../../runtime/runtime.ts";
import { jumpDetector } from "../../runtime/web.ts";
import type { HedgerowClient } from "../api.ts";
import { withFix } from "../transport/connection.ts";
import { StreamFreshness } from "../transport/stream-freshness.ts";
import type { WatchCallOptions } from "../transport/watch-stream.ts";
import { callOf } from "./client-keys.ts";
import { batchFromWire, entryFromWire } from "./from-wire.ts";

/** Milliseconds before a watch begins again after `overloaded`. Only the end of another watch frees capacity, which is rare. */
const BUSY_PAUSE_MS = 1_000;

export interface ClientWatchesOptions {
  readonly runtime: Runtime;
  readonly logger: Logger;
  /** Aborts when the client is closed. */
  readonly shutdown: AbortSignal;
  /** Returns a client that calls `onRetry` before it repeats a failed attempt. */
  reportingClient(onRetry: (error: HedgerowError) => void): HedgerowClient;
}

/** The library's watches and mirrors, as streams of the client API. The caller has checked the kinds of all arguments. */
export class ClientWatches {
  readonly #client: HedgerowClient;
  /** Whether an `overloaded` was logged since a watch last opened. So many refused watches share one warning. */
  #isRefusalLogged = false;

  constructor(private readonly options: ClientWatchesOptions) {
    this.#client = options.reportingClient((error) => this.#logRefusal(error));
  }

  watch(key: string, { fromId, signal }: WatchOptions = {}): AsyncGenerator<LogEntry> {
    const open = () => this.#client.watchLog({ key, fromId }, this.#callOf(signal));
    return this.#responsesOf(open, signal, ({ entry }) => entryFromWire(entry as Entry));
  }

  watchPrefix({ prefix, cursor = "", signal }: PrefixWatchOptions): AsyncGenerator<WatchBatch> {
    const open = () => this.#client.watchPrefix({ prefix, cursor }, this.#callOf(signal));
    return this.#responsesOf(open, signal, batchFromWire);
  }

  mirror(prefix: string, options?: MirrorOptions): Promise<Mirror> {
    const { runtime, logger, shutdown } = this.options;
    if (options?.background && prefix !== "") checkKey(prefix); // no node checks it before the return
    const source: MirrorSource = {
      runtime,
      watch: (cursor, signal, onOutage) =>
        this.#watchForMirror({ prefix, cursor, signal }, onOutage),
      logError: (error) => logMirrorError(logger, prefix, error),
      shutdown,
    };
    return openMirror(source, options);
  }

  /**
   * A mirror's watch. Calls `onOutage` when a stream cannot be opened. Heartbeats show that it has recovered. Ends after
   * a jump of the clock, which would count as lag for the rest of the stream. The mirror then starts the next watch.
   */
  async *#watchForMirror(
    { prefix, cursor = "", signal }: PrefixWatchOptions,
    onOutage: (error: HedgerowError) => void,
  ): AsyncGenerator<MirrorBatch> {
    const { runtime, shutdown, reportingClient } = this.options;
    const { clock } = runtime;
    const client = reportingClient((cause) => onOutage(mirrorOutageError(cause)));
    let freshness = new StreamFreshness(clock);
    const hasJumped = jumpDetector(clock);
    const call: WatchCallOptions = {
      ...callOf({ signal }),
      onStream: (stream) => (freshness = stream.freshness ?? new StreamFreshness(clock)),
    };
    const open = () => client.watchPrefix({ prefix, cursor, timed: true }, call);
    try {
      for await (const response of this.#responsesOf(open, signal, (each) => each)) {
        if (hasJumped()) return;
        yield { ...batchFromWire(response), freshUntil: freshness.freshUntil(response.elapsed) };
      }
    } catch (error) {
      // A node's `stopped` would end the mirror for good.
      const isNodeStop = HedgerowError.is(error, "stopped") && !shutdown.aborted;
      throw isNodeStop ? mirrorOutageError(error) : error;
    }
  }

  /**
   * Yields the converted responses of a watch, and ends without an error when the signal aborts. Only a watch without a response
   * has a limit of retries. If `overloaded` uses these up, the address is right, so the watch begins again.
   */
  async *#responsesOf<T, Result>(
    open: () => AsyncIterable<T>,
    signal: AbortSignal | undefined,
    convert: (response: T) => Result,
  ): AsyncGenerator<Result> {
    for (let hasResponse = false; ;) {
      try {
        for await (const response of open()) {
          hasResponse = true;
          yield convert(response);
        }
        return;
      } catch (error) {
        if (signal?.aborted) return;
        const isBusy = HedgerowError.is(error, "overloaded") && error.retryDelayMs !== NEVER_MS;
        if (hasResponse || !isBusy) throw withFix(error);
      }
      await sleep(this.options.runtime.clock, BUSY_PAUSE_MS, signal).catch(() => {}); // the next stream reports an abort
    }
  }

  #callOf(signal: AbortSignal | undefined): WireCallOptions {
    return { ...callOf({ signal }), onHeader: () => (this.#isRefusalLogged = false) };
  }

  #logRefusal(error: HedgerowError): void {
    if (error.code !== "overloaded" || this.#isRefusalLogged) return;
    this.#isRefusalLogged = true;
    this.options.logger.warn("a node has refused a watch: trying again", errorFields(error));
  }
}

/** One code for all failures to reach a node, since a mirror reports each code. */
function mirrorOutageError(cause: HedgerowError): HedgerowError {
  if (cause.code === "overloaded") return cause;
  const message = `mirror: cannot reach a node: ${messageOf(withFix(cause))}`;
  return new HedgerowError("unavailable", message, { cause });
}
