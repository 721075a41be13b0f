import { expect } from "bun:test";
import type { HedgerowNode } from "../../../src/api/node.ts";
import { localAttemptLocks } from "../../../src/client/lease/attempt-locks.ts";
import { libraryActivityWorker } from "../../../src/node/handlers/library-activities.ts";
import { ProgramHandlers } from "../../../src/node/handlers/program-handlers.ts";
import type { ActivityWorker } from "../../../src/portable/activities/activity-worker.ts";
import { type ClusterOptions, SimulatedCluster, type SimulatedNode } from "../world/cluster.ts";
import type { Machine } from "../world/machine.ts";
import { recordLife } from "./activity-worker.ts";
import type { ActivityWorld } from "./activity-world.ts";
import { GRACE_MS, type WorkerLife } from "./history.ts";
import { orderActors } from "./order-actor.ts";

/** Milliseconds between two checks whether a node has started. */
const START_CHECK_MS = 10;

interface Program {
  readonly life: WorkerLife;
  /** Absent until the node has started. */
  worker?: ActivityWorker;
}

/** Nodes of the library, which run the steps and the attempts themselves. They start and stop as `Hedgerow` does. */
export class LibraryCluster extends SimulatedCluster {
  readonly #programs = new Map<Machine, Program>();

  constructor(
    seed: number,
    options: ClusterOptions,
    private readonly world: ActivityWorld,
  ) {
    super(seed, {
      ...options,
      nodes: 0,
      handlersOf: (address, machine) => this.#load(address, machine).handlers,
    });
  }

  override stop(node: SimulatedNode): void {
    const { machine } = node;
    const { life, worker } = this.#programs.get(machine) as Program;
    if (life.closedAt < Infinity) return;
    this.trace.add(this.scheduler.now, `close ${life.name}`);
    life.closedAt = this.scheduler.now;
    void Promise.resolve(worker?.close()).then(() => machine.alive && super.stop(node));
  }

  #load(address: string, machine: Machine): ProgramHandlers {
    const { world } = this;
    const life = recordLife(
      `process ${this.#programs.size + 1} at ${address}`,
      machine,
      this.scheduler,
    );
    const program: Program = { life };
    this.#programs.set(machine, program);
    const host = {
      ...{ machine, life, write: world.writeEffect.bind(world) },
      crashAndRestart: () => expect.unreachable("no activity kills a node"),
    };
    const runtime = { clock: machine, random: this.prng.fork() };
    const logger = world.loggerOf(life.name);
    const handlers = new ProgramHandlers(
      { actors: orderActors(host, world.recorder) },
      runtime,
      logger,
    );
    const startWhenRunning = () => {
      const { core } = this.nodes.find((node) => node.machine === machine) as SimulatedNode;
      if (!core.running) return void machine.schedule(START_CHECK_MS, startWhenRunning);
      handlers.started({ address } as HedgerowNode, core);
      handlers[Symbol.dispose]();
      program.worker = libraryActivityWorker(core, handlers, localAttemptLocks, {
        runtime,
        logger,
        graceMs: GRACE_MS,
      });
      program.worker.start();
    };
    machine.schedule(START_CHECK_MS, startWhenRunning);
    return handlers;
  }
}
