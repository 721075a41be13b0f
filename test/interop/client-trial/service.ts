import { TcpProxy } from "../../kit/tcp-proxy.ts";
import type { Node } from "../../process/processes.ts";

/** One address before changing nodes. As with kube-proxy, each new connection goes to a ready node, and stays there. */
export class Service {
  /** Process ids of the ready nodes. A restarted node is a new pod. */
  readonly #ready = new Set<number>();
  #connections = 0;

  constructor(private readonly nodes: readonly Node[]) {
    this.addRunning();
  }

  /** Starts the relay of one client. */
  openRelay(): Promise<TcpProxy> {
    return TcpProxy.before(() => {
      const ready = this.nodes.filter(({ running, pid }) => running && this.#ready.has(pid));
      const node = ready[this.#connections++ % ready.length] ?? (this.nodes[0] as Node);
      return node.place.http;
    });
  }

  /** Call it when all running nodes are ready. */
  addRunning(): void {
    for (const { running, pid } of this.nodes) if (running) this.#ready.add(pid);
  }

  /** The node gets no new connections, and keeps the open ones. */
  remove({ pid }: Node): void {
    this.#ready.delete(pid);
  }
}
