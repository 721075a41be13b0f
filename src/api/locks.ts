import type { CallOptions } from "../runtime/runtime.ts";

export interface Lock {
  readonly name: string;
  /**
   * Waits for the lock, in FIFO order. Locks are not reentrant: the call also waits if this program holds the lock.
   * Default timeout: none; with `timeoutMs: 0` it works like `tryAcquire`. Throws `timeout`, `canceled`, `stopped`,
   * `overloaded`.
   *
   * @example
   * await using held = await node.lock("nightly").acquire({ timeoutMs: 60_000 });
   * await node.put("report", "done", { fence: held }); // throws `fenced` if the lock was lost
   */
  acquire(options?: CallOptions): Promise<HeldLock>;
  /**
   * Acquires the lock if it is free now, even before queued callers. Throws `taken` if another caller holds the lock,
   * and the store's errors. After `outcome_unknown` nobody holds the lock, and it is free when the lease has expired.
   * Default timeout: 10 s.
   *
   * @example
   * try {
   *   await using held = await node.lock("nightly").tryAcquire();
   *   console.log("holds token", held.token);
   * } catch (error) {
   *   if (!HedgerowError.is(error, "taken")) throw error;
   * }
   */
  tryAcquire(options?: CallOptions): Promise<HeldLock>;
}

export interface LockOptions {
  /** Lease in milliseconds. A takeover waits for the holder's lease, or for this one if it is longer. Default 10,000, minimum 1,000. */
  readonly leaseMs?: number | undefined;
  /**
   * Name of the holder in `hedgerow locks` and on the dashboard, maximum 200 bytes. Default: `HOST/PID` for `connect`
   * on Node and Bun, else none.
   */
  readonly label?: string | undefined;
}

export interface HeldLock extends Claim {
  readonly name: string;
  /**
   * Fencing token: decimal microseconds since the epoch, greater for each new holder. Pass it to other systems, so they
   * can reject the writes of a previous holder.
   */
  readonly token: string;
}

/** The lock that a task of `whileLocked` holds. Pass it to `put` as `fence`. */
export interface LockTenure {
  /** Name of the lock. */
  readonly name: string;
  /** Fencing token: decimal microseconds since the epoch, greater for each new holder. */
  readonly token: string;
  /** Aborts before another process can acquire the lock, when the task is ended, and when this attempt throws. */
  readonly signal: AbortSignal;
}

/** A held lock or permit. It ends when it is released, disposed or lost. */
export interface Claim extends AsyncDisposable {
  /** Aborts with `claim_lost` before another caller can get the lock or permit. */
  readonly signal: AbortSignal;
  /** Milliseconds until the claim expires unless it is renewed; 0 once it is lost or released. */
  readonly heldForMs: number;
  /**
   * Releases the lock or permit. Idempotent. Disposing does the same.
   *
   * @example
   * const held = await node.lock("nightly").acquire();
   * try {
   *   await node.put("report", "done", { fence: held });
   * } finally {
   *   await held.release();
   * }
   */
  release(): Promise<void>;
}

export interface Semaphore {
  readonly name: string;
  readonly limit: number;
  /**
   * Waits in FIFO order until fewer than `limit` permits are held. Default timeout: none; with `timeoutMs: 0` it
   * works like `tryAcquire`. Throws `already_held`, `timeout`, `canceled`, `stopped`, `overloaded`, `not_supported`.
   *
   * @example
   * await using permit = await node.semaphore("exports", 3).acquire({ owner: "orders" });
   * await fetch("http://127.0.0.1:3001/export", { signal: permit.signal }); // aborts if the permit is lost
   */
  acquire(options?: PermitOptions): Promise<HeldPermit>;
  /**
   * Acquires a permit if one is free now. Throws `taken` if none is free, or if other callers wait for the free
   * permits. Default timeout: as for `send`.
   *
   * @example
   * try {
   *   await using permit = await node.semaphore("exports", 3).tryAcquire();
   *   console.log("holds a permit as", permit.owner);
   * } catch (error) {
   *   if (!HedgerowError.is(error, "taken")) throw error;
   * }
   */
  tryAcquire(options?: PermitOptions): Promise<HeldPermit>;
}

/** The result of `semaphore(name, limit)`. */
export interface ClusterSemaphore extends Semaphore {
  /**
   * Waits for a permit, calls `work`, and releases the permit when the work has ended. Returns the work's result. Each
   * call has an owner of its own unless you give one, so one process can hold several permits. Throws the errors of
   * `work` and of `acquire`, and `claim_lost` if the permit was lost before the work returned. `timeoutMs` and `signal`
   * limit only the wait.
   *
   * @example
   * await cluster.semaphore("exports", 3).withPermit(async ({ signal }) => {
   *   await fetch("http://127.0.0.1:3001/export", { signal }); // aborts if the permit is lost
   * });
   */
  withPermit<T>(work: (permit: HeldPermit) => T | Promise<T>, options?: PermitOptions): Promise<T>;
}

export interface PermitOptions extends CallOptions {
  /**
   * Name of the permit's owner. Each owner can hold one permit. Default: a new name for each call of `withPermit`; else
   * the node's address, or one name for all calls of a client.
   */
  readonly owner?: string | undefined;
  /**
   * Keeps the permit when this process ends, because the work runs elsewhere. The permit is then free when its lease
   * expires. Default false: a restart of this process at its address frees the permit at once.
   */
  readonly detached?: boolean | undefined;
}

export interface HeldPermit extends Claim {
  readonly semaphore: string;
  readonly owner: string;
}
