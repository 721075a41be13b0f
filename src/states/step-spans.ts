import type { StepOutcome, StepRequest, StepRunner } from "../api/step-runner.ts";
import { currentTraceId, type TraceCall } from "../observe/trace-context.ts";

/** The beginning of an actor's call, as all clients write it. */
const METHOD = /^\{\s*"method"\s*:\s*"([\w$-]{1,64})"/;
const METHOD_BYTES = 96;

export interface TracedRunner {
  readonly runner: StepRunner;
  /** Undefined without tracing. */
  readonly traceCall?: TraceCall | undefined;
}

/** Calls a step's handler. Each attempt of an alarm has a span, and the step of a message has one within its trace. */
export function runInSpan(
  { runner, traceCall }: TracedRunner,
  request: StepRequest,
  context: Parameters<StepRunner["run"]>[1],
): Promise<StepOutcome> {
  if (traceCall === undefined || (request.data !== null && currentTraceId() === undefined))
    return runner.run(request, context);
  return traceCall(spanNameOf(request), () => runner.run(request, context));
}

/** Such as `alarm subs/ charge` or `step subs/ start`. No span has a key or a value. */
function spanNameOf({ prefix, data, alarmName }: StepRequest): string {
  const name =
    data === null
      ? alarmName
      : METHOD.exec(String.fromCharCode(...data.subarray(0, METHOD_BYTES)))?.[1];
  return `${data === null ? "alarm" : "step"} ${prefix}${name === undefined ? "" : ` ${name}`}`;
}
