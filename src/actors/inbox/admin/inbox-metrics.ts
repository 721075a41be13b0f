import { errorFields } from "../../../errors.ts";
import { type Family, metrics } from "../../../observe/families.ts";
import type { Logger } from "../../../observe/logger.ts";
import type { Clock } from "../../../runtime/runtime.ts";
import type { PrefixCalls } from "../../../store/inbox-admin-ports.ts";
import { isUnanswered } from "../../../store/outage-logger.ts";
import type { InboxAdmin } from "./inbox-admin.ts";

/**
 * Minimum milliseconds between two counts of the queued calls. So however often the metrics are scraped, a database
 * without an inbox gets at most six statements a minute, each a check whether the table exists.
 */
const INTERVAL_MS = 10_000;

interface InboxMetricsOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly admin: Pick<InboxAdmin, "count">;
  /** Whether this node reports these gauges. Only one node of a cluster does, since all would read the same table. */
  readonly isReporter: () => boolean;
}

/**
 * The gauges of the inbox, the database table of queued calls. A scrape gets the last counts and starts the next read,
 * so it never waits for the database.
 */
export class InboxMetrics {
  #counts: readonly PrefixCalls[] = [];
  /** Earliest time of the next read; Infinity during a read. */
  #readAt = -Infinity;

  constructor(private readonly options: InboxMetricsOptions) {}

  families(): Family[] {
    const { clock, isReporter } = this.options;
    if (!isReporter()) this.#counts = [];
    else if (clock.now() >= this.#readAt) void this.#read();
    const calls = this.#counts.flatMap(({ prefix, waiting, failed, stopped, rejected }) =>
      Object.entries({ waiting, failed, stopped, rejected }).map(([phase, value]) => ({
        labels: { prefix, phase },
        value,
      })),
    );
    const ages = this.#counts.map(({ prefix, oldestSeconds }) => ({
      labels: { prefix },
      value: oldestSeconds,
    }));
    return metrics`
      gauge hedgerow_inbox_calls ${calls}
        Queued calls: waiting, of these failed (ten times) or stopped, and rejected. Estimated beyond 10,000. One node only.
      gauge hedgerow_inbox_oldest_seconds ${ages}
        Age of the oldest waiting call. One node only.`;
  }

  async #read(): Promise<void> {
    const { clock, logger, admin } = this.options;
    this.#readAt = Infinity;
    try {
      const counts = await admin.count({});
      this.#counts =
        counts === null ? [] : [...counts.prefixes, { ...counts.unserved, prefix: "(unserved)" }];
    } catch (error) {
      const fields = errorFields(error);
      // Do not warn if the database is down, which the store has already logged, or if this node is stopping.
      const isExpected = isUnanswered(fields.code) || fields.code === "stopped";
      logger[isExpected ? "debug" : "warn"](
        "cannot count the queued calls, so their metrics are stale",
        fields,
      );
    }
    this.#readAt = clock.now() + INTERVAL_MS;
  }
}
