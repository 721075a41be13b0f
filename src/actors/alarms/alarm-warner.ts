import { errorFields } from "../../errors.ts";
import type { LogFields, Logger } from "../../observe/logger.ts";
import { RateLimitedWarner } from "../../observe/rate-limited-warner.ts";
import type { Clock } from "../../runtime/runtime.ts";
import { LATE_CAUSES, type LateCause } from "./late-causes.ts";

/** The leader's warnings about alarms, for all prefixes together. */
export class AlarmWarner {
  readonly #limited: RateLimitedWarner;

  constructor(clock: Clock, logger: Logger) {
    this.#limited = new RateLimitedWarner(clock, logger);
  }

  warnOfLateAlarms(cause: LateCause, fields: LogFields): void {
    this.#limited.warn(cause, `alarms are late, since ${LATE_CAUSES[cause]}`, fields);
  }

  warnOfForgottenAlarms(prefix: string): void {
    const problem = "the leader cannot keep all alarms in memory, so some may be late";
    const fix = "cancel unneeded alarms, and retry failed ones";
    this.#limited.warn("forgotten", `${problem}: ${fix}`, { prefix });
  }

  /**
   * Warns that an action such as "read alarms" has failed. `what` is the key of the rate limit, so it must be a fixed
   * text.
   */
  warnOfFailure(what: string, prefix: string, error: unknown): void {
    this.#limited.warn(what, `cannot ${what}: retrying`, { prefix, ...errorFields(error) });
  }
}
