import { MAX_LISTED_NAMES } from "../../../src/keys/watch/commit-notice-client.ts";
import { isUp, type SimulatedCluster, type SimulatedNode } from "./cluster.ts";
import type { PrefixReaders } from "./prefix-readers.ts";
import { WatchWorkload } from "./watch-workload.ts";

/** Keys that are written about once in a run, so no later signal makes up for a lost one. */
export const RARE_KEYS = Array.from({ length: MAX_LISTED_NAMES + 1 }, (_, n) => `rare/${n}`);
/** Prefixes of the `KeyWorkload`, enough for a shared scan. */
const PREFIXES = [
  ...["bank/", "bank/0", "bank/1", "bank/2", "bank/3", "item/", "item/0", "item/1", "item/2"],
  ...["flag/0", "flag/1", "session/"],
];
/** The other nodes go on listing their names. */
const WATCHING_NODES = 3;
/** Maximum milliseconds between two puts. */
const LONGEST_PAUSE_MS = 600;

/**
 * Makes each process of some nodes watch so many names that it asks the leader for all keys, and shares the reads of its
 * watchers. The watchers of all other workloads on these nodes then do the same.
 */
export class ManyNames {
  readonly watches: WatchWorkload;
  readonly #watching = new WeakSet<SimulatedNode["core"]>();

  constructor(
    private readonly cluster: SimulatedCluster,
    private readonly readers: PrefixReaders,
  ) {
    this.watches = new WatchWorkload(cluster);
  }

  start(untilMs: number): void {
    const { scheduler, nodes } = this.cluster;
    const prng = this.cluster.prng.fork();
    const next = () => {
      if (scheduler.now >= untilMs) return;
      for (const node of nodes.slice(0, WATCHING_NODES)) this.#watchOn(node);
      const writer = prng.pick(nodes);
      // The check compares with the table, so a put's outcome does not matter.
      if (isUp(writer)) writer.core.log.put(prng.pick(RARE_KEYS), "v").catch(() => {});
      scheduler.after(prng.between(0, LONGEST_PAUSE_MS), next);
    };
    scheduler.after(prng.between(0, LONGEST_PAUSE_MS), next);
  }

  #watchOn(node: SimulatedNode): void {
    if (!isUp(node) || this.#watching.has(node.core)) return;
    this.#watching.add(node.core);
    for (const key of RARE_KEYS) this.watches.watchOn(node, key);
    for (const prefix of PREFIXES) this.readers.watchOn(node, prefix);
  }
}
