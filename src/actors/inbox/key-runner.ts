import { ConditionVariable } from "../../concurrency/condition-variable.ts";
import type { Clock } from "../../runtime/runtime.ts";
import type { InboxStore, WaitingCall } from "../../store/inbox-ports.ts";
import type { CallResult } from "./call-rules.ts";
import { KeyScheduler, type Rivals } from "./key-scheduler.ts";
import { type NamedKeys, type PrefixDemand, SWEPT_KEYS } from "./named-keys.ts";

/** Pause after an error of the store, in milliseconds. */
export const STORE_RETRY_MS = 1_000;
/**
 * Maximum calls of a key in one read. The first read is small, since it is wasted if the key's first call is not due.
 * Later reads are large, to need fewer of them: each must skip the key's deleted rows that PostgreSQL has not vacuumed.
 */
const CALLS_PER_READ = { first: 16, later: 256 } as const;
/**
 * While other keys wait for the scheduler, a key gives way to them once it has run the calls of one read, or after
 * this many milliseconds. Its remaining calls are read again in its next run.
 */
const TIME_SLICE_MS = 5_000;

/**
 * While a service is down, an owner runs one of its keys at a time, and pauses for this many milliseconds after each. A
 * run then only stores why its call waits, and a backlog of such runs would take the database from the other services.
 */
const DOWN_PAUSE_MS = 100;

/** The place where a `KeyRunner` has its calls run: this node, or the owners for which the drainer stands in. */
export interface RunTarget {
  /** Whether the key belongs to this target now. */
  has(key: string): boolean;
  /** Maximum keys of a prefix that run at once. */
  capacityOf(prefix: string): number;
  /** A further limit of these keys, which changes as they run. Default: none. */
  windowOf?(prefix: string): number;
  /** Whether no process takes the prefix's steps. Default false. */
  isDown?(prefix: string): boolean;
  /** Whether to try a key that a sweep has named with this cause. */
  admits(prefix: string, cause: number, key: string): boolean;
  /** Makes one attempt of `call`, unless the key's preceding call, `previousId`, still waits. */
  run(key: string, call: WaitingCall, previousId: string): Promise<CallResult>;
}

export interface KeyRunnerOptions {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  readonly inbox: Pick<InboxStore, "nextCalls">;
  readonly target: RunTarget;
  readonly onError: (error: unknown) => void;
}

interface PrefixKeys {
  readonly scheduler: KeyScheduler;
  sweepRequests: number;
}

/**
 * Runs the queued calls of the keys that a drainer names, each key's calls in their order. Each prefix has its own
 * scheduler, so hanging handlers of one prefix delay no calls of another.
 */
export class KeyRunner {
  readonly #byPrefix = new Map<string, PrefixKeys>();
  readonly #observers = new Set<() => void>();

  constructor(private readonly options: KeyRunnerOptions) {}

  get demands(): PrefixDemand[] {
    return Array.from(this.#byPrefix, ([prefix, { scheduler, sweepRequests }]) => ({
      prefix,
      sweptKeys: scheduler.sweptKeys,
      sweepRequests,
    }));
  }

  /** Calls `observer` when the drainer must learn the new `demands`, until the caller calls the returned function. */
  observe(observer: () => void): () => void {
    this.#observers.add(observer);
    return () => void this.#observers.delete(observer);
  }

  add({ prefix, fresh, bulk, swept }: NamedKeys): void {
    const { scheduler } = this.#keysOf(prefix);
    for (const key of fresh) scheduler.addFresh(key);
    for (const key of bulk) scheduler.addToBacklog(key);
    for (const { key, dueInMs, cause } of swept) {
      if (dueInMs > 0) scheduler.addLater(key, dueInMs);
      else if (this.options.target.admits(prefix, cause, key)) scheduler.addToBacklog(key, true);
    }
  }

  requestSweep(prefix: string): void {
    this.#keysOf(prefix).sweepRequests++;
    this.#notify();
  }

  #notify(): void {
    for (const observer of this.#observers) observer();
  }

  #keysOf(prefix: string): PrefixKeys {
    const known = this.#byPrefix.get(prefix);
    if (known !== undefined) return known;
    const { clock, signal, target } = this.options;
    const scheduler: KeyScheduler = new KeyScheduler({
      clock,
      signal,
      capacity: () => target.capacityOf(prefix),
      window: () => (target.isDown?.(prefix) ? 1 : (target.windowOf?.(prefix) ?? Infinity)),
      run: (key, rivals) => this.#runKey(prefix, key, rivals),
      onForgotten: () => this.requestSweep(prefix),
      onSweptKeyTaken: () => {
        if (scheduler.sweptKeys === SWEPT_KEYS.low - 1) this.#notify();
      },
    });
    const keys = { scheduler, sweepRequests: 0 };
    this.#byPrefix.set(prefix, keys);
    return keys;
  }

  async #runKey(prefix: string, key: string, rivals: Rivals): Promise<number> {
    const { clock, signal, target } = this.options;
    const pauseMs = await this.#runCalls(key, rivals).catch((error) => this.#pauseAfter(error));
    if (target.isDown?.(prefix)) await new ConditionVariable(clock).wait(DOWN_PAUSE_MS, signal);
    return pauseMs;
  }

  /** Returns the milliseconds until the key must run again, or Infinity if it has no call left that can run. */
  async #runCalls(key: string, rivals: Rivals): Promise<number> {
    const { clock, signal, inbox, target } = this.options;
    const yieldsAt = clock.now() + TIME_SLICE_MS;
    const mustYield = () => rivals.areUrgent() || (clock.now() >= yieldsAt && rivals.areWaiting());
    for (let limit: number = CALLS_PER_READ.first; target.has(key); limit = CALLS_PER_READ.later) {
      const calls = await inbox.nextCalls(key, limit);
      for (const [i, call] of calls.entries()) {
        if (call.stopped || signal.aborted || !target.has(key)) return Infinity;
        if (call.dueInMs > 0) return call.dueInMs;
        if (i > 0 && mustYield()) return 0;
        const { isDone, pauseMs, isResting } = await target.run(key, call, calls[i - 1]?.id ?? "");
        if (!isDone) return isResting ? Infinity : pauseMs;
      }
      if (calls.length < limit) break;
      if (rivals.areWaiting()) return 0;
    }
    return Infinity;
  }

  /** The key counts as running during the pause. Otherwise all waiting keys would call a failing store each second. */
  async #pauseAfter(error: unknown): Promise<number> {
    const { clock, signal, onError } = this.options;
    onError(error);
    await new ConditionVariable(clock).wait(STORE_RETRY_MS, signal);
    return 0;
  }
}
