import { AttachServer } from "../../../src/attach/attach-server.ts";
import { HedgerowError } from "../../../src/errors.ts";
import { FAST_PROFILE } from "../../../src/members/timing.ts";
import type { NodeConfig } from "../../../src/node/config.ts";
import { Core, type NodeDependencies } from "../../../src/node/core.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import type { Clock } from "../../../src/runtime/runtime.ts";
import { WorkerServer } from "../../../src/actors/workers/worker-server.ts";
import { MemoryDatabase } from "../../kit/memory-store/database.ts";
import type { Store } from "../../../src/store/ports.ts";
import { InboxTable } from "./inbox-table.ts";
import { Machine, MAX_DRIFT } from "./machine.ts";
import { Network } from "./network.ts";
import { PostgresLocks, withOwnAges } from "./postgres.ts";
import { Prng } from "./prng.ts";
import { Scheduler } from "./scheduler.ts";
import { type CommitObserver, NO_STORE_FAULTS, type StoreFaults, StoreLink } from "./store.ts";
import { Trace } from "./trace.ts";

export interface SimulatedNode {
  readonly address: string;
  machine: Machine;
  core: Core;
  /** The error of its start. */
  startError: HedgerowError | null;
}

/** Whether the node's process runs, and is not paused. */
export function isUp({ machine }: SimulatedNode): boolean {
  return machine.alive && !machine.paused;
}

type Booted = Pick<SimulatedNode, "machine" | "core" | "startError">;

export interface ClusterOptions {
  readonly nodes: number;
  readonly leaseMs: number;
  readonly observer: CommitObserver;
  /** false: a control, without fence and deadline checks. Default true. */
  readonly protections?: boolean;
  readonly keepLines?: boolean;
  /** Whether the nodes' clocks are up to MAX_DRIFT fast or slow. Default false. */
  readonly drift?: boolean | undefined;
  /** Wraps the nodes' store. Controls remove a guarantee here. */
  readonly store?: ((store: Store, address: string) => Store) | undefined;
  /** Whether the database has PostgreSQL's rules. Default false. */
  readonly postgres?: boolean | undefined;
  /** Whether writes name their generations, which makes late ones harmless. Default false. */
  readonly generations?: boolean | undefined;
  /** Whether the database has queued calls. Default false. */
  readonly hasInbox?: boolean | undefined;
  /** false: nodes without a store. Default true. */
  readonly stored?: boolean | undefined;
  /** Wraps the nodes' clocks, for controls. */
  readonly clock?: ((clock: Clock) => Clock) | undefined;
  /** Whether a node runs with `--attach`. Default: none does. */
  readonly attach?: ((address: string) => boolean) | undefined;
  /** Whether a node runs with `--workers`. It is asked at each start. Default: none does. */
  readonly workers?: ((address: string) => boolean) | undefined;
  /** Wraps the clock of a node's `WorkerServer`. */
  readonly workersClock?: ((clock: Clock, node: Core) => Clock) | undefined;
  /** Additional configuration of a node. */
  readonly configure?: (address: string) => Partial<NodeConfig>;
  /** Returns the handlers of the program in a node's new process. */
  readonly handlersOf?: (address: string, machine: Machine) => Partial<NodeConfig>;
}

/** A cluster in one process. The nodes run their real code on simulated clocks, a simulated network and database. */
export class SimulatedCluster {
  readonly scheduler = new Scheduler();
  readonly prng: Prng;
  readonly trace: Trace;
  readonly network: Network;
  readonly storeFaults: StoreFaults = { ...NO_STORE_FAULTS };
  readonly database: MemoryDatabase;
  /** The database's locks if it has PostgreSQL's rules. */
  readonly postgres: PostgresLocks | null;
  readonly databaseMachine: Machine;
  /** The nodes read it only with `hasInbox`. Its clock never jumps. */
  readonly inbox = new InboxTable({ now: () => this.scheduler.now });
  readonly nodes: SimulatedNode[] = [];
  /** Time of the last forward jump of the database's clock. */
  databaseJumpedForwardAt = -Infinity;
  /** The connection of each address's newest process. */
  readonly #storeLinks = new Map<string, StoreLink>();
  readonly #clocks: Prng;
  #healed = false;

  constructor(
    seed: number,
    readonly options: ClusterOptions,
  ) {
    this.prng = new Prng(seed);
    this.trace = new Trace(options.keepLines ?? false);
    this.network = new Network(this.scheduler, this.prng.fork(), this.trace);
    this.databaseMachine = new Machine(this.scheduler);
    this.postgres = options.postgres === true ? new PostgresLocks(this.databaseMachine) : null;
    this.database = new MemoryDatabase(this.databaseMachine, "memory", this.postgres ?? undefined);
    this.#clocks = this.prng.fork();
    for (let i = 0; i < options.nodes; i++) {
      const address = `10.0.0.${i + 1}:8080`;
      this.nodes.push({ address, ...this.#boot(address, this.#newMachine()) });
    }
  }

  /** Adds a node at an unused address. */
  add(address: string): SimulatedNode {
    this.trace.add(this.scheduler.now, `add ${address}`);
    const node = { address, ...this.#boot(address, this.#newMachine()) };
    this.nodes.push(node);
    return node;
  }

  /** Ends the process without a message. Its address stays in the member lists. */
  crash(node: SimulatedNode): void {
    this.trace.add(this.scheduler.now, `crash ${node.address}`);
    node.machine.kill();
    this.network.close(node.address);
  }

  /** Starts a new process at the address of a crashed or stopped node. */
  restart(node: SimulatedNode): void {
    this.trace.add(this.scheduler.now, `restart ${node.address}`);
    Object.assign(node, this.#boot(node.address, node.machine.successor()));
  }

  /** Stops the node, then ends its process. */
  stop(node: SimulatedNode): void {
    this.trace.add(this.scheduler.now, `stop ${node.address}`);
    const { machine, core } = node;
    // As `serve` does, the node first waits for its attached processes.
    const stopped = core.attachServer?.release().then(() => core.stop()) ?? core.stop();
    void stopped.then(() => {
      machine.kill();
      this.network.close(node.address);
      if (this.#healed) this.restart(node);
    });
  }

  pause(node: SimulatedNode): void {
    this.trace.add(this.scheduler.now, `pause ${node.address}`);
    node.machine.pause();
  }

  resume(node: SimulatedNode): void {
    this.trace.add(this.scheduler.now, `resume ${node.address}`);
    node.machine.resume();
  }

  /** Sets the wall clock of a machine. */
  jump(machine: Machine, ms: number): void {
    this.trace.add(this.scheduler.now, `wall clock ${ms} ms`);
    if (machine === this.databaseMachine && ms > 0)
      this.databaseJumpedForwardAt = this.scheduler.now;
    machine.jump(ms);
  }

  /** Separates these nodes from the others. Asymmetric: only messages from these nodes are dropped. */
  partition(those: readonly SimulatedNode[], asymmetric: boolean): void {
    this.trace.add(this.scheduler.now, `partition ${those.map((node) => node.address).join()}`);
    for (const a of those) {
      for (const b of this.nodes) {
        if (those.includes(b)) continue;
        this.network.cut(a.address, b.address);
        if (!asymmetric) this.network.cut(b.address, a.address);
      }
    }
  }

  /** Ends all faults, and restarts crashed nodes. */
  heal(): void {
    this.#healed = true;
    this.network.healAll();
    Object.assign(this.storeFaults, NO_STORE_FAULTS);
    for (const link of this.#storeLinks.values()) link.closeSilentConnections();
    for (const node of this.nodes) {
      if (node.machine.paused) this.resume(node);
      if (!node.machine.alive) this.restart(node);
    }
  }

  leaders(): SimulatedNode[] {
    return this.nodes.filter(({ machine, core }) => machine.alive && core.isLeader);
  }

  #newMachine(): Machine {
    const drift = this.options.drift === true ? this.#clocks.between(-MAX_DRIFT, MAX_DRIFT) : 0;
    return new Machine(this.scheduler, 1 + drift);
  }

  #boot(address: string, machine: Machine): Booted {
    const { scheduler, storeFaults, trace } = this;
    const { store = (same) => same, clock = (same) => same, observer } = this.options;
    const plain = this.database.connect();
    const connected = this.options.hasInbox === true ? this.inbox.addTo(plain) : plain;
    const link = new StoreLink(
      store(this.postgres === null ? connected : withOwnAges(connected, clock(machine)), address),
      address,
      machine,
      scheduler,
      this.prng.fork(),
      storeFaults,
      trace,
      observer,
      this.options.generations,
      this.postgres,
    );
    this.#storeLinks.set(address, link);
    const incarnation = Math.floor(machine.wallMicros() / 1e3);
    const core = new Core(this.#config(address, machine, incarnation), {
      runtime: { clock: clock(machine), random: this.prng.fork() },
      store: this.options.stored === false ? null : link.store(),
      peers: this.network.peersOf(address, machine),
      createAttachServer: this.#attachServerAt(address),
    });
    this.network.listen(address, machine, core.routes, core.streamRoutes);
    // Nodes start at different moments.
    const booted: Booted = { machine, core, startError: null };
    machine.schedule(this.prng.between(0, 50), () => {
      core.start().catch((error: unknown) => {
        // After a failed start the process ends, as with `serve`.
        const node = this.nodes.find((candidate) => candidate.core === core);
        if (node !== undefined) node.startError = HedgerowError.from(error);
        machine.kill();
        this.network.close(address);
      });
    });
    return booted;
  }

  #attachServerAt(address: string): NodeDependencies["createAttachServer"] {
    const { workers, workersClock = (same) => same, attach } = this.options;
    if (workers?.(address))
      return (node, { clock, random }) =>
        new WorkerServer(node, { clock: workersClock(clock, node), random });
    return attach?.(address) ? (node, runtime) => new AttachServer(node, runtime) : undefined;
  }

  #config(address: string, machine: Machine, incarnation: number): NodeConfig {
    return {
      name: address,
      address,
      incarnation,
      label: "simulated",
      lockName: "simulated",
      leaseMs: this.options.stored === false ? 0 : this.options.leaseMs,
      gossip: FAST_PROFILE,
      state: "participant",
      retention: null,
      spill: { folder: "", memoryBytes: 1 << 20, compression: "none", diskBytes: 0 },
      join: [],
      sharder: undefined,
      logger: silentLogger,
      onSend: (data) => data,
      onBroadcast: (data) => data,
      onStream: (messages) => messages,
      onStreamBroadcast: (messages) => messages,
      onLeaderChange: undefined,
      onMembersChanged: undefined,
      onFatal: undefined,
      protections: this.options.protections ?? true,
      ...this.options.configure?.(address),
      ...this.options.handlersOf?.(address, machine),
    };
  }
}
