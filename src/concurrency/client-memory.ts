import { HedgerowError } from "../errors.ts";
import type { Logger } from "../observe/logger.ts";
import type { Clock } from "../runtime/runtime.ts";
import { BulkPool, type StreamPools } from "./bulk-pool.ts";

const MIB = 1024 * 1024;
/** Memory of a node without clients, with its code and its reads in progress. */
const NODE_BYTES = 96 * MIB;
/** Share of the remaining memory that clients may hold. Garbage needs the rest until it is collected. */
const LIVE_SHARE = 0.5;
/** Budget of a node whose spill stores leave nothing. */
const MIN_BYTES = 16 * MIB;
/** Share of the free bytes that one stream may queue. So each further stalled stream gets less. */
const STREAM_SHARE = 1 / 8;
/** Memory of one end of an open stream of messages. */
const STREAM_END_BYTES = 32 * 1024;
const WARN_EVERY_MS = 60_000;
const BLOCKED_WARNING =
  "unread messages of stalled streams fill the memory for streams, so large messages of other streams wait: " +
  "read or close the stalled streams, send smaller messages, or raise the container's memory limit";

/**
 * The share of the budget from which each use gets no more. Watches and streams stay for any time, so they leave memory for the
 * responses that they cause. Responses leave memory for requests.
 */
const SHARES = { watches: 0.65, streams: 0.75, responses: 0.9, requests: 1 } as const;
/** The share for the watches of small feeds. So a feed with very many watches does not keep out those of other clients. */
const SMALL_FEEDS_SHARE = 0.7;

/** The share of the calls to actors, which may wait for a service that is down. */
const ACTOR_CALLS_SHARE = 0.6;
/** The share of the values that other nodes write through this one. */
const PEER_WRITES_SHARE = 0.2;

/** The shares of bulk work, which thus leaves memory for all other work. */
const BULK_SHARES = {
  /** The open streams of senders, and again those of handlers. */
  openStreams: 0.25,
  /** Each of the four stages of their messages. */
  stage: 0.12,
  /** All pools together, for a stalled stage that grows beyond its share. */
  beforeGrowth: 0.5,
  /** The batches of streams and spill stores while they arrive. */
  batches: 0.25,
  /** The large messages of client streams, until their handlers have taken them. */
  uploads: 0.25,
  /** Reserved and unread replies to unary calls. */
  replies: 0.4,
  /** All uses together, for a large request. */
  beforeLargeRequest: 0.75,
  /** Large requests, whatever the other uses hold. */
  largeRequests: 0.1,
} as const;

/** `watches`: the items of feeds. `streams`: also calls that wait. `responses`: all that waits for a client to read it. */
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
  /** `bulk`: the data of streams and spill batches. Of the other uses, only large requests are refused for it. */
  readonly used: Record<MemoryUse | "bulk", number> = {
    watches: 0,
    streams: 0,
    responses: 0,
    requests: 0,
    bulk: 0,
  };
  readonly senders: StreamPools;
  readonly handlers: StreamPools;
  /** The requests with batches of messages or records. */
  readonly batches: BulkPool;
  /** The large messages of client streams. */
  readonly uploads: BulkPool;
  /** Work that got `overloaded`. */
  refusals = 0;
  #limit: number;
  readonly #waiters = new Set<MemoryWaiter>();
  /** All refusals share one error, so the refused items of a feed share one response. */
  #error: HedgerowError | null = null;
  /** Bytes of all uses but `bulk`. */
  #total = 0;
  /** The part of `bulk` that is in pools. */
  #pooledBytes = 0;
  #shortAt = -Infinity;
  /** The time of the last warning of each kind. */
  readonly #warnedAt = { short: -Infinity, blocked: -Infinity };

  constructor(
    private readonly clock: Clock,
    private readonly logger: Logger,
    private limits: MemoryLimits = NO_MEMORY_LIMIT,
  ) {
    this.#limit = budgetOf(limits);
    const stage = (): BulkPool => this.#newPool(BULK_SHARES.stage);
    this.senders = { incoming: stage(), outgoing: stage() };
    this.handlers = { incoming: stage(), outgoing: stage() };
    this.batches = this.#newPool(BULK_SHARES.batches);
    this.uploads = this.#newPool(BULK_SHARES.uploads);
  }

  /** Infinity without a container's limit. */
  get limit(): number {
    return this.#limit;
  }

  /** The lowest limit of the container that has memory for full spill stores, the node and the minimum budget. */
  get neededBytes(): number {
    return this.limits.spillBytes + NODE_BYTES + MIN_BYTES / LIVE_SHARE;
  }

  /** Follows a new limit of the container. Work beyond a lower budget continues. */
  resize(containerBytes: number): void {
    this.limits = { ...this.limits, containerBytes };
    this.#limit = budgetOf(this.limits);
    this.#error = null;
    // Waiting work may fit now.
    this.release("responses", 0);
    const { senders, handlers, batches, uploads } = this;
    for (const pool of [...Object.values(senders), ...Object.values(handlers), batches, uploads])
      pool.admitSoon();
  }

  /** Maximum bytes of the reserved and unread replies to unary calls. */
  get replyBytes(): number {
    return this.limit * BULK_SHARES.replies;
  }

  /** Maximum bytes of the calls to the actors of all state prefixes. */
  get actorCallBytes(): number {
    return this.limit * ACTOR_CALLS_SHARE;
  }

  /** Maximum bytes of the large writes that other nodes have sent to this leader, such as the commits of their actors. */
  get peerWriteBytes(): number {
    return this.limit * PEER_WRITES_SHARE;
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
    return this.#isBelowLastingShare(SHARES[use]);
  }

  hasCapacityForSmallFeed(): boolean {
    return this.#isBelowLastingShare(SMALL_FEEDS_SHARE);
  }

  hasCapacityForLargeRequest(): boolean {
    const { limit, used } = this;
    const isFull = this.#total + used.bulk >= limit * BULK_SHARES.beforeLargeRequest;
    return !isFull || used.requests < limit * BULK_SHARES.largeRequests;
  }

  /** Counts one end of a stream of messages, until the returned function is called. Throws `overloaded`. */
  openStream({ incoming, outgoing }: StreamPools): () => void {
    const isFull = incoming.streams * STREAM_END_BYTES >= this.limit * BULK_SHARES.openStreams;
    if (isFull) throw this.bulkRefusalError();
    if (!this.hasCapacity("streams")) throw this.refusalError();
    const count = (change: 1 | -1): void => {
      incoming.streams += change;
      outgoing.streams += change;
      this.change("streams", change * STREAM_END_BYTES);
    };
    count(1);
    return () => count(-1);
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

  /** Counts bulk data that no pool limits. Negative bytes release it. */
  countBulk(bytes: number): void {
    this.used.bulk += bytes;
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
    this.reportShortage();
    return this.bulkRefusalError();
  }

  /** The same for bulk work beyond its share. That is no shortage for other work, and so ends no stalled watch. */
  bulkRefusalError(): HedgerowError {
    this.refusals++;
    this.#warn();
    this.#error ??= new HedgerowError("overloaded", this.#message);
    return this.#error;
  }

  reportShortage(): void {
    this.#shortAt = this.clock.now();
    this.#warn();
  }

  /** Whether watches and streams together use less than this share, and the budget is not full. */
  #isBelowLastingShare(share: number): boolean {
    const { limit, used } = this;
    return this.#total < limit && used.watches + used.streams < limit * share;
  }

  /** Warns of each kind at most once a minute. */
  #warn(kind: "short" | "blocked" = "short"): void {
    const now = this.clock.now();
    if (now - this.#warnedAt[kind] < WARN_EVERY_MS) return;
    this.#warnedAt[kind] = now;
    this.logger.warn(kind === "short" ? this.#message : BLOCKED_WARNING, { ...this.used });
  }

  #newPool(share: number): BulkPool {
    return new BulkPool({
      clock: this.clock,
      limit: () => this.limit * share,
      mayGrow: () => this.#pooledBytes < this.limit * BULK_SHARES.beforeGrowth,
      onBlocked: () => this.#warn("blocked"),
      onChange: (bytes) => {
        this.#pooledBytes += bytes;
        this.countBulk(bytes);
      },
      onWait: () => this.#warn(),
    });
  }

  get #message(): string {
    const inMib = (bytes: number): string => `${Math.round(bytes / MIB)} MiB`;
    const budget = `${inMib(this.limit)} of its container's memory limit of ${inMib(this.limits.containerBytes)}`;
    const fix = "raise that limit, lower spillMemory (--spill-memory), or add nodes";
    return `the node is short of memory for clients, who may use ${budget}: ${fix}`;
  }
}

function budgetOf({ containerBytes, spillBytes }: MemoryLimits): number {
  return Math.max(MIN_BYTES, Math.floor((containerBytes - spillBytes - NODE_BYTES) * LIVE_SHARE));
}
