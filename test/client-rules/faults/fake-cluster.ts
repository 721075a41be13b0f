import type { ResponsePart } from "../runner-process.ts";
import { type DecodedRequest, encodeResponse, urlOf } from "../wire.ts";
import type { Cell } from "./cells.ts";
import { FakeNode, type NodeState } from "./fake-node.ts";
import { LeaseStore } from "./lease-store.ts";

const NODE_NAMES = ["a", "b"];

/** A request on its way through a node. */
export interface Routed {
  readonly node: string;
  /** Time at which the node serves the request. */
  readonly dueMs: number;
}

export interface Served {
  readonly part: ResponsePart;
  /** The names of the claims that the response renews. */
  readonly renewed: readonly string[];
}

/**
 * The nodes of a cell, with their store and their balancer. The balancer sends each request to the next node. It has no
 * health checks and no retries, so it hides no fault.
 */
export class FakeCluster {
  readonly store = new LeaseStore();
  #balanced = 0;

  constructor(private readonly cell: Cell) {}

  get addresses(): string[] {
    return (this.cell.route === "balancer" ? ["balancer"] : NODE_NAMES).map(urlOf);
  }

  /** Must be called in the order of the requests' times. */
  route({ address }: DecodedRequest, nowMs: number): Routed {
    const isBalanced = this.cell.route === "balancer";
    const node = isBalanced
      ? (NODE_NAMES[this.#balanced++ % NODE_NAMES.length] as string)
      : address;
    return { node, dueMs: nowMs + (this.#stateOf(node, nowMs).delayMs ?? 0) };
  }

  /** Returns null if no response ever comes. */
  async serve(request: DecodedRequest, { node, dueMs }: Routed): Promise<Served | null> {
    const state = this.#stateOf(node, dueMs);
    const fake = new FakeNode(this.store, state, dueMs);
    const response = fake.respond(request);
    if (response === "nothing") return null;
    const isBalanced = this.cell.route === "balancer";
    const isBadGateway = isBalanced && state.outage === "killed";
    const part = await encodeResponse(request, isBadGateway ? { proxyStatus: 502 } : response);
    const closing = state.isLeaving && !isBalanced && { connection: "close" };
    return {
      part: { ...part, ...(closing && { headers: { ...part.headers, ...closing } }) },
      renewed: fake.renewed,
    };
  }

  /** The node's state in words, for the history of a failure. */
  describe({ node, dueMs }: Routed): string {
    return `${node} ${JSON.stringify(this.#stateOf(node, dueMs))}`;
  }

  #stateOf(node: string, atMs: number): NodeState {
    const timeline = this.cell.nodes[NODE_NAMES.indexOf(node)] ?? [];
    return timeline.findLast(([fromMs]) => fromMs <= atMs)?.[1] ?? {};
  }
}
