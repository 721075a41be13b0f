import { by, type Family, metrics } from "../../../observe/families.ts";
import type { Activities } from "../activities.ts";

export function activityMetrics(
  activities: Pick<Activities, "leaderCounts" | "metrics">,
): Family[] {
  const { names } = activities.leaderCounts();
  const { attempts, startDelays, durations } = activities.metrics;
  const phases = names.flatMap(({ prefix, name, late, lateEnding, ...counts }) => {
    const { waiting, running, retrying, ending, failed } = counts;
    return Object.entries({
      waiting,
      running,
      retrying,
      ending,
      failed,
      late: late + lateEnding,
    }).map(([phase, value]) => ({ labels: { prefix, name, phase }, value }));
  });
  const workers = names.map(({ prefix, name, workers }) => ({
    labels: { prefix, name },
    value: workers,
  }));
  return metrics`
    gauge hedgerow_activities ${phases}
      Activities: waiting, running, retrying, ending or failed, and of these late (10 s). Leader only.
    gauge hedgerow_activity_workers ${workers}
      Processes that declare the activity. Leader only.
    counter hedgerow_activity_attempts_total ${by("outcome", attempts)}
      Ended attempts: result, failure, rejection, interrupted, refused or crashed.
    histogram hedgerow_activity_delay_seconds ${startDelays}
      Time from an activity's start to its first attempt.
    histogram hedgerow_activity_duration_seconds ${durations}
      Time of attempts whose handlers have ended.`;
}
