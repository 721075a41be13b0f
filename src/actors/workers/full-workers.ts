import { MAX_CONCURRENT_ALARMS } from "../../portable/actors/checked-key-state.ts";
import type { WorkerGroup } from "./worker-group.ts";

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
