import { HedgerowError, messageOf } from "../../../errors.ts";
import { RateLimitedWarner } from "../../../observe/rate-limited-warner.ts";
import { Operation } from "../../../runtime/operation.ts";
import type { Clock, Timer } from "../../../runtime/runtime.ts";
import { type BackendActivity, Backends } from "./backends.ts";
import type { Connection } from "./connection.ts";
import type { Connector } from "./connector.ts";
import {
  isConnectionLost,
  isConnectRefusal,
  isMissingTable,
  isReplica,
  postgresError,
} from "../errors.ts";
import { isLog, LaneLimits, type LaneName, type LaneRequest, LANES } from "./lane-limits.ts";
import { type PoolBudget, PoolSize } from "./pool-size.ts";
import { StallMeter } from "./stall-meter.ts";

/** Number of idle connections that stay open. */
const KEPT_IDLE = 2;
/** Milliseconds after which the other idle connections are closed. */
const IDLE_MS = 3_000;
/** Idle milliseconds after which a connection is checked before a write that its caller cannot retry. */
const TRUSTED_MS = 250;
/** Milliseconds without a new connection after the server has refused one, while others work. */
const REFUSED_MS = 1_000;
/** Milliseconds after which no waiter relies on a connection attempt, which may have fallen silent. */
const SLOW_CONNECT_MS = 1_000;
/** Milliseconds between two checks of pending statements and idle connections. */
const TICK_MS = 50;
/** Maximum milliseconds between two inspections of a slow statement. */
const MAX_INSPECTION_PAUSE_MS = 2_000;
/** Timeout of an inspection's statements, as a multiple of its connection's `inspectAfterMs`. */
const INSPECTION_TIMEOUT_FACTOR = 4;
/** Milliseconds for which an inspection waits for a connection. */
const INSPECTION_WAIT_MS = 10_000;
/** Milliseconds for which a sweep of orphaned backends may run. */
const SWEEP_TIMEOUT_MS = 10_000;

/** A statement that needs a connection. */
export interface ConnectionRequest extends LaneRequest {
  /** Whether the statement is a write that its caller retries after an unknown outcome. */
  readonly isRetried?: boolean;
  /**
   * Milliseconds that the statement or its response may still be on the network when its backend is found idle.
   * `isReceived`: whether the backend is known to have received the statement.
   */
  readonly transitMs: (isReceived: boolean) => number;
}

/** The checkout of a connection for one statement. It lasts until the backend is done, even if the caller has left. */
export interface Checkout {
  readonly connection: Connection;
  /** null for the check of an idle connection, and for a sweep. */
  readonly request: ConnectionRequest | null;
  readonly startedAt: number;
  readonly deadline: number;
  /** Time from which the statement is overdue. Like the next two times, it is postponed by stalls of the event loop. */
  overdueAt: number;
  /** Time at which the statement is looked up in `pg_stat_activity`. */
  inspectAt: number;
  /** Time at which the connection counts as silent. */
  closeAt: number;
  /** Whether a waiting request may rely on this check or sweep. */
  isAwaited: boolean;
  /** Whether an inspection has found the backend busy after the connection's close. */
  isLingering: boolean;
}

interface Waiter extends PromiseWithResolvers<Checkout> {
  readonly request: ConnectionRequest;
  readonly deadline: number;
}

const INSPECTION: ConnectionRequest = { lane: "inspection", isWrite: false, transitMs: () => 0 };

/**
 * The pool of all connections of a node. `ConnectionLane` runs statements on it. Each connection has at most one
 * pending statement, since Bun's client mixes up the responses of several when the network is slow. DESIGN.md explains
 * how silent connections are found.
 */
export class ConnectionPool {
  /** The lanes' limits at the greatest size. */
  readonly maxLimits: LaneLimits;
  readonly warner: RateLimitedWarner;
  readonly #size: PoolSize;
  readonly #stalls: StallMeter;
  #lastOfLog: LaneName = "reads";
  /** Idle connections, the most recently used last. */
  #idle: Connection[] = [];
  readonly #checkouts = new Set<Checkout>();
  readonly #waiters = new Map<LaneName, Set<Waiter>>(LANES.map((lane) => [lane, new Set()]));
  /** Connection attempts in progress, each with the time from which no waiter relies on it. */
  readonly #attempts = new Set<{ slowAt: number }>();
  #refusedAt = Number.NEGATIVE_INFINITY;
  #connectFailure: unknown = null;
  #isInspecting = false;
  #timer: Timer | null = null;
  readonly #closed = new AbortController();
  readonly #clock: Clock;

  constructor(
    readonly connector: Connector,
    private readonly budget: PoolBudget,
  ) {
    this.maxLimits = new LaneLimits(budget.maxSize);
    this.#size = new PoolSize(budget, connector.runtime);
    this.#clock = connector.runtime.clock;
    this.#stalls = new StallMeter(this.#clock);
    this.warner = new RateLimitedWarner(this.#clock, connector.logger);
  }

  /** Aborts when the pool is closed. */
  get closed(): AbortSignal {
    return this.#closed.signal;
  }

  /** The error of the last connection attempt, while no connection works; otherwise null. */
  get connectFailure(): unknown {
    return this.#connectFailure;
  }

  /** Waits for a connection, which must be passed to `run`. Throws the operation's reason, and errors of connecting. */
  async take(request: ConnectionRequest, operation: Operation): Promise<Checkout> {
    operation.check();
    const waiter = { ...Promise.withResolvers<Checkout>(), request, deadline: operation.deadline };
    const queue = this.#waiters.get(request.lane) as Set<Waiter>;
    queue.add(waiter);
    this.dispatch();
    try {
      return await operation.race(waiter.promise);
    } catch (error) {
      queue.delete(waiter);
      // A connection may have been assigned in the same tick.
      waiter.promise.then((checkout) => this.#finish(checkout)).catch(() => {}); // else `error` is the rejection
      throw error;
    }
  }

  /** Runs the statement of a checkout, and returns its connection to the pool. */
  async run<T>(checkout: Checkout, work: (connection: Connection) => Promise<T>): Promise<T> {
    const { connection } = checkout;
    try {
      const result = await work(connection);
      this.#connectFailure = null;
      this.#finish(checkout);
      return result;
    } catch (error) {
      if (isConnectionLost(error)) this.connector.orphans.scheduleSweep();
      if (isConnectionLost(error) && checkout.request !== INSPECTION) this.#abandon(checkout);
      else {
        const isStale = isReplica(error) || isMissingTable(error); // a pooler may have changed the server
        if (isStale || isConnectionLost(error)) connection.close();
        this.#finish(checkout);
      }
      throw error;
    }
  }

  /** Idempotent. */
  close(): void {
    this.#closed.abort();
    this.#timer?.cancel();
    for (const connection of this.#idle.splice(0)) connection.close();
    for (const { connection } of this.#checkouts) connection.close();
  }

  /** Number of backends that this node may have at the server. */
  get #count(): number {
    return this.#idle.length + this.#checkouts.size + this.#attempts.size;
  }

  /**
   * Whether only an inspection may start. Only an inspection ends the checkout of a lost connection, so the pool would
   * never recover if another statement lost the connection beyond the size.
   */
  isFull(): boolean {
    return this.#checkouts.size >= this.#size.current;
  }

  /** Assigns idle connections to waiters, and checks or opens connections for the others. */
  dispatch(): void {
    if (this.closed.aborted) return;
    this.#resize();
    this.#dropIdle((connection) => this.connector.isOutdated(connection));
    const running: ConnectionRequest[] = [];
    let checks = 0;
    let connects = this.#countRecentAttempts();
    for (const { request, isAwaited } of this.#checkouts) {
      if (request !== null) running.push(request);
      else if (isAwaited) checks++;
    }
    const { limits } = this.#size;
    let isShort = false;
    for (const lane of limits.orderAfter(this.#lastOfLog)) {
      const queue = this.#waiters.get(lane) as Set<Waiter>;
      for (const waiter of queue) {
        const { request } = waiter;
        if (!limits.allows(request, running)) {
          isShort = true;
          break;
        }
        const idle = this.#mayTake(request, running) ? this.#idle.at(-1) : undefined;
        running.push(request);
        if (idle !== undefined && !this.#needsCheck(idle, request)) {
          queue.delete(waiter);
          waiter.resolve(this.#start(idle, request, waiter.deadline));
        } else if (checks > 0) checks--;
        else if (idle !== undefined) this.#check(idle, true);
        else if (connects > 0) connects--;
        else if (this.#mayConnect(request)) void this.#connect();
        else isShort = true;
      }
    }
    if ((isShort || this.#count > KEPT_IDLE) && this.#connectFailure === null)
      this.budget.onDemand();
    const isQuiet =
      running.length === 0 && this.#checkouts.size === 0 && this.#idle.length <= KEPT_IDLE;
    if (!isQuiet || this.#findSweeper() !== undefined)
      this.#timer ??= this.#stalls.schedule(TICK_MS, () => this.#tick());
  }

  /** Follows the budget, and closes the idle connections beyond a size that has shrunk. */
  #resize(): void {
    this.#discountStall();
    const before = this.#size.current;
    let log = 0;
    for (const { request } of this.#checkouts) if (request !== null && isLog(request)) log++;
    const use = { count: this.#count, busy: this.#checkouts.size + this.#attempts.size, log };
    this.#size.update(use, this.#stalls.hasRecentStall);
    const surplus = Math.min(before, use.count) - this.#size.current;
    if (surplus > 0) this.#dropIdle((_, index) => index < surplus);
  }

  /** Responses may have waited for this node, so time that its event loop has lost makes nothing overdue. */
  #discountStall(): void {
    const lostMs = this.#stalls.takeLostMs();
    if (lostMs === 0) return;
    for (const attempt of this.#attempts) attempt.slowAt += lostMs;
    for (const checkout of this.#checkouts) {
      checkout.overdueAt += lostMs;
      checkout.inspectAt += lostMs;
      checkout.closeAt += lostMs;
    }
  }

  #countRecentAttempts(): number {
    if (this.#attempts.size === 0) return 0;
    const now = this.#clock.now();
    return [...this.#attempts].filter(({ slowAt }) => now < slowAt).length;
  }

  /** Whether a request may take an idle connection. */
  #mayTake(request: ConnectionRequest, running: readonly ConnectionRequest[]): boolean {
    if (request === INSPECTION) return true;
    if (this.isFull()) return false;
    // The log leaves one open connection to renewals, since the server may refuse another one.
    const spare = Math.max(1, this.#idle.length + this.#checkouts.size - 1);
    return !isLog(request) || running.filter(isLog).length < spare;
  }

  #needsCheck(connection: Connection, request: ConnectionRequest): boolean {
    if (request === INSPECTION) return false; // it needs no timeline
    const now = this.#clock.now();
    const needsTrust = request.isWrite && request.isRetried !== true;
    return (needsTrust && !isTrusted(connection, now)) || connection.isTimelineOld(now);
  }

  #mayConnect(request: ConnectionRequest): boolean {
    const isStuck = this.#idle.length === 0 && !this.#hasProgress();
    if (!isStuck && this.#clock.now() - this.#refusedAt < REFUSED_MS) return false;
    if (this.#count < this.#size.current) return true;
    // Only another connection can find out whether all the others are silent.
    if (!isStuck || request !== INSPECTION || this.#count > this.#size.current) return false;
    // A locked table cannot explain a check that hangs.
    const suggestsLoss = (checkout: Checkout) => checkout.request === null || isSilent(checkout);
    return this.#checkouts.values().some(suggestsLoss) || this.#size.mayExceed();
  }

  /** Whether any pending statement is not overdue yet. */
  #hasProgress(): boolean {
    const now = this.#clock.now();
    return this.#checkouts
      .values()
      .some(({ connection, overdueAt }) => connection.isOpen && now < overdueAt);
  }

  async #connect(): Promise<void> {
    const attempt = { slowAt: this.#clock.now() + SLOW_CONNECT_MS };
    this.#attempts.add(attempt);
    try {
      const connection = await this.connector.connect(this.closed);
      this.#connectFailure = null;
      if (this.closed.aborted) connection.close();
      else this.#idle.push(connection);
    } catch (error) {
      this.#onConnectFailed(error);
    }
    this.#attempts.delete(attempt);
    this.dispatch();
  }

  /** While other connections work, the waiters keep waiting for them. Otherwise the waiters get the error. */
  #onConnectFailed(error: unknown): void {
    this.#dropIdle(() => false);
    const works = this.#idle.length > 0 || this.#hasProgress();
    const fields = { error: postgresError("connect", this.connector.name, error).message };
    if (works && !this.connector.isReplaced) {
      this.#refusedAt = this.#clock.now();
      this.warner.warn("refused", "no further connection: calls wait for the open ones", fields);
      return;
    }
    this.#connectFailure = error;
    // `OutageLogger` has only the first error of an outage, which is often the lost connection.
    if (isConnectRefusal(error) && this.connector.isRetryable(error))
      this.warner.warn("connect", "cannot connect to the database: trying again", fields);
    for (const queue of this.#waiters.values()) {
      for (const waiter of queue) waiter.reject(error);
      queue.clear();
    }
  }

  #start(connection: Connection, request: ConnectionRequest | null, deadline: number): Checkout {
    this.#idle.splice(this.#idle.lastIndexOf(connection), 1);
    const startedAt = this.#clock.now();
    const inspectAt = startedAt + connection.inspectAfterMs;
    const checkout = {
      connection,
      request,
      startedAt,
      deadline,
      overdueAt: inspectAt,
      inspectAt,
      closeAt: Infinity,
      isAwaited: false,
      isLingering: false,
    };
    this.#checkouts.add(checkout);
    if (request !== null && isLog(request)) this.#lastOfLog = request.lane;
    return checkout;
  }

  #check(connection: Connection, isAwaited: boolean): void {
    const checkout = this.#start(connection, null, this.#clock.now());
    checkout.isAwaited = isAwaited;
    this.run(checkout, () => connection.check()).catch(() => connection.close()); // the waiter gets another connection
  }

  #finish(checkout: Checkout): void {
    const { connection } = checkout;
    this.#checkouts.delete(checkout);
    connection.usedAt = this.#clock.now();
    // A connection beyond the size stays for inspections until it can replace a silent one, if there is any.
    const isSurplus = this.#count >= this.#size.current && !this.#checkouts.values().some(isSilent);
    if (this.closed.aborted || isSurplus) connection.close();
    else this.#idle.push(connection);
    this.dispatch();
  }

  /** Closes a connection without a response. Its backend counts until an inspection finds it gone. */
  #abandon(checkout: Checkout): void {
    this.#discountStall();
    checkout.connection.close();
    checkout.isAwaited = false;
    checkout.closeAt = Infinity;
    checkout.inspectAt = this.#clock.now();
    this.#inspectOverdue();
    this.dispatch();
  }

  /** Closes the idle connections that match, and forgets those that are closed. */
  #dropIdle(isUnwanted: (connection: Connection, index: number) => boolean): void {
    this.#idle = this.#idle.filter((connection, index) => {
      if (isUnwanted(connection, index)) connection.close();
      return connection.isOpen;
    });
  }

  #tick(): void {
    this.#timer = null;
    this.#discountStall();
    this.#stalls.stop();
    const now = this.#clock.now();
    const surplus = this.#idle.length - KEPT_IDLE;
    this.#dropIdle(({ usedAt }, index) => index < surplus && now - usedAt > IDLE_MS);
    for (const { connection, closeAt } of this.#checkouts) {
      if (now >= closeAt || this.connector.servers.isFormerPrimary(connection.server))
        connection.close();
    }
    this.#inspectOverdue();
    this.#sweepOrphans();
    this.dispatch();
  }

  /** Returns an idle connection if a sweep is scheduled. A pooler's backends are no orphans: they serve other clients. */
  #findSweeper(): Connection | undefined {
    if (this.connector.orphans.sweepAt === Infinity) return undefined;
    return this.#idle.findLast(({ isPooled }) => !isPooled);
  }

  /** Runs a due sweep like a check, so a lost sweep delays no inspection. */
  #sweepOrphans(): void {
    const { orphans } = this.connector;
    const now = this.#clock.now();
    const sweeper = this.#findSweeper();
    if (sweeper === undefined || now < orphans.sweepAt || this.isFull()) return;
    const hasNewLoss = this.#checkouts.values().some((each) => isSilent(each) && !each.isLingering);
    if (this.#isInspecting || hasNewLoss) return; // the retries of lost statements come first
    const checkout = this.#start(sweeper, null, now + SWEEP_TIMEOUT_MS);
    checkout.isAwaited = true;
    this.run(checkout, () => this.#unlessRefused(orphans.sweep(sweeper))).catch(() => {}); // the loss schedules another sweep
  }

  /** Starts an inspection if a statement is overdue. Connections that have been idle since then may be silent, too. */
  #inspectOverdue(): void {
    if (this.closed.aborted) return;
    const overdue = this.#overdue();
    if (overdue.length === 0) return;
    for (const checkout of overdue) checkout.isAwaited = false;
    const since = Math.max(...overdue.map(({ startedAt }) => startedAt));
    for (const connection of this.#idle.filter(({ usedAt }) => usedAt <= since)) {
      if (!this.isFull()) this.#check(connection, false);
    }
    if (!this.#isInspecting) void this.#inspect();
  }

  #overdue(): Checkout[] {
    const now = this.#clock.now();
    return [...this.#checkouts].filter(
      ({ request, inspectAt }) => request !== INSPECTION && now >= inspectAt,
    );
  }

  async #inspect(): Promise<void> {
    this.#isInspecting = true;
    let wasNeedless = false;
    try {
      using operation = new Operation(this.#clock, "inspect", {}, INSPECTION_WAIT_MS, this.closed);
      const checkout = await this.take(INSPECTION, operation);
      const isExtra = this.#count > this.#size.current;
      checkout.closeAt =
        checkout.startedAt + INSPECTION_TIMEOUT_FACTOR * checkout.connection.inspectAfterMs;
      await this.run(checkout, (inspector) => this.#inspectWith(inspector));
      wasNeedless = isExtra && !checkout.connection.isOpen;
    } catch (error) {
      this.connector.logger.debug("cannot inspect unanswered statements", {
        error: messageOf(error),
      });
      for (const checkout of this.#overdue())
        checkout.inspectAt = this.#clock.now() + checkout.connection.inspectAfterMs;
    }
    this.#size.onInspected(wasNeedless);
    this.#isInspecting = false;
  }

  /** Also inspects the overdue statements whose own inspection is not due yet, so they do not each cause their own inspections. */
  async #inspectWith(inspector: Connection): Promise<void> {
    const now = this.#clock.now();
    const overdue = [...this.#checkouts].filter(
      ({ request, overdueAt, inspectAt }) =>
        request !== INSPECTION && now >= Math.min(overdueAt, inspectAt),
    );
    const connections = overdue.map(({ connection }) => connection);
    const closed = connections.filter(({ isOpen }) => !isOpen);
    const backends = await this.#unlessRefused(Backends.find(inspector, connections));
    if (backends !== null) await this.#unlessRefused(backends.end(closed));
    for (const checkout of overdue.filter((each) => this.#checkouts.has(each))) {
      const activity = backends?.activityOf(checkout.connection) ?? null;
      const pendingMs = this.#clock.now() - checkout.startedAt;
      const isReceived = backends?.hasReceived(checkout.connection, pendingMs) ?? false;
      if (!closed.includes(checkout.connection))
        this.#handleOverdue(checkout, activity, isReceived);
      else if (activity === null || activity === "idle") this.#checkouts.delete(checkout);
      else {
        checkout.isLingering = true;
        this.#postpone(checkout);
      }
    }
  }

  /**
   * Decides on an overdue statement. `activity` is null if the server does not report it: a read is then sent again,
   * and so is a write that has skipped its connection's check. Other writes wait until their deadlines.
   */
  #handleOverdue(checkout: Checkout, activity: BackendActivity | null, isReceived: boolean): void {
    const now = this.#clock.now();
    this.#postpone(checkout);
    if (activity === "awaits-replica") return;
    const transitMs = checkout.request?.transitMs(isReceived) ?? 0;
    const isUnanswered = activity === null ? mayCloseUnseen(checkout) : activity === "idle";
    checkout.closeAt = isUnanswered ? Math.min(checkout.closeAt, now + transitMs) : Infinity;
    checkout.inspectAt = Math.min(checkout.inspectAt, checkout.deadline);
    if (now >= checkout.deadline) checkout.connection.close();
  }

  #postpone(checkout: Checkout): void {
    const now = this.#clock.now();
    checkout.inspectAt = now + Math.min(MAX_INSPECTION_PAUSE_MS, (now - checkout.startedAt) / 2);
  }

  /** Returns null if the server refuses a statement of an inspection or a sweep. */
  async #unlessRefused<T>(statement: Promise<T>): Promise<T | null> {
    try {
      return await statement;
    } catch (error) {
      if (isConnectionLost(error) || HedgerowError.is(error, "unavailable")) throw error;
      const problem = "abandoned statements may stay at the server";
      const fix = "turn track_activities on, and allow pg_stat_activity and pg_terminate_backend";
      const fields = { error: postgresError("inspect", this.connector.name, error).message };
      this.warner.warn("inspect", `${problem}: ${fix}`, fields);
      return null;
    }
  }
}

function isTrusted({ usedAt }: Connection, now: number): boolean {
  return now - usedAt <= TRUSTED_MS;
}

/** Whether an overdue statement counts as lost although the server does not report its backend. */
function mayCloseUnseen({ connection, request, startedAt }: Checkout): boolean {
  if (request?.isWrite !== true) return true;
  return request.isRetried === true && !isTrusted(connection, startedAt);
}

function isSilent({ connection, closeAt }: Checkout): boolean {
  return !connection.isOpen || closeAt < Infinity;
}
