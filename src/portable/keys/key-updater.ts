import { checkArguments, OPTIONS_OF } from "../../api/checks/arguments.ts";
import { requireTtl } from "../../api/checks/keys.ts";
import type { Cluster } from "../../api/cluster.ts";
import type {
  Lifetime,
  LogEntry,
  UpdateOptions,
  UpdateResult,
  ValueChange,
} from "../../api/keys.ts";
import { KeyedMutex } from "../../concurrency/keyed-mutex.ts";
import { HedgerowError, usageError } from "../../errors.ts";
import { Operation, sleep } from "../../runtime/operation.ts";
import { backoffMs, type CallOptions, type Runtime } from "../../runtime/runtime.ts";
import { kindOf } from "../../runtime/value-kinds.ts";
import { UpdatePacer } from "./update-pacer.ts";

/** Pauses after conflicts, in milliseconds: doubled from the first to the longest. */
const BACKOFF_MS = { first: 4, longest: 100 } as const;
/** Share of the timeout in which no read begins. A write that the deadline interrupts has an unknown outcome. */
const RESERVED_SHARE = 0.1;
/** Maximum share of its remaining time for which an update pauses for other processes. */
const MAX_PAUSE_SHARE = 0.1;

export interface KeyUpdaterOptions {
  readonly cluster: Pick<Cluster, "get" | "put">;
  readonly runtime: Runtime;
  /** Default timeout of an update, in milliseconds. */
  readonly timeoutMs: number;
}

/** The `update` of a node or client, built on its `get` and `put`. client/DESIGN.md has the rules. */
export class KeyUpdater {
  readonly #mutex = new KeyedMutex("updates");
  readonly #pacer: UpdatePacer;
  /** Keys whose `change` is on the call stack. */
  readonly #changing = new Set<string>();

  constructor(private readonly options: KeyUpdaterOptions) {
    this.#pacer = new UpdatePacer(options.runtime.clock);
  }

  async update<Value extends string | undefined>(
    key: string,
    change: ValueChange<Value>,
    options: UpdateOptions = {},
  ): Promise<UpdateResult<Value>> {
    checkUpdate(key, change, options);
    if (this.#changing.has(key))
      throw usageError(
        `${callOf(key)}: called by a change of the same key: return the value instead`,
      );
    const { runtime, timeoutMs } = this.options;
    const { clock, random } = runtime;
    using operation = new Operation(clock, "update", options, timeoutMs);
    const lastStart = clock.now() + operation.timeoutMs * (1 - RESERVED_SHARE);
    using _mutex = await this.#takeMutex(key, operation, lastStart);
    let pauseMs = Math.min(this.#pacer.pauseMs(key), operation.remainingMs() * MAX_PAUSE_SHARE);
    for (let conflicts = 0; ; conflicts++) {
      if (pauseMs > 0) await sleep(clock, pauseMs, operation.signal);
      const result = await this.#attempt(key, change, options, operation);
      if (!(result instanceof HedgerowError)) return result as UpdateResult<Value>;
      pauseMs = backoffMs(random, conflicts, BACKOFF_MS.first, BACKOFF_MS.longest);
      if (clock.now() + pauseMs >= lastStart) throw contentionError(key, conflicts + 1, result);
    }
  }

  async #takeMutex(key: string, operation: Operation, lastStart: number): Promise<Disposable> {
    operation.check();
    const { clock } = this.options.runtime;
    const call = { signal: operation.callerSignal };
    using wait = new Operation(clock, "update", call, lastStart - clock.now());
    try {
      return await this.#mutex.take(key, wait);
    } catch (error) {
      throw HedgerowError.is(error, "timeout") ? queueTimeoutError(key) : error;
    }
  }

  /** Reads, changes and writes once. Returns the conflict if another write came first. */
  async #attempt(
    key: string,
    change: ValueChange,
    options: UpdateOptions,
    operation: Operation,
  ): Promise<UpdateResult | HedgerowError> {
    const { cluster, runtime } = this.options;
    const startedAt = runtime.clock.now();
    const [entry] = await cluster.get(key, remainingCall(operation));
    const ifVersion = entry?.version ?? "";
    const value = await this.#callChange(key, change, entry?.value, operation);
    if (value === undefined) return { value: entry?.value, version: ifVersion, changed: false };
    const lifetime = lifetimeOf(entry, options);
    const write = { ...options, ...lifetime, ...remainingCall(operation), ifVersion };
    try {
      const { version } = await cluster.put(key, value, write);
      this.#pacer.recordWrite(key, ifVersion, version, startedAt);
      return { value, version, changed: true };
    } catch (error) {
      // `put` reports a failed condition only if none of its attempts can take effect.
      if (HedgerowError.is(error, "conflict") && error.current !== undefined) return error;
      throw error;
    }
  }

  async #callChange(
    key: string,
    change: ValueChange,
    current: string | undefined,
    operation: Operation,
  ): Promise<string | undefined> {
    let returned: unknown;
    this.#changing.add(key);
    try {
      returned = change(current);
    } finally {
      this.#changing.delete(key);
    }
    const value =
      typeof returned === "string" ? returned : await operation.race(Promise.resolve(returned));
    if (value === undefined || typeof value === "string") return value;
    const fix = "return a string, or undefined to write nothing";
    throw usageError(`${callOf(key)}: change returned ${kindOf(value)}: ${fix}`);
  }
}

function checkUpdate(key: string, change: ValueChange, options: UpdateOptions): void {
  checkArguments("update", { key, change }, options, OPTIONS_OF.update);
  if (options.ttl === undefined) return;
  requireTtl("update", options.ttl);
  if (options.ephemeral) throw usageError("update: ttl and ephemeral exclude each other: drop one");
}

/** The options of an update's next call. Throws if the update has ended. */
function remainingCall(operation: Operation): CallOptions {
  operation.check();
  return { timeoutMs: operation.remainingMs(), signal: operation.callerSignal };
}

/**
 * Returns the caller's `ttl` and `ephemeral`, or without both the entry's ttl. An ephemeral entry is then refused,
 * since it does not say which lock it belongs to.
 */
function lifetimeOf(entry: LogEntry | undefined, { ttl, ephemeral }: Lifetime): Lifetime {
  if (ttl !== undefined || ephemeral === true || entry === undefined) return { ttl, ephemeral };
  if (!entry.ephemeral) return { ttl: entry.ttlMs };
  const fix = "give ephemeral: true, with the fence of its lock if it has one";
  throw usageError(`${callOf(entry.key)}: the key is ephemeral: ${fix}`);
}

function callOf(key: string): string {
  return `update of ${JSON.stringify(key)}`;
}

function queueTimeoutError(key: string): HedgerowError {
  const problem =
    "not started in time, since this process's earlier updates of the key have not ended";
  const fix = "make fewer at once, and none inside a change of the same key";
  return new HedgerowError("overloaded", `${callOf(key)}: ${problem}: ${fix}`);
}

function contentionError(key: string, conflicts: number, cause: HedgerowError): HedgerowError {
  const problem = `other writes came first in all ${conflicts} attempts, so nothing was written`;
  const message = `${callOf(key)}: ${problem}: allow more time, or let all writers take a lock`;
  return new HedgerowError("conflict", message, { cause, key, current: cause.current });
}
