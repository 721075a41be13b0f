import type { Node } from "../processes.ts";

const LOOK_EVERY_MS = 50;
/** Timeout of a request, in milliseconds. */
const TIMEOUT_MS = 1_000;

/** Time in which a node certainly owned a key: from the first positive response to the last request with one. */
interface Tenure {
  readonly node: string;
  readonly key: string;
  readonly token: string;
  readonly from: number;
  to: number;
}

/** Polls all nodes for the keys that they own. */
export class Tenures implements AsyncDisposable {
  readonly #all: Tenure[] = [];
  /** Current tenures by node and key. */
  readonly #current = new Map<string, Tenure>();
  readonly #running: Promise<unknown>;
  #isOver = false;

  constructor(nodes: readonly Node[], keys: readonly string[]) {
    this.#running = Promise.all(nodes.flatMap((node) => keys.map((key) => this.#ask(node, key))));
  }

  /** Addresses of the nodes that own keys now. */
  owners(): ReadonlySet<string> {
    return new Set([...this.#current.values()].map(({ node }) => node));
  }

  /** Stops polling. Returns each pair of nodes that owned a key at the same time. */
  async overlaps(): Promise<string[]> {
    await this[Symbol.asyncDispose]();
    return this.#all.flatMap((a) =>
      this.#all
        .filter((b) => a.key === b.key && a.token < b.token && a.to > b.from && b.to > a.from)
        .map((b) => `${a.key}: ${a.node} and ${b.node}`),
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isOver = true;
    await this.#running;
  }

  async #ask(node: Node, key: string): Promise<void> {
    const name = `${node.address} ${key}`;
    while (!this.#isOver) {
      const askedAt = performance.now();
      const answer = await node.call<{ token?: string }>("Owner", { key }, TIMEOUT_MS);
      const token = answer.ok ? answer.value.token : "";
      const known = this.#current.get(name);
      if (known !== undefined && known.token === token) {
        known.to = askedAt;
      } else if (token === undefined || token === "") {
        this.#current.delete(name);
      } else {
        const from = performance.now();
        const tenure = { node: node.address, key, token, from, to: from };
        this.#all.push(tenure);
        this.#current.set(name, tenure);
      }
      await Bun.sleep(LOOK_EVERY_MS);
    }
  }
}
