import type { ChainedStep, Follower, StepOutcome } from "../../api/step-runner.ts";
import { HedgerowError, isRejected, rejectedError } from "../../errors.ts";
import { checkBytes } from "../../limits.ts";
import { handlerFailedError } from "../../messaging/handler-runner.ts";
import type { ArrivedCall, JoinableCall } from "../../owners/waiting-calls.ts";
import { type CallRecord, RecordedCall, type Verdict } from "./call-records.ts";

/** A call of a chain. */
export interface ChainLink {
  readonly call: ArrivedCall;
  /** Present if the call has an id. */
  readonly recorded: RecordedCall | undefined;
  /** Absent for the chain's first call, which has the key's turn. */
  readonly waiting?: JoinableCall | undefined;
}

/** A call whose handler has run. */
export interface RanLink extends ChainLink {
  readonly verdict: Verdict;
  /** Present if the handler has returned. */
  readonly outcome?: StepOutcome | undefined;
  readonly record?: CallRecord | undefined;
}

/** Throws `too_large` for a key that is too long for an id. */
export function linkOf(key: string, call: ArrivedCall, waiting?: JoinableCall): ChainLink {
  return { call, recorded: call.callId && new RecordedCall(key, call.callId, call.data), waiting };
}

/** The follower has no time left once `isJoined` is false, so it never begins. */
export function followerOf(waiting: JoinableCall, isJoined: () => boolean): Follower {
  const { call, message, trace } = waiting;
  const remainingMs = () => (isJoined() ? waiting.remainingMs() : 0);
  const { id, attempt, from } = message;
  const { traceparent = "", tracestate = "" } = trace ?? {};
  return { data: call.data, id, attempt, from, traceparent, tracestate, remainingMs };
}

/** The error for the sender of a call whose handler has thrown. */
export function thrownVerdictOf(thrown: unknown): HedgerowError {
  return isRejected(thrown) ? rejectedError(thrown) : handlerFailedError(thrown);
}

/** Throws `too_large` for a reply that its sender or its record cannot take. */
export function ranLinkOf(link: ChainLink, end: StepOutcome | HedgerowError): RanLink {
  if (end instanceof HedgerowError)
    return { ...link, verdict: end, record: link.recorded?.recordOf(end) };
  checkBytes("reply", end.reply, link.call.maxReplyBytes);
  return { ...link, verdict: end.reply, outcome: end, record: link.recorded?.recordOf(end.reply) };
}

/** `traceparent` is that of the span of the chain's first call. An alarm links to the call that has set it. */
export function endOfStep(
  { outcome, error }: ChainedStep,
  { waiting }: ChainLink,
  traceparent: string | undefined,
): StepOutcome | HedgerowError {
  if (outcome === undefined) return thrownVerdictOf(error);
  if (waiting === undefined) return { ...outcome, traceparent };
  const own = waiting.trace?.traceparent;
  return own?.endsWith("-01") ? { ...outcome, traceparent: own } : outcome;
}
