import { errorFields, HedgerowError } from "../../../errors.ts";
import type { HeldLease } from "../../../lease/lease.ts";
import { RESERVATION_MS } from "../../../lease/wait-ids.ts";
import type { RateLimitedWarner } from "../../../observe/rate-limited-warner.ts";
import { sleep, sleepWithBackoff } from "../../../runtime/operation.ts";
import type { Timer } from "../../../runtime/runtime.ts";
import type { AcquireOutcome, Permit, PermitChange, SemaphoreStore } from "../../../store/ports.ts";
import type { SemaphoreContext } from "../context.ts";
import type { PermitWaiter, PermitRef } from "./permit-queue.ts";
import { type RequestOutcome, type RequestStatus, SemaphoreState } from "./state.ts";
import { tooManyWaitersError, type WaiterRegistry } from "./waiter-registry.ts";

/** Timeout of a read, and pauses after a failed call to the store, in milliseconds. */
const READ_TIMEOUT_MS = 2_000;
const PAUSE_MS = { first: 20, longest: 500 };
/** Terms of the minimum interval between repeated reads, in milliseconds: one per allocator, and one per permit. */
const REREAD_COST_MS = { allocator: 10, permit: 1 };
/**
 * Maximum permits of a semaphore that renewals read again, unless the store has other writers. Reading 8,000 from
 * SQLite blocks the event loop for 60 ms.
 */
const MAX_REREAD_PERMITS = 2_000;
/** Milliseconds between reads of a semaphore that other clusters use, while callers wait for it. */
const REREAD_MS = 1_000;
/** Maximum waiters of one semaphore. More are rejected. */
const MAX_WAITING = 10_000;
/** Maximum semaphores and permits in one transaction. A single change may exceed the number of permits. */
const MAX_BATCH_SEMAPHORES = 64;
const MAX_BATCH_PERMITS = 1_000;
/** Timeout of a transaction in milliseconds. The outcome is then unknown. */
const COMMIT_TIMEOUT_MS = 2_000;

/** The parts that all allocators of a leader share. */
export interface AllocatorTerm {
  /** The leader's fencing token. */
  readonly token: number;
  readonly store: SemaphoreStore;
  readonly waiters: WaiterRegistry;
  readonly committer: PermitCommitter;
  /** Shared, since the allocators fail together. */
  readonly warner: RateLimitedWarner;
  /** Number of open allocators. */
  readonly size: number;
  /** Returns the leader's lease; null when the term is over. */
  claim(): HeldLease | null;
  /** Whether the grant was released. A request for it is then outdated. */
  isReleased(grant: string): boolean;
  /** Throws `claim_lost` if a permit of the same hold was revoked by an operator, or deleted. */
  checkNotRevoked(semaphore: string, permit: PermitRef): void;
  /** Called with the permits in the table before `expiryOf` is called for them. */
  onRead(semaphore: string, permits: readonly Permit[]): Promise<void>;
  /**
   * Expiry of a permit that is in the table, but not in this leader's memory; null: the leader of another cluster
   * revokes the permit. Before that time a running holder renews the permit, which opens the semaphore's allocator.
   */
  expiryOf(semaphore: string, permit: Permit, readBefore: boolean): number | null;
  /** Called with a permit whose row another program has deleted. */
  onDeleted(semaphore: string, permit: Permit): void;
  /** Called when the allocator has no state left. */
  onIdle(name: string, allocator: PermitAllocator): void;
}

/**
 * Allocates the permits of one semaphore while this node leads. One transaction runs at a time: it deletes released
 * permits and grants the freed ones. After an unknown or unexpected outcome the table is read first.
 */
export class PermitAllocator {
  /** State of the semaphore. Only the allocator changes it. */
  readonly state: SemaphoreState;
  /** Whether the state matches the table. */
  #fresh = false;
  #readBefore = false;
  #readAt = 0;
  /** Resolved after the next repeated read; null if none is due. */
  #reread: PromiseWithResolvers<void> | null = null;
  #running = false;
  /** Whether new work arrived while the loop was running. */
  #again = false;
  #ended: HedgerowError | null = null;
  #failures = 0;
  #calls = 0;
  /** Fires when a permit expires, or when the table must be read again. */
  #timer: (Timer & { readonly at: number }) | null = null;
  /** Settled after the next call to the store; null if no caller waits for it. */
  #nextCall: PromiseWithResolvers<boolean> | null = null;

  constructor(
    private readonly name: string,
    private readonly term: AllocatorTerm,
    private readonly options: SemaphoreContext,
  ) {
    this.state = new SemaphoreState(options.timing.revokeAfterMs);
  }

  /** Requests a permit. Resolves when it is granted, rejected or queued. Its lease counts from `at` at the earliest. */
  apply(waiter: PermitWaiter): Promise<{ readonly outcome: RequestOutcome; readonly at: number }> {
    const { permit, waits } = waiter;
    const { waiters } = this.term;
    return this.#call(async () => {
      // A retry keeps its permit or position, and a try never queues.
      const isNewWaiter = (): boolean =>
        waits && this.state.find(permit) === null && !this.state.hasReservation(waiter);
      if (isNewWaiter()) waiters.checkCapacity();
      if (this.state.shared) this.#fresh = false;
      for (;;) {
        await this.#refresh();
        this.term.checkNotRevoked(this.name, permit);
        if (this.term.isReleased(permit.grant)) throw permitReleasedError();
        if (this.state.waiting >= MAX_WAITING && isNewWaiter())
          throw tooManyWaitersError(`semaphore: ${MAX_WAITING} callers wait already`);
        let status: RequestStatus | null = this.state.apply(waiter);
        this.#wake();
        while (status === "due") {
          await this.#awaitStoreCall().catch((error: unknown) => {
            // The waiter keeps its position for a retry. The registry removes it if its node stops polling.
            const isQueued = this.#ended === null && this.state.find(permit) !== null;
            if (isQueued) waiters.add(permit, this);
            throw error;
          });
          status = this.state.find(permit);
        }
        if (status === null) continue;
        if (status === "full") this.state.leave(permit);
        if (status === "waiting") waiters.add(permit, this);
        const at = this.#now();
        if (status === "acquired") {
          waiters.delete(permit.grant);
          if (!this.confirm(permit)) throw permitReleasedError();
        }
        return { outcome: status, at };
      }
    });
  }

  /** Resolves when the permit is no longer in the table. A revoked permit stays until it expires. */
  release(permit: PermitRef): Promise<void> {
    return this.#call(async () => {
      // A waiter leaves even while the store fails. It would otherwise get a permit that blocks others for a lease.
      this.abandon(permit);
      await this.#refresh();
      if (this.state.isRevoked(permit)) return;
      this.state.leave(permit);
      this.#wake();
      while (this.state.isStored(permit)) await this.#awaitStoreCall();
    });
  }

  /** Reserves the position of a request that is being withdrawn, for its client's next call. */
  reserve(permit: PermitRef, waitId: string): void {
    const reservation = this.state.reserve(permit, waitId);
    if (reservation === null) return;
    const { runtime, shutdown } = this.options;
    const expire = () => {
      // Without the reservation this allocator may have been closed, and must not run again.
      if (this.state.find(reservation) !== null) this.abandon(reservation);
    };
    sleep(runtime.clock, RESERVATION_MS, shutdown).then(expire, expire);
  }

  /** Ends the renewals of a held permit at once. Resolves when its row is marked for later leaders. */
  markRevoked(permit: PermitRef): Promise<void> {
    return this.#call(async () => {
      this.state.markRevoked(permit);
      this.#wake();
      while (this.state.isUnmarked(permit)) await this.#awaitStoreCall();
    });
  }

  /** Renews a permit as of now. Returns whether the holder has it. */
  confirm(permit: PermitRef): boolean {
    return !this.term.isReleased(permit.grant) && this.state.confirm(permit, this.#now());
  }

  /** Renews a permit for its holder. Reads the table if memory does not know the permit. */
  async renew(permit: PermitRef): Promise<boolean> {
    // A released permit stays in the state while its release waits for the store. It must not get a new lease meanwhile.
    if (this.term.isReleased(permit.grant)) return false;
    if (this.state.renew(permit, this.#now())) return true;
    await this.open();
    return this.state.renew(permit, this.#now());
  }

  /** Reads the table again, unless the last read is recent or the semaphore too large. Resolves also on a failure. */
  async reread(): Promise<void> {
    const isRecent = this.#now() - this.#readAt < this.#minRereadMs;
    const { taken } = this.state;
    const isTooLarge = taken > MAX_REREAD_PERMITS && !this.term.store.hasOtherWriters;
    if (isRecent || taken === 0 || isTooLarge || this.#ended !== null) return;
    this.#reread ??= Promise.withResolvers();
    const { promise } = this.#reread;
    this.#wake();
    await promise;
  }

  /** Reads the table unless the state matches it. Permits in the table can then expire. */
  open(): Promise<void> {
    return this.#call(() => this.#refresh());
  }

  /**
   * Removes a waiter that stopped polling. Its permit is freed, unless the grant was already reported to the waiter.
   */
  abandon(permit: PermitRef): void {
    this.state.abandon(permit);
    this.#wake();
  }

  /** Revokes permits whose holders are certainly gone. */
  revoke(isGone: (permit: Permit) => boolean): void {
    this.#warn("a later process runs at its address", this.state.revoke(isGone));
    this.#wake();
  }

  /** Fails all current and later callers. */
  end(error: HedgerowError): void {
    this.#ended = error;
    this.#timer?.cancel();
    this.#reread?.resolve();
    this.#nextCall?.reject(error);
    this.#nextCall = null;
  }

  /** Minimum milliseconds between repeated reads. It limits their cost for all semaphores together. */
  get #minRereadMs(): number {
    return this.term.size * (REREAD_COST_MS.allocator + REREAD_COST_MS.permit * this.state.taken);
  }

  /** Milliseconds between reads of a semaphore whose permits other leaders may release. */
  get #rereadMs(): number {
    const { shared, waiting } = this.state;
    if (!shared) return Infinity;
    return waiting > 0 ? REREAD_MS : Math.max(this.options.timing.leaseMs, this.#minRereadMs);
  }

  /** Reads the table unless the state matches it. Throws the reason for a failure. */
  async #refresh(): Promise<void> {
    if (this.#ended !== null) throw this.#ended;
    if (this.#fresh) return;
    this.#wake();
    while (!this.#fresh && !(await this.#awaitStoreCall()));
  }

  /** Waits for the next call to the store. Resolves to whether the state then matches the table, or rejects. */
  #awaitStoreCall(): Promise<boolean> {
    if (this.#ended !== null) return Promise.reject(this.#ended);
    this.#nextCall ??= Promise.withResolvers();
    return this.#nextCall.promise;
  }

  async #call<T>(work: () => Promise<T>): Promise<T> {
    this.#calls++;
    try {
      return await work();
    } finally {
      this.#calls--;
      this.#onLoopIdle();
    }
  }

  #wake(): void {
    this.#again = true;
    if (!this.#running) void this.#run();
  }

  async #run(): Promise<void> {
    this.#running = true;
    // After the end of the term, `end` fails the callers.
    for (let busy = true; (busy || this.#again) && this.term.claim() !== null;) {
      this.#again = false;
      try {
        busy = await this.#step();
        if (this.term.claim() !== null) this.#notifyCallers();
      } catch (error) {
        busy = this.#onFailure(HedgerowError.from(error));
      }
      if (busy && !this.#fresh && this.#failures > 0) {
        await sleepWithBackoff(this.options.runtime, this.#failures - 1, PAUSE_MS);
      }
    }
    this.#running = false;
    this.#onLoopIdle();
  }

  /** Reads the table, or writes the next change. Returns false if there is nothing more to do. */
  async #step(): Promise<boolean> {
    if (!this.#fresh) {
      await this.#read();
      this.#fresh = true;
      return true;
    }
    if (this.#reread !== null) {
      const { resolve } = this.#reread;
      this.#reread = null;
      await this.#read().catch((error: unknown) => this.#warnStoreFailure(error));
      resolve();
      // A due change comes next. If reads are slow, renewals request the next read meanwhile, so no change would be written.
      if (!this.#fresh) return true;
    }
    this.#warn("its holder did not renew it", this.state.expire(this.#now()));
    const change = this.state.plan();
    if (change === null) return false;
    this.#fresh = false;
    const { limit } = this.state;
    if (change.acquire.length > 0 && limit !== null && limit !== change.limit) {
      const message = "the limit of a semaphore changes: use the same limit in all callers";
      const fields = { semaphore: this.name, limit: change.limit, was: limit };
      this.term.warner.warn("limit", message, fields);
    }
    const outcomes = await this.term.committer.write({ ...change, semaphore: this.name });
    this.#fresh = this.state.settle(change, outcomes, this.#now());
    this.#failures = this.#fresh ? 0 : this.#failures + 1;
    return true;
  }

  async #read(): Promise<void> {
    this.#readAt = this.#now();
    const rows = await this.term.store.read(this.name, { timeoutMs: READ_TIMEOUT_MS });
    await this.term.onRead(this.name, rows.permits);
    const expiryOf = (permit: Permit) => this.term.expiryOf(this.name, permit, this.#readBefore);
    const deleted = this.state.learn(rows, expiryOf, this.#now());
    for (const permit of deleted) this.term.onDeleted(this.name, permit);
    this.#warn("another program has deleted its row", deleted);
    this.#readBefore = true;
  }

  /** Notifies callers and waiters after a call to the store. */
  #notifyCallers(): void {
    this.#nextCall?.resolve(this.#fresh);
    this.#nextCall = null;
    for (const permit of this.state.takeEvents()) this.term.waiters.notify(permit.grant);
  }

  /** Handles a failed call. Returns false if no caller needs another attempt. */
  #onFailure(error: HedgerowError): boolean {
    if (error.code === "fenced") {
      this.options.leadership.invalidate(this.term.token);
      return false;
    }
    this.#failures++;
    if (this.term.claim() === null) return false;
    this.#warnStoreFailure(error);
    this.state.rejectNonBlocking();
    this.#nextCall?.reject(error);
    this.#nextCall = null;
    return this.state.plan() !== null;
  }

  #warnStoreFailure(thrown: unknown): void {
    const fields = { semaphore: this.name, ...errorFields(thrown) };
    this.term.warner.warn(fields.code, "cannot access the semaphore", fields);
  }

  #warn(why: string, revoked: readonly Permit[]): void {
    for (const { owner, holder, grant } of revoked) {
      if (this.term.isReleased(grant)) continue; // released before this term had read the permit
      this.options.logger.warn("permit revoked", { semaphore: this.name, owner, holder, why });
    }
  }

  #onLoopIdle(): void {
    if (this.#running || this.term.claim() === null) return;
    if (this.state.idle && this.#calls === 0) {
      this.#timer?.cancel();
      this.term.onIdle(this.name, this);
      return;
    }
    const at = Math.min(this.state.nextExpiry, this.#readAt + this.#rereadMs);
    if (at >= (this.#timer?.at ?? Infinity)) return;
    this.#timer?.cancel();
    const timer = this.options.runtime.clock.schedule(at - this.#now(), () => {
      this.#timer = null;
      if (this.state.shared) this.#reread ??= Promise.withResolvers();
      this.#wake();
    });
    this.#timer = { at, cancel: () => timer.cancel() };
  }

  #now(): number {
    return this.options.runtime.clock.now();
  }
}

function permitReleasedError(): HedgerowError {
  return new HedgerowError("canceled", "semaphore: the permit was released meanwhile");
}

interface PendingChange {
  readonly change: PermitChange;
  readonly resolve: (outcomes: AcquireOutcome[]) => void;
  readonly reject: (error: unknown) => void;
}

/**
 * Writes for all allocators of a leader. One transaction is in flight, and the next one takes all changes that
 * arrived meanwhile. Concurrent transactions would read each other's rows, and databases let only one of those
 * proceed at a time.
 */
export class PermitCommitter {
  #waiting: PendingChange[] = [];
  #writing = false;

  /** `claim` returns the leader's lease, whose token fences all writes; null when the term is over. */
  constructor(
    private readonly store: Pick<SemaphoreStore, "change">,
    private readonly claim: () => HeldLease | null,
  ) {}

  /** Writes a change. A semaphore may have only one change in progress. Throws `not_leader`, and the store's errors. */
  write(change: PermitChange): Promise<AcquireOutcome[]> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ change, resolve, reject });
      if (!this.#writing) void this.#writeAll();
    });
  }

  async #writeAll(): Promise<void> {
    this.#writing = true;
    while (this.#waiting.length > 0) await this.#writeBatch(this.#takeSome());
    this.#writing = false;
  }

  async #writeBatch(batch: readonly PendingChange[]): Promise<void> {
    try {
      const held = this.claim();
      if (held === null) throw new HedgerowError("not_leader", "semaphore: the term is over");
      const changes = batch.map(({ change }) => change);
      const outcomes = await this.store.change(changes, held.fence, {
        timeoutMs: COMMIT_TIMEOUT_MS,
      });
      for (const [i, { resolve }] of batch.entries()) resolve(outcomes[i] ?? []);
    } catch (error) {
      if (batch.length > 1 && HedgerowError.is(error, "invalid_argument")) {
        // A name that the database cannot store fails only its own semaphore.
        for (const waiting of batch) await this.#writeBatch([waiting]);
        return;
      }
      for (const { reject } of batch) reject(error);
    }
  }

  #takeSome(): PendingChange[] {
    let permits = 0;
    const end = this.#waiting.findIndex(({ change }, i) => {
      permits += change.release.length + change.acquire.length;
      return i > 0 && (i === MAX_BATCH_SEMAPHORES || permits > MAX_BATCH_PERMITS);
    });
    return this.#waiting.splice(0, end < 0 ? this.#waiting.length : end);
  }
}
