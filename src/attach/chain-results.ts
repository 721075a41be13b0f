// A process's results of a chain, for sidecars and workers alike.
import type { MessageInitShape } from "@bufbuild/protobuf";
import type { ChainedStep, Follower, StepOutcome } from "../api/step-runner.ts";
import { HedgerowError, Rejected } from "../errors.ts";
import type {
  ChainedCallSchema,
  ChainedResult,
  Rejection,
  StepChange,
} from "../gen/hedgerow/v1/hedgerow_pb.ts";
import { failureText } from "./handler-failures.ts";

const NO_REPLY = new Uint8Array();
/** The greatest `uint32`. */
const MAX_TIMEOUT_MS = 2 ** 32 - 1;

export type WireFollower = MessageInitShape<typeof ChainedCallSchema> & {
  readonly data: Uint8Array;
};

/** The followers before the first one whose sender has left, or that `fits` refuses. */
export function wireFollowersOf(
  followers: readonly Follower[] = [],
  fits: (follower: Follower) => boolean = () => true,
): WireFollower[] {
  const wire: WireFollower[] = [];
  for (const follower of followers) {
    const { data, id, attempt, from, traceparent, tracestate } = follower;
    const timeoutMs = Math.min(MAX_TIMEOUT_MS, Math.floor(follower.remainingMs()));
    if (timeoutMs === 0 || !fits(follower)) break;
    wire.push({ data, id, attempt, from, traceparent, tracestate, timeoutMs });
  }
  return wire;
}

/** Throws `handler_failed` if the process has given more results than it had calls. */
export function outcomeOfChain(
  results: readonly ChainedResult[],
  calls: number,
  declared?: StepOutcome["declared"],
): StepOutcome {
  if (results.length > calls) {
    const problem = `the attached process has given ${results.length} results for ${calls} calls`;
    throw new HedgerowError("handler_failed", `${problem}: give one for each call that has run`);
  }
  return { reply: NO_REPLY, chain: results.map((result) => chainedStepOf(result, declared)) };
}

/** The texts of the failures among these results. */
export function chainFailuresOf(results: readonly ChainedResult[]): string[] {
  return results.flatMap(({ result, rejection }) =>
    result.case === "failure" && rejection === undefined ? [failureText(result.value)] : [],
  );
}

/** Throws `handler_failed` if the process's result has no change. */
export function outcomeOfChange(reply: Uint8Array, change: StepChange | undefined): StepOutcome {
  if (change !== undefined) return { ...change, namedAlarms: change.namedAlarms?.changes, reply };
  throw missingChangeError();
}

/** The `Rejected` of a process's result, or the error of its invalid code. */
export function thrownOf({ code, text }: Pick<Rejection, "code" | "text">): unknown {
  try {
    return new Rejected(code, text);
  } catch (error) {
    return error;
  }
}

function chainedStepOf(
  { result, rejection, change, durationMs }: ChainedResult,
  declared: StepOutcome["declared"],
): ChainedStep {
  if (rejection === undefined && result.case === "reply") {
    if (change === undefined) return { durationMs, error: missingChangeError() };
    return { durationMs, outcome: { ...outcomeOfChange(result.value, change), declared } };
  }
  const thrown = rejection === undefined ? (result.value ?? "no result") : thrownOf(rejection);
  if (thrown instanceof Rejected) return { durationMs, error: thrown };
  return { durationMs, error: new Error(failureText(thrown)) };
}

function missingChangeError(): HedgerowError {
  const problem = "the attached process has replied to a step without a change";
  const fix =
    "give one, even if it is empty. If the step starts or cancels an activity, update all nodes, since 0.11.0 drops such a change";
  return new HedgerowError("handler_failed", `${problem}: ${fix}`);
}
