import { Deadlines, type Expiring } from "../../concurrency/deadlines.ts";
import { onAbort } from "../../runtime/abort.ts";
import type { Clock, Timer } from "../../runtime/runtime.ts";

/** Maximum keys of the fresh queue. The oldest one then moves to the backlog. */
export const MAX_FRESH_KEYS = 1_000;
/** Maximum paused keys, and maximum keys of the backlog that no sweep has named. Further keys wait for a sweep. */
export const MAX_REMEMBERED_KEYS = 10_000;
/** Share of the running keys that the backlog leaves to fresh ones, which so start even beside slow handlers. */
const FRESH_SHARE = 1 / 8;
/** While keys wait, the limits are checked at this interval, in milliseconds. They grow with new workers and taken slots. */
const CHECK_EVERY_MS = 50;
/**
 * The queues take turns in this order. The newest key has a turn, so a sign-up also passes a backfill that was queued
 * call by call. The oldest has one too, so none starves.
 */
const TURNS = ["newest", "oldest", "backlog"] as const;
type Turn = (typeof TURNS)[number];
type Queue = "fresh" | "backlog";

/** What a key's run may ask about the other keys. */
export interface Rivals {
  /** Whether any key waits to start. */
  areWaiting(): boolean;
  /** Whether a fresh key waits to start, and this run has come from the backlog. */
  areUrgent(): boolean;
}

interface KeySchedulerOptions {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** Maximum keys that run at once. */
  readonly capacity: () => number;
  /** A further limit of these keys, of which the fresh queue has no share of its own. Default: none. */
  readonly window?: () => number;
  /** Runs calls of a key. Resolves to the milliseconds until its next run, or to Infinity if it needs none. Never rejects. */
  readonly run: (key: string, rivals: Rivals) => Promise<number>;
  /** Called when a key that could run now is dropped because of `MAX_REMEMBERED_KEYS`. */
  readonly onForgotten: () => void;
  /** Called when `sweptKeys` has fallen by one. */
  readonly onSweptKeyTaken: () => void;
}

/**
 * Decides when each key of one prefix runs, in bounded memory. A key never runs twice at once. The fresh queue has the
 * keys with a new call from a small transaction, and the backlog has all others.
 */
export class KeyScheduler {
  /** Oldest first. */
  readonly #fresh: string[] = [];
  /** For each key, oldest first, whether a sweep has named it. */
  readonly #backlog = new Map<string, boolean>();
  /**
   * For each running key, the queue to which it was added during its run. Such a key runs once more, since the current
   * run may have read the key's calls before the new one was queued.
   */
  readonly #running = new Map<string, Queue | null>();
  readonly #paused = new Map<string, Expiring>();
  readonly #deadlines: Deadlines;
  #sweptKeys = 0;
  #runningOfBacklog = 0;
  #nextTurn = 0;
  #nextCheck: Timer | null = null;

  constructor(private readonly options: KeySchedulerOptions) {
    this.#deadlines = new Deadlines(options.clock);
    onAbort(options.signal, () => {
      for (const entry of this.#deadlines.open) this.#deadlines.delete(entry);
      this.#nextCheck?.cancel();
    });
  }

  /** Number of waiting keys that sweeps have named. The drainer paces its sweep by it. */
  get sweptKeys(): number {
    return this.#sweptKeys;
  }

  /**
   * Adds a key with a call that is new, or that an operator has changed. A paused key runs at once, since the operator
   * may have retried or discarded the call that caused the pause.
   */
  addFresh(key: string): void {
    this.#endPause(key);
    if (this.#running.has(key)) return void this.#running.set(key, "fresh");
    if (this.#fresh.includes(key)) return;
    this.#leaveBacklog(key);
    this.#fresh.push(key);
    if (this.#fresh.length > MAX_FRESH_KEYS) this.addToBacklog(this.#fresh.shift() as string);
    this.#startKeys();
  }

  /** Like `addFresh`, for the backlog. A key from a sweep is never forgotten. */
  addToBacklog(key: string, isSwept = false): void {
    this.#endPause(key);
    if (this.#running.has(key))
      return void this.#running.set(key, this.#running.get(key) ?? "backlog");
    if (this.#backlog.has(key) || this.#fresh.includes(key)) return;
    if (!isSwept && this.#backlog.size - this.#sweptKeys >= MAX_REMEMBERED_KEYS)
      return void this.options.onForgotten();
    this.#backlog.set(key, isSwept);
    if (isSwept) this.#sweptKeys++;
    this.#startKeys();
  }

  /** Adds a key to the backlog after a pause. */
  addLater(key: string, pauseMs: number): void {
    const { clock, signal } = this.options;
    this.#endPause(key);
    if (signal.aborted || this.#paused.size >= MAX_REMEMBERED_KEYS) return;
    const pause = { deadline: clock.now() + pauseMs, expire: () => this.addToBacklog(key) };
    this.#paused.set(key, pause);
    this.#deadlines.add(pause);
  }

  #endPause(key: string): void {
    const pause = this.#paused.get(key);
    if (pause !== undefined) this.#deadlines.delete(pause);
    this.#paused.delete(key);
  }

  #leaveBacklog(key: string): void {
    const isSwept = this.#backlog.get(key);
    this.#backlog.delete(key);
    if (!isSwept) return;
    this.#sweptKeys--;
    this.options.onSweptKeyTaken();
  }

  #startKeys(): void {
    const { clock, signal, window } = this.options;
    const capacity = this.options.capacity();
    const limit = Math.min(capacity, window?.() ?? Infinity);
    while (this.#running.size < limit && !signal.aborted) {
      const turn = this.#takeTurn(capacity - Math.floor(FRESH_SHARE * capacity));
      if (turn === null) break;
      void this.#runKey(this.#takeKey(turn), turn === "backlog");
    }
    if (this.#fresh.length + this.#backlog.size === 0 || signal.aborted) return;
    this.#nextCheck ??= clock.schedule(CHECK_EVERY_MS, () => {
      this.#nextCheck = null;
      this.#startKeys();
    });
  }

  /** Returns the next turn whose queue may start a key; null if there is none. */
  #takeTurn(backlogLimit: number): Turn | null {
    const hasBacklog = this.#backlog.size > 0 && this.#runningOfBacklog < backlogLimit;
    if (!hasBacklog && this.#fresh.length === 0) return null;
    for (;;) {
      const turn = TURNS[this.#nextTurn] as Turn;
      this.#nextTurn = (this.#nextTurn + 1) % TURNS.length;
      if (turn === "backlog" ? hasBacklog : this.#fresh.length > 0) return turn;
    }
  }

  #takeKey(turn: Turn): string {
    if (turn === "newest") return this.#fresh.pop() as string;
    if (turn === "oldest") return this.#fresh.shift() as string;
    const key = this.#backlog.keys().next().value as string;
    this.#leaveBacklog(key);
    return key;
  }

  async #runKey(key: string, isOfBacklog: boolean): Promise<void> {
    this.#running.set(key, null);
    if (isOfBacklog) this.#runningOfBacklog++;
    const pauseMs = await this.options.run(key, {
      areWaiting: () => this.#fresh.length + this.#backlog.size > 0,
      areUrgent: () => isOfBacklog && this.#fresh.length > 0,
    });
    const addedTo = this.#running.get(key);
    this.#running.delete(key);
    if (isOfBacklog) this.#runningOfBacklog--;
    // The waiting keys go first. A key that always has a new call would otherwise always be the newest.
    this.#startKeys();
    if (addedTo === "fresh") this.addFresh(key);
    else if (addedTo === "backlog" || pauseMs === 0) this.addToBacklog(key);
    else if (pauseMs < Infinity) this.addLater(key, pauseMs);
  }
}
