import type { StepOutcome, StepRequest, StepRunner } from "../../api/step-runner.ts";
import { currentTraceId, type TraceCall } from "../../observe/trace-context.ts";

/** Matches the beginning of the JSON of a call to an actor, as all clients write it, and captures the method's name. */
const METHOD = /^\{\s*"method"\s*:\s*"([\w$-]{1,64})"/;
const METHOD_BYTES = 96;

export interface TracedRunner {
  readonly runner: StepRunner;
  /** Undefined without tracing. */
  readonly traceCall?: TraceCall | undefined;
}

/**
 * Calls the user's handler in a tracing span. An alarm always gets a span, and a message only if it is part of a
 * trace.
 */
export function runInSpan(
  { runner, traceCall }: TracedRunner,
  request: StepRequest,
  context: Parameters<StepRunner["run"]>[1],
): Promise<StepOutcome> {
  if (traceCall === undefined || (request.data !== null && currentTraceId() === undefined))
    return runner.run(request, context);
  return traceCall(spanNameOf(request), () => runner.run(request, context));
}

/**
 * Returns a name such as `alarm subs/ charge` for an alarm, or `step subs/ start` for a call of the method `start`.
 * The name has the key's prefix, but never the key or a value.
 */
function spanNameOf({ prefix, data, alarmName }: StepRequest): string {
  const name =
    data === null
      ? alarmName
      : METHOD.exec(String.fromCharCode(...data.subarray(0, METHOD_BYTES)))?.[1];
  return `${data === null ? "alarm" : "step"} ${prefix}${name === undefined ? "" : ` ${name}`}`;
}
