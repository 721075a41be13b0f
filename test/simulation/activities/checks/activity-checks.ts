import { ActivityIndex } from "./activity-index.ts";
import type { ActivityHistory } from "../history.ts";
import { attemptViolations } from "./attempt-checks.ts";
import { endingViolations } from "./ending-checks.ts";
import { rowViolations } from "./row-checks.ts";
import { timeViolations } from "./time-checks.ts";

/** Checks all promises of activities, in a history that ends with a quiet period. */
export function activityViolations(history: ActivityHistory): string[] {
  const index = new ActivityIndex(history);
  return [attemptViolations, endingViolations, rowViolations, timeViolations].flatMap((check) => [
    ...check(index),
  ]);
}
