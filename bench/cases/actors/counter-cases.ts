import type { CounterRound } from "../../contenders/counter-round.ts";
import type { Contender, Metric, Sample } from "../../harness/harness.ts";
import { processorTimeUs } from "../../harness/processes.ts";
import type { CounterBed } from "./counter-bed.ts";

/** Under full load a node compiles its code for about this long, and needs up to twice the CPU time meanwhile. */
export const WARM_UP_SECONDS = 10;
/** The warm-up of processes that an earlier case has used. */
const LATER_WARM_UP_SECONDS = 1;

export interface CounterSystem extends Omit<Contender, "start"> {
  startBed(): Promise<CounterBed>;
}

export type CounterLoad = Omit<CounterRound, "name" | "seconds">;
/** `name` is unique to the case. */
export type Measure = (bed: CounterBed, name: string, seconds: number) => Promise<Sample>;

export const METRICS: readonly Metric[] = [
  { key: "perSecond", title: "calls/s", digits: 0 },
  { key: "p50Ms", title: "p50 ms", digits: 1 },
  { key: "cpuUs", title: "CPU µs a call", digits: 0 },
  { key: "callersUs", title: "callers", digits: 0 },
  { key: "serversUs", title: "servers", digits: 0 },
  { key: "servicesUs", title: "services", digits: 0 },
  { key: "postgresUs", title: "PostgreSQL", digits: 0 },
];

const beds = new Map<CounterSystem["startBed"], CounterBed>();
let starts = 0;

/** A system keeps its processes from case to case. */
export function contendersOf(systems: readonly CounterSystem[], measure: Measure): Contender[] {
  return systems.map((system) => ({
    ...system,
    async start(keptServers) {
      if (keptServers === undefined)
        throw new Error("unreachable: the benchmark keeps its servers");
      let maxSeconds = beds.has(system.startBed) ? LATER_WARM_UP_SECONDS : Infinity;
      const bed = beds.get(system.startBed) ?? keptServers.use(await system.startBed());
      beds.set(system.startBed, bed);
      const name = `case${starts++}-`;
      return {
        measure(wanted) {
          const seconds = Math.min(wanted, maxSeconds);
          maxSeconds = Infinity;
          return measure(bed, name, seconds);
        },
        async [Symbol.asyncDispose]() {},
      };
    },
  }));
}

/** Each caller makes its next call after its last reply. */
export function inClosedLoop(load: CounterLoad): Measure {
  return async ({ callers, processorTimes }, name, seconds) => {
    const times = async () => ({
      ...(await processorTimes()),
      callersUs: await processorTimeUs(callers),
    });
    const before: Sample = await times();
    const sample = await callers.run({ ...load, name, seconds });
    const parts = Object.entries(await times()).map(
      ([part, us]) => [part, (us - (before[part] as number)) / (sample.calls as number)] as const,
    );
    const cpuUs = parts.reduce((sum, [, us]) => sum + us, 0);
    return { ...sample, ...Object.fromEntries(parts), cpuUs };
  };
}
