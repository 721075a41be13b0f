// Judges what has happened to a value. Each check returns a problem, or null.
import { expectedOutcome, type Trip, type Way } from "./case.ts";
import type { Observation } from "./trips.ts";

/** A result is refused by its owner before the step is stored, or by its caller afterwards. */
const REFUSALS: Record<Way, readonly string[]> = {
  argument: ["invalid_argument"],
  result: ["handler_failed", "outcome_unknown"],
  state: ["handler_failed"],
  "replaced state": ["handler_failed"],
};

const isRefused = ({ response }: Observation) => "code" in response;
const hasArrived = ({ response }: Observation) =>
  "verdict" in response && response.verdict === "same";

/** Whether the value has had the outcome that the table says. */
export function tableProblem(trip: Trip, observation: Observation): string | null {
  const { response, warnings, altered } = observation;
  const { field = /./, value, arrives = value } = trip.case;
  const expected = expectedOutcome(trip);
  const failure = (problem: string) =>
    `${problem}, expected "${expected}": ${JSON.stringify(observation)}`;
  if ("code" in response) {
    if (expected !== "refused" || !REFUSALS[trip.way].includes(response.code))
      return failure("an error");
    return field.test(response.message) ? null : failure("the error names no field");
  }
  if (expected === "refused") return failure("no error");
  if (altered !== undefined && !(trip.way === "replaced state" && warnings.length > 0))
    return failure("the step has altered the stored value");
  if (expected !== "warns" && warnings.length > 0) return failure("a warning");
  if (expected === "unchecked") return hasArrived(observation) ? failure("the same value") : null;
  if (expected === "same") return hasArrived(observation) ? null : failure("another value");
  if (warnings.length === 0) return failure("no warning");
  if (!warnings.every((line) => field.test(line))) return failure("a warning names no field");
  const isExact = trip.to in arrives; // otherwise the receiver sees a default, or a rounded value
  return hasArrived(observation) || !isExact ? null : failure("another value");
}

/**
 * Whether a call with one or two of today's clients does at least as well as between two of the release. Only a call that
 * got a warning there may be refused now.
 */
export function releaseProblem(before: Observation, now: Observation): string | null {
  const failure = (problem: string) => `${problem}: ${JSON.stringify({ before, now })}`;
  if (isRefused(now))
    return isRefused(before) || before.warnings.length > 0 ? null : failure("a new refusal");
  if (hasArrived(now)) return null;
  if (hasArrived(before)) return failure("the value no longer arrives");
  const isSilent = isRefused(before) && now.warnings.length === 0;
  return isSilent ? failure("a wrong value in place of an error") : null;
}
