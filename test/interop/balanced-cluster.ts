import { until } from "../kit/wait.ts";
import {
  BINARY,
  Cluster,
  type ClusterOptions,
  freePlaces,
  type Node,
  type Place,
} from "../process/processes.ts";
import { RealProxy } from "./proxy-kit.ts";

const NODES = 3;
const WAIT_MS = 120_000;
/** Milliseconds between a node's removal from the balancer and its signal, like the manifests' `preStop`. */
const PRE_STOP_MS = 500;

export interface BalancedClusterOptions extends Pick<ClusterOptions, "store"> {
  /**
   * The proxy that clients call. Default: HAProxy. nginx knows no readiness, so it calls HAProxy as it would call a Service.
   * It opens a connection for each request, so any node may get it.
   */
  readonly proxy?: "haproxy" | "nginx";
  /** Returns the further fields of a node's place. */
  readonly placeFields?: () => Pick<Place, "token" | "within">;
  /** "connections", the default, is like a Service, and "requests" like an ingress. */
  readonly balances?: "connections" | "requests";
  /** The program of the first three nodes. Default: today's. */
  readonly binary?: string;
  readonly flags?: readonly string[];
  /** The lease of the leader. Default: 60s. */
  readonly lease?: string;
}

export interface RolloutOptions {
  /** The program of the new nodes. Default: today's. */
  readonly binary?: string | undefined;
  readonly signal?: NodeJS.Signals;
}

/** Three real nodes behind a proxy, which a test can replace, as a Deployment's rollout does. */
export class BalancedCluster implements AsyncDisposable {
  private constructor(
    readonly cluster: Cluster,
    private readonly balancer: RealProxy,
    private readonly places: readonly Place[],
    /** null if clients call the balancer itself. */
    private readonly ingress: RealProxy | null,
  ) {}

  static async start(options: BalancedClusterOptions = {}): Promise<BalancedCluster> {
    const { balances = "connections", binary = BINARY, flags = [], lease = "60s" } = options;
    const { proxy = "haproxy", placeFields, store } = options;
    await using starting = new AsyncDisposableStack();
    const places = freePlaces(2 * NODES).map((place) => ({ ...place, ...placeFields?.() }));
    const cluster = starting.use(
      await Cluster.start({
        lease,
        places: places.slice(0, NODES),
        binary,
        flags,
        ...(store && { store }),
      }),
    );
    const balancer = starting.use(
      await RealProxy.start("haproxy", {
        http: places.map(({ http }) => http),
        grpc: [],
        balancesConnections: balances === "connections",
        awaitsReadiness: true,
      }),
    );
    const hosts = [new URL(balancer.url).host];
    const omitted = ["keepalive", "keepalive_timeout"];
    const ingress =
      proxy === "nginx"
        ? starting.use(await RealProxy.start(proxy, { http: hosts, grpc: hosts, omitted }))
        : null;
    const balanced = new BalancedCluster(cluster, balancer, places, ingress);
    for (const node of cluster.nodes) await balanced.useWhenReady(node);
    starting.move();
    return balanced;
  }

  /** The URL for clients. */
  get url(): string {
    return (this.ingress ?? this.balancer).url;
  }

  /** Replaces each node in turn. Returns the milliseconds of each stop. */
  async rollOut(options: RolloutOptions = {}): Promise<number[]> {
    const stopsMs: number[] = [];
    for (const old of this.cluster.living) stopsMs.push(await this.replace(old, options));
    return stopsMs;
  }

  /** Starts a new node, and stops the old one when the new one is ready. Returns the milliseconds of the stop. */
  async replace(
    old: Node,
    { binary = BINARY, signal = "SIGTERM" }: RolloutOptions = {},
  ): Promise<number> {
    await this.useWhenReady(this.cluster.add(this.#longestFreePlace(), binary));
    await this.avoid(old);
    await Bun.sleep(PRE_STOP_MS);
    const signaledAt = performance.now();
    old.signal(signal);
    await old.exited();
    return performance.now() - signaledAt;
  }

  /** Takes the node out of the balancer, as a failed probe does. Its connections stay. */
  avoid(node: Node): Promise<void> {
    return this.#setReady(node, false);
  }

  async useWhenReady(node: Node): Promise<void> {
    const isReady = async () => {
      if (!node.running) throw new Error(`${node.address} has ended: ${node.stderr}`);
      return (await fetch(`${node.url}/readyz`).catch(() => null))?.ok === true;
    };
    await until(`${node.address} is ready`, isReady, WAIT_MS);
    await this.#setReady(node, true);
  }

  async #setReady({ place }: Node, isReady: boolean): Promise<void> {
    await this.balancer.setReady(this.places.indexOf(place), isReady);
  }

  #longestFreePlace(): Place {
    const { nodes, living } = this.cluster;
    const lastUseOf = (place: Place) => nodes.findLastIndex((node) => node.place === place);
    const free = this.places.filter((place) => living.every((node) => node.place !== place));
    return free.sort((a, b) => lastUseOf(a) - lastUseOf(b))[0] as Place;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await using _ = this.cluster;
    await this.ingress?.[Symbol.asyncDispose]();
    await this.balancer[Symbol.asyncDispose]();
  }
}
