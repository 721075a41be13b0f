import type { NodeConfig } from "../../../src/node/config.ts";
import { type LogFields, silentLogger } from "../../../src/observe/logger.ts";
import { textOf } from "../../../src/portable/messages/message-data.ts";
import type { CallOptions } from "../../../src/runtime/runtime.ts";
import { ALARM_ROWS, type StoredAlarm } from "../../../src/actors/alarms/stored-alarm.ts";
import type { WorkerServer } from "../../../src/actors/workers/worker-server.ts";
import { GameHandlers, PREFIX } from "../scenarios/step-story.ts";
import { Story } from "../scenarios/world.ts";
import { type ClusterOptions, isUp, type SimulatedNode } from "../world/cluster.ts";
import { Balancer } from "./balancer.ts";
import { SimulatedWorker, type StepsOfWorker, type WorkerRoute } from "./simulated-worker.ts";

export const SHARDS = 13;
/** Milliseconds after which the shards have reached their owners. */
const SETTLED_MS = 1_500;

/** Nodes with `--workers` behind a balancer. Default: three nodes, the state prefix of `GameHandlers`, and no worker yet. */
export class WorkerStory extends Story {
  readonly balancer = new Balancer(this.cluster);
  /** The default handlers of workers. */
  readonly handlers = new GameHandlers();
  /** All workers that the story has started. */
  readonly workers: SimulatedWorker[] = [];
  /** The warnings of all nodes. */
  readonly warnings: { readonly text: string; readonly fields: LogFields | undefined }[];

  /** `options.configure` overrides `config` for single nodes. */
  constructor(options: Partial<ClusterOptions> = {}, config: Partial<NodeConfig> = {}, seed = 1) {
    const warnings: WorkerStory["warnings"] = [];
    const configure = (address: string): Partial<NodeConfig> => ({
      sharding: { shards: SHARDS, placement: "rendezvous" },
      statePrefixes: [PREFIX],
      logger: { ...silentLogger, warn: (text, fields) => void warnings.push({ text, fields }) },
      ...config,
      ...options.configure?.(address),
    });
    super({ workers: () => true, ...options, configure }, seed);
    this.warnings = warnings;
    if (this.cluster.nodes.length > 0) this.settledLeader();
  }

  /** The nodes that run, and are neither paused nor stopping. */
  get running(): SimulatedNode[] {
    return this.cluster.nodes.filter((node) => isUp(node) && node.core.running);
  }

  /** Starts a worker. No time passes. */
  startWorker(steps: StepsOfWorker = this.handlers.runner, route?: WorkerRoute): SimulatedWorker {
    const name = `worker ${this.workers.length + 1}`;
    const worker = new SimulatedWorker(this.cluster, this.balancer, name, steps, route);
    this.workers.push(worker);
    return worker;
  }

  /** Starts a worker, and passes time until the nodes know it and have divided the shards. */
  addWorker(steps?: StepsOfWorker, route?: WorkerRoute): SimulatedWorker {
    const worker = this.startWorker(steps, route);
    this.until(`${worker.name} is ready`, 10_000, () => worker.member.isReady);
    this.pass(this.workers.length === 1 ? SETTLED_MS : 100);
    return worker;
  }

  /** The node that owns the key. Passes time until there is one. */
  ownerOf(key: string): SimulatedNode {
    const find = () => this.running.find(({ core }) => core.owners.messages.owned(key) !== null);
    this.until(`${key} has an owner`, 30_000, () => find() !== undefined);
    return find() as SimulatedNode;
  }

  /** The first `count` keys under the prefix that the node owns now. */
  keysOf({ address, core }: SimulatedNode, count: number, prefix = PREFIX): string[] {
    const keys: string[] = [];
    for (let number = 0; keys.length < count; number++) {
      if (number > 100 * count) throw new Error(`${address} owns no keys`);
      if (core.owners.messages.owned(prefix + number) !== null) keys.push(prefix + number);
    }
    return keys;
  }

  keyOf(node: SimulatedNode, prefix = PREFIX): string {
    return this.keysOf(node, 1, prefix)[0] as string;
  }

  /** Sends a message, by default from the first running node. No time passes. */
  start(
    key: string,
    message: string,
    { from = this.#anyNode, ...call }: CallOptions & { from?: SimulatedNode; id?: string } = {},
  ): Promise<string> {
    return from.core.owners.messages.send(key, message, call).then(textOf);
  }

  /** Sends a message, and passes time until its reply. */
  send(key: string, message: string): string {
    return this.value(this.start(key, message));
  }

  /** The key's stored value, parsed; null if it has none. */
  read<Value>(key: string): Value | null {
    const [entry] = this.value(this.#anyNode.core.log.get(key));
    return entry === undefined ? null : JSON.parse(entry.value);
  }

  alarmOf(key: string): StoredAlarm | null {
    return this.read(ALARM_ROWS + key);
  }

  /** Resolves after this many simulated milliseconds, whatever happens to the nodes and workers. */
  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.cluster.scheduler.after(ms, resolve));
  }

  get #anyNode(): SimulatedNode {
    return this.running[0] as SimulatedNode;
  }
}

/** The part of a node that runs with `--workers`. */
export function serverOf({ address, core }: SimulatedNode): WorkerServer {
  if (core.workers === null) throw new Error(`${address} runs without --workers`);
  return core.workers;
}
