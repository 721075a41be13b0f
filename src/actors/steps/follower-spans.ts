import type { ChainedStep, Follower } from "../../api/step-runner.ts";
import {
  currentTraceHeaders,
  LastingSpan,
  type TraceCall,
  traceHeaders,
  withRemoteParent,
} from "../../observe/trace-context.ts";
import { thrownVerdictOf } from "./chained-calls.ts";

/**
 * The `step` spans of a chain's followers, each in its own call's trace. Like the first call's, a span lasts for the whole
 * delivery. That of a follower that has not run never ends, and so is not exported.
 */
export class FollowerSpans {
  /** The given followers, with their spans as their trace context. */
  readonly followers: readonly Follower[];
  /** By the follower's position. */
  readonly #spans = new Map<number, LastingSpan>();

  constructor(
    traceCall: TraceCall,
    followers: readonly Follower[],
    nameOf: (follower: Follower) => string,
  ) {
    this.followers = followers.map((follower, i) => {
      const { traceparent, tracestate } = follower;
      if (!traceparent.endsWith("-01")) return follower;
      const begin = () => new LastingSpan(traceCall, nameOf(follower));
      const span = withRemoteParent(traceHeaders(traceparent, tracestate), begin);
      this.#spans.set(i, span);
      return { ...follower, ...span.run(currentTraceHeaders) };
    });
  }

  /** `chain` begins with the first call's step. */
  end(chain: readonly ChainedStep[] = []): void {
    for (const [i, span] of this.#spans) {
      const step = chain[i + 1];
      if (step !== undefined) span.end(step.outcome ? null : thrownVerdictOf(step.error));
    }
  }
}
