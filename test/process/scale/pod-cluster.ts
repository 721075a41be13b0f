import { until } from "../../kit/wait.ts";
import { BINARY, Cluster, freePlaces, type Node, type Place } from "../processes.ts";
import { PodService, TOPIC } from "./pod-service.ts";

export const SHARDS = 251;
/** A node's default. */
const LEASE = "5s";
/** Milliseconds for which no shard moves in a settled cluster. */
const STILL_MS = 3_000;
/** A node repeats a gap every 5 s while it lacks a member's stream. */
const GAPLESS_MS = 6_000;
const PATIENT_MS = 120_000;

/** Real nodes with their defaults and with shards, each beside a `PodService`. The tests and `bench scale` use it. */
export class PodCluster implements AsyncDisposable {
  readonly #services: PodService[] = [];
  #messages = 0;

  private constructor(private readonly cluster: Cluster) {}

  /**
   * Starts a node with each command, which defaults to the built binary. A node starts when the previous one is ready,
   * since two cores cannot start thirty at once. Resolves when the cluster has settled.
   */
  static async start(
    storeUrl: string,
    nodes: number,
    commandOf: (index: number) => readonly string[] = () => [BINARY],
  ): Promise<PodCluster> {
    const store = { flags: ["--shards", `${SHARDS}`], env: { HEDGEROW_STORE: storeUrl } };
    await using stack = new AsyncDisposableStack();
    const pods = stack.use(new PodCluster(await Cluster.start({ nodes: 0, lease: LEASE, store })));
    for (const [index, place] of freePlaces(nodes).entries())
      await pods.#add(place, commandOf(index));
    await pods.settle();
    stack.move();
    return pods;
  }

  /** The services whose nodes run. */
  get services(): PodService[] {
    return this.#services.filter(({ node }) => node.running);
  }

  get nodes(): readonly Node[] {
    return this.cluster.living;
  }

  /** The streams and nodes that have ended by themselves. */
  get problems(): string[] {
    return this.#services.flatMap(({ node, failures }) => [
      ...(node.running ? [] : [`${node.address} has ended: ${node.stderr.slice(-1_000)}`]),
      ...failures,
    ]);
  }

  /** Returns the gaps of all subscribers since the last call. */
  takeGaps(): number {
    const gaps = this.#services.reduce((sum, service) => sum + service.gaps, 0);
    for (const service of this.#services) service.gaps = 0;
    return gaps;
  }

  /** Like `takeGaps`, but first waits until all nodes follow each other's topics. On slow cores the last node's streams open late. */
  async takeStartGaps(): Promise<number> {
    let total = this.takeGaps();
    const isGapless = async () => {
      await Bun.sleep(GAPLESS_MS);
      const gaps = this.takeGaps();
      total += gaps;
      return gaps === 0;
    };
    await until("the gaps of the start have ended", isGapless);
    return total;
  }

  /** Waits until all nodes know each other and one leader. */
  leader(): Promise<Node> {
    return this.cluster.settled(PATIENT_MS);
  }

  /** Waits until all nodes know each other, and the shards have holders and no longer move. */
  async settle(): Promise<void> {
    await this.leader();
    const isStill = async () => {
      const before = await this.heldShards();
      await Bun.sleep(STILL_MS);
      const total = before.reduce((sum, held) => sum + held, 0);
      return total === SHARDS && Bun.deepEquals(before, await this.heldShards());
    };
    await until("the shards have settled", isStill, PATIENT_MS);
  }

  /** The number of shards of each node. */
  heldShards(): Promise<number[]> {
    return Promise.all(this.nodes.map((node) => node.metric("hedgerow_shards_held")));
  }

  /** Publishes at a node, and waits until each subscriber has the message. With `allowsGap`, a later gap counts too. */
  async publishAt(node: Node, { allowsGap = false } = {}): Promise<void> {
    const text = `message ${++this.#messages}`;
    const gapsBefore = new Map(this.services.map((service) => [service, service.gaps]));
    const isNotified = (service: PodService) =>
      service.messages.includes(text) || (allowsGap && service.gaps !== gapsBefore.get(service));
    const answer = await node.call("Publish", { messages: [{ topic: TOPIC, data: btoa(text) }] });
    if (!answer.ok) throw new Error(`publish at ${node.address}: ${answer.message}`);
    const lacking = () => this.services.filter((service) => !isNotified(service));
    await until(() => lacking().length === 0).catch(() => {
      const services = lacking().map((each) => `${each.node.address} (${each.gaps} gaps)`);
      throw new Error(`${services} lack the message of ${node.address}: ${this.problems}`);
    });
  }

  /** Kills a node, and ends its service. */
  async crash(node: Node): Promise<void> {
    node.signal("SIGKILL");
    await node.exited();
    const index = this.#services.findIndex((service) => service.node === node);
    await this.#services.splice(index, 1)[0]?.[Symbol.asyncDispose]();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.cluster[Symbol.asyncDispose]();
    await Promise.all(this.#services.map((service) => service[Symbol.asyncDispose]()));
  }

  async #add(place: Place, command: readonly string[]): Promise<void> {
    const within = command.slice(0, -1);
    const node = this.cluster.add({ ...place, within }, command.at(-1) as string);
    const isReady = async () => {
      if (!node.running) throw new Error(`${node.address} has ended: ${node.stderr}`);
      await Bun.sleep(100);
      return (await fetch(`${node.url}/readyz`).catch(() => null))?.ok;
    };
    await until(`${node.address} is ready`, isReady, PATIENT_MS);
    const service = new PodService(node);
    this.#services.push(service);
    await service.start();
  }
}
