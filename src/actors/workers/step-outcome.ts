import type { OwnedKey } from "../../api/owners.ts";
import type { StepOutcome, StepRequest } from "../../api/step-runner.ts";
import { failureText } from "../../attach/handler-failures.ts";
import { outcomeOfChain, outcomeOfChange, thrownOf } from "../../attach/chain-results.ts";
import type { ProcessStateHandlers } from "../../attach/state-handlers.ts";
import { HedgerowError, Rejected, rejectedError } from "../../errors.ts";
import { RunStepEnd } from "../../gen/hedgerow/v1/workers_pb.ts";
import {
  attemptKindOf,
  crashError,
  LoneCrashError,
  WorkerCrashError,
} from "../../owners/step-errors.ts";
import type { StepResult } from "./step-call.ts";

const NO_REPLY = new Uint8Array();

/** Returns the outcome of a step that a worker with these `handlers` may have begun, or throws the error for its end. */
export function stepOutcomeOf(
  {
    end,
    reply = NO_REPLY,
    change,
    chain = [],
    rejection,
    failure = "",
    process: worker = "",
  }: StepResult,
  { prefix, data, attempt, endedActivity }: StepRequest,
  owned: OwnedKey,
  handlers: ProcessStateHandlers,
  followers: number,
): StepOutcome {
  if (!end) {
    const version = handlers.versionOf(prefix) ?? 1;
    const declared = {
      version,
      namedAlarms: handlers.namedAlarms(prefix),
      activities: handlers.activities(prefix),
    };
    if (chain.length > 0) return outcomeOfChain(chain, followers + 1, declared);
    return Object.assign(outcomeOfChange(reply, change), { declared });
  }
  if (rejection !== undefined) {
    const thrown = thrownOf(rejection);
    if (thrown instanceof Rejected && data !== null) throw rejectedError(thrown);
    throw new HedgerowError("handler_failed", failureText(thrown));
  }
  if (end === RunStepEnd.CRASHED || end === RunStepEnd.CRASHED_ALONE) {
    const { message } =
      failure === ""
        ? { message: "the worker ended without a reply" }
        : crashError(failure, attemptKindOf(data === null, endedActivity !== undefined));
    throw end === RunStepEnd.CRASHED
      ? new WorkerCrashError(message, worker)
      : new LoneCrashError(message);
  }
  // The loss of the key has aborted the handler's signal. Unlike a sidecar, a worker cannot have caused that loss.
  const isInterrupted = end === RunStepEnd.INTERRUPTED || owned.heldForMs === 0;
  if (isInterrupted || (end === RunStepEnd.LAPSED && attempt === undefined)) {
    const problem = "sendToOwner: the step was interrupted, and nothing was stored";
    throw new HedgerowError("moved", `${problem}: try again`);
  }
  // Any handler may have blocked the worker, so this counts as a crash beside other steps does.
  if (end === RunStepEnd.LAPSED) throw new HedgerowError("outcome_unknown", failure);
  throw new HedgerowError("handler_failed", failure);
}
