import { applyRow, attemptOf, type DispatchParts } from "./dispatch-parts.ts";
import type { KnownWorker } from "./known-worker.ts";
import type { TrackedActivity } from "./tracked-activity.ts";
import type { WorkerTable } from "./worker-table.ts";

/** Milliseconds between two reads of the lock of an attempt whose worker polls. That worker reports a loss by itself. */
const LIVE_CHECK_MS = 120_000;
/** Maximum locks that are read or taken at once. */
const GROUP = 128;
/** Leases after an outage of the database in which a lost attempt is not counted. */
const EXCUSED_LEASES = 3;

interface CrashFinderOptions extends DispatchParts {
  readonly workers: WorkerTable;
  /** When this node last found the database down, by the monotonic clock. */
  readonly lastOutageAt: () => number;
}

/** Ends the attempts whose locks have expired. While a worker polls, its locks are rarely read. */
export class CrashFinder {
  constructor(private readonly options: CrashFinderOptions) {}

  /** Never rejects. */
  async check(): Promise<void> {
    const { runtime, workers, locks, signal, warn } = this.options;
    const now = runtime.clock.now();
    const due: [KnownWorker, TrackedActivity][] = [];
    for (const worker of workers.all()) {
      const checkedBefore = worker.isSilent(now) ? now : now - LIVE_CHECK_MS;
      for (const [activity, checkedAt] of worker.running)
        if (checkedAt <= checkedBefore && locks.expiresAt(activity) <= now)
          due.push([worker, activity]);
    }
    try {
      while (due.length > 0 && !signal.aborted)
        await Promise.all(due.splice(0, GROUP).map((each) => this.#checkLock(...each)));
    } catch (error) {
      warn("check the locks of activities", error);
    }
  }

  async #checkLock(worker: KnownWorker, activity: TrackedActivity): Promise<void> {
    const { runtime, table, locks, recorder, lastOutageAt, leaseMs } = this.options;
    if (activity.stage === "removed") return;
    const lock = await locks.takeExpired(activity);
    const now = runtime.clock.now();
    if (lock === null) {
      if (worker.running.has(activity)) worker.running.set(activity, now);
      return;
    }
    // The next attempt needs the lock. The row keeps any attempt from beginning before the old one's end is stored.
    await recorder.release(attemptOf(activity, lock.token), {});
    const isCrash = worker.isSilent(now) && now - lastOutageAt() > EXCUSED_LEASES * leaseMs;
    const attempt = attemptOf(activity, activity.running?.token ?? "");
    const row = await recorder.record(attempt, { kind: isCrash ? "crashed" : "interrupted" }, {});
    applyRow(table, activity, row);
  }
}
