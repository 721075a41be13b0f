import { Histogram } from "../../observe/call-counts.ts";
import { by, type Family, metrics } from "../../observe/families.ts";
import { StepDurations } from "./step-durations.ts";

/**
 * Upper bounds of the buckets in seconds: from an alarm's usual delay in a healthy cluster to its delay in an outage
 * of the user's program.
 */
const DELAY_BOUNDS = [0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300] as const;

/**
 * How a step has ended. `discarded`: its result was not used, since the key moved to another node, another writer
 * changed it, or the sender stopped waiting.
 */
export type StepEnd = "stored" | "unchanged" | "rejected" | "failed" | "discarded" | "unknown";

/** Counts the steps of this node. */
export class StepMetrics {
  readonly messages: Record<StepEnd, number> = {
    stored: 0,
    unchanged: 0,
    rejected: 0,
    failed: 0,
    discarded: 0,
    unknown: 0,
  };
  readonly alarms = { stored: 0, failed: 0, discarded: 0, unknown: 0 };
  /** The steps of `done` and `failed`. */
  readonly activityEnds = { stored: 0, failed: 0, discarded: 0, unknown: 0 };
  /**
   * How the attempts of queued calls have ended. `postponed` has used none of the call's allowed attempts. A
   * `stopped` call gets no more attempts, and also counts as `failed` or `crashed`.
   */
  readonly queuedCalls = {
    delivered: 0,
    rejected: 0,
    failed: 0,
    crashed: 0,
    postponed: 0,
    stopped: 0,
  };
  readonly durations = new StepDurations();
  /** Seconds from an alarm's time to the start of its first attempt. */
  readonly alarmDelays = new Histogram(DELAY_BOUNDS);
  /** Number of steps that have stored a state near the limit of its size. */
  largeStates = 0;
  /**
   * Number of failed alarms that a message's handler has set again, to a time that is already due. Such an alarm may
   * stay failed too briefly to show in the leader's count of failed alarms.
   */
  restartedAlarms = 0;
  /** Number of calls that have repeated the id of an earlier call, and have got its recorded result. */
  repeatedCalls = 0;

  families(): Family[] {
    const steps = Object.entries({
      message: this.messages,
      alarm: this.alarms,
      activity_end: this.activityEnds,
    }).flatMap(([kind, counts]) =>
      by("outcome", counts).map(({ labels, value }) => ({ labels: { kind, ...labels }, value })),
    );
    return metrics`
      counter hedgerow_steps_total ${steps}
        Steps of actors at this node, for a message, an alarm or an activity's end: stored, unchanged, rejected, failed, discarded or unknown.
      histogram hedgerow_step_duration_seconds ${this.durations.samples()}
        Time of handlers by method or alarm, with the wait for a worker.
      counter hedgerow_repeated_calls_total ${this.repeatedCalls}
        Calls with an id that have got the result of an earlier call, without a step.
      counter hedgerow_queued_calls_total ${by("outcome", this.queuedCalls)}
        Queued calls at this owner: delivered, rejected, failed, crashed, postponed or stopped.
      counter hedgerow_large_states_total ${this.largeStates}
        Steps that have stored a state of over 48 KiB. Steps fail beyond 64 KiB.
      counter hedgerow_alarms_restarted_total ${this.restartedAlarms}
        Failed alarms that a message has set to a due time, so their attempts began again.
      histogram hedgerow_alarm_delay_seconds ${this.alarmDelays}
        Time from when an alarm was due until its first attempt began on this node.`;
  }
}
