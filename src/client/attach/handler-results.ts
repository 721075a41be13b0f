// Turns what a handler has returned or thrown into the protocol's results.
import { create } from "@bufbuild/protobuf";
import type { ChainedStep, StepOutcome } from "../../api/step-runner.ts";
import { isRejected, messageOf, type Rejected } from "../../errors.ts";
import { ActivityStartSchema, NamedAlarmChangesSchema } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { checkBytes } from "../../limits.ts";
import { truncate } from "../../runtime/truncate.ts";
import type { ChainedCallResult, HandlerResult, WireChange } from "./result-sender.ts";

/** Maximum characters of a handler's error. The node passes on no more. */
const MAX_FAILURE_CHARACTERS = 500;

/** Throws `too_large`. */
export function replyResult(value: Uint8Array, maxBytes: number): ChainedCallResult {
  checkBytes("reply", value, maxBytes);
  return { result: { case: "reply", value } };
}

export function rejectionResult({ message, code, text }: Rejected): ChainedCallResult {
  return { result: { case: "failure", value: message }, rejection: { code, text } };
}

export function failureResult(thrown: unknown): ChainedCallResult {
  const value = truncate(messageOf(thrown), MAX_FAILURE_CHARACTERS);
  return { result: { case: "failure", value } };
}

/** Throws `too_large`. */
export function stepResult(outcome: StepOutcome, maxReplyBytes: number): HandlerResult {
  const result = replyResult(outcome.reply, maxReplyBytes);
  const change = wireChangeOf(outcome);
  // A node of 0.11.0 would store the state of `change` without its activities.
  const hasActivities = change.startedActivities.length + change.canceledActivities.length > 0;
  return hasActivities ? { ...result, changeWithActivities: change } : { ...result, change };
}

/** The runner has limited the sizes of the replies. */
export function chainResult(steps: readonly ChainedStep[]): HandlerResult {
  const lastState = steps.findLastIndex(({ outcome }) => outcome?.state !== undefined);
  const chain = steps.map(({ durationMs, outcome, error }, i) => {
    if (outcome === undefined) return { ...thrownResult(error), durationMs };
    const change = wireChangeOf(i < lastState ? { ...outcome, state: undefined } : outcome);
    return { result: { case: "reply", value: outcome.reply } as const, change, durationMs };
  });
  const { outcome, error } = steps[0] as ChainedStep;
  const firstAlone = () => (outcome ? stepResult(outcome, Infinity) : thrownResult(error));
  return { result: { case: undefined }, chain, firstAlone };
}

function thrownResult(thrown: unknown): ChainedCallResult {
  return isRejected(thrown) ? rejectionResult(thrown) : failureResult(thrown);
}

function wireChangeOf(outcome: StepOutcome): WireChange {
  const { state, alarmInMs, alarmAtMs, cancelAlarm = false, delete: deletes = false } = outcome;
  const changes = outcome.namedAlarms?.map((each) => ({
    ...each,
    cancelAlarm: each.cancelAlarm ?? false,
  }));
  return {
    state,
    alarmInMs,
    alarmAtMs,
    cancelAlarm,
    namedAlarms: changes && create(NamedAlarmChangesSchema, { changes }),
    startedActivities:
      outcome.startedActivities?.map((each) => create(ActivityStartSchema, each)) ?? [],
    canceledActivities: [...(outcome.canceledActivities ?? [])],
    delete: deletes,
  };
}
