import { TAKEOVER_MS } from "./history.ts";
import type { Order, Plan } from "./order-actor.ts";

/** The activities that get a fault. */
export interface CutActivities {
  /** The call that starts them. */
  readonly order: Order;
  /** Milliseconds after which a call cancels the last one. Default: none does. */
  readonly cancelAfterMs?: number;
  /** The last point of the way that is cut. Default: all are. */
  readonly lastPoint?: RegExp;
}

export const ATTEMPT_BEGINS = /the attempt .* begins/;
export const QUICK: Plan = { name: "charge", workMs: 20, runs: ["return"] };
/** It outlasts its lock's lease, a failover and the move of its key. */
export const SLOW: Plan = { ...QUICK, workMs: TAKEOVER_MS + 1_000 };

export function starting(...start: Plan[]): CutActivities {
  return { order: { start } };
}

export const CUT_ACTIVITIES = {
  "a quick activity with a large input": starting({ ...QUICK, padding: "x".repeat(2_000) }),
  "a slow activity": { ...starting(SLOW), lastPoint: ATTEMPT_BEGINS },
  "an activity that fails": starting({ ...QUICK, runs: ["throw", "reject"] }),
  "a canceled activity": { ...starting(SLOW), cancelAfterMs: 200 },
} as const satisfies Record<string, CutActivities>;
