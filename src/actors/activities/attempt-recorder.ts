import { errorFields } from "../../errors.ts";
import type { LockLeases } from "../../claims/locks/lock-leases.ts";
import type { Logger } from "../../observe/logger.ts";
import { RateLimitedWarner } from "../../observe/rate-limited-warner.ts";
import type { CallOptions, Runtime } from "../../runtime/runtime.ts";
import type { ActivityRows, ChangedActivity } from "./activity-rows.ts";
import type { AttemptCounts } from "./attempt-counts.ts";
import { type AttemptOutcome, afterAttempt } from "./attempt-rules.ts";
import { type ActivityName, activityLockOf, phaseOf } from "./stored-activity.ts";

export interface AttemptName extends ActivityName {
  readonly prefix: string;
  readonly token: string;
}

interface AttemptRecorderOptions {
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly rows: ActivityRows;
  readonly leases: Pick<LockLeases, "release">;
  readonly counts: AttemptCounts;
}

/** Stores how attempts have ended. Any node may do so, also repeatedly. */
export class AttemptRecorder {
  readonly #warner: RateLimitedWarner;

  constructor(private readonly options: AttemptRecorderOptions) {
    this.#warner = new RateLimitedWarner(options.runtime.clock, options.logger);
  }

  /** Returns the activity's row afterwards; null if it has none. Throws the store's errors. */
  async record(
    attempt: AttemptName,
    outcome: AttemptOutcome,
    call: CallOptions,
  ): Promise<ChangedActivity | null> {
    const { runtime, rows, counts } = this.options;
    const inputs = { now: runtime.clock.wallMicros() / 1e3, random: runtime.random.next() };
    const { token } = attempt;
    const row = await rows.change(
      attempt,
      (each) => afterAttempt(each, token, outcome, inputs),
      call,
    );
    const running = row?.before?.running;
    if (row === null || running?.token !== token) return row;
    counts.attempts[outcome.kind]++;
    if ("error" in outcome || "result" in outcome)
      counts.durations.observe(Math.max(0, inputs.now - running.since) / 1e3);
    const { name, attempts, error } = row.activity;
    const fields = { key: attempt.key, name, id: attempt.id, worker: running.process, attempts };
    if (phaseOf(row.activity) === "failed") {
      const problem = "an activity has failed: see `hedgerow activities --failed`";
      this.#warner.warn("failed", problem, { ...fields, error });
    } else if (outcome.kind === "crashed")
      this.#warner.warn("crashed", "a process has ended or stalled during an activity", fields);
    return row;
  }

  /** Never rejects, since a lock that stays expires. Release a lock only after the end of its attempt is stored. */
  async release({ prefix, id, token }: AttemptName, call: CallOptions): Promise<void> {
    try {
      await this.options.leases.release(activityLockOf(prefix, id), token, call);
    } catch (error) {
      const fields = { id, ...errorFields(error) };
      this.options.logger.debug("cannot release an activity's lock: it will expire", fields);
    }
  }
}
