import { errorFields, HedgerowError, messageOf } from "../errors.ts";
import type { Logger } from "../observe/logger.ts";
import { RateLimitedWarner } from "../observe/rate-limited-warner.ts";
import { BLOCKED_FIX, BlockMeter, blockedText } from "../portable/claims/block-meter.ts";
import { Operation } from "../runtime/operation.ts";
import { backoffMs, type CallOptions, type Runtime } from "../runtime/runtime.ts";
import { isUnanswered } from "../store/outage-logger.ts";
import { timeLeft } from "../store/calls.ts";
import type { Fence, LockRow, LockStore, TakeoverResult } from "../store/ports.ts";
import { isUsersRow } from "../store/reserved-names.ts";
import * as leaseState from "./lease-state.ts";
import { besideGo } from "./go-timing.ts";
import type { LeaseTiming } from "./timing.ts";
import { findTakeover, newTakeoverId, releaseRow } from "./unknown-outcomes.ts";

/** A held lease, as writes need it. */
export interface HeldLease {
  readonly token: number;
  /** Token for the database to check. null only in the tests' control binary, which has no fencing. */
  readonly fence: Fence | null;
}

/** Leadership as seen by the components that do the leader's work. */
export interface Leadership {
  /**
   * The held lease while this node certainly leads, else null. Compares the clock with the deadline, without I/O.
   * Call it at entry, after every await, and directly before each effect.
   */
  heldLease(): HeldLease | null;
  /** Stops leading with this token at once, because the database rejected a write with it. */
  invalidate(token: number): void;
  /** Milliseconds for which the calls for the lease have been pending or have failed. Absent without a database. */
  readonly storeWaitMs?: number;
  /** The token before this process's latest terms in a row; null if the lock had no row. Absent without a database. */
  readonly predecessorToken?: number | null | undefined;
}

export interface LeaseOptions {
  readonly store: LockStore;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly timing: LeaseTiming;
  /** Name of the lock's row. */
  readonly rowName: string;
  /** This node's `host:port`. */
  readonly writer: string;
  /** Called when the lease is gained and when it is lost. Errors of the callback do not affect the lease. */
  readonly onChange: (holds: boolean, token: number, why: string) => void;
  /** Called with each row that was read. */
  readonly onRow?: (row: LockRow) => void;
  /** Called after each read of the row that did not lead to a takeover, with the error if there was one. */
  readonly onMiss?: (error: HedgerowError | null) => void;
  /** Whether this node must leave the lock to others. Checked at each renewal, and after a yield before a takeover. */
  readonly mustYield?: (options: CallOptions) => Promise<boolean>;
  /** Milliseconds for which this node must leave a free lock to others. Default 0. */
  readonly stayOutMs?: () => number;
  /** Called when a read finds the lock free. Resolves to the milliseconds for which it is the turn of others; default 0. */
  readonly othersTurnMs?: ((releasedToken: number) => Promise<number>) | undefined;
  /**
   * Ends the use of the lease by another process, before each release. Resolves when that process no longer counts on
   * any token of this node. Returns null if there is nothing to wait for.
   */
  readonly endGrant?: (() => Promise<void> | null) | undefined;
  /** Minimum token that other nodes accept as the newest. A holder with a smaller one releases it after a renewal. */
  readonly minToken?: () => number;
  /** false only in the control binary: the database checks no token. */
  readonly fenced: boolean;
  /** Ends when the lease is lost, instead of contending again. Default false. */
  readonly once?: boolean;
  /** Limits the warnings. Thousands of leases may share a warner, since an outage affects all of them. Default: its own. */
  readonly warner?: RateLimitedWarner;
}

/** Milliseconds that a stopping node waits for calls in progress, and again for its release. */
const STOP_CALL_MS = 2_000;

/** Contends for a lease, renews it, and steps down by its own clock. */
export class Lease implements Leadership {
  /** Id of the last successful takeover of a user's lock. */
  takeoverId: number | undefined;
  #state: leaseState.LockState;
  /** The given timing, with more frequent renewals once Go's hedge has held this lock. */
  #timing: LeaseTiming;
  /** Token that was announced as gained, and not yet as lost. */
  #announcedToken: number | null = null;
  #wake: (() => void) | null = null;
  #failures = 0;
  /** Start of the first call to the store after the last successful one. */
  #storeWaitSince: number | null = null;
  #checks = 0;
  /** Token that another node reported as released. */
  #releasedToken: number | null = null;
  /** Token whose holder passes the lock to this contender, until the attempt starts. */
  #passed: { readonly token: number; readonly resolve: (isTaken: boolean) => void } | null = null;
  #takeoverDelayMs = 0;
  /** The token of the last takeover. */
  #acquiredToken: number | undefined;
  predecessorToken: number | null | undefined;
  /** The `minToken` of the last takeover. */
  #requestedToken = 0;
  /** Renewals without a response. */
  readonly #renewals = new Set<Promise<void>>();
  /** Whether this node leaves the lock to others. */
  #yields = false;
  #releasing: Promise<number | null> | null = null;
  /** Events since the node's start. `failures` are failed calls to the store, `iterations` passes of the loop. */
  readonly stats = { iterations: 0, gains: 0, losses: 0, renewals: 0, failures: 0 };
  #hasEnded = false;
  /** Calls to the store in progress. A signal for all of them would double the memory of each held lock. */
  readonly #calls = new Set<Operation>();
  readonly #warner: RateLimitedWarner;
  readonly #blocks: BlockMeter;
  #stopping = false;
  #running: Promise<void> | null = null;

  constructor(private readonly options: LeaseOptions) {
    this.#state = leaseState.contendFrom(this.#now());
    this.#timing = options.timing;
    this.#warner = options.warner ?? new RateLimitedWarner(options.runtime.clock, options.logger);
    this.#blocks = new BlockMeter(options.runtime.clock);
  }

  /** Time of the last takeover or renewal, microseconds since the epoch; null while the lease is not held. */
  get renewedAtMicros(): number | null {
    const { clock } = this.options.runtime;
    const state = this.#state;
    if (state.kind !== "leading" || this.heldLease() === null) return null;
    return clock.wallMicros() - 1e3 * (clock.now() - state.sentAt);
  }

  heldLease(): HeldLease | null {
    const state = this.#state;
    if (state.kind !== "leading" || this.#stopping || this.#yields) return null;
    if (this.#releasing !== null) return null;
    if (this.#now() >= state.deadline) return null;
    const { fenced, rowName } = this.options;
    return { token: state.token, fence: fenced ? { name: rowName, token: state.token } : null };
  }

  /** Milliseconds until the lease expires unless it is renewed; 0 while it is not held. */
  get heldForMs(): number {
    const state = this.#state;
    return state.kind === "leading" ? Math.max(0, state.deadline - this.#now()) : 0;
  }

  get storeWaitMs(): number {
    return this.#storeWaitSince === null ? 0 : this.#now() - this.#storeWaitSince;
  }

  /** Why the lease has expired, for errors and logs. */
  get expiryReason(): string {
    const blockedMs = this.#blockedMs();
    return `not renewed in time${blockedMs > 0 ? `, since ${blockedText(blockedMs)}` : ""}`;
  }

  invalidate(token: number): void {
    if (this.#leading(token) === null) return;
    this.#lose("the database rejected the token");
    this.#wake?.();
  }

  start(): void {
    this.#running ??= this.#run();
  }

  /** Starts as the holder of a takeover that was sent at `sentAt`. Calls `onChange` before it returns. */
  startHolding(token: number, sentAt: number): void {
    this.#state = leaseState.acquired(token, sentAt, this.#timing);
    this.#announceGain(token);
    this.start();
  }

  /**
   * Reads the row now, because the lock may be free or its holder does not respond. With the released token, tries to
   * take over without a read: the takeover's transaction checks the token.
   */
  checkNow(releasedToken?: number): void {
    this.#checks++;
    if (releasedToken !== undefined) this.#releasedToken = releasedToken;
    this.#readNow();
    this.#wake?.();
  }

  /** Takes over now from a holder that has given up the lock without a release. Resolves to whether that succeeded. */
  takeOverFrom(token: number): Promise<boolean> {
    if (this.#state.kind !== "contending" || this.#stopping) return Promise.resolve(false);
    this.#refusePassed();
    return new Promise((resolve) => {
      this.#passed = { token, resolve };
      this.checkNow();
    });
  }

  #refusePassed(): void {
    this.#passed?.resolve(false);
    this.#passed = null;
  }

  /** Delay before this contender reads the row of a silent holder. Contenders ahead in the queue go first. */
  set takeoverDelayMs(ms: number) {
    this.#takeoverDelayMs = ms;
    this.#wake?.();
  }

  /**
   * Ends the loop, waits for calls in progress, and releases the lease if held. Resolves to the released token, or
   * null. Takes at most twice STOP_CALL_MS, and the time of `endGrant`.
   */
  async stop(): Promise<number | null> {
    this.#stopping = true;
    this.#refusePassed();
    this.#wake?.();
    const { clock } = this.options.runtime;
    const giveUp = clock.schedule(STOP_CALL_MS, () => {
      for (const call of this.#calls) call.abandon();
    });
    await this.#running;
    const released = await this.#release("stopping");
    giveUp.cancel();
    return released;
  }

  /** Releases the lease, and contends again. Resolves to the released token, or null. */
  release(why: string): Promise<number | null> {
    this.#releasing ??= this.#release(why).finally(() => {
      this.#releasing = null;
      this.#wake?.();
    });
    return this.#releasing;
  }

  /**
   * Ends the term of this token, and takes the lock over from it. The lock is not free in between. No other process may
   * count on the token any more.
   */
  async replaceToken(token: number, why: string): Promise<void> {
    if (this.heldLease()?.token !== token) return;
    this.#lose(why);
    await this.takeOverFrom(token);
  }

  /** Releases the lease if this node holds it. Resolves to the released token, or null. */
  async #release(why: string): Promise<number | null> {
    const grantEnded = this.options.endGrant?.() ?? null;
    if (grantEnded !== null) await grantEnded;
    await Promise.all(this.#renewals); // a renewal after the release would count as a lost lease
    const held = this.#state.kind === "leading" ? this.#state.token : null;
    if (held === null) return null;
    try {
      const { rowName, runtime } = this.options;
      using operation = new Operation(runtime.clock, "release", {}, STOP_CALL_MS);
      const call = { timeoutMs: STOP_CALL_MS, signal: operation.signal };
      const outcome = await operation.race(releaseRow(this.options, rowName, held, call));
      return outcome === "released" ? held : null;
    } catch (error) {
      const fields = { error: messageOf(error) };
      this.options.logger.warn("cannot release the lease: it will expire", fields);
      return null;
    } finally {
      // Announced only after the commit: a node that heard of the release earlier would find the lock still held.
      this.#lose(why);
    }
  }

  async #run(): Promise<void> {
    while (!this.#stopping && !this.#hasEnded) {
      this.stats.iterations++;
      if (this.#yields && this.#state.kind === "leading") {
        await this.#release("other nodes ask this one to yield");
        continue;
      }
      const step = leaseState.nextStep(this.#state, this.#now(), this.#takeoverDelayMs);
      if (step.kind === "wait") await this.#sleepUntil(step.until);
      else if (step.kind === "read") await this.#contend();
      else if (step.kind === "renew") this.#startRenewal(step.state);
      else this.#expire();
    }
  }

  async #contend(): Promise<void> {
    const checks = this.#checks;
    const releasedToken = this.#releasedToken;
    this.#releasedToken = null;
    const passed = this.#passed;
    this.#passed = null;
    let failure: HedgerowError | null = null;
    try {
      const released = releasedToken === null ? null : leaseState.takeOverReleased(releasedToken);
      const attempt = passed
        ? leaseState.takeOverPassed(passed.token)
        : (released ?? (await this.#read()));
      // A lock that is passed to this contender is not free for others.
      const mayTake =
        attempt !== null && !this.#stopping && (passed !== null || !(await this.#staysOut()));
      if (mayTake && (await this.#takeOver(attempt))) {
        passed?.resolve(true);
        this.#refusePassed();
        return;
      }
      if (releasedToken !== null) this.#readNow();
    } catch (error) {
      failure = HedgerowError.from(error);
      this.#report("contend", failure);
      this.#postpone();
    }
    passed?.resolve(false);
    // The lock may have been released during the read, which makes its result stale.
    if (checks !== this.#checks) this.#readNow();
    this.options.onMiss?.(failure);
  }

  /** Reads the row. Returns how to take it over now, or null if this node must wait. */
  async #read(): Promise<leaseState.TakeoverAttempt | null> {
    const { store, rowName, timing, othersTurnMs } = this.options;
    const row = await this.#call("read", (call) => store.read(rowName, call));
    if (row !== null) this.#onRow(row);
    this.#failures = 0;
    if (this.#state.kind !== "contending") return null;
    const decision = leaseState.decideTakeover(this.#state, row, this.#now(), timing);
    this.#state = decision.state;
    const isFree = decision.attempt !== null && (row === null || row.ageMs === Infinity);
    const turnMs = isFree && othersTurnMs ? await othersTurnMs(row?.token ?? 0) : 0;
    if (turnMs <= 0) return decision.attempt;
    this.#postpone(turnMs - this.#takeoverDelayMs);
    return null;
  }

  async #takeOver(attempt: leaseState.TakeoverAttempt): Promise<boolean> {
    const { store, runtime, rowName, writer, timing, minToken } = this.options;
    const takeoverId = isUsersRow(rowName) ? newTakeoverId(runtime) : undefined;
    const contender = { name: rowName, writer, leaseMs: timing.leaseMs, takeoverId };
    this.#requestedToken = minToken?.() ?? 0;
    const takeover = { ...contender, ...attempt, minToken: this.#requestedToken };
    const sentAt = this.#now();
    const result = await this.#call("acquire", async (call): Promise<TakeoverResult> => {
      const rest = timeLeft(runtime.clock, call);
      try {
        return await store.acquire(takeover, call);
      } catch (error) {
        return { kind: "acquired", token: await findTakeover(store, takeover, error, rest()) };
      }
    });
    if (result.kind === "acquired") {
      const { expectedToken } = attempt;
      if (expectedToken !== this.#acquiredToken) this.predecessorToken = expectedToken;
      this.#acquiredToken = result.token;
      this.takeoverId = takeoverId;
      this.#gain(leaseState.acquired(result.token, sentAt, this.#timing));
      return true;
    }
    if (result.row !== null) this.#onRow(result.row);
    this.#postpone();
    return false;
  }

  #onRow(row: LockRow): void {
    if (row.isGoTerm === true) this.#timing = besideGo(this.options.timing);
    this.options.onRow?.(row);
  }

  /** Sends a renewal. The next renewal does not wait for this one's response, which may be lost. */
  #startRenewal(state: leaseState.Leading): void {
    const sentAt = this.#now();
    this.#state = leaseState.renewalSent(state, sentAt, this.#timing);
    const calls = [this.#renew(state.token, sentAt), this.#askWhetherToYield(state.token)];
    const renewal = Promise.all(calls).then(() => {
      this.#renewals.delete(renewal);
      this.#wake?.();
    });
    this.#renewals.add(renewal);
  }

  async #askWhetherToYield(token: number): Promise<void> {
    try {
      const yields = await this.#mustYield();
      if (!yields || this.#leading(token) === null) return;
      // The node still leads meanwhile, so the other process can finish its writes.
      const grantEnded = this.options.endGrant?.() ?? null;
      if (grantEnded !== null) await grantEnded;
      if (this.#leading(token) !== null) this.#yields = true;
    } catch (error) {
      this.#report("yield", error);
    }
  }

  /** Whether this node must leave the free lock to others. */
  async #staysOut(): Promise<boolean> {
    const stayOutMs = this.options.stayOutMs?.() ?? 0;
    if (stayOutMs > 0) {
      this.#postpone(Math.min(stayOutMs, this.options.timing.renewEveryMs));
      return true;
    }
    if (!this.#yields) return false;
    this.#yields = await this.#mustYield();
    if (this.#yields) this.#postpone(this.options.timing.renewEveryMs);
    return this.#yields;
  }

  async #mustYield(): Promise<boolean> {
    const { mustYield } = this.options;
    return mustYield !== undefined && (await this.#call("yield", mustYield));
  }

  async #renew(token: number, sentAt: number): Promise<void> {
    const { store, rowName, timing, runtime, fenced } = this.options;
    try {
      const outcome = await this.#call("renew", (call) => store.renew(rowName, token, call));
      const state = this.#leading(token);
      if (state === null) return;
      // The database's token check is also a form of fencing, so the control binary ignores the result.
      if (outcome === "lost" && fenced) {
        this.#lose("the lock was revoked, released or taken over");
        return;
      }
      this.#failures = 0;
      this.stats.renewals++;
      this.#state = leaseState.renewed(state, sentAt, this.#now(), this.#timing);
      // Not awaited, since a release waits for this renewal.
      if (outcome !== "lost" && this.#needsGreaterToken(token))
        void this.release("another term had the same or a greater token");
    } catch (error) {
      this.#report("renew", error);
      const state = this.#leading(token);
      if (state === null) return;
      const pauseMs = backoffMs(runtime.random, 0, timing.retryMs, timing.retryMs);
      this.#state = leaseState.renewalFailed(state, sentAt, this.#now(), pauseMs);
    }
  }

  /** false if the store has ignored the last `minToken`, since the next takeover would be no better. */
  #needsGreaterToken(token: number): boolean {
    if (this.heldLease() === null || token < this.#requestedToken) return false;
    return token < (this.options.minToken?.() ?? 0);
  }

  #leading(token: number): leaseState.Leading | null {
    const state = this.#state;
    return state.kind === "leading" && state.token === token ? state : null;
  }

  #gain(state: leaseState.Leading): void {
    this.#state = state;
    // A response after the deadline grants a lease that has already expired. nextStep handles that.
    if (this.#stopping || this.#now() >= state.deadline) return;
    this.#announceGain(state.token);
  }

  #announceGain(token: number): void {
    this.#announcedToken = token;
    this.stats.gains++;
    this.#announce(true, token, "taken over");
  }

  #expire(): void {
    const blockedMs = Math.round(this.#blockedMs());
    if (blockedMs > 0 && this.#announcedToken !== null) {
      const message = `a lease has expired while this process was blocked: ${BLOCKED_FIX}`;
      this.#warner.warn("blocked", message, { lock: this.options.rowName, blockedMs });
    }
    this.#lose(this.expiryReason);
  }

  /** Milliseconds for which this process was blocked, if the lease has just expired for that reason; else 0. */
  #blockedMs(): number {
    const state = this.#state;
    if (state.kind !== "leading" || this.#now() < state.deadline) return 0;
    return this.#blocks.blockedMsOfLease(state.sentAt, state.deadline);
  }

  #lose(why: string): void {
    const state = this.#state;
    if (state.kind === "leading") {
      this.#state = leaseState.lost(state, this.#now(), this.options.timing);
    }
    const token = this.#announcedToken;
    if (token === null) return;
    this.#announcedToken = null;
    this.stats.losses++;
    this.#hasEnded = this.options.once === true;
    this.#announce(false, token, why);
  }

  #announce(holds: boolean, token: number, why: string): void {
    try {
      this.options.onChange(holds, token, why);
    } catch (error) {
      this.options.logger.error("lease callback failed", { error: messageOf(error) });
    }
  }

  #readNow(): void {
    this.#postpone(-this.#takeoverDelayMs);
  }

  #postpone(ms = this.#pauseMs()): void {
    if (this.#state.kind !== "contending") return;
    this.#state = { ...this.#state, attemptAt: this.#now() + ms };
  }

  /** Pause before the next read. Grows with consecutive failures; otherwise about one `retryMs`. */
  #pauseMs(): number {
    const { runtime, timing } = this.options;
    return backoffMs(runtime.random, this.#failures, timing.retryMs, timing.leaseMs / 6);
  }

  #report(call: string, thrown: unknown): void {
    this.#failures++;
    this.stats.failures++;
    if (this.#stopping) return;
    const fields = { lock: this.options.rowName, call, ...errorFields(thrown) };
    if (isUnanswered(fields.code)) this.options.logger.debug("lock call failed", fields);
    else this.#warner.warn(`${call} ${fields.code}`, "lock call failed", fields);
  }

  /** Makes one call to the store. The call ends by its timeout or at the lease's deadline. */
  async #call<T>(what: string, work: (call: CallOptions) => Promise<T>): Promise<T> {
    const { timing, runtime } = this.options;
    const leftMs = this.#state.kind === "leading" ? this.heldForMs : timing.leaseMs;
    const timeoutMs = Math.max(1, Math.min(timing.leaseMs, leftMs));
    using operation = new Operation(runtime.clock, what, {}, timeoutMs);
    this.#calls.add(operation);
    this.#storeWaitSince ??= this.#now();
    try {
      const result = await operation.race(work({ timeoutMs, signal: operation.signal }));
      this.#storeWaitSince = null;
      return result;
    } finally {
      this.#calls.delete(operation);
    }
  }

  #sleepUntil(until: number): Promise<void> {
    this.#blocks.expectTimer(until - this.#now());
    return new Promise((resolve) => {
      const wake = () => {
        timer.cancel();
        this.#wake = null;
        resolve();
      };
      const timer = this.options.runtime.clock.schedule(until - this.#now(), wake);
      this.#wake = wake;
    });
  }

  #now(): number {
    return this.options.runtime.clock.now();
  }
}
