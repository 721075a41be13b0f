// Nodes with the memory limit of the manifests, and loads of streams for them.
import { atEnd } from "../../kit/at-end.ts";
import { PROGRAM } from "../../kit/cli/process-kit.ts";
import { MemoryLimit } from "../../kit/memory-limit.ts";
import { type Cluster, type ClusterOptions, freePlaces } from "../../process/processes.ts";
import type { BulkDriver } from "./bulk-driver.ts";
import { startCluster } from "./scene.ts";

export const LIMIT_MIB = 512;

export interface LimitedNodes {
  readonly cluster: Cluster;
  /** The highest memory of each node's cgroup so far. */
  peaksMib(): number[];
}

/** Starts nodes for attached processes, each in a cgroup of its own, with 128 MiB for spill stores. */
export async function startLimitedNodes(
  count: number,
  program: readonly string[] = PROGRAM,
  options: Pick<ClusterOptions, "flags" | "lease" | "store"> = {},
): Promise<LimitedNodes> {
  const limits = Array.from({ length: count }, () => new MemoryLimit(LIMIT_MIB));
  for (const limit of limits) atEnd(() => limit[Symbol.dispose]());
  const places = freePlaces(count).map((place, i) => ({
    ...place,
    within: [...(limits[i] as MemoryLimit).prefix, ...program.slice(0, -1)],
  }));
  const flags = ["--attach", "--spill-memory", "128MiB", ...(options.flags ?? [])];
  const cluster = await startCluster({
    ...options,
    places,
    flags,
    binary: program.at(-1) as string,
  });
  return { cluster, peaksMib: () => limits.map(({ peakMib }) => peakMib) };
}

/** The fields of the command `Streams`, and of its handlers' metadata. All times are 0 by default. */
export interface EchoLoad {
  readonly streams: number;
  readonly count: number;
  readonly bytes: number;
  /** Default: all streams. */
  readonly atOnce?: number;
  readonly idleMs?: number;
  readonly pauseMs?: number;
  readonly delayMs?: number;
}

/** Runs the streams, and returns how many had each outcome. */
export async function runEchoes(
  sender: BulkDriver,
  load: EchoLoad,
): Promise<Record<string, number>> {
  const { pauseMs = 0, delayMs = 0, ...fields } = load;
  const metadata = { pauseMs: `${pauseMs}`, delayMs: `${delayMs}` };
  const { outcomes = [] } = await sender.call("Streams", {
    idleMs: 0,
    atOnce: load.streams,
    ...fields,
    metadata,
  });
  const counts: Record<string, number> = {};
  for (const outcome of outcomes) counts[outcome] = (counts[outcome] ?? 0) + 1;
  return counts;
}
