import { AttachedMember } from "../../../src/client/attach/attached-member.ts";
import type { MemberHandlers } from "../../../src/client/attach/delivery-runner.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { NodeLink } from "../attach/node-link.ts";
import type { SimulatedCluster, SimulatedNode } from "../world/cluster.ts";
import { Machine } from "../world/machine.ts";

/** A process that runs the real client with the given handlers, and has no other work. */
export class PlainProcess {
  readonly member: AttachedMember;
  readonly #link: NodeLink;

  constructor(
    cluster: SimulatedCluster,
    node: SimulatedNode,
    handlers: MemberHandlers,
    readonly machine = new Machine(cluster.scheduler),
  ) {
    this.#link = new NodeLink(cluster, node, { name: "service", machine }, cluster.prng.fork());
    this.member = new AttachedMember({
      runtime: { clock: machine, random: cluster.prng.fork() },
      logger: silentLogger,
      calls: this.#link,
      handlers,
      process: "service",
    });
  }

  readonly close = (): Promise<void> => this.member.close();

  readonly crash = (): void => {
    this.#link.closeConnections();
    this.machine.kill();
  };
}
