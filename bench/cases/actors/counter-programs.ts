import type { Sample } from "../../harness/harness.ts";
import {
  type BuildDriver,
  goProgram,
  nodeProgram,
  pythonProgram,
} from "../client/client-drivers.ts";
import { JsonLinesProcess } from "../network/json-lines.ts";
import type { CounterCallers } from "./counter-bed.ts";

/** The service and the callers in one language. */
export interface CounterPrograms {
  readonly service: BuildDriver;
  readonly callers: BuildDriver;
}

export const buildNodeCallers = nodeProgram("counter-callers.ts");

const inOneProgram = (build: BuildDriver): CounterPrograms => ({ service: build, callers: build });

export const PROGRAMS = {
  Node: { service: nodeProgram("counter-service.ts"), callers: buildNodeCallers },
  Go: inOneProgram(goProgram("counters")),
  "Python with asyncio": inOneProgram(pythonProgram("counters_python.py", "asyncio")),
  "Python with threads": inOneProgram(pythonProgram("counters_python.py", "threads")),
} as const;

/** Resolves when the service has attached. The stack stops it. */
export async function startService(
  stack: AsyncDisposableStack,
  command: readonly string[],
  url: string,
): Promise<JsonLinesProcess> {
  const service = stack.use(new JsonLinesProcess("the service", [...command, url]));
  await service.read();
  return service;
}

/** The stack stops the callers. */
export async function startCallers(
  stack: AsyncDisposableStack,
  command: readonly string[],
  system: "hedgerow" | "restate" | "workerd",
  urls: readonly string[],
): Promise<CounterCallers> {
  const callers = stack.use(
    new JsonLinesProcess("the callers' program", [...command, system, ...urls]),
  );
  await callers.read();
  return { pid: callers.pid, run: (round) => callers.send(round) as Promise<Sample> };
}
