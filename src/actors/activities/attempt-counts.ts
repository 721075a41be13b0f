import { Histogram } from "../../observe/call-counts.ts";
import type { AttemptOutcome } from "./attempt-rules.ts";

/** Upper bounds of the buckets in seconds. */
const DELAY_BOUNDS = [0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300] as const;
const DURATION_BOUNDS = [0.05, 0.25, 1, 2.5, 5, 10, 20, 60, 300, 600, 3_600] as const;

/** Counts the attempts that this node has begun as the leader, and those whose ends it has stored. */
export class AttemptCounts {
  readonly attempts: Record<AttemptOutcome["kind"], number> = {
    result: 0,
    failure: 0,
    rejection: 0,
    interrupted: 0,
    refused: 0,
    crashed: 0,
  };
  /** Seconds from the step that has started an activity to its first attempt. */
  readonly startDelays = new Histogram(DELAY_BOUNDS);
  /** Seconds of the attempts whose handlers have returned or thrown. */
  readonly durations = new Histogram(DURATION_BOUNDS);
}
