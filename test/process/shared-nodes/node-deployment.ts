import { atEnd, temporaryFolder } from "../../kit/at-end.ts";
import { until } from "../../kit/wait.ts";
import { RealProxy } from "../../interop/proxy-kit.ts";
import { freePlaces, Node, type Place } from "../processes.ts";

const REPLICAS = 3;
/** Milliseconds between a node's removal from the balancer and its signal, like the manifests' `preStop`. */
const PRE_STOP_MS = 500;

/** What a Deployment's template says about its nodes. */
export interface NodeTemplate {
  readonly binary: string;
  readonly flags: readonly string[];
}

/** Starts a node, and waits until it is ready. It is killed when the test ends. */
export async function startNode({ binary, flags }: NodeTemplate, place?: Place): Promise<Node> {
  const node = new Node(
    await temporaryFolder(),
    place ?? (freePlaces(1)[0] as Place),
    flags,
    binary,
  );
  node.start();
  atEnd(() => {
    node.signal("SIGKILL");
    return node.exited();
  });
  await until(`${node.address} is ready`, async () => {
    if (!node.running) throw new Error(`${node.address} has ended: ${node.stderr}`);
    return (await fetch(`${node.url}/readyz`).catch(() => null))?.ok === true;
  });
  return node;
}

export async function stopNode(node: Node): Promise<void> {
  node.signal("SIGTERM");
  if ((await node.exited()) !== 0) throw new Error(`the stop has failed: ${node.stderr}`);
}

/** Three nodes behind HAProxy, which balances connections as a Service does. Each rollout may change the template. */
export class NodeDeployment {
  /** All nodes that were started. The last three run. */
  readonly #started: Node[] = [];

  private constructor(
    private readonly balancer: RealProxy,
    private readonly places: readonly Place[],
  ) {}

  static async start(template: NodeTemplate, maxRollouts = 0): Promise<NodeDeployment> {
    const places = freePlaces(REPLICAS * (1 + maxRollouts));
    const balancer = await RealProxy.start("haproxy", {
      http: places.map(({ http }) => http),
      grpc: [],
      balancesConnections: true,
      awaitsReadiness: true,
    });
    atEnd(() => balancer[Symbol.asyncDispose]());
    const deployment = new NodeDeployment(balancer, places);
    for (let i = 0; i < REPLICAS; i++) await deployment.#add(template);
    return deployment;
  }

  /** The balancer's URL. */
  get url(): string {
    return this.balancer.url;
  }

  get nodes(): Node[] {
    return this.#started.slice(-REPLICAS);
  }

  /** Starts a new node, and stops an old one when the new one is ready, three times. */
  async rollOut(template: NodeTemplate): Promise<void> {
    for (const old of this.nodes) {
      await this.#add(template);
      await this.balancer.setReady(this.#started.indexOf(old), false);
      await Bun.sleep(PRE_STOP_MS);
      await stopNode(old);
    }
  }

  async #add(template: NodeTemplate): Promise<void> {
    const index = this.#started.length;
    this.#started.push(await startNode(template, this.places[index]));
    await this.balancer.setReady(index, true);
  }
}
