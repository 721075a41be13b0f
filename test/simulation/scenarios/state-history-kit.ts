import type { NodeConfig } from "../../../src/node/config.ts";
import { CommitChecker } from "../world/checkers.ts";
import type { ClusterOptions, SimulatedNode } from "../world/cluster.ts";
import { LifetimeStory, LONG_LEASE_MS, MINUTE_MS } from "./lifetime-kit.ts";

export const SHARDING = { shards: 7, placement: "rendezvous" } as const;
/** Maximum time from a write to the trimming of the versions that it hides. */
export const TRIMMED_MS = MINUTE_MS + 12_000;

/** A cluster with shards, and by default the state prefix `games/`. The test writes states and alarms as ordinary keys. */
export class StateStory extends LifetimeStory {
  constructor(config: Partial<NodeConfig> = {}, options: Partial<ClusterOptions> = {}) {
    super(
      { sharding: SHARDING, statePrefixes: ["games/"], ...config },
      { leaseMs: LONG_LEASE_MS, ...options },
    );
  }

  /** The state prefixes that each running node knows. */
  get known(): string[] {
    const running = this.cluster.nodes.filter(({ machine }) => machine.alive);
    return running.map(({ core }) => core.log.statePrefixes.all().join());
  }

  putAll(node: SimulatedNode, key: string, ...values: string[]): void {
    for (const value of values) this.put(node, key, value, { id: value });
  }

  /** Puts one value into the keys `games/0000` and so on. */
  putGames(node: SimulatedNode, count: number, value: string): void {
    const put = (_: unknown, i: number) => node.core.log.put(gameOf(i), value);
    this.value(Promise.all(Array.from({ length: count }, put)));
  }

  delete(node: SimulatedNode, key: string): void {
    this.value(node.core.log.writer.remove("delete", key));
  }
}

export function gameOf(index: number): string {
  return `games/${String(index).padStart(4, "0")}`;
}

/** Two nodes on one table, each the leader of a cluster of its own, without state prefixes. */
export function twoStateClusters(): StateStory {
  const configure = (address: string) => ({ lockName: address, label: address });
  const observer = new CommitChecker(); // the story's own would take one leader for a former one
  const story = new StateStory({ statePrefixes: [] }, { nodes: 2, configure, observer });
  story.cluster.scheduler.afterEach = () => {}; // the check for a single leader
  story.until("both nodes lead", 10_000, () => story.cluster.leaders().length === 2);
  return story;
}
