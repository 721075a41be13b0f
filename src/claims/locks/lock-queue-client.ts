import type { DescMessage, DescMethodUnary, MessageInitShape } from "@bufbuild/protobuf";
import { PendingNotices } from "../../concurrency/pending-notices.ts";
import { TickBatcher } from "../../concurrency/tick-batcher.ts";
import { errorFields, HedgerowError } from "../../errors.ts";
import {
  type AwaitLockResponseSchema,
  ClaimService,
  type LockReleasedRequest,
} from "../../gen/hedgerow/v1/claims_pb.ts";
import { askLeader, type LeaderAccess, type LeaderReply } from "../../leader/call-leader.ts";
import { Operation } from "../../runtime/operation.ts";
import { MAX_WAITED_MS } from "../../limits.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import { MAX_LOCKS, type RequestFields } from "./lock-queue-server.ts";

const { awaitLock, findLockQueues, leaveLock, locksReleased, reservePositions } =
  ClaimService.method;

/** Milliseconds that a new waiter tries to enter the queue before it reads the lock without a position. */
const ENTER_TIMEOUT_MS = 1_000;
const ENTER_ATTEMPTS = 3;
/** Milliseconds that a node tries to report a release, or that a waiter has left. */
const REPORT_TIMEOUT_MS = 2_000;
/** Milliseconds after which an attempt is replaced by the next one. */
const ATTEMPT_TIMEOUT_MS = 500;
/** Milliseconds that a caller waits to learn whether a lock has waiters. Afterwards it queues. */
const FIND_TIMEOUT_MS = 250;
/** Milliseconds that the end of a client's call waits for its reservation. */
const RESERVE_TIMEOUT_MS = 250;
/** A lost message does not delay the next ones. Under load the messages still have many locks each. */
const BATCH_LIMITS = { pending: 4, size: MAX_LOCKS };

/** A caller that asks for its position. */
export interface QueueRequest {
  readonly name: string;
  /** Id of the waiter. */
  readonly contender: string;
  /** Start of the wait, by the clock's `now`. */
  readonly since: number;
  /** See `WaitIds`. */
  readonly waitId: string | undefined;
  /** Number of callers that wait behind this one on its node. */
  readonly callersBehind: () => number;
}

interface QueueQuery {
  readonly name: string;
  readonly resolve: (mayHaveWaiters: boolean) => void;
}

interface PendingReservation {
  readonly name: string;
  readonly waitId: string;
  /** Start of the wait; undefined ends the reservation. */
  readonly since?: number;
  readonly resolve?: () => void;
}

interface ReleaseReport {
  readonly lock: RequestFields<LockReleasedRequest>;
  /** End of the attempts, by the clock's `now`. */
  readonly deadline: number;
  readonly resolve: () => void;
}

/** Client of the leader's lock queues. All its messages can be repeated. */
export class LockQueueClient {
  /** The reports in progress. */
  readonly notices = new PendingNotices();
  readonly #queries: TickBatcher<QueueQuery>;
  readonly #reservations: TickBatcher<PendingReservation>;
  readonly #releases: TickBatcher<ReleaseReport>;
  /** Fencing token of the last leader that lacked the methods for many locks, as Go's hedge does. */
  #goLeaderToken: number | null = null;

  constructor(private readonly options: LeaderAccess) {
    const { clock } = options.runtime;
    this.#queries = new TickBatcher(clock, BATCH_LIMITS, (batch) => this.#findQueues(batch));
    this.#reservations = new TickBatcher(clock, BATCH_LIMITS, (batch) => this.#reserveAll(batch));
    this.#releases = new TickBatcher(clock, BATCH_LIMITS, (batch) => this.#reportReleases(batch));
  }

  /** Resolves to false only if the leader had no waiter for the lock at some time after this call. */
  mayHaveWaiters(name: string): Promise<boolean> {
    return new Promise((resolve) => {
      if (this.#hasCurrentLeader()) this.#queries.add({ name, resolve });
      else resolve(true);
    });
  }

  /**
   * Enters the queue, or keeps the position there. `since` is the start of the wait by this node's clock. Resolves to
   * null if this fails, within a second.
   */
  enter(
    { name, contender, since, waitId, callersBehind }: QueueRequest,
    signal: AbortSignal,
  ): Promise<LeaderReply<typeof AwaitLockResponseSchema> | null> {
    const { self: member } = this.options;
    // Created for each attempt, since the waiting time grows.
    const request = () => {
      const waitedMs = this.#waitedMs(since);
      return { name, contender, member, waitedMs, waitId, callersBehind: callersBehind() };
    };
    const limits = { timeoutMs: ENTER_TIMEOUT_MS, signal };
    return this.#ask(awaitLock, request, limits, ENTER_ATTEMPTS);
  }

  /** Reserves a position for a client's next call, which has `waitId`. Resolves also after a failure. */
  reserve(name: string, waitId: string, since: number): Promise<void> {
    return new Promise((resolve) => this.#reservations.add({ name, waitId, since, resolve }));
  }

  /** Ends the reservation of a call that does not enter the queue yet. If the message is lost, the reservation expires. */
  endReservation(name: string, waitId: string): void {
    this.#reservations.add({ name, waitId });
  }

  /**
   * Leaves the queue: the lock was acquired with `token`, or is not wanted any more (0). If the message is lost, the
   * next waiter starts a moment later.
   */
  leave(name: string, contender: string, token: number): Promise<void> {
    const { self: member } = this.options;
    const request = { name, contender, token: BigInt(token), member };
    return this.notices.add(this.#report(leaveLock, request, REPORT_TIMEOUT_MS));
  }

  /**
   * Reports that the lock is free, and that this node has notified the waiter `notified` ("": none). If the message is
   * lost, the next waiter waits until the lease expires.
   */
  released(name: string, token: number, notified: string): Promise<void> {
    const lock = { name, token: BigInt(token), told: notified };
    const deadline = this.options.runtime.clock.now() + REPORT_TIMEOUT_MS;
    return this.notices.add(
      new Promise<void>((resolve) => this.#releases.add({ lock, deadline, resolve })),
    );
  }

  /** Whether a leader is known, and is not known to be Go's hedge. */
  #hasCurrentLeader(): boolean {
    const { leader } = this.options.directory;
    return leader !== null && leader.token !== this.#goLeaderToken;
  }

  async #findQueues(batch: readonly QueueQuery[]): Promise<void> {
    const request = () => ({ names: batch.map(({ name }) => name) });
    const response = await this.#ask(findLockQueues, request, { timeoutMs: FIND_TIMEOUT_MS }, 1);
    const queued = response && new Set(response.reply.names);
    for (const { name, resolve } of batch) resolve(queued?.has(name) ?? true);
  }

  async #reserveAll(batch: readonly PendingReservation[]): Promise<void> {
    const request = () => ({
      member: this.options.self,
      reservations: batch.map(({ name, waitId, since }) => ({
        name,
        waitId,
        waitedMs: since === undefined ? undefined : this.#waitedMs(since),
      })),
    });
    if (this.#hasCurrentLeader())
      await this.#ask(reservePositions, request, { timeoutMs: RESERVE_TIMEOUT_MS }, 1);
    for (const { resolve } of batch) resolve?.();
  }

  #waitedMs(since: number): number {
    return Math.round(
      Math.min(MAX_WAITED_MS, Math.max(0, this.options.runtime.clock.now() - since)),
    );
  }

  async #reportReleases(batch: readonly ReleaseReport[]): Promise<void> {
    const { clock } = this.options.runtime;
    if (batch.length > 1 && this.#hasCurrentLeader()) {
      const request = () => ({ locks: batch.map(({ lock }) => lock) });
      if (await this.#ask(locksReleased, request, { timeoutMs: ATTEMPT_TIMEOUT_MS }, 1)) {
        for (const { resolve } of batch) resolve();
        return;
      }
    }
    // The retries of single reports hold back no later batch.
    for (const { lock, deadline, resolve } of batch) {
      void this.#report(locksReleased, { locks: [lock] }, deadline - clock.now()).then(resolve);
    }
  }

  async #report<I extends DescMessage, O extends DescMessage>(
    method: DescMethodUnary<I, O>,
    request: MessageInitShape<I>,
    timeoutMs: number,
  ): Promise<void> {
    await this.#ask(method, () => request, { timeoutMs }, Infinity);
  }

  /** Returns null if the leader does not respond, since its queues are only hints. */
  async #ask<I extends DescMessage, O extends DescMessage>(
    method: DescMethodUnary<I, O>,
    request: () => MessageInitShape<I>,
    limits: CallOptions,
    attempts: number,
  ): Promise<LeaderReply<O> | null> {
    const { runtime, logger, directory, shutdown } = this.options;
    const leader = directory.leader?.token ?? null;
    using operation = new Operation(
      runtime.clock,
      method.name,
      limits,
      REPORT_TIMEOUT_MS,
      shutdown,
    );
    try {
      const rules = { attempts, attemptTimeoutMs: ATTEMPT_TIMEOUT_MS };
      return await askLeader(this.options, operation, method, request, rules);
    } catch (error) {
      // A leader that lacks reservations may still have the methods for many locks.
      const isUnknown = HedgerowError.is(error, "not_found", "not_supported");
      if (isUnknown && method.name !== reservePositions.name) this.#goLeaderToken = leader;
      const fields = { method: method.name, ...errorFields(error) };
      if (fields.code !== "canceled") logger.debug("cannot reach the lock queues", fields);
      return null;
    }
  }
}
