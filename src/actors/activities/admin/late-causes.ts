// Why activities are late, in words that follow "since". The command line and the dashboard both show them.
import { HOLD_FIX } from "../../../store/restore-hold.ts";

interface LateCounts {
  readonly running: number;
  readonly late: number;
  readonly lateEnding: number;
  readonly workers: number;
}

const HELD = `the database is a restored backup or a copy: ${HOLD_FIX}`;

/** Each text is empty if nothing is late in that way. `isHeld`: whether all work waits after a restore. */
export function lateCausesOf(
  counts: LateCounts,
  isHeld: boolean,
): { lateCause: string; lateEndingCause: string } {
  return {
    lateCause: counts.late === 0 ? "" : isHeld ? HELD : attemptCauseOf(counts),
    lateEndingCause: counts.lateEnding === 0 ? "" : isHeld ? HELD : stepCauseOf(counts),
  };
}

function attemptCauseOf({ running, workers }: LateCounts): string {
  if (workers === 0)
    return "no process declares that activity: start its service; if the code has dropped the name, declare it again or discard its activities";
  if (running === 0)
    return "its processes offer no capacity: they are closing, or their handlers ignore their signals and need a restart";
  return `all its processes are at their limit, with ${running} running in ${workers}: raise the activity's maxConcurrent (max_concurrent in Python), or start more processes`;
}

function stepCauseOf({ workers }: LateCounts): string {
  if (workers === 0)
    return "no process declares its `done` and `failed`: start its service; if the code has dropped the name, declare it again or discard its activities";
  return 'its `done` or `failed` waits for a busy actor, or for a process with the version of its state: see "hedgerow actor show KEY" and "hedgerow status"';
}
