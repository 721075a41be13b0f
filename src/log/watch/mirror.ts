import { HedgerowError } from "../../errors.ts";
import { Operation, sleep } from "../../runtime/operation.ts";
import { backoffMs, type CallOptions, type Runtime } from "../../runtime/runtime.ts";
import type { LogEntry } from "../entry.ts";
import type { WatchBatch } from "./api.ts";

/** A live copy of the keys with a prefix. Its entries are always those of one moment of the table. */
export interface Mirror extends ReadonlyMap<string, LogEntry>, AsyncDisposable {
  /** Whether the copy follows the table. If not, it keeps its last entries. */
  readonly synced: boolean;
  /** The reason why the copy does not follow the table; null while it does, and after `close`. */
  readonly error: HedgerowError | null;
  /**
   * Stops following the table. The entries stay. Idempotent.
   *
   * @example
   * const flags = await node.mirror("flags/");
   * await flags.close();
   */
  close(): Promise<void>;
}

export interface MirrorChange {
  readonly key: string;
  /** undefined: the key was deleted. */
  readonly entry: LogEntry | undefined;
  /** undefined: the key is new. */
  readonly previous: LogEntry | undefined;
}

/** `timeoutMs` (default 30,000) and `signal` limit only the wait for the first complete copy. */
export interface MirrorOptions extends CallOptions {
  /** Called after each update of the mirror, with one change for each key. Not called for the first copy. */
  readonly onChange?: ((changes: readonly MirrorChange[]) => void) | undefined;
  /** Called when the mirror stops following the table, and with errors that `onChange` throws. */
  readonly onError?: ((error: HedgerowError) => void) | undefined;
}

/** What a mirror needs of a node or client. */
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
  ): AsyncIterable<WatchBatch>;
  /** Logs a failure, whether or not the user has an `onError`. */
  logError(error: HedgerowError): void;
}

const SYNC_TIMEOUT_MS = 30_000;
/** Pauses before a failed watch starts again, in milliseconds. */
const PAUSE_MS = { first: 100, longest: 5_000 };

/** Resolves when the mirror has its first complete copy. Throws the errors of the watch, `timeout` and `canceled`. */
export function openMirror(source: MirrorSource, options: MirrorOptions = {}): Promise<Mirror> {
  return new WatchMirror(source, options).open();
}

/** Collects the batches of a watch aside, and applies them in one step whenever the watch is synced. */
class WatchMirror implements Mirror {
  readonly #entries = new Map<string, LogEntry>();
  /** The newest version of each key that arrived since the watch was last synced. */
  readonly #pending = new Map<string, LogEntry>();
  /** Whether `#pending` began with a snapshot, and so replaces all entries. */
  #isSnapshot = true;
  #cursor: string | undefined;
  #synced = false;
  #error: HedgerowError | null = null;
  /** Settles `open`; null after the first copy. */
  #opening: PromiseWithResolvers<void> | null = null;
  readonly #closed = new AbortController();
  #following = Promise.resolve();

  constructor(
    private readonly source: MirrorSource,
    private readonly options: MirrorOptions,
  ) {}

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

  get synced(): boolean {
    return this.#synced;
  }

  get error(): HedgerowError | null {
    return this.#error;
  }

  close(): Promise<void> {
    this.#closed.abort();
    this.#synced = false;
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
    const { clock, random } = this.source.runtime;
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
      const pauseMs = backoffMs(random, failures, PAUSE_MS.first, PAUSE_MS.longest);
      await sleep(clock, pauseMs, signal).catch(() => {}); // `close` ends the pause
    }
  }

  #receive({ entries, cursor, synced, error }: WatchBatch): void {
    for (const entry of entries) this.#pending.set(entry.key, entry);
    this.#cursor = cursor;
    if (error !== undefined) this.#fail(error);
    if (!synced) return;
    const changes = this.#applyPending();
    this.#synced = true;
    this.#error = null;
    if (this.#opening !== null) this.#opening.resolve();
    else if (changes.length > 0) void this.#notify(changes);
    this.#opening = null;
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
    return this.#opening === null && error.code !== "stopped";
  }

  #fail(error: HedgerowError): void {
    const isNew = this.#error?.code !== error.code;
    this.#synced = false;
    this.#error = error;
    if (isNew && this.#opening === null) void this.#report(error);
  }

  /** Awaits the callback, since an async function may have been passed. */
  async #notify(changes: readonly MirrorChange[]): Promise<void> {
    try {
      await this.options.onChange?.(changes);
    } catch (error) {
      await this.#report(callbackError("onChange", error));
    }
  }

  async #report(error: HedgerowError): Promise<void> {
    if (error.code !== "stopped") this.source.logError(error);
    try {
      await this.options.onError?.(error);
    } catch (thrown) {
      this.source.logError(callbackError("onError", thrown));
    }
  }
}

function callbackError(name: string, cause: unknown): HedgerowError {
  const { message } = HedgerowError.from(cause);
  return new HedgerowError("handler_failed", `mirror: ${name} failed: ${message}`, { cause });
}
