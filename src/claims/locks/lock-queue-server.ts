import { HedgerowError, messageOf } from "../../errors.ts";
import {
  type AwaitLockRequest,
  ClaimService,
  type FindLockQueuesRequest,
  type LeaveLockRequest,
  type LockReleasedRequest,
  type ReservePositionsRequest,
} from "../../gen/hedgerow/v1/claims_pb.ts";
import { checkName } from "../../limits.ts";
import { callNode, type LeaderAccess, notLeaderError } from "../../leader/call-leader.ts";
import { checkWaitId, RESERVATION_MS } from "../../lease/wait-ids.ts";
import { namedRowName } from "../../lease/row-name.ts";
import type { Timer } from "../../runtime/runtime.ts";

const { lockNext, lockTurn } = ClaimService.method;

/** Interval in milliseconds at which waiters confirm that they are still waiting. */
export const REFRESH_MS = 5_000;
/** Milliseconds after which a waiter without confirmation is removed. An empty queue is deleted after the same time. */
const FORGET_MS = 3 * REFRESH_MS;
/** Maximum waiters in all queues. More callers wait without a position. */
const MAX_WAITERS = 100_000;
/** Milliseconds for the next waiter to take a free lock, before the following waiter is notified too. */
export const HANDOVER_MS = 500;

/** Maximum locks in one message. */
export const MAX_LOCKS = 256;

/** The fields of a message. */
export type RequestFields<Message> = Omit<Message, "$typeName" | "$unknown">;

/**
 * Queues of all named locks, in the leader's memory. The queues are only hints: the database decides who holds a lock.
 * They end with the leader's term. Waiters report to the next leader how long they have waited.
 */
export class LockQueueServer {
  readonly #queues = new Map<string, LockQueue>();
  /** Fencing token of the term in which the queues were created. */
  #token = 0;
  #total = { waiting: 0 };
  #sweptAt = 0;

  constructor(private readonly options: LeaderAccess) {}

  /** Enters a waiter, or keeps its position. Returns the number of waiters ahead. Throws `not_leader`, `overloaded`. */
  serveAwait({
    name,
    contender,
    member,
    waitedMs,
    callersBehind,
    waitId,
  }: RequestFields<AwaitLockRequest>): {
    ahead: number;
  } {
    checkName(contender, "contender");
    checkName(member, "member");
    this.#checkLeads(name);
    const now = this.options.runtime.clock.now();
    this.#sweep(now);
    if (this.#total.waiting >= MAX_WAITERS && this.#queues.get(name)?.has(contender) !== true) {
      const message = `${MAX_WAITERS} wait for locks already: try again later`;
      throw new HedgerowError("overloaded", message);
    }
    const waiter = { contender, member, since: now - waitedMs };
    return { ahead: this.#queueOf(name).enter(waiter, callersBehind, now, waitId) };
  }

  /** Reserves positions as far as the queues have capacity, and ends reservations. Throws `not_leader`. */
  serveReserve({
    reservations,
    member,
  }: RequestFields<ReservePositionsRequest>): Record<string, never> {
    checkLockCount(reservations);
    checkName(member, "member");
    const now = this.options.runtime.clock.now();
    for (const { name, waitId, waitedMs } of reservations) {
      checkWaitId(waitId);
      this.#checkLeads(name);
      if (waitedMs === undefined) this.#queues.get(name)?.endReservation(waitId);
      else if (this.#total.waiting < MAX_WAITERS)
        this.#queueOf(name).reserve({ contender: waitId, member, since: now - waitedMs }, now);
    }
    return {};
  }

  /** Returns the names that have waiters. Throws `not_leader`. */
  serveFind({ names }: RequestFields<FindLockQueuesRequest>): { names: string[] } {
    checkLockCount(names);
    this.#checkTerm();
    this.#sweep(this.options.runtime.clock.now());
    return { names: names.filter((name) => (this.#queues.get(name)?.length ?? 0) > 0) };
  }

  /** Removes a waiter: it acquired the lock with `token`, or does not want it any more (0). */
  serveLeave({
    name,
    contender,
    token,
    member,
  }: RequestFields<LeaveLockRequest>): Record<string, never> {
    this.#checkLeads(name);
    const queue = this.#queues.get(name);
    queue?.take(Number(token), member);
    queue?.leave(contender);
    return {};
  }

  /** Handles a release: notifies the first waiter, unless the holder has done so. */
  serveReleased({
    name,
    token,
    told: notified,
  }: RequestFields<LockReleasedRequest>): Record<string, never> {
    this.#checkLeads(name);
    this.#queues.get(name)?.release(Number(token), notified);
    return {};
  }

  /** Queues with waiters, by lock name. */
  get queues(): ReadonlyMap<string, LockQueue> {
    this.#sweep(this.options.runtime.clock.now());
    return new Map(this.#queues.entries().filter(([, queue]) => queue.first(1).length > 0));
  }

  /** Drops all queues, and ends their notifications. */
  close(): void {
    for (const queue of this.#queues.values()) queue.close();
    this.#queues.clear();
    this.#total = { waiting: 0 };
  }

  #queueOf(name: string): LockQueue {
    const queue = this.#queues.get(name) ?? new LockQueue(name, this.options, this.#total);
    this.#queues.set(name, queue);
    return queue;
  }

  #checkLeads(name: string): void {
    namedRowName(name);
    this.#checkTerm();
  }

  /** Checks that this node leads, and drops the queues of an earlier term. */
  #checkTerm(): void {
    const claim = this.options.leadership.heldLease();
    if (claim === null) throw notLeaderError("lock: this node does not lead", this.options);
    if (claim.token !== this.#token) this.close();
    this.#token = claim.token;
  }

  #sweep(now: number): void {
    if (now - this.#sweptAt < REFRESH_MS) return;
    this.#sweptAt = now;
    for (const [name, queue] of this.#queues) {
      queue.forget(now - FORGET_MS);
      if (queue.length === 0 && queue.seenAt < now - FORGET_MS) this.#queues.delete(name);
    }
  }
}

/** Throws `invalid_argument` if a message has too many locks. */
export function checkLockCount({ length }: readonly unknown[]): void {
  if (length <= MAX_LOCKS) return;
  throw new HedgerowError(
    "invalid_argument",
    `the message has ${length} locks: send at most ${MAX_LOCKS}`,
  );
}

/** A waiter for a lock, as the leader knows it. */
export interface LockWaiter {
  /** Id of the waiter. A repeated request with the same id keeps the position. */
  readonly contender: string;
  /** Address of the waiter's node. */
  readonly member: string;
  /** Start of the wait. All times are by the leader's clock, in milliseconds. */
  readonly since: number;
}

interface QueueEntry extends LockWaiter {
  seenAt: number;
  /** Number of callers that wait behind this one on its node. */
  callersBehind: number;
  /** Whether the waiter was notified that the lock is free, and has neither taken it nor asked again. */
  notified: boolean;
  /** Ends a reservation, whose `contender` is the id of a client's next call; null for a waiter. */
  readonly expiry: Timer | null;
}

/**
 * The waiters for one lock in FIFO order, in the leader's memory. Notifies the next waiter when the lock is free, and
 * the holder when another waiter becomes the first.
 */
export class LockQueue {
  /** Time of the last request. */
  seenAt = 0;
  /** Token of the last release, until a new holder is known. */
  #freed: number | null = null;
  /** Fires when the notified waiter has not taken the free lock. */
  #handoverTimer: Timer | null = null;
  /** The newest token that was acquired or released. */
  #newest = 0;
  /** Address of the holder, and the next waiter that was last reported to it. */
  #holder: { readonly member: string; reportedNext: string | null } | null = null;
  /** Waiters and reservations. */
  readonly #entries: QueueEntry[] = [];
  readonly #reservations = new Map<string, QueueEntry>();

  /** `total` counts the waiters and reservations of all queues. */
  constructor(
    private readonly name: string,
    private readonly access: LeaderAccess,
    private readonly total: { waiting: number },
  ) {}

  get length(): number {
    return this.#entries.length;
  }

  /** Number of the waiters, and of the callers behind them on their nodes. */
  get callers(): number {
    const count = this.#waiters.reduce((sum, { callersBehind }) => sum + 1 + callersBehind, 0);
    return Math.min(count, 2 ** 32 - 1); // reported as a uint32
  }

  /** The first `count` waiters. */
  first(count: number): readonly LockWaiter[] {
    return this.#waiters.slice(0, count);
  }

  has(contender: string): boolean {
    return this.#entries.some((entry) => entry.contender === contender);
  }

  /** Enters a waiter or keeps its position. Ends the reservation for `waitId`. Returns the number of waiters ahead. */
  enter(waiter: LockWaiter, callersBehind: number, now: number, waitId?: string): number {
    this.seenAt = now;
    const known = this.#waiterOf(waiter.contender);
    if (known !== undefined) {
      // A notified waiter has read the row and asks again, so the lock is not free.
      if (known.notified) this.#freed = null;
      known.notified = false;
      known.seenAt = now;
      known.callersBehind = callersBehind;
      return this.#countAhead(known);
    }
    const added = { ...waiter, callersBehind, seenAt: now, notified: false, expiry: null };
    this.#insert(added);
    if (waitId !== undefined) this.endReservation(waitId);
    this.#notifyHolder();
    return this.#countAhead(added);
  }

  /** Keeps a position for a client's next call. The reservation counts as a waiter that does not take the lock. */
  reserve(waiter: LockWaiter, now: number): void {
    const { contender: waitId } = waiter;
    if (this.#reservations.has(waitId)) return;
    this.seenAt = now;
    const expiry = this.access.runtime.clock.schedule(RESERVATION_MS, () =>
      this.endReservation(waitId),
    );
    const entry = { ...waiter, callersBehind: 0, seenAt: now, notified: false, expiry };
    this.#reservations.set(waitId, entry);
    this.#insert(entry);
    this.#notifyHolder();
  }

  endReservation(waitId: string): void {
    const entry = this.#reservations.get(waitId);
    if (entry === undefined) return;
    this.#reservations.delete(waitId);
    entry.expiry?.cancel();
    this.#remove(entry);
  }

  /** Removes a waiter. Keeps reservations: a holder cannot notify a reservation, and reports it as a waiter that has left. */
  leave(contender: string): void {
    this.#remove(this.#waiterOf(contender));
  }

  /** Records that the lock was acquired. Messages can overtake each other, so its release may be known already. */
  take(token: number, member: string): void {
    if (token <= this.#newest) return;
    this.#newest = token;
    this.#freed = null;
    this.#holder = { member, reportedNext: null };
  }

  /** Records a release, unless it is outdated. The holder itself has notified the waiter `notified` ("": none). */
  release(token: number, notified: string): void {
    if (token < this.#newest || token === this.#freed) return;
    this.#newest = token;
    this.#freed = token;
    this.#holder = null;
    for (const entry of this.#entries) entry.notified = entry.contender === notified;
    if (this.has(notified)) this.#awaitHandover();
    else this.#notifyNext();
  }

  /** Removes waiters that have not asked since `moment`. */
  forget(moment: number): void {
    const silent = this.#entries.filter(({ seenAt }) => seenAt < moment);
    for (const { contender } of silent) this.leave(contender);
  }

  /** Ends all notifications. */
  close(): void {
    this.#handoverTimer?.cancel();
    this.#freed = null;
    this.#holder = null;
    for (const { expiry } of this.#entries) expiry?.cancel();
  }

  /** The entries without reservations. */
  get #waiters(): QueueEntry[] {
    return this.#entries.filter(({ expiry }) => expiry === null);
  }

  #insert(entry: QueueEntry): void {
    const at = this.#entries.findLastIndex(({ since }) => since <= entry.since) + 1;
    this.#entries.splice(at, 0, entry);
    this.total.waiting++;
  }

  /** Removes an entry. If it was notified that the lock is free, the next waiter is notified at once. */
  #remove(entry: QueueEntry | undefined): void {
    if (entry !== undefined) {
      this.#entries.splice(this.#entries.indexOf(entry), 1);
      this.total.waiting--;
      if (entry.notified) this.#notifyNext();
    }
    this.#notifyHolder();
  }

  #waiterOf(contender: string): QueueEntry | undefined {
    return this.#entries.find((entry) => entry.contender === contender && entry.expiry === null);
  }

  /** All reservations count as one waiter, since they end long before the waiter asks again. */
  #countAhead(entry: QueueEntry): number {
    const at = this.#entries.indexOf(entry);
    if (this.#reservations.size === 0) return at;
    const waiters = this.#entries.slice(0, at).filter(({ expiry }) => expiry === null).length;
    return Math.min(at, waiters + 1);
  }

  /** Gives the notified waiter time to take the lock. */
  #awaitHandover(): void {
    this.#handoverTimer?.cancel();
    const { clock } = this.access.runtime;
    this.#handoverTimer = clock.schedule(HANDOVER_MS, () => this.#notifyNext());
  }

  /** Notifies the next waiter that the lock is free. After the last waiter, the lock counts as taken. */
  #notifyNext(): void {
    const freed = this.#freed;
    if (freed === null || this.access.leadership.heldLease() === null) return;
    const waiter = this.#entries.find(({ notified }) => !notified);
    if (waiter === undefined) {
      this.#freed = null;
      return;
    }
    waiter.notified = true;
    this.#awaitHandover();
    if (waiter.expiry !== null) return;
    void notifyWaiter(this.access, this.name, waiter, freed).then((waits) => {
      if (!waits) this.leave(waiter.contender);
    });
  }

  #notifyHolder(): void {
    const [next] = this.#entries;
    const holder = this.#holder;
    if (next === undefined || holder === null || holder.reportedNext === next.contender) return;
    holder.reportedNext = next.contender;
    const { access, name } = this;
    const { contender, member } = next;
    const request = { name, token: BigInt(this.#newest), contender, member };
    const limits = { timeoutMs: HANDOVER_MS };
    callNode(access, holder.member, lockNext, request, limits).catch((thrown: unknown) => {
      const error = messageOf(thrown);
      access.logger.debug("cannot notify the holder of the next waiter", { name, error });
    });
  }
}

/** Notifies a waiter that the lock is free. Returns whether it is still waiting: false if its node does not respond. */
export async function notifyWaiter(
  access: LeaderAccess,
  name: string,
  { contender, member }: LockWaiter,
  freed: number,
): Promise<boolean> {
  const request = { name, contender, token: BigInt(freed) };
  const limits = { timeoutMs: HANDOVER_MS };
  try {
    return (await callNode(access, member, lockTurn, request, limits)).waiting;
  } catch (thrown) {
    const error = messageOf(thrown);
    access.logger.debug("cannot notify the next waiter", { name, member, error });
    return false;
  }
}
