import { spyOn } from "bun:test";
import type { Activity } from "../../../src/api/activities.ts";
import { AttachedCluster } from "../../../src/client/attach/attached-cluster.ts";
import { type Logger, silentLogger } from "../../../src/observe/logger.ts";
import * as web from "../../../src/runtime/web.ts";
import { Machine, MAX_DRIFT } from "../world/machine.ts";
import type { Scheduler } from "../world/scheduler.ts";
import type { ActivityWorld } from "./activity-world.ts";
import { GRACE_MS, type WorkerLife } from "./history.ts";
import { HttpLink } from "./http-link.ts";
import { type Host, orderActors } from "./order-actor.ts";

/** Maximum milliseconds until a worker that an activity has killed is replaced. */
const RESTART_MS = 1_000;

/** Records the pauses and the end of a machine's process from now on. */
export function recordLife(name: string, machine: Machine, scheduler: Scheduler): WorkerLife {
  const life: WorkerLife = { name, pauses: [], closedAt: Infinity, endedAt: Infinity };
  machine.onKilled.add(() => (life.endedAt = scheduler.now));
  machine.onPaused = () => {
    const pause = { from: scheduler.now, to: Infinity };
    life.pauses.push(pause);
    return () => (pause.to = scheduler.now);
  };
  return life;
}

/** A process with the whole TypeScript client, which attaches in the background. */
export class ActivityWorker implements Host {
  readonly machine: Machine;
  readonly life: WorkerLife;
  readonly link: HttpLink;
  readonly client: AttachedCluster;

  constructor(
    private readonly world: ActivityWorld,
    readonly name: string,
    addresses: readonly string[],
    logger: Logger = silentLogger,
  ) {
    const { cluster, recorder } = world;
    const prng = cluster.prng.fork();
    const drift = cluster.options.drift ? prng.pick([-MAX_DRIFT, 0, MAX_DRIFT]) : 0;
    this.machine = new Machine(cluster.scheduler, 1 + drift);
    this.life = recordLife(name, this.machine, cluster.scheduler);
    this.link = new HttpLink(cluster, this, prng.fork());
    cluster.trace.add(cluster.scheduler.now, `start ${name}`);
    using _ = spyOn(web, "leaseRuntime").mockReturnValue({
      clock: this.machine,
      random: prng.fork(),
    });
    const options = {
      actors: orderActors(this, recorder),
      activityGraceMs: GRACE_MS,
      background: true,
      logger,
    };
    const platform = {
      worker: name,
      processZone: () => "UTC",
      openHttp: () => ({ send: this.link.send, close() {} }),
    };
    const urls = addresses.map((address) => `http://${address}`);
    // In the background, `open` waits for nothing.
    this.client = Bun.peek(AttachedCluster.open(urls, options, platform)) as AttachedCluster;
  }

  get isRunning(): boolean {
    return this.machine.alive && this.life.closedAt === Infinity;
  }

  write(id: string, fence: Activity["fence"]): void {
    this.world.writeEffect(id, fence);
  }

  crashAndRestart(): void {
    const { scheduler, prng } = this.world.cluster;
    this.crash();
    scheduler.after(prng.between(0, RESTART_MS), () => this.world.start());
  }

  /** Ends the process. Its kernel closes the connections. */
  crash(): void {
    this.#trace("crash");
    this.link.dropConnections();
    this.machine.kill();
  }

  /** Closes the client, and then ends the process. */
  async close(): Promise<void> {
    this.#trace("close");
    this.life.closedAt = this.world.cluster.scheduler.now;
    await this.client.close();
    this.link.dropConnections();
    this.machine.kill();
  }

  #trace(what: string): void {
    const { trace, scheduler } = this.world.cluster;
    trace.add(scheduler.now, `${what} ${this.name}`);
  }
}
