import { AttachedMember } from "../../../src/client/attach/attached-member.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { CommitChecker } from "../world/checkers.ts";
import { SimulatedCluster, type SimulatedNode } from "../world/cluster.ts";
import { Machine } from "../world/machine.ts";
import { Prng } from "../world/prng.ts";
import { NodeLink } from "./node-link.ts";

const SHARDS = 251;
const TASKS = 1_000;
const LEASE_MS = 5_000;
/** Time in which all tasks begin, and the calls of the start end. */
const START_MS = 30_000;
export const IDLE_MS = 600_000;

const onKey = (data: Uint8Array) => data;

export interface IdleClusterOptions {
  readonly seed: number;
  readonly nodes: number;
  /** Where the tasks run: in a process beside each node, or in the nodes. */
  readonly service: "attached" | "library";
  /** Called with each node when the count begins. */
  readonly onIdle?: (node: SimulatedNode) => void;
}

/** Counts the store calls of a cluster with 251 shards and 1,000 waiting `whileOwner` tasks, by their kind. */
export function countIdleCalls(options: IdleClusterOptions): Record<string, number> {
  const { seed, nodes, service, onIdle } = options;
  const cluster = new SimulatedCluster(seed, {
    ...{ nodes, leaseMs: LEASE_MS, generations: true, observer: new CommitChecker() },
    attach: () => service === "attached",
    configure: () => ({
      sharding: { shards: SHARDS, placement: "rendezvous" },
      ...(service === "library" && { onKey }),
    }),
  });
  const { scheduler, trace } = cluster;
  let running = 0;
  const task = async ({ signal }: { readonly signal: AbortSignal }) => {
    running++;
    await new Promise((resolve) => signal.addEventListener("abort", resolve));
    running--;
  };
  const members = cluster.nodes.map((node) =>
    service === "library" ? node.core.tasks : attachTo(cluster, node),
  );
  scheduler.runUntil(START_MS / 2);
  for (const member of members) {
    for (let i = 0; i < TASKS; i++) member.whileOwner(`tenant-${i}`, task);
  }
  scheduler.runUntil(START_MS);
  trace.keepLines = true;
  if (onIdle !== undefined) cluster.nodes.forEach(onIdle);
  scheduler.runUntil(START_MS + IDLE_MS);
  if (running !== TASKS) throw new Error(`${running} of ${TASKS} tasks run`);
  const calls: Record<string, number> = {};
  for (const line of trace.lines) {
    const kind = /^\S+ store (.*)(?<! answer)$/.exec(line)?.[1];
    if (kind !== undefined) calls[kind] = (calls[kind] ?? 0) + 1;
  }
  return calls;
}

/** Takes no numbers from the cluster's generator, so the nodes get those of a cluster without processes. */
function attachTo(cluster: SimulatedCluster, node: SimulatedNode): AttachedMember {
  const prng = new Prng(cluster.nodes.indexOf(node));
  const process = { name: `process at ${node.address}`, machine: new Machine(cluster.scheduler) };
  const member = new AttachedMember({
    runtime: { clock: process.machine, random: prng.fork() },
    logger: silentLogger,
    calls: new NodeLink(cluster, node, process, prng.fork()),
    handlers: { onKey },
    process: process.name,
  });
  void member.start({ timeoutMs: START_MS });
  return member;
}
