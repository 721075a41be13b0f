import { HedgerowError, messageOf } from "../errors.ts";
import type { LeaseTiming } from "../lease/timing.ts";
import type { LeaderRole } from "../leader/call-leader.ts";
import type { Timer } from "../runtime/runtime.ts";
import { isUnanswered } from "../store/outage-logger.ts";
import type { SessionRow, ShardStore, ShardToken } from "../store/shard-ports.ts";

/** A successful renewal of the node's session. */
export interface SessionRenewal {
  /** All sessions of the cluster. */
  readonly sessions: readonly SessionRow[];
  /** The data that the renewal has written. */
  readonly info: string;
  readonly sentAt: number;
}

export interface NodeSessionOptions extends Pick<LeaderRole, "runtime" | "logger"> {
  readonly store: ShardStore;
  readonly timing: LeaseTiming;
  /** Milliseconds from one renewal to the next. */
  readonly renewEveryMs: () => number;
  readonly ownership: Ownership;
  /** Data for all other nodes, written with each renewal. */
  readonly info: () => string;
  /** Called before a new session is used. Throws `wrong_cluster` if this node's sharding differs from the cluster's. */
  readonly agree: () => Promise<void>;
  /** Called when this node must stop. */
  readonly onFatal: (error: HedgerowError) => void;
  readonly onRenewed: (renewal: SessionRenewal) => void;
  /** Called with the shards that this node no longer holds. */
  readonly onLost: (shards: readonly number[]) => void;
  /** Resolves when no attached process counts on a lost shard any more. Returns null if none does. */
  readonly grantsEnded: () => Promise<unknown> | null;
}

/** Opens and renews the node's session. Opens a new session if the current one has ended. */
export class NodeSession {
  #renewing: Promise<void> = Promise.resolve();
  #queued: Promise<void> | null = null;
  #timer: Timer | null = null;
  #expiry: Timer | null = null;
  /** Id of the last session. Opening the next session ends the last one. */
  #latestId: string | null = null;
  #stopped = false;
  #losses = 0;
  /** Error of the last renewal; null after a success. */
  #failure: string | null = null;
  #outageAt = -Infinity;

  constructor(private readonly options: NodeSessionOptions) {}

  /** Number of times that the node lost its shards, since its session ended or was renewed too late. */
  get losses(): number {
    return this.#losses;
  }

  /**
   * When this node last found the database down: two renewals in a row failed, or the lease ended while the process
   * was running. A blocked event loop causes neither, since it fails at most one renewal, and makes timers late.
   */
  get outageAt(): number {
    return this.#outageAt;
  }

  /** The reason why this node has no valid session, if that is the database; else null. */
  get storeProblem(): string | null {
    const { ownership, runtime } = this.options;
    if (runtime.clock.now() < ownership.deadline) return null;
    return this.#failure ?? (ownership.sessionId === null ? null : "no response");
  }

  /** Renews the session, and reads all others. The renewal starts after this call. Callers may share a renewal. */
  refresh(): Promise<void> {
    this.#queued ??= this.#renewing.then(() => {
      this.#queued = null;
      this.#renewing = this.#renew();
      return this.#renewing;
    });
    return this.#queued;
  }

  /** Gives up all shards at once by opening a new session, as soon as their grants have ended. */
  replace(): void {
    const { ownership } = this.options;
    this.#lose(ownership.ended());
    void this.refresh();
  }

  /** Stops the renewals. Resolves when the last one has ended. */
  stopRenewals(): Promise<void> {
    this.#stopped = true;
    this.#timer?.cancel();
    this.#expiry?.cancel();
    return this.#renewing;
  }

  /** Ends the session, which frees all shards of this node, as soon as their grants have ended. Follows `stopRenewals`. */
  async close(timeoutMs: number): Promise<void> {
    const { store, logger, ownership } = this.options;
    const sessionId = ownership.sessionId ?? this.#latestId;
    const shards = ownership.ended();
    if (shards.length > 0) this.options.onLost(shards);
    if (sessionId === null) return;
    const grantsEnded = this.options.grantsEnded();
    if (grantsEnded !== null) await grantsEnded;
    try {
      await store.close(sessionId, { timeoutMs });
    } catch (error) {
      // Other nodes end the session after a lease.
      logger.warn("cannot close the session", { error: messageOf(error) });
    }
  }

  /** Drops the node's shards if the lease has expired. Called before any use of the node's claims. */
  expire(): void {
    const { ownership, runtime } = this.options;
    this.#lose(ownership.expire(runtime.clock.now()));
  }

  async #renew(): Promise<void> {
    if (this.#stopped) return;
    const { timing, renewEveryMs, runtime, logger, onRenewed, onFatal } = this.options;
    this.#timer?.cancel();
    const sentAt = runtime.clock.now();
    let pauseMs = timing.retryMs;
    try {
      const renewal = await this.#heartbeat();
      this.#failure = null;
      pauseMs = renewal === null ? 0 : sentAt + renewEveryMs() - runtime.clock.now();
      if (renewal !== null) onRenewed(renewal);
    } catch (error) {
      if (this.#stopped) return; // `close` reports a store that fails
      if (HedgerowError.is(error, "wrong_cluster")) return onFatal(error);
      if (this.#failure !== null) this.#outageAt = runtime.clock.now();
      this.#failure = messageOf(error);
      const level = isUnanswered(HedgerowError.from(error).code) ? "debug" : "warn";
      logger[level]("cannot renew the session", { error: this.#failure });
    }
    if (this.#stopped) return;
    this.#timer = runtime.clock.schedule(Math.max(0, pauseMs), () => void this.refresh());
  }

  /** Renews or opens the session. Returns null if the session had ended, or the renewals have stopped. */
  async #heartbeat(): Promise<SessionRenewal | null> {
    const { store, timing, runtime, ownership, info, agree } = this.options;
    const { clock, random } = runtime;
    // A response after the lease is worthless, so the call ends with the lease.
    const call = { timeoutMs: timing.leaseMs };
    if (ownership.sessionId === null) {
      const grantsEnded = this.options.grantsEnded();
      if (grantsEnded !== null) await grantsEnded;
      const id = random.id();
      const sentAt = clock.now();
      await store.open({ id, info: info() }, this.#latestId, call);
      this.#latestId = id;
      await agree(); // the cluster's shards may have changed while this node had no session
      if (this.#stopped) return null;
      ownership.opened(id, sentAt);
    }
    const id = ownership.sessionId as string;
    const sentAt = clock.now();
    const written = info();
    const sessions = await store.heartbeat({ id, info: written }, call);
    if (this.#stopped) return null;
    this.expire();
    if (sessions === null) {
      this.#lose(ownership.ended());
      return null;
    }
    ownership.renewed(sentAt, sessions, clock.now());
    this.#expiry?.cancel();
    const leftMs = ownership.deadline - clock.now();
    if (leftMs < Infinity) this.#expiry = clock.schedule(leftMs, () => this.#onDeadline());
    return { sessions, info: written, sentAt };
  }

  #onDeadline(): void {
    const { runtime, ownership, timing } = this.options;
    const now = runtime.clock.now();
    if (Math.abs(now - ownership.deadline) < timing.retryMs) this.#outageAt = now;
    this.expire();
  }

  #lose(shards: readonly number[]): void {
    if (shards.length === 0) return;
    this.#losses++;
    this.options.onLost(shards);
  }
}

interface SeenHeartbeat {
  readonly row: SessionRow;
  /** When this node first saw the session's current heartbeat. */
  readonly since: number;
}

/**
 * A node's knowledge of its own shards and of other sessions. Has no side effects. `now` is the time of the node's own
 * clock, and no other clock counts. DESIGN.md shows why a shard has at most one holder.
 */
export class Ownership {
  #sessionId: string | null = null;
  /** Time from which the node holds no shard. */
  #deadline = Number.NEGATIVE_INFINITY;
  readonly #shards = new Set<number>();
  #others: ReadonlyMap<string, SeenHeartbeat> = new Map();

  constructor(private readonly timing: LeaseTiming) {}

  /** null while no session is open. */
  get sessionId(): string | null {
    return this.#sessionId;
  }

  get deadline(): number {
    return this.#deadline;
  }

  /** Shards that were taken and not released, even if the deadline has passed. */
  get shards(): Iterable<number> {
    return this.#shards;
  }

  holds(shard: number, now: number): boolean {
    return now < this.#deadline && this.#shards.has(shard);
  }

  /** Records an opened session. `sentAt`: when the call was sent. */
  opened(id: string, sentAt: number): void {
    this.#sessionId = id;
    this.#deadline = sentAt + this.timing.holdMs;
  }

  /** Records a renewal, which also returned all sessions. `sentAt`: when the call was sent. */
  renewed(sentAt: number, sessions: readonly SessionRow[], now: number): void {
    this.#deadline = sentAt + this.timing.holdMs;
    const others = sessions.filter(({ id }) => id !== this.#sessionId);
    this.#others = new Map(others.map((row) => [row.id, this.#seenHeartbeat(row, now)]));
  }

  /** Records the end of the session. Returns the shards that the node held. */
  ended(): number[] {
    this.#sessionId = null;
    this.#deadline = Number.NEGATIVE_INFINITY;
    return this.#dropAll();
  }

  /**
   * Drops all shards if the deadline has passed, and returns them. Call it before the deadline moves: a token must not
   * become valid again after its claim has ended.
   */
  expire(now: number): number[] {
    return now < this.#deadline ? [] : this.#dropAll();
  }

  /** Records taken shards. The take counts only for the session that sent it, and before the deadline. */
  taken(sessionId: string, shards: readonly ShardToken[], now: number): readonly ShardToken[] {
    if (sessionId !== this.#sessionId || now >= this.#deadline) return [];
    for (const { shard } of shards) this.#shards.add(shard);
    return shards;
  }

  /** Drops a shard. Returns whether the node held it. */
  drop(shard: number): boolean {
    return this.#shards.delete(shard);
  }

  /**
   * Sessions without a heartbeat for a whole lease, which this node may end. Their last renewal was sent before this
   * node saw it, so their own deadlines have passed.
   */
  silent(now: number): SessionRow[] {
    const unchanged = [...this.#others.values()].filter(
      ({ since }) => now >= since + this.timing.leaseMs,
    );
    return unchanged.map(({ row }) => row);
  }

  /** Earliest time at which another session may be ended; Infinity without others. */
  get nextSilentAt(): number {
    const since = [...this.#others.values()].map((seen) => seen.since);
    return Math.min(...since) + this.timing.leaseMs;
  }

  #seenHeartbeat(row: SessionRow, now: number): SeenHeartbeat {
    const before = this.#others.get(row.id);
    const isUnchanged = before?.row.heartbeatId === row.heartbeatId;
    return { row, since: isUnchanged ? before.since : now };
  }

  #dropAll(): number[] {
    const shards = [...this.#shards];
    this.#shards.clear();
    return shards;
  }
}
