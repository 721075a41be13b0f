import type { Node } from "../processes.ts";

const LOOK_EVERY_MS = 10;

/** Polls all nodes for their leadership. Two leaders, or one without a lease, are violations. */
export class LeaderWatch implements AsyncDisposable {
  readonly violations: string[] = [];
  /** The leader with the greatest token so far. */
  #latest = { address: "", token: 0n };
  #noLeaderAfter = Infinity;
  #going = true;
  readonly #watching: Promise<unknown>;

  constructor(
    nodes: readonly Pick<Node, "address" | "status">[],
    private readonly leaseMs: number,
  ) {
    this.#watching = Promise.all(nodes.map((node) => this.#watch(node)));
  }

  /** From now on no node can renew its lease. */
  storeGone(): void {
    this.#noLeaderAfter = performance.now() + this.leaseMs;
  }

  storeBack(): void {
    this.#noLeaderAfter = Infinity;
  }

  /** Returns the violations. */
  async stop(): Promise<string[]> {
    await this[Symbol.asyncDispose]();
    return this.violations;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#going = false;
    await this.#watching;
  }

  /** Judges each response by what was known before its request, since a response may be late. */
  async #watch(node: Pick<Node, "address" | "status">): Promise<void> {
    const { address } = node;
    while (this.#going) {
      const [askedAt, known] = [performance.now(), this.#latest];
      const status = await node.status();
      if (status?.isLeader === true) {
        const token = BigInt(status.token ?? 0);
        if (address !== known.address && token <= known.token) {
          this.violations.push(`${address} and ${known.address} lead`);
        }
        if (askedAt > this.#noLeaderAfter) this.violations.push(`${address} leads without a lease`);
        if (token > this.#latest.token) this.#latest = { address, token };
      }
      await Bun.sleep(LOOK_EVERY_MS);
    }
  }
}
