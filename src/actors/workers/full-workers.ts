import { MAX_CONCURRENT_ALARMS } from "../../portable/actors/checked-key-state.ts";
import type { Clock } from "../../runtime/runtime.ts";
import type { WorkerGroup } from "./worker-group.ts";
import { SLOT_WAIT_MS } from "./worker-pool.ts";

/**
 * Milliseconds for which a key counts as waiting. No home says when a waiting step begins, but it refuses the step
 * within its wait. An attempt that has given up returns as soon.
 */
const WAITING_MS = 1.25 * SLOT_WAIT_MS;

/** The keys whose steps have just found all workers full, each with its cause and fix. */
export class WaitingKeys {
  /** Oldest first. */
  readonly #byKey = new Map<string, { readonly why: string; readonly until: number }>();

  constructor(private readonly clock: Clock) {}

  add(key: string, why: string): void {
    const now = this.clock.now();
    this.#byKey.delete(key);
    for (const [other, { until }] of this.#byKey) {
      if (now < until) break;
      this.#byKey.delete(other);
    }
    this.#byKey.set(key, { why, until: now + WAITING_MS });
  }

  explain(key: string): string | null {
    const entry = this.#byKey.get(key);
    return entry !== undefined && this.clock.now() < entry.until ? entry.why : null;
  }
}

/** Says that all workers of a prefix are full, with a fix that works for them. `reachedLimit` has the numbers. */
export function describeFullWorkers(
  prefix: string,
  groups: readonly WorkerGroup[],
  isAttempt: boolean,
  reachedLimit: string,
): string {
  const problem = `the workers of ${JSON.stringify(prefix)} are full`;
  const option = groups[0] === undefined ? null : limitingOption(prefix, groups[0], isAttempt);
  const fix = `run more workers, ${option === null ? "" : `raise ${option}, `}or end the slow handlers that \`hedgerow status\` shows`;
  return `${problem}${reachedLimit && ` (${reachedLimit})`}: ${fix}`;
}

/** The option that sets the limit of these workers; null if no option raises it. */
function limitingOption(
  prefix: string,
  { handlers }: WorkerGroup,
  isAttempt: boolean,
): string | null {
  const threads = handlers.maxThreads(prefix) ?? Infinity;
  const attempts = handlers.maxConcurrentAlarms(prefix) ?? MAX_CONCURRENT_ALARMS;
  if (!isAttempt || threads < attempts) return "max_handler_threads (in Django, THREADS)";
  if (attempts === MAX_CONCURRENT_ALARMS) return null;
  const option = "the actor's max_concurrent_alarms";
  if (threads === attempts) return `${option} and max_handler_threads (in Django, THREADS)`;
  return threads < Infinity ? option : `${option} (maxConcurrentAlarms, MaxConcurrentAlarms)`;
}
