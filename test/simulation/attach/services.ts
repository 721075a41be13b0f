import type { NodeConfig } from "../../../src/node/config.ts";
import type { Core } from "../../../src/node/core.ts";
import { isUp, type SimulatedCluster, type SimulatedNode } from "../world/cluster.ts";
import { FencedCounters, type Host } from "./fenced-counters.ts";
import { GrantChecker, type Grantee } from "./grant-checker.ts";
import { MessageWorkload } from "./message-workload.ts";
import { restartFailedNodes } from "./restart-failed-nodes.ts";
import { ServiceProcess, type StepsOf } from "./service-process.ts";

/** The service on all nodes: in attached processes, and inside the nodes that run without `--attach`. */
export class Services {
  readonly counters = new FencedCounters();
  readonly messages: MessageWorkload;
  readonly grants: GrantChecker;
  readonly errors: string[] = [];
  #processes: ServiceProcess[] = [];
  #started = 0;
  /** The processes that have got a renewal's response in the current event. */
  readonly #renewed = new Set<ServiceProcess>();
  readonly #embedded = new Map<Core, Grantee & Host>();

  constructor(
    private readonly cluster: SimulatedCluster,
    private readonly stepsOf?: StepsOf,
  ) {
    this.messages = new MessageWorkload(cluster, this.counters);
    this.grants = new GrantChecker(cluster.scheduler);
    restartFailedNodes(cluster);
  }

  /** The live processes. */
  get processes(): readonly ServiceProcess[] {
    this.#processes = this.#processes.filter(({ machine }) => machine.alive);
    return this.#processes;
  }

  /** All that may lead and own keys now. */
  get grantees(): Grantee[] {
    return [...this.processes.filter(({ isRunning }) => isRunning), ...this.#embeddedServices()];
  }

  start(node: SimulatedNode): ServiceProcess {
    const { cluster, messages, counters, stepsOf } = this;
    const name = `process ${++this.#started} at ${node.address}`;
    cluster.trace.add(cluster.scheduler.now, `start ${name}`);
    const process: ServiceProcess = new ServiceProcess({
      ...{ cluster, node, name, messages, counters, stepsOf },
      onRenewed: () => this.#renewed.add(process),
      onError: (message) => this.errors.push(`${name}: ${message}`),
    });
    this.#processes.push(process);
    return process;
  }

  /** Leaves each node with `--attach` with at least one process, and only with processes that have handlers. */
  startWithHandlers(): void {
    for (const node of this.cluster.nodes.filter(({ core }) => core.attachServer !== null)) {
      const beside = () => this.processes.filter((process) => process.node === node);
      while (!beside().some(({ hasHandlers }) => hasHandlers)) this.start(node);
      for (const process of beside()) if (!process.hasHandlers) process.crash();
    }
  }

  /** The handlers of a node without `--attach`. */
  handlersAt(address: string): Pick<NodeConfig, "onSend" | "onBroadcast" | "onKey"> {
    const node = () => this.cluster.nodes.find((each) => each.address === address);
    return this.messages.handlers(() => this.#embeddedIn(node() as SimulatedNode));
  }

  /** Called after every event. */
  check(): void {
    for (const grantee of [...this.#renewed, ...this.#embeddedServices()]) {
      this.grants.check(grantee);
    }
    this.#renewed.clear();
    this.messages.noteDuplication();
  }

  #embeddedServices(): Grantee[] {
    const nodes = this.cluster.nodes.filter(
      (node) => node.core.attachServer === null && isUp(node),
    );
    return nodes.map((node) => this.#embeddedIn(node));
  }

  #embeddedIn({ address, core, machine }: SimulatedNode): Grantee & Host {
    const service = this.#embedded.get(core) ?? {
      name: `node ${this.#embedded.size + 1} at ${address}`,
      machine,
      call: (_, serve) => serve(core),
      token(grant) {
        if (grant === "leader") return core.isLeader ? core.token : null;
        return core.owners.shardHolder.claim(grant)?.token.toString() ?? null;
      },
    };
    this.#embedded.set(core, service);
    return service;
  }
}
