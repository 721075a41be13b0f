import type { Context } from "@opentelemetry/api";

// Tracks to which spans the running code belongs, across awaits. Browsers and nodes without tracing also load this
// module, so it loads no package, and tracks spans only after the first tracer has called `followTraces`.

/** Headers of W3C trace context (www.w3.org/TR/trace-context), with which another process continues a trace. */
export type TraceHeaders = {
  readonly traceparent: string;
  readonly tracestate?: string;
};

/** A span that may have children: of a node in this process, or of a remote caller. */
export interface ParentSpan {
  /** OpenTelemetry's context in which this span is the active span. */
  readonly context: Context;
  /** Records the span's children; null for a span of another process. */
  readonly recorder: SpanRecorder | null;
  /** Undefined if the trace is not sampled. */
  readonly sampledTraceId: string | undefined;
  /** False after the span's end. Code that continues after it, such as a loop, records nothing more. */
  isOpen: boolean;
  /** Undefined if the program suppresses tracing. */
  headers(): TraceHeaders | undefined;
}

export interface SpanRecorder {
  /** Records a request to the store or to another node, once for each parent. */
  traceRequest<T>(name: string, parents: Parents, run: Run<T>): Promise<T>;
}

export type Run<T> = () => Promise<T>;

/** Records a call and its result as part of a trace. `link` is the `traceparent` of an earlier span that has caused it. */
export type TraceCall = <T>(name: string, run: Run<T>, link?: string) => Promise<T>;

/** Spans of the running code. A commit has one for each of its puts. */
export type Parents = readonly ParentSpan[];

export interface SpanStorage {
  currentParents(): Parents | undefined;
  withParents<T>(parents: Parents | undefined, run: () => T): T;
  /** Returns a function that runs in the current context. */
  bind<T>(run: () => T): () => T;
  /** The caller's span; undefined without a valid `traceparent`. */
  remoteParent(headers: TraceHeaders | undefined): ParentSpan | undefined;
}

/** null until this process has a tracer. */
let storage: SpanStorage | null = null;

export function followTraces(by: SpanStorage): void {
  storage = by;
}

/** Undefined outside of all traces. Leaves out the program's own spans. */
export function currentParents(): Parents | undefined {
  return storage?.currentParents();
}

/** Without parents, `run` is outside of all traces. */
export function withParents<T>(parents: Parents | undefined, run: () => T): T {
  return storage === null ? run() : storage.withParents(parents, run);
}

/** Runs `run` outside of all traces, including the program's own. */
export function outsideTraces<T>(run: () => T): T {
  return withParents(undefined, run);
}

/** Returns a function that runs within the current spans, regardless of its caller. */
export function inCurrentTrace<T>(run: () => T): () => T {
  return storage === null ? run : storage.bind(run);
}

/** Like `inCurrentTrace`, for a function that is known only later. */
export function currentTraceRunner(): <T>(run: () => T) => T {
  const parents = currentParents();
  return (run) => withParents(parents, run);
}

/** Undefined without a `traceparent`. */
export function traceHeaders(
  traceparent: string | null | undefined,
  tracestate: string | null | undefined,
): TraceHeaders | undefined {
  if (!traceparent) return undefined;
  return tracestate ? { traceparent, tracestate } : { traceparent };
}

export function traceHeadersOf(headers: Headers): TraceHeaders | undefined {
  return traceHeaders(headers.get("traceparent"), headers.get("tracestate"));
}

/** Runs a client's call. Its spans continue the client's trace if the headers have a `traceparent`. */
export function continueTrace<T>(headers: Headers, run: () => T): T {
  const parent = storage?.remoteParent(traceHeadersOf(headers));
  return parent === undefined ? run() : withParents([parent], run);
}

/** Runs one of several calls in a request. Its spans continue only the trace of `headers`, never the request's. */
export function withRemoteParent<T>(headers: TraceHeaders | undefined, run: () => T): T {
  const parent = storage?.remoteParent(headers);
  return withParents(parent && [parent], run);
}

/** Undefined outside of all traces. A trace that is not sampled has headers too. */
export function currentTraceHeaders(): TraceHeaders | undefined {
  return currentSpan()?.headers();
}

/** Undefined outside of all sampled traces. */
export function currentTraceId(): string | undefined {
  return currentSpan()?.sampledTraceId;
}

function currentSpan(): ParentSpan | undefined {
  return currentParents()?.find(({ isOpen }) => isOpen);
}

/** A span that lasts until `end`, for example for a stream. */
export class LastingSpan {
  readonly #ended = Promise.withResolvers<void>();
  #parents: Parents | undefined;

  constructor(trace: TraceCall, name: string) {
    const span = trace(name, () => {
      this.#parents = currentParents();
      return this.#ended.promise;
    });
    span.catch(() => {}); // the caller of `end` handles the error
  }

  /** Runs `part` within the span. */
  run<T>(part: () => T): T {
    return withParents(this.#parents, part);
  }

  /** Returns the same items. The code that creates them runs within the span. */
  items<T>(items: AsyncIterable<T> | Iterable<T>): AsyncIterable<T> {
    return {
      [Symbol.asyncIterator]: () => {
        const source = this.run(() =>
          Symbol.asyncIterator in items ? items[Symbol.asyncIterator]() : items[Symbol.iterator](),
        );
        return {
          next: () => this.run(async () => source.next()),
          return: async () => (await source.return?.()) ?? { done: true, value: undefined },
        };
      },
    };
  }

  /** `error` is the reason for a failure, or null. Only the first call counts. */
  end(error: unknown = null): void {
    if (error === null) this.#ended.resolve();
    else this.#ended.reject(error);
  }
}

/** Yields the same items, and records a span until their end. */
export async function* traceItems<T>(
  trace: TraceCall,
  name: string,
  items: AsyncIterable<T>,
): AsyncGenerator<T, void, undefined> {
  const span = new LastingSpan(trace, name);
  try {
    yield* span.items(items);
  } catch (error) {
    span.end(error);
    throw error;
  } finally {
    span.end();
  }
}

/** Records a request if the running code belongs to a sampled span. */
export function traceWithin<T>(name: string, run: Run<T>): Promise<T> {
  const parents =
    currentParents()?.filter((span) => span.isOpen && span.sampledTraceId !== undefined) ?? [];
  const recorder = parents[0]?.recorder ?? null;
  return recorder === null ? run() : recorder.traceRequest(name, parents, run);
}
