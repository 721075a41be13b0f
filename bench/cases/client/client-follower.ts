// A driver of `bench client` with the cluster that it calls.
import type { Subprocess } from "bun";
import type { Job } from "../../contenders/client-work.ts";
import type { Running } from "../../harness/harness.ts";
import { peakMemoryMb } from "../../harness/processes.ts";
import type { Member } from "../failover/cluster.ts";
import { leaderOf, type StartedMembers, startMembers } from "./client-cluster.ts";
import { startDriver } from "./client-drivers.ts";

/** Prepares three members, and starts their database. The stack stops it. */
export type NewMembers = (stack: AsyncDisposableStack) => Promise<Member[]>;

interface Cluster extends StartedMembers {
  readonly members: readonly Member[];
}

const keptClusters = new Map<NewMembers, Promise<Cluster>>();
let jobsAtKeptClusters = 0;

async function startCluster(newMembers: NewMembers, stack: AsyncDisposableStack): Promise<Cluster> {
  const members = await newMembers(stack);
  return { members, ...(await startMembers(members, stack)) };
}

function keptCluster(newMembers: NewMembers, stack: AsyncDisposableStack): Promise<Cluster> {
  const cluster = keptClusters.get(newMembers) ?? startCluster(newMembers, stack);
  keptClusters.set(newMembers, cluster);
  return cluster;
}

/** Starts a driver that calls a follower. With `keptServers` all jobs of `newMembers` share one cluster. */
export async function startAtFollower(
  command: readonly string[],
  job: Omit<Job, "url">,
  newMembers: NewMembers,
  keptServers: AsyncDisposableStack | undefined,
): Promise<Running> {
  await using stack = new AsyncDisposableStack();
  const { members, processes, leader } = await (keptServers
    ? keptCluster(newMembers, keptServers)
    : startCluster(newMembers, stack));
  const follower = leader === 0 ? 1 : 0;
  const { url } = members[follower] as Member;
  const names = keptServers && { prefix: `name${jobsAtKeptClusters++}/` };
  const driver = stack.use(await startDriver(command, { ...job, ...names, url }));
  const running = stack.move();
  return {
    async measure(seconds) {
      const sample = await driver.measure(seconds);
      const followerMb = await peakMemoryMb(processes[follower] as Subprocess);
      if ((await leaderOf(members)) === leader) return { ...sample, followerMb };
      throw new Error(`the leader of ${job.client} changed: repeat the run on an idle machine`);
    },
    [Symbol.asyncDispose]: () => running.disposeAsync(),
  };
}
