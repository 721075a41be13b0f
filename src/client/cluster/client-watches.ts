import type { CallOptions as WireCallOptions } from "@connectrpc/connect";
import type { LogEntry } from "../../api/keys.ts";
import type {
  Mirror,
  MirrorOptions,
  PrefixWatchOptions,
  WatchBatch,
  WatchOptions,
} from "../../api/watches.ts";
import { type ErrorCode, errorFields, HedgerowError, messageOf } from "../../errors.ts";
import type { Entry, WatchLogResponse } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { checkKey } from "../../limits.ts";
import type { Logger } from "../../observe/logger.ts";
import {
  logMirrorError,
  type MirrorBatch,
  type MirrorSource,
  openMirror,
} from "../../portable/keys/mirror.ts";
import type { ProgramWaits } from "../../portable/work/program-waits.ts";
import { startPrefixWatch } from "../../portable/keys/watch-starts.ts";
import { asOutage, NEVER_MS } from "../../rpc/proxy-error.ts";
import { joinSignals, withLeaveSignal } from "../../runtime/iteration.ts";
import { Operation, sleep } from "../../runtime/operation.ts";
import type { Runtime } from "../../runtime/runtime.ts";
import { jumpDetector } from "../../runtime/web.ts";
import type { HedgerowClient } from "../api.ts";
import { clientOf } from "../client.ts";
import type { Calls } from "../transport/calls.ts";
import { withFix } from "../transport/connection.ts";
import { mayRepeat } from "../transport/retry-rules.ts";
import { StreamFreshness } from "../transport/stream-freshness.ts";
import type { WatchLogOptions } from "../transport/watch-log.ts";
import type { WatchCallOptions } from "../transport/watch-stream.ts";
import { callOf } from "./client-keys.ts";
import { batchFromWire, entryFromWire } from "./from-wire.ts";

/** Milliseconds before a watch begins again after `overloaded` or a failed read. Each has used up its own retries. */
const RESTART_PAUSE_MS = 1_000;

/** The failed openings of a watch that get a warning. They may last for ever, although other calls work. */
const LOGGED_PROBLEMS: Partial<Record<ErrorCode, string>> = {
  overloaded: "a node has refused a watch",
  timeout: "a watch has no response",
};

export interface ClientWatchesOptions {
  readonly runtime: Runtime;
  readonly logger: Logger;
  /** Aborts when the client is closed. */
  readonly shutdown: AbortSignal;
  readonly waits: ProgramWaits;
  readonly calls: Calls;
}

/** The reason for a read of a key's position: the start of a watch with or without `initial`, or an erased position. */
type PositionRead = "initial" | "new versions" | "erased";

/** The library's watches and mirrors, as streams of the client API. The caller has checked the kinds of all arguments. */
export class ClientWatches {
  readonly #calls: Calls;
  readonly #client: HedgerowClient;
  /** The codes that were logged since a watch last opened. So many watches share one warning. */
  readonly #loggedCodes = new Set<ErrorCode>();
  /** Whether a failed read was logged since then. */
  #isOutageLogged = false;
  /** Whether a node responds to Status. null before the first call, and after each failed one. */
  #addressCheck: Promise<boolean> | null = null;

  constructor(private readonly options: ClientWatchesOptions) {
    this.#calls = options.calls.with({ onRetry: (error) => this.#logRetry(error) });
    this.#client = watchingClient(this.#calls);
  }

  watch(key: string, { fromId, initial, signal }: WatchOptions = {}): AsyncGenerator<LogEntry> {
    return withLeaveSignal((left) => {
      const start =
        fromId === undefined ? this.#readStart(key, initial === true, signal, left) : undefined;
      const open = (ended: AbortSignal) => {
        const readAgain = () => this.#readNewest(key, "erased", ended);
        const call: WatchLogOptions = { ...this.#callOf(ended), initial, start, readAgain };
        return this.#client.watchLog({ key, fromId }, call);
      };
      const convert = ({ entry }: WatchLogResponse) => entryFromWire(entry as Entry);
      return this.#responsesOf(open, signal, left, convert, this.options.waits);
    });
  }

  watchPrefix({ prefix, cursor = "", signal }: PrefixWatchOptions): AsyncGenerator<WatchBatch> {
    const follow = (from: string, left: AbortSignal) => {
      const open = (ended: AbortSignal) =>
        this.#client.watchPrefix({ prefix, cursor: from }, this.#callOf(ended));
      return this.#responsesOf(open, signal, left, batchFromWire, this.options.waits);
    };
    return cursor === ""
      ? startPrefixWatch(this.#calls.watchStarts, { prefix, signal }, follow)
      : withLeaveSignal((left) => follow(cursor, left));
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
    { prefix, cursor = "", signal }: PrefixWatchOptions & { readonly signal: AbortSignal },
    onOutage: (error: HedgerowError) => void,
  ): AsyncGenerator<MirrorBatch> {
    const { runtime, shutdown, calls } = this.options;
    const { clock } = runtime;
    const client = watchingClient(
      calls.with({ onRetry: (cause) => onOutage(mirrorOutageError(cause)) }),
    );
    let freshness = new StreamFreshness(clock);
    const hasJumped = jumpDetector(clock);
    const call: WatchCallOptions = {
      ...callOf({ signal }),
      onStream: (stream) => (freshness = stream.freshness ?? new StreamFreshness(clock)),
    };
    const open = () => client.watchPrefix({ prefix, cursor, timed: true }, call);
    try {
      for await (const response of this.#responsesOf(open, undefined, signal, (each) => each)) {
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
   * Yields the converted responses of a watch, and ends without an error when a signal aborts. Only a watch without a response
   * has a limit of retries. If `overloaded` uses these up, the address is right, so the watch begins again.
   * With `waits`, it throws `stopped` when those end. A mirror is no wait of the program, and continues.
   */
  async *#responsesOf<T, Result>(
    open: (ended: AbortSignal) => AsyncIterable<T>,
    caller: AbortSignal | undefined,
    left: AbortSignal,
    convert: (response: T) => Result,
    waits?: ProgramWaits,
  ): AsyncGenerator<Result, void, undefined> {
    for (let hasResponse = false; ;) {
      const byCaller = joinSignals(caller, left);
      const { signal, leave } = joinSignals(waits?.signal, byCaller.signal);
      try {
        for await (const response of open(signal)) {
          hasResponse = true;
          yield convert(response);
        }
        return;
      } catch (error) {
        if (byCaller.signal.aborted) return;
        if (signal.aborted) throw HedgerowError.is(error, "stopped") ? error : signal.reason;
        const isBusy = HedgerowError.is(error, "overloaded") && error.retryDelayMs !== NEVER_MS;
        if (hasResponse || !isBusy) throw withFix(error);
        await sleep(this.options.runtime.clock, RESTART_PAUSE_MS, signal).catch(() => {}); // the next stream reports an abort
      } finally {
        leave();
        byCaller.leave();
      }
    }
  }

  /** Reads the position of a new watch at once, and holds this client's writes of the key meanwhile. */
  #readStart(
    key: string,
    initial: boolean,
    caller: AbortSignal | undefined,
    left: AbortSignal,
  ): Promise<Entry[]> {
    const byCaller = joinSignals(caller, left);
    const { signal, leave } = joinSignals(this.options.waits.signal, byCaller.signal);
    const read = this.#readNewest(key, initial ? "initial" : "new versions", signal).finally(() => {
      leave();
      byCaller.leave();
    });
    this.#calls.watchStarts.addKey(key, read, initial);
    return read;
  }

  /** A watch for new versions fails in an outage: if it started late, it would miss the versions until then. */
  async #readNewest(key: string, reason: PositionRead, signal: AbortSignal): Promise<Entry[]> {
    for (;;) {
      try {
        return await this.#calls.positionReads.readNewest(key, () => ({ signal }));
      } catch (error) {
        const isAddressRight = reason === "erased" || HedgerowError.is(error, "overloaded");
        if (reason === "new versions" && !isAddressRight) throw error;
        await this.#awaitRetry(error, isAddressRight, signal);
      }
    }
  }

  /** Makes the pause after a failed read of a key. Throws the read's error if it is final, or the address may be wrong. */
  async #awaitRetry(error: unknown, isAddressRight: boolean, signal: AbortSignal): Promise<void> {
    const { runtime, logger, shutdown } = this.options;
    if (
      !HedgerowError.is(error) ||
      !mayRepeat(asOutage(error), "read") ||
      error.retryDelayMs === NEVER_MS
    )
      throw error;
    using wait = new Operation(runtime.clock, "watch", { signal }, Infinity, shutdown);
    wait.check();
    if (!isAddressRight && !(await wait.race(this.#checkAddress()))) throw error;
    if (!this.#isOutageLogged && error.code !== "overloaded") {
      this.#isOutageLogged = true;
      logger.warn(
        "a watch cannot read its key from the database: trying again",
        errorFields(error),
      );
    }
    await sleep(runtime.clock, RESTART_PAUSE_MS, wait.signal);
  }

  /** Status needs no database. All watches share one call. */
  #checkAddress(): Promise<boolean> {
    this.#addressCheck ??= this.#client.status({}).then(
      () => true,
      () => {
        this.#addressCheck = null;
        return false;
      },
    );
    return this.#addressCheck;
  }

  #callOf(signal: AbortSignal): WireCallOptions {
    return { ...callOf({ signal }), onHeader: this.#onOpened };
  }

  readonly #onOpened = (): void => {
    this.#loggedCodes.clear();
    this.#isOutageLogged = false;
  };

  #logRetry(error: HedgerowError): void {
    const problem = LOGGED_PROBLEMS[error.code];
    if (problem === undefined || this.#loggedCodes.has(error.code)) return;
    this.#loggedCodes.add(error.code);
    this.options.logger.warn(`${problem}: trying again`, errorFields(error));
  }
}

function watchingClient(calls: Calls): HedgerowClient {
  return clientOf(calls, calls.runtime.clock);
}

/** One code for all failures to reach a node, since a mirror reports each code. */
function mirrorOutageError(cause: HedgerowError): HedgerowError {
  if (cause.code === "overloaded") return cause;
  const message = `mirror: cannot reach a node: ${messageOf(withFix(cause))}`;
  return new HedgerowError("unavailable", message, { cause });
}
