import { LEASE_MS } from "../scenarios/world.ts";
import { ActivityWorld } from "./activity-world.ts";
import { type FaultCounts, type Mix, MIXES, type MixName } from "./fault-mixes.ts";
import type { ActivityHistory } from "./history.ts";
import { ActivityWorkload } from "./workload.ts";

const WORKERS = 3;
/** Milliseconds after which the workers have attached, and the shards have settled. */
const STARTED_MS = 2_500;
/** Milliseconds after which the last fault has ended by itself. */
const LONGEST_FAULT_MS = 6 * LEASE_MS;

const MIX_OF_SEED: readonly MixName[] = [
  "all",
  "none",
  "nodes",
  "database",
  "poison",
  "workers",
  "all",
  "rollouts",
  "library",
  "library rollouts",
  "all",
  "nodes",
];

export interface RunOptions {
  readonly faultsMs?: number;
  /** Mean milliseconds between two calls. */
  readonly callPauseMs?: number;
  readonly keepLines?: boolean;
}

export interface ActivityRun {
  readonly seed: number;
  readonly mix: MixName;
  readonly violations: readonly string[];
  readonly history: ActivityHistory;
  /** The number of faults of each kind. */
  readonly faults: FaultCounts;
  /** Number of the stale writes that were refused. */
  readonly fenced: number;
  readonly traceHash: string;
  /** All events, with `keepLines`. */
  readonly lines: readonly string[];
}

/** Runs activities on three nodes and their workers: with the faults of the seed's mix, and then until all have ended. */
export function runActivitySeed(
  seed: number,
  { faultsMs = 30_000, callPauseMs = 80, keepLines = false }: RunOptions = {},
): ActivityRun {
  const mix = MIX_OF_SEED[seed % MIX_OF_SEED.length] as MixName;
  const { inject, options = {}, ...conditions }: Mix = MIXES[mix];
  using world = new ActivityWorld(seed, {
    nodes: 3,
    postgres: seed % 5 !== 0,
    drift: conditions.hasFaults,
    ...options,
    keepLines,
  });
  const { cluster, recorder } = world;
  for (let count = 0; count < WORKERS && !options.isLibrary; count++) world.start();
  world.pass(STARTED_MS);
  const untilMs = world.now + faultsMs;
  const workload = new ActivityWorkload(world);
  workload.start(untilMs, callPauseMs);
  const faults = inject(world, untilMs, workload);
  world.pass(faultsMs);
  cluster.heal();
  if (mix === "all" || mix === "library") world.pass(LONGEST_FAULT_MS);
  world.settle();
  return {
    ...{
      seed,
      mix,
      violations: world.violations(conditions),
      history: recorder.history(conditions),
    },
    faults: new Map(faults.flatMap((counts) => [...counts])),
    ...{ fenced: world.fenced, traceHash: cluster.trace.hash, lines: cluster.trace.lines },
  };
}
