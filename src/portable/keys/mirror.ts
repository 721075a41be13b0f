import { refuseWait } from "../../api/checks/arguments.ts";
import type { LogEntry } from "../../api/keys.ts";
import { type ErrorCode, errorFields, HedgerowError } from "../../errors.ts";
import type { Logger } from "../../observe/logger.ts";
import { thrownFields } from "../../observe/thrown-fields.ts";
import { anySignal } from "../../runtime/abort.ts";
import { Operation, sleepWithBackoff } from "../../runtime/operation.ts";
import type { Runtime, Timer } from "../../runtime/runtime.ts";
import type { Mirror, MirrorChange, MirrorOptions, WatchBatch } from "../../api/watches.ts";
import { MirrorCallbacks } from "./mirror-callbacks.ts";

export interface MirrorBatch extends WatchBatch {
  /** Time at which a synced batch is too old. Default: never, since the source's watch reports when it is behind. */
  readonly freshUntil?: number;
}

/** The node or client that a mirror reads from. */
export interface MirrorSource {
  readonly runtime: Pick<Runtime, "clock" | "random">;
  /**
   * Watches the mirror's prefix. The watch ends when the signal aborts. It calls `onOutage` with a failure that neither
   * ends it nor appears in a batch, and yields a batch when it has recovered.
   */
  watch(
    cursor: string | undefined,
    signal: AbortSignal,
    onOutage: (error: HedgerowError) => void,
  ): AsyncIterable<MirrorBatch>;
  /** Logs a failure, whether or not the user has an `onError`. */
  logError(error: HedgerowError): void;
  /** Aborts when the node stops or the client closes. The next watch then fails with `stopped`. */
  readonly shutdown: AbortSignal;
}

/** Maximum age of a synced mirror's copy, in milliseconds. A client's stream has a heartbeat every 2 s, so one may be late. */
export const MAX_LAG_MS = 5_000;
/** Default timeout of the first copy, in milliseconds. It is longer than that of a call, since a copy may have many pages. */
const SYNC_TIMEOUT_MS = 30_000;
/** Pauses before a failed watch starts again, and before `onChange` gets failed changes again, in milliseconds. */
const PAUSE_MS = { first: 100, longest: 5_000 };

/**
 * Resolves when the mirror has its first complete copy, or at once with `background`. Throws the errors of the watch,
 * `timeout` and `canceled`.
 */
export async function openMirror(
  source: MirrorSource,
  options: MirrorOptions = {},
): Promise<Mirror> {
  const { background, timeoutMs, signal } = options;
  if (background) refuseWait("mirror", { timeoutMs, signal });
  const mirror = new WatchMirror(source, options);
  return background ? mirror.openInBackground() : await mirror.open();
}

/** Logs a mirror's failure. The failure of a callback has the stack of its cause. */
export function logMirrorError(logger: Logger, prefix: string, error: HedgerowError): void {
  const { stack } = thrownFields(error.code === "handler_failed" ? error.cause : null);
  logger.warn("a mirror has failed", { prefix, ...errorFields(error), ...(stack && { stack }) });
}

/** Buffers the batches of a watch, and applies them in one step whenever the watch is synced. */
class WatchMirror implements Mirror {
  readonly #entries = new Map<string, LogEntry>();
  /** The newest version of each key that arrived since the watch was last synced. At most one more copy of the prefix. */
  readonly #pending = new Map<string, LogEntry>();
  /** Whether `#pending` began with a snapshot, and so replaces all entries. */
  #isSnapshot = true;
  #cursor: string | undefined;
  /** Time at which the copy is too old, unless another batch is synced. */
  #freshUntil = Infinity;
  #lagTimer: Timer | null = null;
  #error: HedgerowError | null = null;
  /** The codes of the failures since the mirror was last in sync. Each is reported once. */
  readonly #failures = new Set<ErrorCode>();
  /** Settles `open`; null after the first copy, and in the background. */
  #opening: PromiseWithResolvers<void> | null = null;
  readonly #closed = new AbortController();
  readonly #callbacks: MirrorCallbacks;
  #following = Promise.resolve();

  constructor(
    private readonly source: MirrorSource,
    private readonly options: MirrorOptions,
  ) {
    this.#callbacks = new MirrorCallbacks(
      options,
      source.logError,
      this.#closed.signal,
      (failures) => this.#backOff(failures),
    );
  }

  async open(): Promise<Mirror> {
    const { clock } = this.source.runtime;
    using operation = new Operation(clock, "mirror", this.options, SYNC_TIMEOUT_MS);
    this.#opening = Promise.withResolvers();
    this.#following = this.#follow();
    try {
      await operation.race(this.#opening.promise);
      return this;
    } catch (error) {
      const cause = this.#error;
      await this.close();
      if (cause === null || !HedgerowError.is(error, "timeout")) throw error;
      throw new HedgerowError("timeout", `${error.message} (${cause.message})`, { cause });
    }
  }

  openInBackground(): Mirror {
    this.#error = new HedgerowError(
      "unavailable",
      "mirror: no copy has arrived yet: wait until it is synced",
    );
    this.#following = this.#follow();
    return this;
  }

  get synced(): boolean {
    return !this.#closed.signal.aborted && this.error === null;
  }

  /** Compares the clock, since no timer has run yet after a pause. */
  get error(): HedgerowError | null {
    if (this.#error !== null || this.#freshUntil === Infinity) return this.#error;
    return this.source.runtime.clock.now() < this.#freshUntil ? null : lagError();
  }

  close(): Promise<void> {
    this.#closed.abort();
    this.#setFreshUntil(Infinity);
    this.#error = null;
    return this.#following;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  get size(): number {
    return this.#entries.size;
  }

  get(key: string): LogEntry | undefined {
    return this.#entries.get(key);
  }

  has(key: string): boolean {
    return this.#entries.has(key);
  }

  keys(): MapIterator<string> {
    return this.#entries.keys();
  }

  values(): MapIterator<LogEntry> {
    return this.#entries.values();
  }

  entries(): MapIterator<[string, LogEntry]> {
    return this.#entries.entries();
  }

  [Symbol.iterator](): MapIterator<[string, LogEntry]> {
    return this.#entries.entries();
  }

  forEach(visit: (entry: LogEntry, key: string, map: this) => void, self?: unknown): void {
    for (const [key, entry] of this.#entries) visit.call(self, entry, key, this);
  }

  /** Watches until the mirror is closed or its source stops. Never rejects. */
  async #follow(): Promise<void> {
    const { signal } = this.#closed;
    const onOutage = (error: HedgerowError) => this.#fail(error);
    for (let failures = 0; !signal.aborted; failures++) {
      try {
        for await (const batch of this.source.watch(this.#cursor, signal, onOutage)) {
          if (signal.aborted) return;
          this.#receive(batch);
          if (batch.synced) failures = 0;
        }
      } catch (error) {
        if (signal.aborted || !this.#recover(HedgerowError.from(error))) return;
      }
      await this.#backOff(failures); // the next watch reports a stop
    }
  }

  /** Resolves to false if the mirror is closed or its source stops first. */
  async #backOff(earlierFailures: number): Promise<boolean> {
    const { runtime, shutdown } = this.source;
    const ended = anySignal(this.#closed.signal, shutdown);
    await sleepWithBackoff(runtime, earlierFailures, PAUSE_MS, ended.signal).catch(() => {}); // only an abort rejects
    ended.leave();
    return !ended.signal.aborted;
  }

  #receive({ entries, cursor, synced, error, freshUntil = Infinity }: MirrorBatch): void {
    for (const entry of entries) {
      if (entry.deleted && !this.#entries.has(entry.key)) this.#pending.delete(entry.key);
      else this.#pending.set(entry.key, entry);
    }
    this.#cursor = cursor;
    if (error !== undefined) this.#fail(error);
    const now = this.source.runtime.clock.now();
    if (!synced) {
      if (this.#error === null && this.#opening === null && now + MAX_LAG_MS < this.#freshUntil)
        this.#setFreshUntil(now + MAX_LAG_MS);
      return;
    }
    const changes = this.#applyPending();
    // The margin keeps a mirror near the limit from failing and recovering with each batch.
    if (this.#error === null || freshUntil - now >= MAX_LAG_MS / 2) {
      this.#error = null;
      this.#failures.clear();
      this.#setFreshUntil(freshUntil);
    }
    if (this.#opening !== null) this.#opening.resolve();
    else this.#callbacks.notify(changes);
    this.#opening = null;
  }

  #setFreshUntil(time: number): void {
    const { clock } = this.source.runtime;
    this.#freshUntil = time;
    this.#lagTimer?.cancel();
    if (time === Infinity) return;
    this.#lagTimer = clock.schedule(Math.max(0, time - clock.now()), () => this.#fail(lagError()));
  }

  #applyPending(): MirrorChange[] {
    const changes: MirrorChange[] = [];
    const apply = (key: string, entry: LogEntry | undefined) => {
      const previous = this.#entries.get(key);
      if (entry?.timestamp === previous?.timestamp && entry?.id === previous?.id) return;
      if (entry === undefined) this.#entries.delete(key);
      else this.#entries.set(key, entry);
      changes.push({ key, entry, previous });
    };
    if (this.#isSnapshot) {
      for (const key of this.#entries.keys()) if (!this.#pending.has(key)) apply(key, undefined);
    }
    for (const [key, entry] of this.#pending) apply(key, entry.deleted ? undefined : entry);
    this.#pending.clear();
    this.#isSnapshot = false;
    return changes;
  }

  /** Handles the error that ended a watch. Returns whether another watch follows. */
  #recover(error: HedgerowError): boolean {
    this.#fail(error);
    if (error.code === "expired") {
      this.#cursor = undefined;
      this.#pending.clear();
      this.#isSnapshot = true;
      return true;
    }
    this.#opening?.reject(error);
    return this.#opening === null && error.code !== "stopped" && !this.source.shutdown.aborted;
  }

  #fail(error: HedgerowError): void {
    this.#setFreshUntil(Infinity);
    this.#error = error;
    if (this.#failures.has(error.code)) return;
    this.#failures.add(error.code);
    if (this.#opening === null) void this.#callbacks.report(error);
    else if (error.code === "overloaded") this.source.logError(error);
  }
}

function lagError(): HedgerowError {
  const problem = `mirror: the copy may be more than ${MAX_LAG_MS / 1_000} s old`;
  const fix =
    "check the node, the network and this process's event loop, or write less to the prefix";
  return new HedgerowError("unavailable", `${problem}: ${fix}`);
}
