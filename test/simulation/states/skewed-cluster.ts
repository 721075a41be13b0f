import { SimulatedCluster, type SimulatedNode } from "../world/cluster.ts";
import type { Machine } from "../world/machine.ts";

/** Maximum lasting error of a node's wall clock, in milliseconds. It exceeds most delays of alarms. */
const MAX_SKEW_MS = 3_000;

/** A cluster in which each added node has its own time of day. Remembers when a node's wall clock was set back. */
export class SkewedCluster extends SimulatedCluster {
  readonly #setBack: { readonly node: SimulatedNode; readonly at: number; readonly ms: number }[] =
    [];
  readonly #skews = this.prng.fork();

  override add(address: string): SimulatedNode {
    const node = super.add(address);
    node.machine.jump(this.#skews.between(-MAX_SKEW_MS, MAX_SKEW_MS));
    return node;
  }

  override jump(machine: Machine, ms: number): void {
    super.jump(machine, ms);
    const node = this.nodes.find((each) => each.machine === machine);
    if (node !== undefined && ms < 0) this.#setBack.push({ node, at: this.scheduler.now, ms: -ms });
  }

  /** Milliseconds by which the node's wall clock was set back between two moments. */
  setBackMs(node: SimulatedNode, from: number, to: number): number {
    const jumps = this.#setBack.filter(
      (jump) => jump.node === node && jump.at >= from && jump.at <= to,
    );
    return jumps.reduce((sum, { ms }) => sum + ms, 0);
  }
}
