import { textOf } from "../../../src/portable/messages/message-data.ts";
import { GAP } from "../scenarios/topic-kit.ts";
import { Watcher } from "../scenarios/watcher.ts";
import { Story } from "../scenarios/world.ts";
import { type ClusterOptions, isUp, type SimulatedNode } from "../world/cluster.ts";
import { CostMeter } from "./cost-meter.ts";
import { Costs } from "./costs.ts";

/** A node's defaults. */
export const SHARDS = 251;
export const LEASE_MS = 5_000;
/** Milliseconds after the last join in which gossip ends, and the shards reach their owners. */
const SETTLE_MS = 15_000;
const POLL_MS = 50;

export interface ScaleOptions extends Partial<ClusterOptions> {
  readonly nodes: number;
  /** Keys that each node watches. No two nodes watch the same key. Default 150. */
  readonly watches?: number;
  /** Whether each node subscribes to the topic "room". Default true. */
  readonly subscribes?: boolean;
}

/** What the program at one node receives. */
export interface Service {
  readonly watchers: readonly Watcher[];
  /** Grows by each message's text, and by each GAP. */
  readonly messages: readonly string[];
}

/** A settled cluster on PostgreSQL's rules whose nodes have shards, a subscriber and watches. Counts their costs. */
export class ScaleStory extends Story {
  readonly #meter: CostMeter;
  readonly #services = new Map<SimulatedNode, Service>();

  constructor(
    private readonly options: ScaleOptions,
    seed = 1,
  ) {
    const meter = new CostMeter();
    super(clusterOptions(options, meter), seed);
    this.#meter = meter;
    // At the start, each node meets each other one.
    this.cluster.scheduler.maxEventsPerSecond *= Math.max(1, (options.nodes / 100) ** 2);
    meter.observe(this.cluster.network, this.cluster.databaseMachine);
    this.untilAgreed();
    for (const node of this.running) this.startService(node);
    this.pass(SETTLE_MS);
  }

  get running(): SimulatedNode[] {
    return this.cluster.nodes.filter(isUp);
  }

  get followers(): SimulatedNode[] {
    return this.running.filter(({ core }) => !core.isLeader);
  }

  /** Returns the costs of the time that `action` passes. Calls cannot be nested. */
  measure(action: () => void): Costs {
    const costs = new Costs();
    this.#meter.costs = costs;
    action();
    this.#meter.costs = new Costs();
    return costs;
  }

  /** As `until`, for a condition that is too costly to check after each event. */
  poll(what: string, withinMs: number, condition: () => boolean): number {
    const from = this.now;
    while (!condition()) {
      if (this.now - from >= withinMs) throw new Error(`${what}: not within ${withinMs} ms`);
      this.pass(POLL_MS);
    }
    return this.now - from;
  }

  /** Passes time until the running nodes list exactly each other, and know the leader. Returns the milliseconds. */
  untilAgreed(withinMs = 60_000): number {
    return this.poll("all nodes agree on the members and the leader", withinMs, () => {
      const { running } = this;
      const [leader] = this.cluster.leaders();
      return running.every(
        ({ core }) =>
          core.running &&
          core.leader === leader?.address &&
          core.members().length === running.length,
      );
    });
  }

  /** Whether each shard is held by the node that all running nodes name as its owner. */
  areShardsSettled(): boolean {
    const { running } = this;
    const held = running.flatMap(({ address, core }) =>
      core.owners.shardHolder.claims().map(({ shard }) => ({ shard, address })),
    );
    const isNamed = ({ shard, address }: (typeof held)[number]) =>
      running.every(({ core }) => core.owners.shardHolder.ownerOf(shard)?.address === address);
    return held.length === SHARDS && held.every(isNamed);
  }

  /** Adds nodes at new addresses. Passes time until they and their services have started. */
  addNodes(count: number): SimulatedNode[] {
    const { cluster } = this;
    const added = Array.from({ length: count }, () =>
      cluster.add(`10.0.0.${cluster.nodes.length + 1}:8080`),
    );
    this.poll("the new nodes start", 60_000, () => added.every(({ core }) => core.running));
    for (const node of added) this.startService(node);
    return added;
  }

  /** Starts the subscriber and the watches of a node's current process. */
  startService(node: SimulatedNode): void {
    const { watches = 150, subscribes = true } = this.options;
    const messages: string[] = [];
    if (subscribes) {
      node.core.topics.subscribe("room", ({ gap, data }) => {
        messages.push(...(gap ? [GAP] : []), ...data.map(textOf));
      });
    }
    const watchers = Array.from(
      { length: watches },
      (_, index) => new Watcher(node, undefined, `${node.address}/${index}`),
    );
    this.#services.set(node, { watchers, messages });
  }

  serviceAt(node: SimulatedNode): Service {
    const service = this.#services.get(node);
    if (service === undefined) throw new Error(`no service at ${node.address}: call startService`);
    return service;
  }
}

function clusterOptions(options: ScaleOptions, meter: CostMeter): Partial<ClusterOptions> {
  return {
    leaseMs: LEASE_MS,
    postgres: true,
    generations: true,
    ...options,
    store: (store, address) => meter.wrapStore(options.store?.(store, address) ?? store, address),
    configure: (address) => ({
      sharding: { shards: SHARDS, placement: "rendezvous" },
      onKey: (data) => data,
      ...options.configure?.(address),
    }),
  };
}
