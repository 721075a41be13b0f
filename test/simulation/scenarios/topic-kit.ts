import { textOf } from "../../../src/portable/messages/message-data.ts";
import type { ClusterOptions, SimulatedNode } from "../world/cluster.ts";
import { Story } from "./world.ts";

export const GAP = "(gap)";

/** A settled cluster for tests of topics. */
export class TopicStory extends Story {
  readonly nodes: ReturnType<Story["leaderFirst"]>;

  constructor(options: Partial<ClusterOptions> = {}, seed = 1) {
    super(options, seed);
    this.nodes = this.leaderFirst();
  }

  /**
   * Passes time until the node has confirmed a subscription. `seen` grows by each message's text, and by each GAP.
   * As in a client, a confirmation that has not resumed at `token` is a GAP.
   */
  subscribe({ core }: SimulatedNode, topic = "room", token = "") {
    const seen: string[] = [];
    let isConfirmed = false;
    const unsubscribe = core.topics.subscribe(
      topic,
      ({ gap, data, resumed }) => {
        if (!isConfirmed && token !== "" && resumed !== true) seen.push(GAP);
        isConfirmed = true;
        seen.push(...(gap ? [GAP] : []), ...data.map(textOf));
      },
      token,
    );
    const waitedMs = this.until(
      "the node confirms",
      token === "" ? 1_000 : 5_000,
      () => isConfirmed,
    );
    return { seen, waitedMs, unsubscribe };
  }

  /** Passes time until a new process has started. */
  started(node: SimulatedNode): SimulatedNode {
    this.until("the node starts", 5_000, () => node.core.running);
    return node;
  }

  /** Passes time until the node's process has ended after a planned stop. Returns the milliseconds. */
  stop(node: SimulatedNode): number {
    this.cluster.stop(node);
    return this.until("the node ends", 5_000, () => !node.machine.alive);
  }
}

interface Request {
  readonly topic?: string;
  /** Default: the request has no publisher. */
  readonly sequence?: number;
  readonly publisher?: string;
}

export function publish({ core }: SimulatedNode, text: string, request: Request = {}): void {
  const { topic = "room", sequence = 0, publisher = sequence === 0 ? "" : "client" } = request;
  const messages = [{ topic, data: new TextEncoder().encode(text) }];
  core.topics.publish({ messages, publisher, sequence: BigInt(sequence) });
}
