import type { PutOptions, PutResult } from "../../../src/api/keys.ts";
import { CHECKPOINT_KEY } from "../../../src/keys/expiry/erasure-checkpoint.ts";
import { FLOOR_KEY, floorOf } from "../../../src/keys/expiry/floor.ts";
import { FOLDER_FLOORS_KEY } from "../../../src/keys/expiry/folder-floors.ts";
import { type Mark, markOf } from "../../../src/keys/marks.ts";
import type { NodeConfig } from "../../../src/node/config.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import type { LogStore, StoredEntry } from "../../../src/store/ports.ts";
import type { ClusterOptions, SimulatedNode } from "../world/cluster.ts";
import { Story } from "./world.ts";

export const MINUTE_MS = 60_000;
export const HOUR_MS = 60 * MINUTE_MS;
/** Maximum time from the moment at which an erasure is due to the erasure. */
export const ERASURE_LATE_MS = 6_000;
/** A lease with which an hour is quick to simulate. */
export const LONG_LEASE_MS = 30_000;

/** A story about keys that the leader deletes. It looks at the table's rows, not at what readers see. */
export class LifetimeStory extends Story {
  /** Messages of all nodes' warnings. */
  readonly warnings: string[];

  constructor(config: Partial<NodeConfig> = {}, options: Partial<ClusterOptions> = {}) {
    const warnings: string[] = [];
    const logger = { ...silentLogger, warn: (message: string) => void warnings.push(message) };
    const configure = (at: string) => ({ logger, ...config, ...options.configure?.(at) });
    super({ ...options, configure });
    this.warnings = warnings;
  }

  /** The log without the faults of the nodes' connections. */
  get log(): LogStore {
    return this.cluster.database.connect().log as LogStore;
  }

  put(node: SimulatedNode, key: string, value: string, options?: PutOptions): PutResult {
    return this.value(node.core.log.put(key, value, options));
  }

  purge(node: SimulatedNode, key: string): PutResult {
    return this.value(node.core.log.writer.remove("purge", key, {}));
  }

  /** Puts the keys `key-0` and so on. */
  putMany(node: SimulatedNode, count: number, options: (index: number) => PutOptions): void {
    for (let first = 0; first < count; first += 1_000) {
      const indexes = Array.from({ length: Math.min(1_000, count - first) }, (_, i) => first + i);
      this.value(Promise.all(indexes.map((i) => node.core.log.put(`key-${i}`, "", options(i)))));
    }
  }

  /** All rows but the floors' and the checkpoint's, oldest first. */
  get rows(): StoredEntry[] {
    const rows = this.cluster.database
      .logRows()
      .filter(({ key }) => ![FLOOR_KEY, FOLDER_FLOORS_KEY, CHECKPOINT_KEY].includes(key));
    return rows.sort((a, b) => a.timestamp - b.timestamp);
  }

  get floor(): number {
    return floorOf(this.cluster.database.logRows().find(({ key }) => key === FLOOR_KEY) ?? null);
  }

  /** The key's rows, oldest first: the value, or the mark of a tombstone. */
  history(key = "key"): string[] {
    const rows = this.rows.filter((row) => row.key === key);
    return rows.map(({ value, leader }) => (value === "" ? markOf(leader) : value));
  }

  /** Number of rows with this mark. */
  marked(mark: Mark): number {
    return this.cluster.database.logRows().filter(({ leader }) => markOf(leader) === mark).length;
  }

  /** Passes time until the key's newest row is the tombstone of a purge. Returns the milliseconds. */
  untilPurged(withinMs: number, key = "key"): number {
    return this.until(`${key} is purged`, withinMs, () => this.history(key).at(-1) === "purged");
  }

  jumpDatabaseClock(ms: number): void {
    this.cluster.jump(this.cluster.databaseMachine, ms);
  }

  /** Crashes the leader, and passes time until the others know the next one. */
  failOver(): SimulatedNode {
    const former = this.settledLeader();
    this.cluster.crash(former);
    this.untilAnotherLeads(former, 3 * this.cluster.options.leaseMs);
    return this.cluster.leaders()[0] as SimulatedNode;
  }
}

/** Two nodes on one table, each the leader of a cluster of its own. */
export function twoClusters(leaseMs: number): LifetimeStory {
  const configure = (address: string) => ({ lockName: address, label: address });
  const story = new LifetimeStory({}, { nodes: 2, leaseMs, configure });
  story.cluster.scheduler.afterEach = () => {}; // the check for a single leader
  story.until("both nodes lead", 10_000, () => story.cluster.leaders().length === 2);
  story.pass(100);
  return story;
}

export function statsOf({ core }: SimulatedNode) {
  if (core.log.expiry === null) throw new Error("the simulated database has a log");
  return core.log.expiry.stats;
}
