import { type AnyTarget, type Fault, LINK_FAULTS, PAUSES } from "../attach/process-faults.ts";
import type { SimulatedCluster } from "../world/cluster.ts";
import { usualLength } from "../world/faults.ts";
import type { Tempo } from "../world/tempo.ts";
import type { SimulatedWorker } from "./simulated-worker.ts";

const MAX_WORKERS = 6;

type Victim = AnyTarget["victim"] & Pick<SimulatedWorker, "name" | "crash" | "close">;

/** The workers of one service. */
export interface Fleet {
  readonly cluster: SimulatedCluster;
  /** Those that live, and have not begun to close. */
  readonly running: readonly Victim[];
  start(): unknown;
}

interface Target extends AnyTarget {
  readonly fleet: Fleet;
  readonly victim: Victim;
}

const FAULTS: Readonly<Record<string, Fault<Target>>> = {
  "worker crash"({ fleet, victim }) {
    victim.crash();
    return () => fleet.start();
  },
  /** The worker's machine dies, or a proxy keeps its stream open. */
  "hidden worker crash"({ fleet, victim }) {
    victim.machine.kill();
    return () => fleet.start();
  },
  "worker close"({ fleet, victim }) {
    void victim.close();
    return () => fleet.start();
  },
  "further worker"({ fleet }) {
    if (fleet.running.length >= MAX_WORKERS) return null;
    fleet.start();
    return () => {};
  },
  ...PAUSES,
  ...LINK_FAULTS,
};

export const WORKER_FAULT_KINDS: readonly string[] = Object.keys(FAULTS);

/** Injects faults of workers and of their links to the balancer. All end by `untilMs`. Counts them by kind. */
export function injectWorkerFaults(
  fleet: Fleet,
  untilMs: number,
  tempo: Tempo,
): ReadonlyMap<string, number> {
  const { cluster } = fleet;
  const { scheduler, trace, options } = cluster;
  const prng = cluster.prng.fork();
  const counts = new Map<string, number>();
  const inject = (victim: Victim) => {
    const [name, begin] = prng.pick(Object.entries(FAULTS));
    const lastsMs = Math.min(usualLength(prng) * options.leaseMs, untilMs - scheduler.now);
    const end = begin({ cluster, fleet, prng, victim, lastsMs });
    if (end === null) return;
    trace.add(scheduler.now, `${name} for ${lastsMs.toFixed(0)} ms, victim ${victim.name}`);
    counts.set(name, (counts.get(name) ?? 0) + 1);
    scheduler.after(lastsMs, end);
  };
  const next = () => {
    if (scheduler.now >= untilMs) return;
    const awake = fleet.running.filter(({ machine }) => !machine.paused);
    if (awake.length > 0) inject(prng.pick(awake));
    scheduler.after(tempo.pause(prng.between(0, 0.6) * options.leaseMs), next);
  };
  scheduler.after(prng.between(0, 1) * options.leaseMs, next);
  return counts;
}
