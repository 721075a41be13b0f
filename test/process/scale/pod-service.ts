import { connect } from "../../../src/client/node.ts";
import { messageOf } from "../../../src/errors.ts";
import { textOf } from "../../../src/portable/messages/message-data.ts";
import type { Node } from "../processes.ts";

export const TOPIC = "room";
const WATCHES = 150;

/** The service beside one node: a client with a subscriber and 150 watches. No two services watch the same key. */
export class PodService implements AsyncDisposable {
  /** The values that each watcher has received, by its key. */
  readonly values: ReadonlyMap<string, string[]>;
  readonly messages: string[] = [];
  gaps = 0;
  /** Why watches or the subscription have ended. */
  readonly failures: string[] = [];
  readonly #client: ReturnType<typeof connect>;

  constructor(readonly node: Node) {
    this.#client = connect(node.url, { timeoutMs: 60_000 });
    this.values = new Map(Array.from({ length: WATCHES }, (_, i) => [`${node.address}/${i}`, []]));
  }

  /** Resolves when the node has confirmed the subscription. */
  async start(): Promise<void> {
    for (const [key, values] of this.values)
      void this.#consume(this.#client.watch(key, { fromId: "" }), ({ value }) =>
        values.push(value),
      );
    void this.#consume(await this.#client.subscribe(TOPIC), ({ gap, data }) => {
      if (gap) this.gaps++;
      else this.messages.push(textOf(data));
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#client.close();
  }

  async #consume<T>(items: AsyncIterable<T>, take: (item: T) => void): Promise<void> {
    try {
      for await (const item of items) take(item);
      this.failures.push(`a stream at ${this.node.address} has ended`);
    } catch (error) {
      this.failures.push(`a stream at ${this.node.address} has failed: ${messageOf(error)}`);
    }
  }
}
