import { isUp, type SimulatedCluster, type SimulatedNode } from "./cluster.ts";
import type { Prng } from "./prng.ts";
import { NO_STORE_FAULTS } from "./store.ts";
import type { Tempo } from "./tempo.ts";

const HOUR_MS = 3_600_000;

interface Target {
  readonly cluster: SimulatedCluster;
  readonly prng: Prng;
  /** The node that the fault hits; the leader more often than others. */
  readonly victim: SimulatedNode;
  /** Whether a fault may end or pause the victim: it runs, and fewer than MAX_FALLEN nodes do not. */
  readonly mayFall: boolean;
  readonly databaseJumps: boolean;
}

interface Fault {
  /** Starts the fault. Returns a function that ends it, or null if the fault is impossible now. */
  readonly begin: (target: Target) => (() => void) | null;
  /** Returns the length in leases. Default: up to 2, and sometimes 3 to 6, which is longer than a permit's lease. */
  readonly lasts?: (prng: Prng) => number;
}

/** Maximum number of nodes that are down or paused at a time. */
const MAX_FALLEN = 2;

const crash: Fault = {
  begin({ cluster, victim, mayFall }) {
    if (!mayFall) return null;
    cluster.crash(victim);
    return () => {
      if (!victim.machine.alive) cluster.restart(victim);
    };
  },
};

const stop: Fault = {
  begin({ cluster, victim, mayFall }) {
    const { core } = victim;
    if (!mayFall || !core.running) return null;
    cluster.stop(victim);
    return () => {
      if (victim.core === core && !victim.machine.alive) cluster.restart(victim);
    };
  },
};

const pause: Fault = {
  begin({ cluster, victim, mayFall }) {
    if (!mayFall) return null;
    const { machine } = victim;
    cluster.pause(victim);
    return () => {
      if (victim.machine === machine) cluster.resume(victim);
    };
  },
};

const isolation: Fault = {
  begin({ cluster, prng, victim }) {
    cluster.partition([victim], prng.chance(0.5));
    return () => cluster.network.healAll();
  },
};

const partition: Fault = {
  begin({ cluster, prng }) {
    const half = cluster.nodes.filter(() => prng.chance(0.5));
    cluster.partition(half, prng.chance(0.3));
    return () => cluster.network.healAll();
  },
};

const badNetwork: Fault = {
  begin({ cluster: { network }, prng }) {
    network.faults.loss = prng.between(0, 0.3);
    network.faults.duplication = prng.between(0, 0.2);
    network.faults.maxDelayMs = prng.between(1, 200);
    return () => network.healAll();
  },
};

const badStore: Fault = {
  begin({ cluster: { storeFaults }, prng }) {
    storeFaults.lostReply = prng.between(0, 0.5);
    storeFaults.refusal = prng.between(0, 0.3);
    storeFaults.maxDelayMs = prng.between(1, 300);
    return () => {
      const { lostReply, refusal, maxDelayMs } = NO_STORE_FAULTS;
      Object.assign(storeFaults, { lostReply, refusal, maxDelayMs });
    };
  },
};

/** Packets are lost, and a kernel sends them again after their connection was closed. */
const lateCalls: Fault = {
  begin({ cluster: { storeFaults }, prng }) {
    // Each connection loses its own packets, so often only one kind of call is late.
    const hit = prng.pick(["commit", "commit", "change permits", "acquire", null]);
    const share = prng.between(0, hit === null ? 0.3 : 1);
    storeFaults.lateCall = (what) => (hit === null || what === hit ? share : 0);
    storeFaults.deliversLate = true;
    return () => {
      storeFaults.lateCall = NO_STORE_FAULTS.lateCall;
    };
  },
};

const storeOutage: Fault = {
  begin({ cluster: { storeFaults } }) {
    storeFaults.down = true;
    return () => {
      storeFaults.down = false;
    };
  },
  lasts: (prng) => prng.pick([prng.between(0.1, 1), 1, 3]),
};

const storeCutOff: Fault = {
  begin({ cluster: { storeFaults }, victim }) {
    storeFaults.cutOff = new Set([victim.address]);
    return () => {
      storeFaults.cutOff = NO_STORE_FAULTS.cutOff;
    };
  },
};

const wallClockJump: Fault = {
  begin({ cluster, prng, victim, databaseJumps }) {
    const ofDatabase = databaseJumps && prng.chance(0.3);
    // At the end of the fault the victim may have another machine.
    const machine = () => (ofDatabase ? cluster.databaseMachine : victim.machine);
    const ms = prng.pick([-HOUR_MS, HOUR_MS]);
    cluster.jump(machine(), ms);
    return () => cluster.jump(machine(), -ms);
  },
};

/** All kinds of faults, by name. A kind that is listed twice is twice as frequent. */
const FAULTS: readonly (readonly [name: string, fault: Fault])[] = [
  ["crash", crash],
  ["stop", stop],
  ["pause", pause],
  ["pause", pause],
  ["isolation", isolation],
  ["partition", partition],
  ["bad network", badNetwork],
  ["bad store", badStore],
  ["late calls to the store", lateCalls],
  ["store outage", storeOutage],
  ["store cut off from one", storeCutOff],
  ["wall clock jump", wallClockJump],
];

export const FAULT_KINDS: readonly string[] = [...new Set(FAULTS.map(([name]) => name))];

/**
 * Injects faults at random moments until `untilMs`, and counts them by kind. `databaseJumps`: the wall clock of the
 * database jumps too. SQLite's may, Spanner's does not.
 */
export function injectFaults(
  cluster: SimulatedCluster,
  untilMs: number,
  tempo: Tempo,
  databaseJumps: boolean,
): ReadonlyMap<string, number> {
  const { scheduler, options, nodes } = cluster;
  const prng = cluster.prng.fork();
  const { leaseMs } = options;
  const counts = new Map<string, number>();
  const next = () => {
    if (scheduler.now >= untilMs) return;
    const [name, { begin, lasts = usualLength }] = prng.pick(FAULTS);
    const [leader] = cluster.leaders();
    const victim = leader !== undefined && prng.chance(0.6) ? leader : prng.pick(nodes);
    const fallen = nodes.filter((node) => !isUp(node)).length;
    const mayFall = isUp(victim) && fallen < MAX_FALLEN;
    const end = begin({ cluster, prng, victim, mayFall, databaseJumps });
    if (end !== null) {
      counts.set(name, (counts.get(name) ?? 0) + 1);
      scheduler.after(lasts(prng) * leaseMs, end);
    }
    scheduler.after(tempo.pause(prng.between(0.2, 1.5) * leaseMs), next);
  };
  scheduler.after(prng.between(0.5, 1.5) * leaseMs, next);
  return counts;
}

/** Returns the length of a fault in leases. */
export function usualLength(prng: Prng): number {
  return prng.chance(0.15) ? prng.between(3, 6) : prng.between(0.1, 2);
}
