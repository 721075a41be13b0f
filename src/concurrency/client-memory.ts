import { HedgerowError } from "../errors.ts";
import type { Logger } from "../observe/logger.ts";
import type { Clock } from "../runtime/runtime.ts";

const MIB = 1024 * 1024;
/** Memory of a node without clients, with its code and its reads in progress. */
const NODE_BYTES = 96 * MIB;
/** Share of the remaining memory that clients may hold. Garbage needs the rest until it is collected. */
const LIVE_SHARE = 0.5;
/** Budget of a node whose spill stores leave nothing. */
const MIN_BYTES = 16 * MIB;
/** Share of the free bytes that one stream may queue. So each further stalled stream gets less. */
const STREAM_SHARE = 1 / 8;
const WARN_EVERY_MS = 60_000;

/**
 * The share of the budget from which each use gets no more. Watches and streams stay for any time, so they leave memory for the
 * responses that they cause. Responses leave memory for requests.
 */
const SHARES = { watches: 0.65, streams: 0.75, responses: 0.9, requests: 1 } as const;

/** `watches`: the items of feeds. `streams`: also their batches, and calls that wait. `responses`: all that waits for a client to read it. */
export type MemoryUse = keyof typeof SHARES;

/** The limits from which the budget follows, in bytes. */
export interface MemoryLimits {
  /** Infinity: the process has no limit. */
  readonly containerBytes: number;
  readonly spillBytes: number;
}

export const NO_MEMORY_LIMIT: MemoryLimits = { containerBytes: Infinity, spillBytes: 0 };

/** Work that waits until responses have capacity. */
export interface MemoryWaiter {
  onCapacity(): void;
}

/**
 * The budget for all that a node holds for clients. Work is admitted while its use has capacity, whatever its size, so the
 * largest request also passes a small budget.
 */
export class ClientMemory {
  /** Infinity without a container's limit. */
  readonly limit: number;
  readonly used: Record<MemoryUse, number> = { watches: 0, streams: 0, responses: 0, requests: 0 };
  /** Work that got `overloaded`. */
  refusals = 0;
  readonly #waiters = new Set<MemoryWaiter>();
  /** All refusals share one error, so the refused items of a feed share one response. */
  #error: HedgerowError | null = null;
  #total = 0;
  #shortAt = -Infinity;
  #warnedAt = -Infinity;

  constructor(
    private readonly clock: Clock,
    private readonly logger: Logger,
    private readonly limits: MemoryLimits = NO_MEMORY_LIMIT,
  ) {
    const left = limits.containerBytes - limits.spillBytes - NODE_BYTES;
    this.limit = Math.max(MIN_BYTES, Math.floor(left * LIVE_SHARE));
  }

  /** Bytes of responses that one stream may queue now. */
  get streamBytes(): number {
    return (this.limit * SHARES.responses - this.#total) * STREAM_SHARE;
  }

  hasCapacity(use: MemoryUse): boolean {
    const { limit, used } = this;
    if (use === "responses") return this.#total < limit * SHARES.responses;
    // Blocked writes may exceed the budget for some seconds, which must not stop all calls.
    if (use === "requests")
      return this.#total < limit || used.requests < limit * (SHARES.requests - SHARES.responses);
    return this.#total < limit && this.isWithinShare(use);
  }

  /** Like `hasCapacity`, but ignores requests and responses. So a request that is counted already cannot refuse itself. */
  isWithinShare(use: "watches" | "streams"): boolean {
    return this.used.watches + this.used.streams < this.limit * SHARES[use];
  }

  /** Whether work waits for memory, or has lacked it within the last `ms` milliseconds. */
  wasShortWithin(ms: number): boolean {
    return this.#waiters.size > 0 || this.clock.now() - this.#shortAt <= ms;
  }

  /** Counts the bytes until `release`, even above the limit. */
  take(use: MemoryUse, bytes: number): void {
    this.used[use] += bytes;
    this.#total += bytes;
  }

  release(use: MemoryUse, bytes: number): void {
    this.take(use, -bytes);
    if (this.#waiters.size === 0) return;
    for (const waiter of this.#waiters) {
      if (!this.hasCapacity("responses")) return;
      this.#waiters.delete(waiter);
      waiter.onCapacity();
    }
  }

  /** Takes positive bytes, and releases negative bytes. */
  change(use: MemoryUse, bytes: number): void {
    if (bytes < 0) this.release(use, -bytes);
    else this.take(use, bytes);
  }

  /** Waiters are called once, in FIFO order, and before other work can take the released bytes. */
  addWaiter(waiter: MemoryWaiter): void {
    this.#waiters.add(waiter);
    this.reportShortage();
  }

  removeWaiter(waiter: MemoryWaiter): void {
    this.#waiters.delete(waiter);
  }

  /** Counts a refusal, and returns its `overloaded`. */
  refusalError(): HedgerowError {
    this.refusals++;
    this.reportShortage();
    this.#error ??= new HedgerowError("overloaded", this.#message);
    return this.#error;
  }

  /** Warns at most once a minute. */
  reportShortage(): void {
    this.#shortAt = this.clock.now();
    if (this.#shortAt - this.#warnedAt < WARN_EVERY_MS) return;
    this.#warnedAt = this.#shortAt;
    this.logger.warn(this.#message, { ...this.used });
  }

  get #message(): string {
    const inMib = (bytes: number): string => `${Math.round(bytes / MIB)} MiB`;
    const budget = `${inMib(this.limit)} of its container's memory limit of ${inMib(this.limits.containerBytes)}`;
    const fix = "raise that limit, lower spillMemory (--spill-memory), or add nodes";
    return `the node is short of memory for clients, who may use ${budget}: ${fix}`;
  }
}
