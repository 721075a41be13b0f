import type {
  ContextManager,
  TextMapGetter,
  TextMapPropagator,
  TracerProvider,
} from "@opentelemetry/api";
import type { TraceHeaders } from "./trace-context.ts";

/** The parts of an SDK that a program has registered with `@opentelemetry/api`. */
interface ProgramSdk {
  readonly trace?: TracerProvider;
  readonly context?: ContextManager;
  readonly propagation?: TextMapPropagator;
}

/** All copies of `@opentelemetry/api` 1.x in a process share the registered parts under this key. */
const REGISTRY = Symbol.for("opentelemetry.js.api.1");
/** The key of the active span in a context. */
const SPAN = Symbol.for("OpenTelemetry Context Key SPAN");

/**
 * Undefined if the program has registered nothing. Reads the API's registry directly: a program without tracing then
 * loads no package, and the API's own getters ignore what an older copy of the API has registered.
 */
export function programSdk(): ProgramSdk | undefined {
  return (globalThis as { [REGISTRY]?: ProgramSdk })[REGISTRY];
}

/** Runs `run` within the trace of another process, if the program has an SDK. Its spans then continue that trace. */
export function inProgramTrace<T>({ traceparent, tracestate }: TraceHeaders, run: () => T): T {
  const { context, propagation } = (traceparent !== "" && programSdk()) || {};
  if (context === undefined || propagation === undefined) return run();
  const getter: TextMapGetter<Record<string, string | undefined>> = {
    keys: Object.keys,
    get: (headers, name) => headers[name],
  };
  const parent = propagation.extract(context.active(), { traceparent, tracestate }, getter);
  return context.with(parent, run);
}

/** Like `inProgramTrace`, but first leaves the current trace. So without a `traceparent`, `run` is in no trace. */
export function onlyInProgramTrace<T>(headers: TraceHeaders, run: () => T): T {
  const context = programSdk()?.context;
  if (context === undefined) return run();
  return context.with(context.active().deleteValue(SPAN), () => inProgramTrace(headers, run));
}
