import type { LogEntry } from "../../api/keys.ts";
import type { HedgerowError } from "../../errors.ts";
import { startPrefixWatch, WatchStarts } from "../../portable/keys/watch-starts.ts";
import { onAbort } from "../../runtime/abort.ts";
import { onLeave } from "../../runtime/iteration.ts";
import { Operation } from "../../runtime/operation.ts";
import { UncachedIterator } from "../../runtime/uncached-iterator.ts";
import { checkUserKey } from "../../store/reserved-names.ts";
import { checkPrefix } from "../read/prefix-rules.ts";
import { entryLimitsOf, type StoredLogOptions } from "../options.ts";
import type { PrefixWatchOptions, WatchBatch, WatchOptions } from "../../api/watches.ts";
import { CommitNoticeClient } from "./commit-notice-client.ts";
import { type KeyWatchStart, KeyWatch } from "./key-watch.ts";
import { type MeteredWatch, PAGE_METER } from "./page-meter.ts";
import { PrefixWatch } from "./prefix-watch.ts";
import { WATCHER_LEFT } from "./watch-target.ts";
import { WatchTargets } from "./watch-targets.ts";

/** A watcher's operation, and whether its caller has ended it. */
interface WatchCall {
  readonly operation: Operation;
  hasLeft: boolean;
}

/** Opens a watch. `uses` is disposed when the watch ends. */
type OpenWatch<T> = (operation: Operation, uses: DisposableStack) => AsyncIterable<T>;

/** Whether the node serves the watch for a client. That client orders its own writes, and must hold up no other's. */
function isOfClient(watch: MeteredWatch): boolean {
  return PAGE_METER in watch;
}

/**
 * All watchers on this node. Each is a `KeyWatch` or a `PrefixWatch`, which reads from the store at its own pace and
 * delays no other. Those of one key or prefix share one of the `WatchTargets`. The `CommitNoticeClient` notifies the targets of
 * writes.
 */
export class Watchers {
  /** The watches of this node's own program that are reading their positions. */
  readonly starts: WatchStarts;
  readonly #targets: WatchTargets;
  #size = 0;

  constructor(private readonly options: StoredLogOptions) {
    this.starts = new WatchStarts(options.runtime.clock);
    this.#targets = new WatchTargets(options, (change) => {
      if (change === "added") notices.renew();
      else if (this.#targets.size === 0) notices.interrupt();
    });
    const notices = new CommitNoticeClient(options, this.#targets);
    // A caller that has not asked for the next version sees the end later. No timer may wait for that caller.
    const stop = () => {
      this.#targets.stop();
      notices.interrupt();
    };
    options.shutdown.addEventListener("abort", stop, { once: true });
  }

  /** Number of current watchers. */
  get size(): number {
    return this.#size;
  }

  watchKey(key: string, watch: WatchOptions & MeteredWatch): AsyncIterableIterator<LogEntry> {
    const { options } = this;
    const start = { ...watch }; // the caller may change its object before the loop begins
    const follow = (started?: Promise<KeyWatchStart>) =>
      this.#start(start.signal, (operation, uses) => {
        checkUserKey(key, entryLimitsOf(options));
        const { target } = uses.use(this.#targets.useKey(key));
        uses.use(start[PAGE_METER]);
        return new KeyWatch(target, operation, options).versions(start, started);
      });
    if (start.fromId !== undefined || isOfClient(start)) return follow();
    const { runtime, shutdown } = options;
    const reading = new Operation(runtime.clock, "watch", start, Infinity, shutdown);
    const started = this.#readStart(key, start, reading);
    this.starts.addKey(key, started, start.initial === true);
    return onLeave(follow(started), () => reading.cancel(WATCHER_LEFT));
  }

  watchPrefix(watch: PrefixWatchOptions & MeteredWatch): AsyncIterableIterator<WatchBatch> {
    if (watch.cursor || isOfClient(watch)) return this.followPrefix(watch);
    const { prefix, signal } = watch;
    return startPrefixWatch(this.starts, watch, (cursor, left) => {
      const batches = this.followPrefix({ prefix, cursor, signal });
      onAbort(left, () => void batches.return?.());
      return batches;
    });
  }

  /** Like `watchPrefix`, but starts only with its loop, and holds no write. */
  followPrefix({
    prefix,
    cursor,
    signal,
    [PAGE_METER]: meter,
  }: PrefixWatchOptions & MeteredWatch): AsyncIterableIterator<WatchBatch> {
    return this.#start(signal, (operation, uses) => {
      checkPrefix(prefix);
      const { target } = uses.use(this.#targets.usePrefix(prefix));
      uses.use(meter);
      return new PrefixWatch(target, operation, this.options).batches(cursor, meter);
    });
  }

  /** Called when this node itself has written the keys. */
  markWritten(keys: readonly string[]): void {
    this.#targets.markWritten(keys);
  }

  /** Called when this node cannot find out what others write. */
  reportOutage(error: HedgerowError): void {
    this.#targets.reportOutage(error);
  }

  /** Keeps the key's target only during the read, so a watch that is never iterated holds nothing. */
  async #readStart(key: string, watch: WatchOptions, reading: Operation): Promise<KeyWatchStart> {
    using operation = reading;
    operation.check();
    checkUserKey(key, entryLimitsOf(this.options));
    using use = this.#targets.useKey(key);
    return await new KeyWatch(use.target, operation, this.options).readStart(watch);
  }

  /** An iterator that ends without an error when the signal aborts or its caller leaves, even during a wait. */
  #start<T>(
    signal: AbortSignal | undefined,
    watch: OpenWatch<T>,
  ): AsyncGenerator<T, void, undefined> {
    const { runtime, shutdown } = this.options;
    // The operation follows no signal, which would cost each watcher a controller and two listeners.
    const operation = new Operation(runtime.clock, "watch", {}, Infinity, shutdown);
    const call: WatchCall = { operation, hasLeft: false };
    // A caller that aborts between two items may never ask again.
    const leave = (): void => void items.return();
    const items = this.#run(call, signal, leave, watch);
    return onLeave(items, () => {
      call.hasLeft = true;
      operation.cancel(WATCHER_LEFT);
    });
  }

  async *#run<T>(
    call: WatchCall,
    signal: AbortSignal | undefined,
    leave: () => void,
    watch: OpenWatch<T>,
  ): AsyncGenerator<T, void, undefined> {
    if (signal?.aborted) return;
    const unfollow = signal && onAbort(signal, leave);
    using operation = call.operation;
    this.#size++;
    try {
      operation.check();
      using uses = new DisposableStack();
      for await (const item of new UncachedIterator(watch(operation, uses))) {
        yield item;
        if (call.hasLeft) return;
      }
    } catch (error) {
      if (!call.hasLeft) throw error;
    } finally {
      this.#size--;
      unfollow?.();
    }
  }
}
