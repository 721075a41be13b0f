// Reads the history of steps from the logs of the workers and the caller.
import type { StepHistory, StepMessage, StepRun } from "../../kit/histories/step-history.ts";
import { NOTHING_DONE } from "../../process/faults/failure.ts";
import type { Namespace } from "../cluster/namespace.ts";
import type { CallerEvents } from "./caller.ts";

/** Name of the caller's pod. */
export const CALLER = "caller";

export type Call = StepMessage & CallerEvents["called"];

/** The lines of JSON that the containers `service` of these pods have printed. */
function printedBy<Line>(namespace: Namespace, isOfPod: (pod: string) => boolean): Line[] {
  return namespace
    .logs("service")
    .filter(({ pod }) => isOfPod(pod))
    .flatMap(({ lines }) => lines.filter(({ stream }) => stream === "stdout"))
    .map(({ text }) => JSON.parse(text));
}

function callerEvents<Name extends keyof CallerEvents>(
  namespace: Namespace,
  name: Name,
): CallerEvents[Name][] {
  type Line = CallerEvents[Name] & { event: string };
  return printedBy<Line>(namespace, (pod) => pod === CALLER).filter(({ event }) => event === name);
}

function outcomeOf({ code, error }: CallerEvents["called"]): StepMessage["outcome"] {
  if (code === undefined) return "replied";
  if (error === undefined) return "rejected";
  return NOTHING_DONE.has(code) || code === "handler_failed" ? "not done" : "unknown";
}

/** The calls that have ended so far. */
export function callsOf(namespace: Namespace): Call[] {
  return callerEvents(namespace, "called").map((call) => ({ ...call, outcome: outcomeOf(call) }));
}

/** Throws unless the caller has reached its end. */
export function historyOf(namespace: Namespace): StepHistory {
  const ends = callerEvents(namespace, "ended");
  if (ends.length === 0)
    throw new Error(`the caller has failed: see ${namespace.cluster.logFolder}`);
  return {
    runs: printedBy<StepRun>(namespace, (pod) => pod !== CALLER),
    messages: callsOf(namespace),
    commits: callerEvents(namespace, "committed"),
    ends,
  };
}
