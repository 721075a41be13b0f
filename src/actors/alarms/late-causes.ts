import { HOLD_FIX, HOLD_PROBLEM } from "../../store/restore-hold.ts";

/** The causes of late alarms, each with its fix. */
export const LATE_CAUSES = {
  held: `${HOLD_PROBLEM}: ${HOLD_FIX}`,
  "no-shards":
    "the leader runs without shards, and knows no owner: give all nodes the same --shards, or --workers",
  "no-owner":
    "no node owns their keys: start a service with these actors, or see `hedgerow doctor`",
  "no-handler":
    "their owner has no handler for them: start its service with the prefix's actor or onAlarm, in the states' version",
  unreachable:
    "their owner does not respond: resume or restart the node that `hedgerow status` names as silent, or repair its network",
  error: "their owner cannot read or store them: see the error",
  busy: "their owner runs its maximum of alarm handlers: make them faster or add nodes, and raise a lowered limit only if your database has the connections",
  full: "their workers are full: run more workers, or make their handlers faster",
  waiting:
    "their owner waits for the key's turn, its service or the database: see in `hedgerow status` what runs",
  stuck:
    "a handler of their key has not ended: end it at its signal, or restart the process that `hedgerow status` names",
  deferred:
    "they run one at a time after two attempts without a result: look for a handler that crashes its process",
  "not-due": "they are not due by their owner's clock: set the clocks of the nodes",
  backlog:
    "they were due during an outage, or too many at once: wait, and if their number does not fall, see in `hedgerow status` what runs",
} as const;

export type LateCause = keyof typeof LATE_CAUSES;

/** Why an alarm has not fired yet, according to its owner's last response when the leader reported it as due. */
export interface LateReason {
  /** The cause to name if the alarm is late. */
  readonly cause: LateCause;
  readonly error?: string | undefined;
}

/**
 * The number of late alarms with one cause, and one of them as an example. It matches the protocol's
 * `LateAlarmCause`.
 */
export interface LateCauseCount {
  readonly text: string;
  count: number;
  readonly key: string;
  readonly error: string;
}

/** Groups late alarms by their causes, the most frequent first. Leaves out those whose cause is not known yet. */
export function countLateCauses(
  alarms: readonly { readonly key: string; readonly reason?: LateReason }[],
): LateCauseCount[] {
  const counts = new Map<LateCause, LateCauseCount>();
  for (const { key, reason } of alarms) {
    if (reason === undefined) continue;
    const { cause, error = "" } = reason;
    const counted = counts.get(cause) ?? { text: LATE_CAUSES[cause], count: 0, key, error };
    counts.set(cause, counted);
    counted.count++;
  }
  return [...counts.values()].sort((a, b) => b.count - a.count);
}
