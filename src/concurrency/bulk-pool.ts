import type { Clock, Timer } from "../runtime/runtime.ts";

/** A message or batch of up to this many bytes never waits for memory, so no stream can stop another's small messages. */
export const SMALL_TRANSFER_BYTES = 16 * 1024;
/** Share of a pool for data that no reader has asked for yet. */
const AHEAD_SHARE = 1 / 2;
/** Share of a pool that its streams divide among their batches. */
const BATCHES_SHARE = 1 / 4;
const MIN_BATCH_BYTES = 8 * 1024;
/** Milliseconds for which a full pool admits no waiter before its data counts as stalled. */
export const POOL_STALL_MS = 2_000;

export interface BulkPoolOptions {
  readonly clock: Clock;
  /** Infinity without a container's limit. */
  readonly limit: () => number;
  /** Whether the node has memory for a stalled pool beyond its limit. */
  readonly mayGrow: () => boolean;
  /** Called while the pool is stalled, and may not grow. */
  readonly onBlocked: () => void;
  /** Counts a change of the used bytes in the node's budget. */
  readonly onChange: (bytes: number) => void;
  /** Called when work begins to wait for memory. */
  readonly onWait: () => void;
}

/** The memory of the senders' or of the handlers' ends of streams. A stage frees memory by passing data to the next. */
export interface StreamPools {
  /** Messages on their way to these ends. */
  readonly incoming: BulkPool;
  readonly outgoing: BulkPool;
}

/** Bytes of a pool, or a place in its queue. */
export interface Reservation {
  readonly isGranted: boolean;
  /** Frees the bytes, or leaves the queue. Idempotent. */
  release(): void;
}

interface Waiter {
  readonly bytes: number;
  readonly onGranted: () => void;
  isGranted: boolean;
}

/**
 * The memory of one stage of bulk data. Data that a reader waits for may use all of it, and other data only half. So
 * stalled streams leave capacity for running ones. Work of any size is admitted while the pool is below its limit.
 *
 * A stream may also stall after it has asked for data. If such streams fill the pool, it grows by one reservation, which
 * the running streams take round-robin.
 */
export class BulkPool {
  /** Number of the streams that use this pool. */
  streams = 0;
  #used = 0;
  readonly #waiters = new Set<Waiter>();
  #admission: Timer | null = null;
  /** The bytes that the pool held at its last stall; 0 once it has been below its limit again. */
  #stalledBytes = 0;
  #stall: Timer | null = null;
  /** The messages of `hold`, with the number of their holders. */
  readonly #holders = new Map<Uint8Array, number>();

  constructor(private readonly options: BulkPoolOptions) {}

  get isLimited(): boolean {
    return this.options.limit() !== Infinity;
  }

  /** Whether data may be taken that no reader has asked for. */
  get isAmple(): boolean {
    return this.#used < AHEAD_SHARE * this.options.limit() && this.#waiters.size === 0;
  }

  get hasWaiters(): boolean {
    return this.#waiters.size > 0;
  }

  get isBelowLimit(): boolean {
    return this.#used < this.options.limit() || this.#used <= this.#stalledBytes;
  }

  /** The used bytes as a share of the limit. It may exceed 1. */
  get usedShare(): number {
    return this.#used / this.options.limit();
  }

  /** Bytes that each stream may hold for a waiting reader, even in a full pool. */
  get batchBytes(): number {
    const share = (BATCHES_SHARE * this.options.limit()) / Math.max(1, this.streams);
    return Math.max(MIN_BATCH_BYTES, Math.floor(share));
  }

  /** Takes positive bytes, even above the limit, and releases negative bytes. */
  change(bytes: number): void {
    this.#used += bytes;
    this.options.onChange(bytes);
    if (this.#stalledBytes > 0 && this.#used < this.options.limit()) this.#stalledBytes = 0;
    if (bytes < 0) this.admitSoon();
  }

  /** Counts a message until the returned function is called, and only once for all that hold it at the same time. */
  hold(message: Uint8Array): () => void {
    const { length } = message;
    const earlier = this.#holders.get(message) ?? 0;
    this.#holders.set(message, earlier + 1);
    if (earlier === 0) this.change(length);
    return () => {
      const others = (this.#holders.get(message) as number) - 1;
      if (others > 0) return void this.#holders.set(message, others);
      this.#holders.delete(message);
      this.change(-length);
    };
  }

  /** Takes the bytes at once, or else in FIFO order. Only in that case it calls `onGranted`. */
  reserve(bytes: number, onGranted: () => void): Reservation {
    const waiter = { bytes, onGranted, isGranted: this.isBelowLimit && this.#waiters.size === 0 };
    if (waiter.isGranted) {
      this.change(bytes);
    } else {
      this.#waiters.add(waiter);
      if (this.#waiters.size === 1) this.#restartStall();
      this.options.onWait();
    }
    return {
      get isGranted() {
        return waiter.isGranted;
      },
      release: () => {
        this.#waiters.delete(waiter);
        if (this.#waiters.size === 0) this.#stall?.cancel();
        if (waiter.isGranted) this.change(-bytes);
        waiter.isGranted = false;
      },
    };
  }

  /** Admits the waiters that fit. Waits for the end of the tick, since released bytes often only pass to their next holder in this pool. */
  admitSoon(): void {
    if (this.#waiters.size === 0) return;
    this.#admission ??= this.options.clock.schedule(0, () => {
      this.#admission = null;
      for (const waiter of this.#waiters) {
        if (!this.isBelowLimit) return;
        this.#waiters.delete(waiter);
        this.#restartStall();
        waiter.isGranted = true;
        this.change(waiter.bytes);
        waiter.onGranted();
      }
    });
  }

  #restartStall(): void {
    const { clock, mayGrow, onBlocked } = this.options;
    this.#stall?.cancel();
    if (this.#waiters.size === 0) return;
    this.#stall = clock.schedule(POOL_STALL_MS, () => {
      if (mayGrow()) this.#stalledBytes = this.#used;
      else onBlocked();
      this.#restartStall();
      this.admitSoon();
    });
  }
}
