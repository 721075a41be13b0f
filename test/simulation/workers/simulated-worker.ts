import { nodeOfAttachment } from "../../../src/attach/attachments.ts";
import { AttachedMember } from "../../../src/client/attach/attached-member.ts";
import type { MemberSteps } from "../../../src/client/attach/delivery-runner.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { NodeLink } from "../attach/node-link.ts";
import type { SimulatedCluster, SimulatedNode } from "../world/cluster.ts";
import { Machine, MAX_DRIFT } from "../world/machine.ts";
import type { Balancer } from "./balancer.ts";

/** The nodes to which the balancer sends a worker's requests while they listen. Default: a random one for each request. */
export interface WorkerRoute {
  /** Gets `Attach`, and so becomes the home. */
  home?: SimulatedNode | undefined;
  /** Gets the other calls, and the stream. */
  via?: SimulatedNode | undefined;
  /** Gets the stream in place of `via`. */
  stream?: SimulatedNode | undefined;
}

export type StepsOfWorker = MemberSteps | ((worker: SimulatedWorker) => MemberSteps);

/** A process behind a balancer that runs the real client. It attaches in the background. */
export class SimulatedWorker {
  readonly machine: Machine;
  readonly link: NodeLink;
  readonly member: AttachedMember;
  /** The lines that the client has logged as errors. */
  readonly errors: string[] = [];
  readonly warnings: string[] = [];
  #isClosing = false;

  constructor(
    private readonly cluster: SimulatedCluster,
    balancer: Balancer,
    readonly name: string,
    steps: StepsOfWorker,
    readonly route: WorkerRoute = {},
  ) {
    const prng = cluster.prng.fork();
    const drift = cluster.options.drift ? prng.pick([-MAX_DRIFT, 0, MAX_DRIFT]) : 0;
    this.machine = new Machine(cluster.scheduler, 1 + drift);
    const connect = (call: string) => {
      if (call === "Attach") return balancer.connect(route.home);
      return balancer.connect(call === "WatchAttachment" ? (route.stream ?? route.via) : route.via);
    };
    this.link = new NodeLink(cluster, connect, this, prng.fork());
    this.member = new AttachedMember({
      runtime: { clock: this.machine, random: prng.fork() },
      logger: {
        ...silentLogger,
        warn: (text, fields) => void this.warnings.push(`${text} ${Object.keys(fields ?? {})}`),
        error: (text, fields) => void this.errors.push(`${name}: ${text} ${fields?.error}`),
      },
      calls: this.link,
      handlers: { steps: typeof steps === "function" ? steps(this) : steps },
      process: name,
    });
    cluster.trace.add(cluster.scheduler.now, `start ${name}`);
    this.member.startInBackground();
  }

  /** Whether the process lives, and has not begun to close. */
  get isRunning(): boolean {
    return this.machine.alive && !this.#isClosing;
  }

  /** The node that has the worker's attachment; undefined while it has none. */
  get home(): SimulatedNode | undefined {
    const address = nodeOfAttachment(this.member.attachmentId ?? "");
    return this.cluster.nodes.find((node) => node.address === address);
  }

  /** Ends the process. Its kernel closes the stream. */
  crash(): void {
    this.cluster.trace.add(this.cluster.scheduler.now, `crash ${this.name}`);
    this.link.closeConnections();
    this.machine.kill();
  }

  /** Closes the client, and then ends the process. */
  async close(): Promise<void> {
    this.cluster.trace.add(this.cluster.scheduler.now, `close ${this.name}`);
    this.#isClosing = true;
    await this.member.close();
    this.link.closeConnections();
    this.machine.kill();
  }
}
