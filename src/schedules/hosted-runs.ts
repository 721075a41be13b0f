import type { Address } from "../rpc/port.ts";
import { onAbort } from "../runtime/abort.ts";
import { RecentMap } from "../runtime/recent-map.ts";
import type { Clock, Timer } from "../runtime/runtime.ts";

// An attempt's followers are the nodes that wait for its end. A follower's check is a call that asks the host whether
// the attempt still runs, which saves a read of the database. To wake a follower is to tell it to read the database
// again.

/**
 * Maximum remembered attempts. The bound is needed, since `end` is never called for an attempt whose client crashes
 * or reports the outcome to another node.
 */
const MAX_RUNS = 10_000;
/**
 * How many followers of an attempt are monitors. A monitor asks this node each second, and so notices if it crashes.
 */
const MONITORS = 2;
/** Milliseconds between the checks of a monitor, and of any other follower. */
export const CHECK_RUN_MS = { monitor: 1_000, other: 30_000 };
/** Milliseconds without a check after which another follower replaces a monitor. */
const MONITOR_EXPIRY_MS = 3 * CHECK_RUN_MS.monitor;

interface HostedRun {
  readonly token: string;
  /** Milliseconds until the next renewal of the lock is overdue. */
  freshForMs: () => number;
  readonly followers: Set<Address>;
  /** The monitors among the followers, with the times of their last checks. */
  readonly monitors: Map<Address, number>;
  timer: Timer | null;
}

/**
 * The attempts that this node hosts, for its own program or for a client. It tells the followers to read the database
 * again when an attempt ends, or when a renewal is overdue.
 */
export class HostedRuns {
  /** The running attempt of each schedule, by the schedule's name. */
  readonly #runs = new RecentMap<string, HostedRun>(MAX_RUNS);

  constructor(
    private readonly self: Address,
    private readonly clock: Clock,
    shutdown: AbortSignal,
    private readonly wake: (name: string, followers: readonly Address[]) => void,
  ) {
    onAbort(shutdown, () => {
      for (const { timer } of this.#runs.values()) timer?.cancel();
    });
  }

  /**
   * Makes this node the host of the attempt with this fencing token. `freshForMs` returns the milliseconds until a
   * renewal of the attempt's lock is overdue. For a known attempt, only that function is replaced.
   */
  host(name: string, token: string, freshForMs: () => number): void {
    const known = this.#runs.get(name);
    if (known?.token === token) {
      known.freshForMs = freshForMs;
      if (known.timer !== null) this.#wakeWhenOverdue(name, known);
      return;
    }
    if (known !== undefined) this.#wakeFollowers(name, known);
    const followers = new Set<Address>();
    this.#runs.set(name, { token, freshForMs, followers, monitors: new Map(), timer: null });
  }

  /** Wakes the attempt's followers. Call it after the release of the lock, so they find the lock free. */
  end(name: string, token: string): void {
    const run = this.#runs.get(name);
    if (run?.token !== token) return;
    this.#runs.delete(name);
    this.#wakeFollowers(name, run);
  }

  /**
   * Handles a follower's check. Returns the milliseconds until its next check. Returns 0 if this node does not host the
   * attempt or the lock's renewal is overdue, and the follower must then read the database.
   */
  follow(name: string, token: string, follower: Address): number {
    const run = this.#runs.get(name);
    if (run?.token !== token || run.freshForMs() <= 0) return 0;
    run.followers.add(follower);
    if (run.timer === null) this.#wakeWhenOverdue(name, run);
    // A follower on this node is no use as a monitor, since it would crash with the node.
    if (follower === this.self) return CHECK_RUN_MS.other;
    const { monitors } = run;
    const now = this.clock.now();
    for (const [monitor, checkedAt] of monitors)
      if (now - checkedAt > MONITOR_EXPIRY_MS) monitors.delete(monitor);
    if (monitors.size >= MONITORS && !monitors.has(follower)) return CHECK_RUN_MS.other;
    monitors.set(follower, now);
    return CHECK_RUN_MS.monitor;
  }

  #wakeWhenOverdue(name: string, run: HostedRun): void {
    run.timer?.cancel();
    // The upper limit is for tests that break locks on purpose, so they never expire. `freshForMs` then returns
    // Infinity, which is no valid delay for a timer.
    const freshForMs = Math.min(Math.ceil(run.freshForMs()), CHECK_RUN_MS.other);
    if (freshForMs <= 0) this.#wakeFollowers(name, run);
    else run.timer = this.clock.schedule(freshForMs, () => this.#wakeWhenOverdue(name, run));
  }

  #wakeFollowers(name: string, run: HostedRun): void {
    const followers = [...run.followers];
    run.timer?.cancel();
    run.timer = null;
    run.followers.clear();
    run.monitors.clear();
    this.wake(name, followers);
  }
}
