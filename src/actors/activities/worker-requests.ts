// Checks the calls of workers. Any program may be the worker, so nothing here trusts a client.
import { durationMs } from "@bufbuild/protobuf/wkt";
import { usageError } from "../../errors.ts";
import type {
  AcquireActivitiesRequest,
  ActivityOffer,
  FinishedAttempt,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { parseToken } from "../../lease/row-name.ts";
import { checkText, exceeds, MAX_NAME_BYTES } from "../../limits.ts";
import {
  MAX_ACTIVITY_BYTES,
  MAX_ACTIVITY_OFFERS,
  MAX_ACTIVITY_WAIT_MS,
  MAX_FAILED_SEQUENCES,
} from "../../portable/actors/activity-limits.ts";
import { alarmPoliciesOf } from "../../portable/actors/alarm-policies.ts";
import { storedError } from "../../runtime/secrets.ts";
import { truncate } from "../../runtime/truncate.ts";
import { MAX_STATE_KEY_BYTES } from "../alarms/stored-alarm.ts";
import type { AttemptOutcome } from "./attempt-rules.ts";
import { type HeldAttempt, isActivityId } from "./stored-activity.ts";

/** Maximum `canceled` of a response. Further ones follow as these attempts end. */
export const MAX_CANCELED = 10_000;
const MAX_WORKER_BYTES = 64;
const MAX_PROCESS_BYTES = 256;
const MAX_CODE_CHARACTERS = 64;

export interface CheckedOffer {
  readonly prefix: string;
  readonly name: string;
  readonly capacity: number;
  readonly policy: HeldAttempt["policy"];
}

/** A worker's `AcquireActivities`. */
export interface WorkerPoll {
  readonly worker: string;
  readonly process: string;
  readonly sequence: number;
  readonly failedSequences: readonly number[];
  readonly offers: readonly CheckedOffer[];
  readonly knownCanceled: ReadonlySet<string>;
  readonly waitMs: number;
}

/** Throws `invalid_argument` or `too_large`. */
export function workerPollOf(request: AcquireActivitiesRequest): WorkerPoll {
  const { worker, process, sequence, failedSequences, offers, knownCanceled, wait } = request;
  if (worker === "") throw usageError("acquireActivities: the worker is empty: give a random id");
  checkText("acquireActivities: the worker", worker, MAX_WORKER_BYTES);
  checkText("acquireActivities: the process", process, MAX_PROCESS_BYTES);
  checkLength("acquireActivities", "failed_sequences", failedSequences, MAX_FAILED_SEQUENCES);
  checkLength("acquireActivities", "offers", offers, MAX_ACTIVITY_OFFERS);
  checkLength("acquireActivities", "known_canceled", knownCanceled, MAX_CANCELED);
  return {
    ...{ worker, process, sequence, failedSequences },
    offers: offers.map(checkedOfferOf),
    knownCanceled: new Set(knownCanceled),
    waitMs: Math.min(MAX_ACTIVITY_WAIT_MS, Math.max(0, wait ? durationMs(wait) : 0)),
  };
}

/** Throws `invalid_argument` or `too_large`, but not for a wrong result: that is the attempt's failure. */
export function attemptOutcomeOf(attempt: FinishedAttempt): AttemptOutcome {
  const { prefix, key, id, token, outcome } = attempt;
  checkText("finishActivities: the key", key, MAX_STATE_KEY_BYTES);
  parseToken("finishActivities: the token", token);
  if (!isActivityId(id) || !key.startsWith(prefix) || outcome.case === undefined) {
    const fix = "give the prefix, key and id of AcquireActivities, and an outcome";
    throw usageError(`finishActivities: an attempt is invalid: ${fix}`);
  }
  switch (outcome.case) {
    case "result": {
      const error = resultProblemOf(outcome.value);
      return error === null
        ? { kind: "result", result: outcome.value }
        : { kind: "failure", error };
    }
    case "failure":
      return { kind: "failure", error: storedError(outcome.value) };
    case "rejection": {
      const { code, text } = outcome.value;
      return {
        kind: "rejection",
        code: truncate(code, MAX_CODE_CHARACTERS),
        error: storedError(text),
      };
    }
    default:
      return { kind: outcome.case };
  }
}

export function checkLength(
  what: string,
  field: string,
  list: readonly unknown[],
  max: number,
): void {
  if (list.length > max) throw usageError(`${what}: too many ${field}: send at most ${max}`);
}

function checkedOfferOf({ prefix, handler, capacity }: ActivityOffer): CheckedOffer {
  checkText("acquireActivities: a prefix", prefix, MAX_NAME_BYTES);
  const name = handler?.name ?? "";
  const policies = alarmPoliciesOf("acquireActivities: an offer", [{ ...handler, name }]);
  const { attempts = Infinity, firstPauseMs = 0, longestPauseMs = 0 } = policies?.get(name) ?? {};
  const policy = { firstPauseMs, longestPauseMs, ...(attempts < Infinity && { attempts }) };
  return { prefix, name, capacity, policy };
}

function resultProblemOf(result: string): string | null {
  if (exceeds(result, MAX_ACTIVITY_BYTES))
    return `the result has over ${MAX_ACTIVITY_BYTES} bytes: store it elsewhere, and return its name`;
  try {
    JSON.parse(result);
    return null;
  } catch {
    return "the result is no JSON: return JSON";
  }
}
