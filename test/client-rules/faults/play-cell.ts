import type { RunnerProcess } from "../runner-process.ts";
import { type Cell, END_AT_MS } from "./cells.ts";
import { FakeCluster } from "./fake-cluster.ts";
import { Pod } from "./pod.ts";

/** Milliseconds between the starts of two pods. */
const NEXT_POD_AFTER_MS = 130;

export function podCountOf({ route }: Cell): number {
  return route === "balancer" ? 2 : 1;
}

/**
 * Plays a cell, with a runner for each pod. Throws at the first lost claim, with the last requests.
 *
 * Each runner has its own clock. The pod whose clock is furthest behind always goes next, so the balancer gets the
 * requests of all pods in the order of their times.
 */
export async function playCell(runners: readonly RunnerProcess[], cell: Cell): Promise<void> {
  const cluster = new FakeCluster(cell);
  const history: string[] = [];
  const pods = runners.map((runner, i) => {
    const startMs = i * NEXT_POD_AFTER_MS;
    return new Pod({ name: `pod${i + 1}`, runner, cell, cluster, startMs, history });
  });
  const nextPod = () => pods.filter((pod) => !pod.isAtEnd).sort((a, b) => a.nowMs - b.nowMs)[0];
  try {
    for (const pod of pods) await pod.begin();
    for (let pod = nextPod(); pod !== undefined; pod = nextPod()) await pod.step();
    cluster.store.expectAllHeld(END_AT_MS);
    for (const pod of pods) await pod.finish();
  } catch (error) {
    throw new Error(`${(error as Error).message}\n${history.slice(-40).join("\n")}`);
  }
}
