import {
  type Context,
  type HrTime,
  type Link,
  type Tracer as OpenTelemetryTracer,
  ROOT_CONTEXT,
  SpanKind,
  SpanStatusCode,
  trace,
  type TracerProvider,
} from "@opentelemetry/api";
import { version } from "../../package.json";
import { HedgerowError } from "../errors.ts";
import type { Clock } from "../runtime/runtime.ts";
import { callerContext, ContextSpan, spanStorage } from "./span-storage.ts";
import {
  followTraces,
  type Parents,
  type Run,
  type SpanRecorder,
  type TraceHeaders,
  withParents,
} from "./trace-context.ts";

/** Records spans of one node. */
export class Tracer implements SpanRecorder {
  readonly #tracer: OpenTelemetryTracer;

  constructor(
    provider: TracerProvider,
    private readonly clock: Clock,
  ) {
    this.#tracer = provider.getTracer("hedgerow", version);
    followTraces(spanStorage);
  }

  /** Records a call of the application or of a client. Continues the caller's trace, or begins a new one. */
  readonly traceCall = <T>(name: string, run: Run<T>, link?: string): Promise<T> => {
    const parent = callerContext();
    const kind = trace.getSpanContext(parent)?.isRemote ? SpanKind.SERVER : SpanKind.INTERNAL;
    const cause = link === undefined ? undefined : spanStorage.remoteParent({ traceparent: link });
    const context = cause && trace.getSpanContext(cause.context);
    return this.#record(name, kind, [parent], run, context && [{ context }]);
  };

  /** Records another node's call, if it is part of a trace. */
  traceServed<T>(name: string, headers: TraceHeaders | undefined, run: Run<T>): Promise<T> {
    const parent = spanStorage.remoteParent(headers);
    if (parent === undefined) return run();
    return this.#record(name, SpanKind.SERVER, [parent.context], run);
  }

  /** Without parents the request begins a trace. */
  traceRequest<T>(name: string, parents: Parents, run: Run<T>): Promise<T> {
    const contexts = parents.length === 0 ? [ROOT_CONTEXT] : parents.map(({ context }) => context);
    return this.#record(name, SpanKind.CLIENT, contexts, run);
  }

  async #record<T>(
    name: string,
    kind: SpanKind,
    parents: readonly Context[],
    run: Run<T>,
    links: Link[] = [],
  ): Promise<T> {
    // The SDK's own start times are whole milliseconds, and many calls take less than one.
    const startMicros = this.clock.wallMicros();
    const startedAt = this.clock.now();
    const options = { kind, links, startTime: hrTimeOf(startMicros) };
    const started = parents.map((parent) => {
      const span = this.#tracer.startSpan(name, options, parent);
      return { span, asParent: new ContextSpan(trace.setSpan(parent, span), this) };
    });
    const spans = started.map(({ asParent }) => asParent);
    try {
      return await withParents(spans, run);
    } catch (error) {
      const { code } = HedgerowError.from(error);
      if (code === "rejected") throw error; // a handler's decision, and no failure
      for (const { span } of started)
        span.setAttribute("error.type", code).setStatus({ code: SpanStatusCode.ERROR });
      throw error;
    } finally {
      const endTime = hrTimeOf(startMicros + Math.round((this.clock.now() - startedAt) * 1e3));
      for (const { span, asParent } of started) {
        asParent.isOpen = false;
        span.end(endTime);
      }
    }
  }
}

function hrTimeOf(micros: number): HrTime {
  return [Math.floor(micros / 1e6), (micros % 1e6) * 1e3];
}
