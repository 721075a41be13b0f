// The clusters of `bench client`.
import type { Subprocess } from "bun";
import type { NodeStore } from "../../contenders/node.ts";
import type { Member } from "../failover/cluster.ts";
import { killProcess, startProgram, waitUntil } from "../../harness/processes.ts";

export type StartStore = (stack: AsyncDisposableStack) => Promise<NodeStore>;

export interface StartedMembers {
  readonly processes: readonly Subprocess[];
  /** Number of the leader, counted from 0. */
  readonly leader: number;
}

/** Pause before each poll of a starting member. Faster polls of 16 members would take the processor from them. */
const POLL_MS = 100;

/** Returns a check that pauses first. */
export function afterPause(isSo: () => Promise<boolean>): () => Promise<boolean> {
  return () => Bun.sleep(POLL_MS).then(isSo);
}

/** Returns the number of the member that all know as their leader. */
export async function leaderOf(members: readonly Member[]): Promise<number | null> {
  const known = await Promise.all(members.map((member) => member.leader()));
  return known.every((leader) => leader === known[0]) ? (known[0] ?? null) : null;
}

/** Starts the members, and waits until all know one leader. The stack kills them. */
export async function startMembers(
  members: readonly Member[],
  stack: AsyncDisposableStack,
): Promise<StartedMembers> {
  const start = async (member: Member): Promise<Subprocess> =>
    stack.adopt(
      await startProgram(member.command, { ...member, ready: afterPause(member.ready) }),
      killProcess,
    );
  const processes = await Promise.all(members.map(start));
  let leader = -1;
  const hasLeader = async (): Promise<boolean> => {
    leader = (await leaderOf(members)) ?? -1;
    return leader >= 0;
  };
  await waitUntil("a leader", 30_000, afterPause(hasLeader));
  return { processes, leader };
}
