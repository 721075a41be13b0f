import type { Clock } from "../runtime/runtime.ts";
import { CHECK_RUN_MS } from "./hosted-runs.ts";
import type { SchedulePeers } from "./schedule-peers.ts";
import type { StoredRun } from "./schedule-state.ts";

/**
 * Lets a `ScheduleWorker` wait for the end of an attempt that another process runs. While the attempt's host confirms
 * that it renews the lock, the worker does not poll the database. A confirmation only saves polls: the lock alone
 * decides who runs the job.
 */
export class RunFollower {
  #run: StoredRun | null = null;
  /** Time until which the host need not be asked again, since it has confirmed that the attempt runs; else null. */
  #confirmedUntil: number | null = null;
  /** Time of the first poll that found the lock held since the last confirmation. */
  #heldSince: number | null = null;

  constructor(
    private readonly name: string,
    private readonly clock: Clock,
    private readonly peers: Pick<SchedulePeers, "isMember" | "followRun">,
  ) {}

  /** The attempt that the last poll has found running; else null. */
  get run(): StoredRun | null {
    return this.#run;
  }

  /** Whether the host has confirmed the attempt at the last check. */
  get isConfirmed(): boolean {
    return this.#confirmedUntil !== null;
  }

  /** Milliseconds for which polls have found the attempt's lock held, without a confirmation. */
  get unconfirmedMs(): number {
    return this.#heldSince === null ? 0 : this.clock.now() - this.#heldSince;
  }

  /**
   * Called after each poll of the database. `run` is the running attempt if the poll found the lock held, and else
   * null.
   */
  follow(run: StoredRun | null): void {
    if (run?.token !== this.#run?.token) this.#heldSince = null;
    if (run !== null) this.#heldSince ??= this.clock.now();
    this.#run = run;
    this.#confirmedUntil = null;
  }

  /** Drops the confirmation, so the worker polls next. */
  reset(): void {
    this.#confirmedUntil = null;
  }

  /**
   * Returns the milliseconds until the next check, or 0 if the host does not confirm the attempt and the worker must
   * poll. Calls the host only if its last confirmation has run out.
   */
  async check(signal: AbortSignal): Promise<number> {
    const { clock, peers } = this;
    const { host, token } = this.#run ?? {};
    let forMs = 0;
    if (host !== undefined && token !== undefined && peers.isMember(host)) {
      forMs = (this.#confirmedUntil ?? -Infinity) - clock.now();
      if (forMs <= 0) forMs = await peers.followRun(host, this.name, token, signal);
    }
    this.#confirmedUntil = forMs > 0 ? clock.now() + forMs : null;
    if (forMs > 0) this.#heldSince = null;
    // Most waiting nodes get a confirmation for 30 s, and only two ask the host each second. If those two crash
    // together with the host, the others notice it only in their member lists. So check the member list each second,
    // even during a longer confirmation.
    return Math.min(Math.ceil(forMs), CHECK_RUN_MS.monitor);
  }
}
