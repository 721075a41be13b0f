import { DEFAULT_LOCK_LEASE_MS } from "../../api/checks/locks.ts";
import type { LockOptions } from "../../api/locks.ts";
import { HedgerowError } from "../../errors.ts";
import {
  ClaimService,
  type LockNextRequest,
  type LockReleasedRequest,
  type LockTurnRequest,
  type PassLockRequest,
} from "../../gen/hedgerow/v1/claims_pb.ts";
import { RateLimitedWarner } from "../../observe/rate-limited-warner.ts";
import { CALL_BOUNDS, CallLimiter } from "../../concurrency/call-limiter.ts";
import { type PeerRoute, serve } from "../../rpc/port.ts";
import { Operation, sleep } from "../../runtime/operation.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import type { Fence } from "../../store/ports.ts";
import { explainIfTimeout } from "../../portable/claims/held-claim.ts";
import { untilEnded } from "../../portable/claims/held-task.ts";
import { Lease } from "../../lease/lease.ts";
import { nameOfRow, namedRowName } from "../../lease/row-name.ts";
import { lockTiming } from "../../lease/timing.ts";
import { RESERVATION_MS } from "../../lease/wait-ids.ts";
import { AbandonedLocks } from "./abandoned-locks.ts";
import { Acquisition, type LeaseEvents } from "./acquisition.ts";
import { ExpiredLocks } from "./expired-locks.ts";
import {
  type AcceptGrant,
  FreeLocks,
  type LockGrant,
  lockTakenError,
  type LockTerms,
} from "./free-locks.ts";
import { HeldLock } from "./held-lock.ts";
import { writerOf } from "../../lease/lock-holder.ts";
import { LocalWaiters } from "./local-waiters.ts";
import { type AcquireOptions, LockLeases, type NamedLock } from "./lock-leases.ts";
import { LockQueueClient } from "./lock-queue-client.ts";
import {
  checkLockCount,
  LockQueueServer,
  type LockWaiter,
  type RequestFields,
  notifyWaiter,
} from "./lock-queue-server.ts";
import type { LocksOptions } from "./locks-options.ts";
import { ReleasedLocks } from "./released-locks.ts";

const {
  awaitLock,
  findLockQueues,
  leaveLock,
  lockReleased,
  locksReleased,
  lockNext,
  lockTurn,
  passLock,
  reservePositions,
} = ClaimService.method;

const TRY_TIMEOUT_MS = 10_000;
/** Reason of a wait that ends before its first attempt does. */
const NO_RESPONSE = "the database or the leader has not responded yet";
/** Milliseconds that a stopping node waits for the releases of abandoned locks. */
const RELEASE_AT_STOP_MS = 2_000;
/** Milliseconds that the release of all locks waits for its messages to waiters. The stop waits again at its end. */
const NOTIFY_AT_STOP_MS = 300;
/** Limits of concurrent releases. No release is rejected: there are no more of them than held locks. */
const RELEASE_BOUNDS = { ...CALL_BOUNDS, running: 128, waiting: Infinity };
/** Limits of concurrent first reads of a lock that no waiter delays. Each may need several calls to the store, which block the event loop. */
const FIRST_READ_BOUNDS = { ...CALL_BOUNDS, running: 16 };

/**
 * One node's named locks: those that it holds and those that it waits for.
 *
 * Only the lock's row decides who holds a lock. `FreeLocks` takes a lock without holder and waiters. Any other caller is
 * an `Acquisition`, which has a `Lease` on the row, and keeps a position in the leader's queue through the
 * `LockQueueClient`. The leader's `LockQueueServer` notifies the next waiter when the lock is free. The result is a
 * `HeldLock`. `LockLeases` serves clients that renew their locks themselves.
 */
export class Locks {
  /** Handlers for requests from other nodes. */
  readonly routes: readonly PeerRoute[] = [
    serve(awaitLock, async (request) => this.queues.serveAwait(request)),
    serve(reservePositions, async (request) => this.queues.serveReserve(request)),
    serve(leaveLock, async (request) => this.queues.serveLeave(request)),
    serve(findLockQueues, async (request) => this.queues.serveFind(request)),
    // Only 0.11.0 sends this.
    serve(lockReleased, async (request) => this.#serveReleased([request])),
    serve(locksReleased, async ({ locks }) => this.#serveReleased(locks)),
    serve(lockNext, async (request) => this.#serveNext(request)),
    serve(lockTurn, async (request) => this.#serveLockTurn(request)),
    serve(passLock, (request) => this.#servePass(request)),
  ];
  /** Lock queues that this node serves to others while it leads. */
  readonly queues: LockQueueServer;
  /** Locks of callers without a stream. */
  readonly leases: LockLeases;
  readonly #client: LockQueueClient;
  readonly #free: FreeLocks;
  readonly #waiters = new LocalWaiters();
  /** Held locks by name. */
  readonly #held = new Map<string, HeldLock>();
  /** Leases that are ending in the background. A stopping node waits for them: they have their own time limit. */
  readonly #ending = new Set<Promise<void>>();
  readonly #abandoned: AbandonedLocks;
  readonly #stopped = new AbortController();
  readonly #firstReads: CallLimiter;
  readonly #releases: CallLimiter;
  readonly #handOvers: CallLimiter;
  readonly #warner: RateLimitedWarner;
  readonly #sweeper: ReleasedLocks;

  constructor(private readonly options: LocksOptions) {
    this.queues = new LockQueueServer(options);
    this.#sweeper = new ReleasedLocks(options);
    this.#client = new LockQueueClient(options);
    const { clock } = options.runtime;
    this.#warner = new RateLimitedWarner(clock, options.logger);
    this.#abandoned = new AbandonedLocks(clock);
    this.#free = new FreeLocks(options, this.#client, this.#abandoned, this.#stopped.signal);
    const asGrant = (grant: LockGrant) => grant;
    this.leases = new LockLeases(options, this.#abandoned, {
      termsOf: (name, given) => this.#termsOf(name, given),
      acquire: (terms, call) => this.#acquire(terms, call, asGrant),
      tryAcquire: (terms, call) => this.#tryAcquire(terms, call, asGrant),
      acquireIfFree: (terms, call) => this.#acquireIfFree(terms, call),
      onReleased: (name, token) => void this.#client.released(name, token, ""),
    });
    const expired = new ExpiredLocks({
      ...options,
      onFreed: (holder, token) => this.#onFreed(holder, token),
    });
    options.directory.onChange(() => {
      void this.#sweeper.sweepDuringTerm();
      void expired.sweepDuringTerm();
    });
    this.#firstReads = new CallLimiter(clock, this.#stopped.signal, FIRST_READ_BOUNDS);
    // Never aborts, since a stopping node must release its locks.
    const { signal: never } = new AbortController();
    this.#releases = new CallLimiter(clock, never, RELEASE_BOUNDS);
    this.#handOvers = new CallLimiter(clock, never, RELEASE_BOUNDS);
  }

  get held(): HeldLock[] {
    return [...this.#held.values()];
  }

  /** Number of held locks, and of callers that wait for a lock. */
  get stats(): { readonly held: number; readonly waiting: number } {
    return { held: this.#held.size + this.leases.held, waiting: this.#waiters.size };
  }

  /** Messages in progress that tell waiters and the leader of releases. */
  get pendingNotices(): Promise<void>[] {
    return this.#client.notices.all;
  }

  /** Called when this node gains or loses the leader's lease. */
  onLeaderChange(leads: boolean): void {
    if (!leads) this.queues.close();
  }

  /** Called when the database rejected a write with this token. The lock is then lost. */
  invalidate({ name, token }: Fence): void {
    const held = this.#held.get(nameOfRow(name));
    if (held?.token !== String(token)) return;
    held.lease.invalidate(token);
    held.lose("another caller has taken it");
  }

  /** Returns the lock of this name. Throws `invalid_argument` or `too_large` for an invalid name, lease or label. */
  lock(name: string, given: LockOptions = {}): NamedLock {
    const terms = this.#termsOf(name, given);
    const hold = (grant: LockGrant) => this.#hold(terms, grant);
    return {
      name,
      acquire: ({ timeoutMs, ...options } = {}) =>
        timeoutMs !== undefined && timeoutMs <= 0
          ? this.#tryAcquire(terms, options, hold) // a single read takes longer than a zero timeout
          : this.#acquire(terms, { ...options, timeoutMs }, hold),
      tryAcquire: (options = {}) => this.#tryAcquire(terms, options, hold),
    };
  }

  #termsOf(name: string, { leaseMs = DEFAULT_LOCK_LEASE_MS, label }: LockOptions): LockTerms {
    namedRowName(name);
    const { protections, self } = this.options;
    return { name, timing: lockTiming(leaseMs, protections), writer: writerOf(self, label) };
  }

  #serveReleased(locks: readonly RequestFields<LockReleasedRequest>[]): Record<string, never> {
    checkLockCount(locks);
    for (const lock of locks) {
      this.queues.serveReleased(lock);
      this.#sweeper.countRelease();
      this.options.onReleased?.({ name: namedRowName(lock.name), token: Number(lock.token) });
    }
    return {};
  }

  /** Called when this node has freed an expired lock as the leader. `token` is that of the released row. */
  #onFreed(holder: Fence, token: number): void {
    void this.#client.released(nameOfRow(holder.name), token, "");
    this.options.onReleased?.(holder);
  }

  /** Handles the leader's message about the first waiter for a lock that this node or its client holds. */
  #serveNext({
    name,
    token,
    contender,
    member,
  }: RequestFields<LockNextRequest>): Record<string, never> {
    const held = this.#held.get(name);
    const next = { contender, member, since: 0 };
    if (held?.token === String(token)) held.next = next;
    else this.leases.setNext(name, String(token), next);
    return {};
  }

  /** Handles the message that a lock is free and a waiter of this node is next. */
  #serveLockTurn({ name, contender, token }: RequestFields<LockTurnRequest>): { waiting: boolean } {
    const acquisition = this.#waiters.acquisitionOf(name, contender);
    acquisition?.onLockFree(Number(token));
    return { waiting: acquisition !== null };
  }

  /** Handles the message that a holder has given up a lock for a waiter of this node. */
  async #servePass({
    name,
    contender,
    token,
  }: RequestFields<PassLockRequest>): Promise<{ taken: boolean }> {
    const acquisition = this.#waiters.acquisitionOf(name, contender);
    if (acquisition === null) return { taken: false };
    const taken = await acquisition.takeOverFrom(Number(token));
    // The report ends the former holder's ephemeral keys. From here it leaves before the new holder's first call.
    if (taken) void this.#client.released(name, Number(token), contender);
    return { taken };
  }

  /** Fails waiting and later callers with `stopped`. */
  refuseCallers(): void {
    this.#stopped.abort(new HedgerowError("stopped", "the node is stopping"));
  }

  /** Refuses callers, and releases all held locks, whose signals abort. Takes 5 s at most. */
  async stop(): Promise<void> {
    this.refuseCallers();
    const releases = this.held.map((held) => {
      held.lose("the node is stopping");
      return held.release();
    });
    // Callers that fail now end their leases first. One may still acquire its lock, which must then be released.
    await sleep(this.options.runtime.clock, 0);
    const abandoned = this.#abandoned.waitForAllReleases(RELEASE_AT_STOP_MS);
    await Promise.all([...releases, ...this.#ending, abandoned]);
    await untilEnded(this.options.runtime.clock, this.pendingNotices, NOTIFY_AT_STOP_MS);
    this.queues.close();
  }

  async #acquire<Held>(
    terms: LockTerms,
    call: AcquireOptions,
    accept: AcceptGrant<Held>,
  ): Promise<Held | HeldLock> {
    const { name } = terms;
    const { clock, random } = this.options.runtime;
    const { waitId, waitedMs = 0 } = call;
    const since = clock.now() - waitedMs;
    using operation = new Operation(clock, quoted(name), call, Infinity, this.#stopped.signal);
    operation.check();
    using waiter = this.#waiters.enter(name, since);
    try {
      if (waiter.turn !== null) {
        // Only a later call has a reservation. Each earlier call of a client has waited at least 1 s.
        if (waitId !== undefined && waitedMs >= RESERVATION_MS)
          this.#client.endReservation(name, waitId);
        await operation.race(waiter.turn.promise);
      }
      // A caller that has met another at this node expects more waiters.
      const free = waiter.isAlone
        ? await this.#free.acquire(terms, operation, accept).catch((error: unknown) => {
            throw explainIfTimeout(error, NO_RESPONSE, error);
          })
        : null;
      if (free !== null) return free;
      const acquisition = new Acquisition({
        directory: this.options.directory,
        clock,
        client: this.#client,
        name,
        contender: random.id(),
        since,
        waitId,
        callersBehind: () => this.#waiters.callersBehind(name, waiter),
        openLease: (contending) => this.#openLease(terms, contending),
      });
      waiter.acquisition = acquisition;
      await this.#firstReads.run(operation, 0, () => operation.race(acquisition.start()));
      return await operation.race(acquisition.held);
    } catch (error) {
      const { acquisition } = waiter;
      const nextWaitId = HedgerowError.is(error, "timeout") ? call.nextWaitId : undefined;
      const reserving =
        nextWaitId === undefined ? null : this.#client.reserve(name, nextWaitId, since);
      if (acquisition !== null) this.#end(name, acquisition.abandon(reserving));
      // The node's next caller starts only afterwards, since it would find no waiter ahead.
      if (reserving !== null) await reserving;
      throw acquisition === null ? error : this.#waitError(error, name, acquisition);
    }
  }

  /** Adds to a timeout why the lock was not acquired. */
  #waitError(
    error: unknown,
    name: string,
    { failure, hasMissed, isBehindOthers }: Acquisition,
  ): unknown {
    const reason = hasMissed ? "another caller holds the lock" : NO_RESPONSE;
    const other = isBehindOthers && !hasMissed ? "other callers wait for the lock" : reason;
    const holder = this.#held.has(name) ? "this node holds the lock: release it first" : other;
    return explainIfTimeout(error, failure?.message ?? holder, failure ?? error);
  }

  /** Returns null if the caller would have to queue. */
  async #acquireIfFree(terms: LockTerms, call: CallOptions): Promise<LockGrant | null> {
    const { name } = terms;
    const { clock } = this.options.runtime;
    using operation = new Operation(clock, quoted(name), call, Infinity, this.#stopped.signal);
    operation.check();
    if (this.#waiters.has(name)) return null;
    return await this.#free.acquire(terms, operation, (grant) => grant);
  }

  async #tryAcquire<Held>(
    terms: LockTerms,
    call: CallOptions,
    accept: AcceptGrant<Held>,
  ): Promise<Held | HeldLock> {
    const { name } = terms;
    const { clock } = this.options.runtime;
    const stopped = this.#stopped.signal;
    using operation = new Operation(clock, quoted(name), call, TRY_TIMEOUT_MS, stopped);
    const free = await this.#free.tryAcquire(terms, operation, accept);
    if (free !== null) return free;
    return await this.#firstReads.run(operation, 0, async () => {
      const { promise, resolve, reject } = Promise.withResolvers<HeldLock>();
      const lease = this.#openLease(terms, {
        onHeld: resolve,
        onMiss: (error) => reject(error ?? lockTakenError(name)),
      });
      lease.start();
      try {
        return await operation.race(promise);
      } catch (error) {
        this.#end(name, lease.stop());
        throw error;
      }
    });
  }

  /** Starts to renew a grant. */
  #hold(terms: LockTerms, { token, sentAt }: LockGrant): HeldLock {
    let gained: HeldLock | undefined;
    const onHeld = (held: HeldLock) => (gained = held);
    this.#openLease(terms, { onHeld, onMiss: () => {} }).startHolding(token, sentAt);
    return gained as HeldLock;
  }

  #openLease({ name, ...terms }: LockTerms, events: LeaseEvents): Lease {
    const { store, runtime, logger, protections } = this.options;
    /** Cleared once the lock is held, since thousands of held locks would keep as many waiters in memory. */
    let contending: LeaseEvents | null = events;
    let held: HeldLock | null = null;
    const lease = new Lease({
      store,
      runtime,
      logger,
      ...terms,
      rowName: namedRowName(name),
      fenced: protections,
      once: true,
      warner: this.#warner,
      onMiss: (error) => contending?.onMiss(error),
      othersTurnMs: async (token) => (await contending?.othersTurnMs?.(token)) ?? 0,
      onChange: (holds, token, why) => {
        if (holds) {
          const gained: HeldLock = new HeldLock(name, token, lease, () => this.#release(gained));
          held = gained;
          this.#held.set(name, gained);
          contending?.onHeld(gained);
          contending = null;
        } else if (held !== null) {
          if (this.#held.get(name) === held) this.#held.delete(name);
          held.lose(why);
        }
      },
    });
    return lease;
  }

  /** Waits in the background for the end of a lease. If it had acquired the lock after all, informs the next waiter. */
  #end(name: string, stopping: Promise<number | null>): void {
    const ending = stopping.then((token) => {
      this.#ending.delete(ending);
      if (token !== null) void this.#handOver(name, token, null);
    });
    this.#ending.add(ending);
    this.#abandoned.add(name, ending);
  }

  /** Resolves when the lease has ended. Then notifies other nodes that the lock is free. */
  async #release(held: HeldLock): Promise<void> {
    const operation = new Operation(this.options.runtime.clock, "release", {}, Infinity);
    const token = await this.#releases.run(operation, 0, () => held.lease.stop());
    if (token === null) return;
    const handOver = () => this.#handOver(held.name, token, held.next);
    void this.#client.notices.add(this.#handOvers.run(operation, 0, handOver));
  }

  /** Informs the next waiter directly if this node knows one, and the leader in any case. */
  #handOver(name: string, token: number, next: LockWaiter | null): Promise<void> {
    if (next !== null) {
      const notified = notifyWaiter(this.options, name, next, token).then(async (waits) => {
        if (!waits) await this.#client.leave(name, next.contender, 0);
      });
      void this.#client.notices.add(notified);
    }
    return this.#client.released(name, token, next?.contender ?? "");
  }
}

function quoted(name: string): string {
  return `lock ${JSON.stringify(name)}`;
}
