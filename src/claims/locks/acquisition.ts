import { HedgerowError } from "../../errors.ts";
import type { Clock, Timer } from "../../runtime/runtime.ts";
import type { LeaderDirectory } from "../../leader/directory.ts";
import type { Lease } from "../../lease/lease.ts";
import type { HeldLock } from "./held-lock.ts";
import type { LockQueueClient, QueueRequest } from "./lock-queue-client.ts";
import { HANDOVER_MS, REFRESH_MS } from "./lock-queue-server.ts";

/** Milliseconds between reads of the row by the first waiter. Holders in other clusters do not announce a release. */
const POLL_EVERY_MS = 1_000;
/** Milliseconds before a changed number of callers is reported to the leader. Shorter waits cost no message. */
const REPORT_AFTER_MS = 1_000;

/** Events of a lease while it contends for the lock. */
export interface LeaseEvents {
  readonly onHeld: (held: HeldLock) => void;
  readonly onMiss: (error: HedgerowError | null) => void;
  /** See `LeaseOptions`. */
  readonly othersTurnMs?: (releasedToken: number) => Promise<number>;
}

export interface AcquisitionOptions extends QueueRequest {
  readonly clock: Clock;
  readonly directory: LeaderDirectory;
  readonly client: LockQueueClient;
  readonly openLease: (contending: LeaseEvents) => Lease;
}

/**
 * A caller that waits for a lock. The caller contends for the lock in the database, in the order of the leader's
 * queue. If there is no queue, all callers contend at once. A change of leader keeps the order. Waiters further back
 * read the row of a silent holder later.
 */
export class Acquisition {
  /** Error of the last read of the row; null if the lock was simply held. */
  failure: HedgerowError | null = null;
  /** Whether an attempt has ended without the lock. */
  hasMissed = false;
  /** Whether the leader has reported waiters ahead. */
  isBehindOthers = false;
  readonly #lease: Lease;
  readonly #result = Promise.withResolvers<HeldLock>();
  readonly held = this.#result.promise;
  /** Resolves after the first read of the row, or when that read must wait for the waiters ahead. */
  readonly #firstRead = Promise.withResolvers<void>();
  /** Aborts when the waiter leaves the queue. */
  readonly #left = new AbortController();
  /** Fencing token of the leader that knows this waiter. */
  #leader = 0;
  #asked = 0;
  /** Whether the leader has responded to the last request for the position. */
  #hasPosition = false;
  /** A release that this waiter has found by itself, and the end of the turns of the waiters ahead. */
  #foundFree: { readonly token: number; readonly turnAt: number } | null = null;
  #reportedCallers = 0;
  #isNotified = false;
  #nextAsk: Timer | null = null;
  #nextPoll: Timer | null = null;
  #nextReport: Timer | null = null;
  #unlisten: (() => void) | null = null;

  constructor(private readonly options: AcquisitionOptions) {
    const { clock, openLease } = options;
    this.#lease = openLease({
      onHeld: (held) => {
        this.#firstRead.resolve();
        this.#result.resolve(held);
        // Scheduled after the holder continues, since nobody waits for this message.
        clock.schedule(0, () => this.#leave(Number(held.token)));
      },
      onMiss: (error) => this.#onMiss(error),
      othersTurnMs: (token) => this.#othersTurnMs(token),
    });
  }

  get contender(): string {
    return this.options.contender;
  }

  /** Starts to wait. Resolves after the first read of the lock's row, or as soon as other waiters are ahead. */
  start(): Promise<void> {
    const { directory } = this.options;
    this.#unlisten = directory.onChange(() => {
      const { leader } = directory;
      if (leader !== null && leader.token !== this.#leader) void this.#ask();
    });
    void this.#ask();
    return this.#firstRead.promise;
  }

  /** Called when the lock is free and this waiter is next. */
  onLockFree(freed: number): void {
    this.#isNotified = true;
    this.#lease.checkNow(freed);
  }

  /** Called when the holder of `token` passes the lock to this waiter. Resolves to whether the waiter has taken it. */
  takeOverFrom(token: number): Promise<boolean> {
    return this.#lease.takeOverFrom(token);
  }

  /** Called when the number of callers behind this one has changed. */
  reportCallers(): void {
    if (this.#asked === 0 || this.#left.signal.aborted) return;
    this.#nextReport ??= this.options.clock.schedule(REPORT_AFTER_MS, () => {
      this.#nextReport = null;
      this.#report();
    });
  }

  /** Called when an older caller has come, which reports the callers behind this one as its own. */
  reportCallersNow(): void {
    if (this.#reportedCallers > 0 && !this.#left.signal.aborted) this.#report();
  }

  #report(): void {
    // After a notification, the leader would take another request to mean that the lock is not free.
    if (!this.#isNotified) void this.#enter();
  }

  #enter(): ReturnType<LockQueueClient["enter"]> {
    const { client, callersBehind } = this.options;
    this.#reportedCallers = callersBehind();
    return client.enter(this.options, this.#left.signal);
  }

  /**
   * Stops waiting. If the lock was acquired meanwhile, releases it and resolves to its token, else to null. Takes
   * some seconds at most. The waiter leaves the queue only after `reserving`.
   */
  abandon(reserving: Promise<void> | null): Promise<number | null> {
    this.#leave(0, reserving);
    return this.#lease.stop();
  }

  /** Leaves the queue in the background: the lock was acquired with `token`, or is not wanted any more (0). */
  #leave(token: number, after: Promise<void> | null = null): void {
    if (this.#left.signal.aborted) return;
    this.#left.abort(new HedgerowError("canceled", "the caller stopped waiting"));
    this.#nextAsk?.cancel();
    this.#nextPoll?.cancel();
    this.#nextReport?.cancel();
    this.#unlisten?.();
    const { client, name, contender } = this.options;
    if (this.#asked === 0) return;
    const leave = () => client.leave(name, contender, token);
    void (after === null ? leave() : client.notices.add(after.then(leave)));
  }

  /** Asks the leader for the position now, then at the refresh interval. */
  async #ask(): Promise<void> {
    const { clock } = this.options;
    const asked = ++this.#asked;
    this.#nextAsk?.cancel();
    const response = await this.#enter();
    if (this.#left.signal.aborted || asked !== this.#asked) return;
    this.#nextAsk = clock.schedule(REFRESH_MS, () => void this.#ask());
    // The first waiter needs no leader.
    const ahead = response?.reply.ahead ?? 0;
    const leader = response?.token ?? this.#leader;
    this.isBehindOthers = ahead > 0;
    this.#lease.takeoverDelayMs = ahead * HANDOVER_MS;
    this.#hasPosition = response !== null;
    // The release may have happened between two leaders.
    if (leader !== this.#leader && ahead === 0) this.#lease.checkNow();
    this.#leader = leader;
    this.#lease.start();
    this.#nextPoll?.cancel();
    if (ahead === 0) this.#schedulePoll();
    else this.#firstRead.resolve();
  }

  /**
   * A timed read may find the lock free while it is the turn of a waiter or reservation ahead, which may also have come
   * since the last response. The leader notifies this waiter after them, so their turns only end here if that message is lost.
   */
  async #othersTurnMs(token: number): Promise<number> {
    const { clock } = this.options;
    // The first waiter's first read directly follows the leader's response.
    const isFirst = !this.isBehindOthers && !this.hasMissed;
    if (this.#isNotified || !this.#hasPosition || isFirst) return 0;
    if (this.#foundFree?.token !== token) {
      const ahead = (await this.#enter())?.reply.ahead ?? 0;
      if (ahead === 0) return 0;
      this.#foundFree = { token, turnAt: clock.now() + (ahead + 1) * HANDOVER_MS };
    }
    return this.#isNotified ? 0 : this.#foundFree.turnAt - clock.now();
  }

  #schedulePoll(): void {
    this.#nextPoll = this.options.clock.schedule(POLL_EVERY_MS, () => {
      this.#lease.checkNow();
      this.#schedulePoll();
    });
  }

  #onMiss(error: HedgerowError | null): void {
    this.#firstRead.resolve();
    this.failure = error;
    this.hasMissed = true;
    if (!this.#isNotified || error !== null) return;
    this.#isNotified = false;
    // Reports to the leader that the lock is not free, which saves other waiters a read of the row.
    void this.#ask();
  }
}
