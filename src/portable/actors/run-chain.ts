// Runs a call and its followers, by the rules of "Chains" in src/actors/DESIGN.md.
import type {
  AlarmChange,
  ChainedStep,
  Follower,
  StepOutcome,
  StepRequest,
} from "../../api/step-runner.ts";
import { isRejected } from "../../errors.ts";
import { checkBytes } from "../../limits.ts";
import type { Clock } from "../../runtime/runtime.ts";
import { MAX_CHAIN_BYTES, MAX_CHAIN_MS } from "./chain-limits.ts";

/** A request with the time that all its steps share. */
export type TimedRequest = StepRequest & { readonly timeMs: number };

export interface ChainOptions {
  readonly clock: Pick<Clock, "now">;
  readonly isPure: boolean;
  readonly signal: AbortSignal;
  /** Runs one step. `follower` is undefined for the chain's first call. */
  readonly runStep: (request: TimedRequest, follower?: Follower) => Promise<StepOutcome>;
}

/**
 * Returns the steps that have run. A step has its state only if it is the first, or if no later one has a state. The caller
 * discards all if the signal has aborted.
 */
export async function runChain(
  first: TimedRequest,
  { clock, isPure, signal, runStep }: ChainOptions,
): Promise<ChainedStep[]> {
  const { followers = [], maxReplyBytes = Infinity } = first;
  const steps: ChainedStep[] = [];
  const startedAt = clock.now();
  let request = first;
  let follower: Follower | undefined;
  let bytes = 0;
  for (let at = startedAt; ;) {
    let outcome: StepOutcome | undefined;
    let error: unknown;
    try {
      const returned = await runStep(request, follower);
      checkBytes("reply", returned.reply, maxReplyBytes);
      outcome = returned;
    } catch (thrown) {
      error = thrown;
    }
    const durationMs = clock.now() - at;
    at += durationMs;
    steps.push(outcome === undefined ? { durationMs, error } : { durationMs, outcome });
    bytes += outcome === undefined ? rejectionLengthOf(error) : lengthOf(outcome);

    follower = followers[steps.length - 1];
    if (follower === undefined || follower.remainingMs() <= 0 || signal.aborted) break;
    if (at - startedAt >= MAX_CHAIN_MS || bytes >= MAX_CHAIN_BYTES) break;
    if (outcome !== undefined && (isPure ? endsPureChain(outcome) : hasChange(outcome))) break;
    request = requestAfter(request, outcome, follower.data);
  }
  return withoutReplacedStates(steps);
}

function hasChange(outcome: StepOutcome): boolean {
  const { state, alarmInMs, cancelAlarm, namedAlarms, startedActivities, canceledActivities } =
    outcome;
  if (state !== undefined || alarmInMs !== undefined || cancelAlarm || outcome.delete) return true;
  return [namedAlarms, startedActivities, canceledActivities].some((each) => each?.length);
}

/** An alarm that is due at once comes before the next call. */
function endsPureChain(outcome: StepOutcome): boolean {
  return outcome.delete === true || isDue(outcome) || outcome.namedAlarms?.some(isDue) === true;
}

function isDue({ alarmInMs }: AlarmChange): boolean {
  return alarmInMs === 0;
}

function lengthOf({ reply, startedActivities = [] }: StepOutcome): number {
  return startedActivities.reduce((sum, { input }) => sum + input.length, reply.length);
}

function rejectionLengthOf(error: unknown): number {
  return isRejected(error) ? error.message.length : 0;
}

/** The request for the next message. `outcome` is undefined if the previous step has thrown. */
function requestAfter(
  request: TimedRequest,
  outcome: StepOutcome | undefined,
  data: Uint8Array,
): TimedRequest {
  if (outcome === undefined) return { ...request, data };
  const { timeMs } = request;
  const state = outcome.state ?? request.state;
  const alarmAt = alarmTimeAfter(outcome, request.alarmAt, timeMs);
  if (outcome.namedAlarms === undefined) return { ...request, data, state, alarmAt };
  const namedAlarmTimes = new Map(request.namedAlarmTimes);
  for (const change of outcome.namedAlarms) {
    const at = alarmTimeAfter(change, null, timeMs);
    if (at === null) namedAlarmTimes.delete(change.name);
    else namedAlarmTimes.set(change.name, at);
  }
  return { ...request, data, state, alarmAt, namedAlarmTimes };
}

function alarmTimeAfter(
  { alarmAtMs, alarmInMs, cancelAlarm }: AlarmChange,
  before: number | null,
  timeMs: number,
): number | null {
  if (alarmInMs !== undefined) return alarmAtMs ?? Math.ceil(timeMs + alarmInMs);
  return cancelAlarm ? null : before;
}

/** The first step keeps its state, since it is sent alone if the whole chain is too large for a proxy. */
function withoutReplacedStates(steps: readonly ChainedStep[]): ChainedStep[] {
  const last = steps.findLastIndex(({ outcome }) => outcome?.state !== undefined);
  return steps.map((step, i) =>
    i > 0 && i < last && step.outcome?.state !== undefined
      ? { durationMs: step.durationMs, outcome: { ...step.outcome, state: undefined } }
      : step,
  );
}
