import type { TracerProvider } from "@opentelemetry/api";
import { HedgerowError } from "../../errors.ts";
import type { OnStreamEnd } from "../../messaging/streams.ts";
import type { ExportOptions } from "../../observe/own-sdk.ts";
import { programSdk } from "../../observe/program-sdk.ts";
import { LastingSpan, type TraceCall } from "../../observe/trace-context.ts";
import type { Tracer } from "../../observe/tracer.ts";
import type { PeerRoute, StreamRoute } from "../../rpc/port.ts";
import { onAbort } from "../../runtime/abort.ts";
import { environmentVariable } from "../../runtime/system.ts";

const ENDPOINT_VARIABLES = ["OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "OTEL_EXPORTER_OTLP_ENDPOINT"];

/**
 * Opens a tracer, which records until `opened` is disposed. The spans go to the first of: the collector of
 * `otlpEndpoint`, the program's SDK, the collector in OpenTelemetry's variables. Returns null without any of them.
 */
export async function openTracer(
  options: ExportOptions,
  opened: AsyncDisposableStack,
): Promise<Tracer | null> {
  const provider = await openProvider(options, opened);
  if (provider === null) return null;
  const { Tracer } = await import("../../observe/tracer.ts");
  return new Tracer(provider, options.runtime.clock);
}

async function openProvider(
  options: ExportOptions,
  opened: AsyncDisposableStack,
): Promise<TracerProvider | null> {
  if (environmentVariable("OTEL_SDK_DISABLED")?.toLowerCase() === "true") return null;
  if (options.otlpEndpoint === null) {
    const provider = programSdk()?.trace;
    if (provider !== undefined) return provider;
    if (!ENDPOINT_VARIABLES.some((name) => environmentVariable(name) !== null)) return null;
  }
  if (environmentVariable("OTEL_TRACES_EXPORTER")?.toLowerCase() === "none") return null;
  const { openOwnSdk } = await import("../../observe/own-sdk.ts");
  return openOwnSdk(options, opened);
}

/** Adds tracing to the routes: calls continue the traces of other nodes. */
export function tracedRoutes(
  routes: readonly PeerRoute[],
  tracer: Tracer | null,
): readonly PeerRoute[] {
  if (tracer === null) return routes;
  return routes.map(({ method, handle }) => ({
    method,
    handle: (request, call) =>
      tracer.traceServed(method.name, call.trace, () => handle(request, call)),
  }));
}

/** Adds tracing to the routes of streams: a span lasts as long as its stream. */
export function tracedStreamRoutes(
  routes: readonly StreamRoute[],
  tracer: Tracer | null,
): readonly StreamRoute[] {
  if (tracer === null) return routes;
  return routes.map((route) => ({
    ...route,
    handle: (opening, input, stream) => {
      const { trace: headers } = stream;
      if (headers === undefined) return route.handle(opening, input, stream);
      const trace: TraceCall = (name, run) => tracer.traceServed(name, headers, run);
      const span = new LastingSpan(trace, `${route.kind.name} stream`);
      const { signal } = stream;
      onAbort(signal, () => endStreamSpan(span, signal.reason as HedgerowError));
      return span.run(async () => span.items(await route.handle(opening, input, stream)));
    },
  }));
}

/** Opens a stream of the application or of a client, with a span. `open` gets a callback that ends the span. */
export function traceStream<T>(
  tracer: Tracer | null,
  name: string,
  open: (onEnd?: OnStreamEnd) => T,
): T {
  if (tracer === null) return open();
  const span = new LastingSpan(tracer.traceCall, name);
  try {
    return span.run(() => open((error) => endStreamSpan(span, error)));
  } catch (error) {
    span.end(error);
    throw error;
  }
}

/** Ends a stream's span. A canceled stream has not failed. */
function endStreamSpan(span: LastingSpan, error: HedgerowError | null): void {
  span.end(HedgerowError.is(error, "canceled") ? null : error);
}
