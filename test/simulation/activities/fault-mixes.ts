import { LINK_FAULTS, PAUSES } from "../attach/process-faults.ts";
import { LEASE_MS } from "../scenarios/world.ts";
import { injectOwnerFaults } from "../states/faults.ts";
import { injectWorkerFaults } from "../workers/faults.ts";
import { injectSingleFaults, NODE_FAULTS } from "../workers/node-faults.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { injectFaults } from "../world/faults.ts";
import { Tempo } from "../world/tempo.ts";
import type { ActivityWorld, WorldOptions } from "./activity-world.ts";
import { type Conditions, GRACE_MS, LOCK_LEASE_MS, TAKEOVER_MS } from "./history.ts";
import { type ActivityWorkload, KEYS } from "./workload.ts";

export type FaultCounts = ReadonlyMap<string, number>;

export interface Mix extends Conditions {
  readonly options?: Pick<WorldOptions, "isLibrary" | "hasBalancer">;
  inject(world: ActivityWorld, untilMs: number, workload: ActivityWorkload): FaultCounts[];
}

const ANY_FAULT: Conditions = { hasFaults: true, mayLoseLocks: true, crashes: "any" };

/** The fewer faults a mix has, the more promises hold in it. */
export const MIXES = {
  none: { hasFaults: false, mayLoseLocks: false, crashes: "none", inject: () => [] },
  /** One node at a time has a fault, while workers come and go. */
  nodes: {
    hasFaults: true,
    mayLoseLocks: false,
    crashes: "none",
    // A balancer without health checks could send all last requests of a closing worker to a silent node.
    options: { hasBalancer: false },
    inject: (world, untilMs) => [injectSingleFaults(world, untilMs)],
  },
  rollouts: {
    ...{ hasFaults: true, mayLoseLocks: false, crashes: "none" },
    inject: (world, untilMs) => [injectRollouts(world, untilMs), replaceWorkers(world, untilMs)],
  },
  database: {
    ...ANY_FAULT,
    crashes: "none",
    inject: (world, untilMs) => [injectOutages(world, untilMs)],
  },
  poison: {
    ...{ hasFaults: true, mayLoseLocks: false, crashes: "by activities" },
    inject({ cluster }, untilMs, workload) {
      cluster.scheduler.after((untilMs - cluster.scheduler.now) / 4, () => workload.poison());
      return [];
    },
  },
  workers: {
    ...ANY_FAULT,
    inject: (world, untilMs) => [
      injectWorkerFaults(world, untilMs, tempoOf(world, 1)),
      injectSilences(world, untilMs),
    ],
  },
  all: {
    ...ANY_FAULT,
    inject(world, untilMs) {
      const { cluster } = world;
      // At their own pace, three sources of faults would let few steps through.
      const tempo = tempoOf(world, 2);
      return [
        injectWorkerFaults(world, untilMs, tempo),
        injectSilences(world, untilMs),
        injectFaults(cluster, untilMs, tempo, true),
        injectOwnerFaults(cluster, untilMs, KEYS),
      ];
    },
  },
  library: {
    ...{ ...ANY_FAULT, options: { isLibrary: true } },
    inject: (world, untilMs) => [
      injectFaults(world.cluster, untilMs, tempoOf(world, 1), true),
      injectOwnerFaults(world.cluster, untilMs, KEYS),
    ],
  },
  "library rollouts": {
    hasFaults: true,
    mayLoseLocks: false,
    crashes: "none",
    options: { isLibrary: true },
    inject: (world, untilMs) => [injectRollouts(world, untilMs)],
  },
} as const satisfies Record<string, Mix>;

export type MixName = keyof typeof MIXES;

/** Makes all pauses between faults longer by a factor. */
function tempoOf({ cluster }: ActivityWorld, factor: number): Tempo {
  const tempo = new Tempo(cluster.scheduler, cluster.prng.fork(), 0);
  return Object.assign(tempo, { pause: (ms: number) => factor * ms });
}

/** A further worker pauses or is cut off until its locks expire, or others have its attempts. The usual faults are shorter. */
function injectSilences(world: ActivityWorld, untilMs: number): FaultCounts {
  const { cluster } = world;
  const { scheduler, trace } = cluster;
  const prng = cluster.prng.fork();
  const counts = new Map<string, number>();
  const silences = { "long pause": PAUSES["process pause"], "long cut": LINK_FAULTS["cut link"] };
  const next = () => {
    const victim = world.start();
    const afterMs = prng.between(1, 2) * LEASE_MS;
    const lastsMs = Math.min(
      prng.between(0.7 * LOCK_LEASE_MS, TAKEOVER_MS),
      untilMs - scheduler.now - afterMs,
    );
    if (lastsMs < LEASE_MS) return;
    scheduler.after(afterMs, () => {
      const [name, begin] = prng.pick(Object.entries(silences));
      trace.add(scheduler.now, `${name} for ${lastsMs.toFixed(0)} ms, victim ${victim.name}`);
      counts.set(name, (counts.get(name) ?? 0) + 1);
      const end = begin?.({ cluster, prng, victim, lastsMs });
      scheduler.after(lastsMs, () => end?.());
      scheduler.after(LEASE_MS, next);
    });
  };
  next();
  return counts;
}

/** One node after another stops, and starts again. */
function injectRollouts({ cluster }: ActivityWorld, untilMs: number): FaultCounts {
  const counts = new Map<string, number>();
  for (
    let at = cluster.scheduler.now + LEASE_MS, stops = 1;
    at < untilMs;
    at += 2 * LEASE_MS, stops++
  ) {
    const node = cluster.nodes[stops % cluster.nodes.length] as SimulatedNode;
    cluster.scheduler.at(at, () => NODE_FAULTS.stops(cluster, node)());
    counts.set("stops", stops);
  }
  return counts;
}

/** One worker after another closes, at any moment of the nodes' rollout. */
function replaceWorkers(world: ActivityWorld, untilMs: number): FaultCounts {
  const { scheduler, prng } = world.cluster;
  const counts = new Map<string, number>();
  for (let at = scheduler.now + LEASE_MS, closes = 1; at < untilMs; at += LEASE_MS, closes++) {
    scheduler.at(at + prng.pick([prng.between(-50, 50), prng.between(-GRACE_MS, GRACE_MS)]), () => {
      world.start();
      void world.running[0]?.close();
    });
    counts.set("worker close", closes);
  }
  return counts;
}

/** The database is silent or refuses all calls, often for longer than a lease. Nothing else has a fault. */
function injectOutages({ cluster }: ActivityWorld, untilMs: number): FaultCounts {
  const { scheduler, storeFaults, trace } = cluster;
  const prng = cluster.prng.fork();
  const counts = new Map<string, number>();
  const next = () => {
    const lastsMs = prng.pick([prng.between(0, 0.5), prng.between(0.8, 1.6)]) * LOCK_LEASE_MS;
    if (scheduler.now + lastsMs >= untilMs) return;
    const [name, fault] = prng.pick([
      ["silent database", { down: true }],
      ["refusing database", { refusal: 1 }],
    ] as const);
    trace.add(scheduler.now, `${name} for ${lastsMs.toFixed(0)} ms`);
    counts.set(name, (counts.get(name) ?? 0) + 1);
    Object.assign(storeFaults, fault);
    scheduler.after(lastsMs, () => cluster.heal());
    scheduler.after(lastsMs + prng.between(1, 3) * LEASE_MS, next);
  };
  scheduler.after(prng.between(0.5, 1.5) * LEASE_MS, next);
  return counts;
}
