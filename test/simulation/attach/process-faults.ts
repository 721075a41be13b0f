import { isUp, type SimulatedCluster } from "../world/cluster.ts";
import { usualLength } from "../world/faults.ts";
import type { Machine } from "../world/machine.ts";
import type { Prng } from "../world/prng.ts";
import type { Tempo } from "../world/tempo.ts";
import { type FaultyLink, type LinkFaults, NO_LINK_FAULTS } from "./node-link.ts";
import type { ServiceProcess } from "./service-process.ts";
import type { Services } from "./services.ts";

const MAX_NODES = 5;
const MAX_PROCESSES_OF_A_NODE = 3;

/** The target of the faults that fit any process. */
export interface AnyTarget {
  readonly cluster: SimulatedCluster;
  readonly prng: Prng;
  readonly victim: { readonly link: FaultyLink; readonly machine: Machine };
  /** Milliseconds until the fault ends. */
  readonly lastsMs: number;
}

interface Target extends AnyTarget {
  readonly services: Services;
  /** A process that is not paused; an active one more often than a standby. */
  readonly victim: ServiceProcess;
}

/** Starts a fault. Returns a function that ends it, or null if the fault is impossible now. */
export type Fault<Of = Target> = (target: Of) => (() => void) | null;

const NOTHING = () => {};

/** A fault of one or both directions of the victim's link. */
function linkFault(choose: (prng: Prng) => Partial<LinkFaults>): Fault<AnyTarget> {
  return ({ victim: { link }, prng }) => {
    const ways = prng.pick([["requests"], ["responses"], ["requests", "responses"]] as const);
    for (const way of ways) link[way] = { ...NO_LINK_FAULTS, ...choose(prng) };
    return () => {
      for (const way of ways) link[way] = NO_LINK_FAULTS;
    };
  };
}

export const PAUSES: Readonly<Record<string, Fault<AnyTarget>>> = {
  "process pause"({ victim: { machine } }) {
    machine.pause();
    return () => machine.resume();
  },
  /** The response waits in the socket of the paused process. */
  "pause in a renewal"({ victim: { link, machine } }) {
    link.onRenewing = () => machine.pause();
    return () => {
      link.onRenewing = NOTHING;
      machine.resume();
    };
  },
};

export const LINK_FAULTS: Readonly<Record<string, Fault<AnyTarget>>> = {
  "slow link": linkFault((prng) => ({ maxDelayMs: prng.pick([50, 400, 1_000, 4_000]) })),
  "lossy link": linkFault((prng) => ({ loss: prng.between(0, 0.7), maxDelayMs: 200 })),
  "cut link": linkFault(() => ({ loss: 1 })),
  /** The last responses come just within their timeout, and then the node hears nothing. */
  "fading link"({ cluster: { scheduler }, victim: { link }, prng }) {
    const delayMs = prng.between(600, 940);
    link.responses = { minDelayMs: delayMs, maxDelayMs: delayMs, loss: 0 };
    const cut = scheduler.after(prng.between(300, 700), () => {
      link.requests = { ...NO_LINK_FAULTS, loss: 1 };
    });
    return () => {
      cut.cancel();
      link.requests = link.responses = NO_LINK_FAULTS;
    };
  },
  "stalled stream"({ victim, lastsMs }) {
    victim.link.stallStreams(lastsMs);
    return NOTHING;
  },
  "broken stream"({ victim }) {
    victim.link.breakStream();
    return NOTHING;
  },
};

const FAULTS: Readonly<Record<string, Fault>> = {
  "process crash"({ services, victim }) {
    victim.crash();
    return () => services.start(victim.node);
  },
  "process close"({ services, victim }) {
    if (!victim.isRunning) return null;
    victim.close();
    return () => services.start(victim.node);
  },
  ...PAUSES,
  "further process"({ services, victim: { node } }) {
    const beside = services.processes.filter((process) => process.node === node);
    if (beside.length >= MAX_PROCESSES_OF_A_NODE) return null;
    services.start(node);
    return NOTHING;
  },
  "dropped roles"({ services, prng }) {
    const idle = services.processes.filter((process) => !process.hasHandlers && process.isRunning);
    if (idle.length === 0) return null;
    const process = prng.pick(idle);
    process.machine.arrive(() => process.dropRoles());
    return () => process.machine.arrive(() => process.offerRoles());
  },
  ...LINK_FAULTS,
  "step-down"({ cluster: { nodes }, prng }) {
    const node = prng.pick(nodes);
    if (!isUp(node) || !node.core.running) return null;
    const to = prng.chance(0.3) ? prng.pick(nodes).address : undefined;
    node.core.handover.stepDown({ to }).catch(() => {}); // other faults may prevent it
    return NOTHING;
  },
  join({ cluster, services }) {
    if (cluster.nodes.length >= MAX_NODES) return null;
    const node = cluster.add(`10.0.0.${cluster.nodes.length + 1}:8080`);
    if (node.core.attachServer !== null) services.start(node);
    return NOTHING;
  },
};

/** The faults whose length in leases is not the usual one. */
const LENGTHS: Readonly<Record<string, (prng: Prng) => number>> = {
  "fading link": (prng) => prng.between(1.5, 2),
};

export const PROCESS_FAULT_KINDS: readonly string[] = Object.keys(FAULTS);

/** Injects faults of processes and their links, step-downs and joins. All end by `untilMs`. Counts them by kind. */
export function injectProcessFaults(
  cluster: SimulatedCluster,
  services: Services,
  untilMs: number,
  tempo: Tempo,
): ReadonlyMap<string, number> {
  const { scheduler, trace } = cluster;
  const { leaseMs } = cluster.options;
  const prng = cluster.prng.fork();
  const counts = new Map<string, number>();
  const inject = (victim: ServiceProcess) => {
    const name = prng.pick(PROCESS_FAULT_KINDS);
    const leases = (LENGTHS[name] ?? usualLength)(prng);
    const lastsMs = Math.min(leases * leaseMs, untilMs - scheduler.now);
    const end = (FAULTS[name] as Fault)({ cluster, services, prng, victim, lastsMs });
    if (end === null) return;
    trace.add(scheduler.now, `${name} for ${lastsMs.toFixed(0)} ms, victim ${victim.name}`);
    counts.set(name, (counts.get(name) ?? 0) + 1);
    scheduler.after(lastsMs, end);
  };
  const next = () => {
    if (scheduler.now >= untilMs) return;
    const awake = services.processes.filter(({ machine }) => !machine.paused);
    const active = awake.filter(isActive);
    const victims = active.length > 0 && prng.chance(0.6) ? active : awake;
    if (victims.length > 0) inject(prng.pick(victims));
    scheduler.after(tempo.pause(prng.between(0, 0.6) * leaseMs), next);
  };
  scheduler.after(prng.between(0, 1) * leaseMs, next);
  return counts;
}

function isActive({ name, node }: ServiceProcess): boolean {
  const attached = node.core.attachServer?.processes() ?? [];
  const { active = [] } = attached.find((process) => process.name === name) ?? {};
  return active.includes("leadership") || active.includes("keys");
}
