import type {
  ChainedStep,
  Follower,
  StepOutcome,
  StepRequest,
  StepRunner,
} from "../../api/step-runner.ts";
import { HedgerowError, isRejected, rejectedError } from "../../errors.ts";
import type { RelayError } from "../../messaging/relay-error.ts";
import {
  currentTraceHeaders,
  currentTraceId,
  type TraceCall,
} from "../../observe/trace-context.ts";
import { isRelayed } from "../../owners/step-errors.ts";
import { isRecordedRejection } from "../../portable/actors/call-id.ts";
import { type StepKind, stepKindOf, stepNameOf } from "../../portable/actors/step-names.ts";
import type { Clock } from "../../runtime/runtime.ts";
import { FollowerSpans } from "./follower-spans.ts";
import type { StepDurations } from "./step-durations.ts";

/** Milliseconds after which an interrupted call counts under its method. A service refuses an unknown method at once. */
const ACCEPTED_MS = 1_000;
const SPAN_NAMES = {
  call: "step",
  queued_call: "step",
  alarm: "alarm",
  activity_end: "activity_end",
} as const;

type StepContext = Parameters<StepRunner["run"]>[1];

interface HandlerCallsOptions {
  readonly clock: Clock;
  readonly runner: StepRunner;
  readonly durations: StepDurations;
  /** Undefined without tracing. */
  readonly traceCall?: TraceCall | undefined;
}

/** A step that this node has passed to its runner, and that has no result yet. */
export interface OpenHandlerCall {
  readonly request: StepRequest;
  readonly context: StepContext;
  readonly since: number;
}

/** Calls the user's handlers for all kinds of steps. It lists the open calls, and records their times and spans. */
export class HandlerCalls {
  readonly #open = new Set<OpenHandlerCall>();

  constructor(private readonly options: HandlerCallsOptions) {}

  /** Oldest first. A call stays open until its handler ends, even if no caller waits for it any more. */
  get open(): ReadonlySet<OpenHandlerCall> {
    return this.#open;
  }

  /**
   * Throws like `StepRunner.run`. An attempt always gets a span, and a message only if it is part of a
   * trace. The span has the key's prefix in its name, as in `alarm subs/ charge` or `step subs/ start`.
   */
  run(request: StepRequest, context: StepContext): Promise<StepOutcome> {
    const { traceCall } = this.options;
    if (traceCall === undefined || request.followers === undefined)
      return this.#runInSpan(request, context);
    const nameOf = (follower: Follower) => spanNameOf("call", request.prefix, stepNameOf(follower));
    const spans = new FollowerSpans(traceCall, request.followers, nameOf);
    return this.#runInSpan({ ...request, followers: spans.followers }, context).then((outcome) => {
      spans.end(outcome.chain);
      return outcome;
    });
  }

  #runInSpan(request: StepRequest, context: StepContext): Promise<StepOutcome> {
    const { traceCall } = this.options;
    const name = stepNameOf(request);
    const isMessage = stepKindOf(request) === "call";
    if (traceCall === undefined || (isMessage && currentTraceId() === undefined))
      return this.#run(request, context, name);
    const span = spanNameOf(stepKindOf(request), request.prefix, name);
    const run = async () => {
      const isSampled = currentTraceId() !== undefined;
      const traceparent = isSampled ? currentTraceHeaders()?.traceparent : undefined;
      return { ...(await this.#run(request, context, name)), traceparent };
    };
    return traceCall(span, run, request.causedBy);
  }

  async #run(request: StepRequest, context: StepContext, name: string): Promise<StepOutcome> {
    const call = { request, context, since: this.options.clock.now() };
    this.#open.add(call);
    try {
      const outcome = await this.options.runner.run(request, context);
      if (outcome.chain === undefined) this.#observe(call, name, true);
      else this.#observeChain(request, outcome.chain);
      return outcome;
    } catch (thrown) {
      if (isUncalled(thrown)) throw thrown;
      // Only a declared alarm or activity gets a step, so no caller chooses its name.
      const isDeclared = request.data === null || request.endedActivity !== undefined;
      const ranMs = this.options.clock.now() - call.since;
      this.#observe(call, name, isDeclared || !mayLackMethod(thrown, ranMs));
      throw thrown;
    } finally {
      this.#open.delete(call);
    }
  }

  #observeChain(request: StepRequest, chain: readonly ChainedStep[]): void {
    const { prefix, followers = [] } = request;
    for (const [i, { durationMs, outcome, error }] of chain.entries()) {
      const name = stepNameOf(followers[i - 1] ?? request);
      const isKnown = outcome !== undefined || !isUnknownMethod(error);
      this.options.durations.histogramOf(prefix, "call", name, isKnown).observe(durationMs / 1e3);
    }
  }

  #observe({ request, since }: OpenHandlerCall, name: string, isKnown: boolean): void {
    const { clock, durations } = this.options;
    const traceId = currentTraceId();
    const trace = traceId === undefined ? undefined : { traceId, at: clock.wallMicros() / 1e6 };
    durations
      .histogramOf(request.prefix, stepKindOf(request), name, isKnown)
      .observe((clock.now() - since) / 1e3, trace);
  }
}

function spanNameOf(kind: StepKind, prefix: string, name: string): string {
  return `${SPAN_NAMES[kind]} ${prefix}${name && ` ${name}`}`;
}

/**
 * Whether this error of a `StepRunner` means that the handler was never called. Its `timeout` does, since the call
 * was then still waiting for a process of the user's program to take it.
 */
export function isUncalled(thrown: unknown): thrown is RelayError {
  return isRelayed(thrown, "unavailable", "overloaded", "no_handler", "timeout");
}

/** Whether the error leaves it open that the service has the method: it has refused the call, or had no time to. */
function mayLackMethod(thrown: unknown, ranMs: number): boolean {
  if (isRelayed(thrown, "moved", "canceled", "stopped")) return ranMs < ACCEPTED_MS;
  return isUnknownMethod(isRelayed(thrown, "rejected") ? thrown.error : thrown);
}

/** Whether the error is one of Hedgerow's own rejections, with which no method has run. */
function isUnknownMethod(thrown: unknown): boolean {
  const error = isRejected(thrown) ? rejectedError(thrown) : thrown;
  return HedgerowError.is(error, "rejected") && !isRecordedRejection(error);
}
