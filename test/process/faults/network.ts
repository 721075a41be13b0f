// Nodes in network namespaces, with silent partitions and packet loss. Needs root and iproute2. Imports nothing of src.
import { randomInt } from "node:crypto";
import { Cluster, type Place } from "../processes.ts";
import { until } from "../../kit/wait.ts";
import type { ClusterStore } from "../stores.ts";
import { TcpProxy } from "../../kit/tcp-proxy.ts";
import { missingTools } from "../../kit/root.ts";

/** Each node has one connection to its peers, one to the store, and one to its clients. */
const WAYS = ["peers", "store", "clients"] as const;
export type Way = (typeof WAYS)[number];

/** The bridge of nodes that are split from their peers. */
const BEYOND = "beyond";

const PEER_PORT = 8080;
const HTTP_PORT = 9090;
/** Last bytes of the addresses of this machine and of the first node. */
const OUTSIDE = 1;
const FIRST = 11;

/** Maximum networks at a time. */
const NUMBERS = 80;

/** Reason why there can be no network namespaces; null if there can. */
export const MISSING_FOR_NETWORKS = missingTools("ip");
/** Reason why there can be no packet loss; null if there can. */
export const MISSING_FOR_PACKET_LOSS = missingTools("ip", "ss", "nft");

/** Linux retransmits the data of a closed connection for about 100 s. */
const RETRANSMISSIONS_MS = 110_000;

/** Packet loss between a node and the store. */
export interface PacketLoss {
  readonly direction: "to the store" | "from the store" | "both";
  /** Default: 100. */
  readonly percent?: number;
  /** Bytes that pass in each direction before the loss begins. Default: none. */
  readonly afterBytes?: number;
  /** Whether new connections work, as behind a firewall that forgot the open ones. */
  readonly sparesNewConnections?: boolean;
}

/**
 * A bridge for each way, in 198.18.0.0/15, the range for tests of networks. The bridges are in a namespace of their
 * own, the switch. A node whose port is removed from a bridge receives nothing from there, and loses its packets.
 * Connections continue after `heal`.
 */
export class Network implements AsyncDisposable {
  /** Arguments of `ip` that remove what was made, the last first. */
  readonly #undo: string[][] = [];
  #relay: TcpProxy | null = null;

  private constructor(
    /** Part of the names and addresses. */
    private readonly number: number,
    private readonly size: number,
  ) {}

  static async make(size: number): Promise<Network> {
    const network = new Network(freeNumber(), size);
    try {
      network.#makeSwitch();
      for (let node = 0; node < size; node++) network.#makeNode(node);
      return network;
    } catch (error) {
      await network[Symbol.asyncDispose]();
      throw error;
    }
  }

  get places(): Place[] {
    return Array.from({ length: this.size }, (_, node) => ({
      peer: `${this.#address("peers", FIRST + node)}:${PEER_PORT}`,
      http: `${this.#address("clients", FIRST + node)}:${HTTP_PORT}`,
      isOpen: true,
      within: ["ip", "netns", "exec", this.#namespace(node)],
    }));
  }

  /** The address at which the nodes reach a store on this machine. */
  get storeAddress(): string {
    return this.#address("store", OUTSIDE);
  }

  /** Starts nodes in the namespaces. They reach the store's server through a relay. */
  async startCluster(store: ClusterStore): Promise<Cluster> {
    const { places } = this;
    if (store.served === null) return Cluster.start({ store, places });
    this.#relay = await TcpProxy.before(store.served.host, this.storeAddress);
    const settings = store.served.settingsAt(this.#relay.host);
    return Cluster.start({ store: { ...store, ...settings }, places });
  }

  /** Loses all packets of the node on this way, in both directions. */
  cut(node: number, way: Way): void {
    this.#link("set", portOf(node, way), "nomaster");
  }

  /** Separates these nodes from the others. */
  split(nodes: readonly number[]): void {
    for (const node of nodes) this.#link("set", portOf(node, "peers"), "master", BEYOND);
  }

  heal(node: number): void {
    for (const way of WAYS) this.#link("set", portOf(node, way), "master", way);
  }

  /** Drops TCP packets in the switch while `work` runs, so their senders retransmit them. `work` can count them. Returns their number. */
  async losePackets(
    nodes: readonly number[],
    loss: PacketLoss,
    work: (countDropped: () => number) => Promise<void>,
  ): Promise<number> {
    const rules = nodes.flatMap((node) => this.#lossRules(node, loss));
    const nft = (command: string) => runIn(this.#switch, "nft", command);
    nft(`table bridge loss {
      counter dropped {}
      chain forward {
        type filter hook forward priority 0
        ${rules.map((rule) => `${rule} counter name dropped drop`).join("\n")}
      }
    }`);
    const countDropped = () =>
      Number(/packets (\d+)/.exec(nft("list counter bridge loss dropped"))?.[1]);
    try {
      await work(countDropped);
      return countDropped();
    } finally {
      nft("delete table bridge loss");
    }
  }

  /** Waits until the store has received all that the nodes sent on connections that they have closed since. */
  async retransmitted(): Promise<void> {
    const nodes = Array.from({ length: this.size }, (_, node) => node);
    const states = ["fin-wait-1", "closing", "last-ack"];
    await until(
      "closed connections have delivered their data",
      async () => {
        await Bun.sleep(200); // each look starts processes
        return nodes.every((node) => this.#portsToStore(node, states).length === 0);
      },
      RETRANSMISSIONS_MS,
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#relay?.[Symbol.asyncDispose]();
    for (const words of this.#undo.splice(0).toReversed()) tryIp(...words);
  }

  #lossRules(node: number, loss: PacketLoss): string[] {
    const { direction, percent = 100, afterBytes = 0, sparesNewConnections } = loss;
    const ports = sparesNewConnections ? this.#portsToStore(node, ["established"]) : ["1-65535"];
    if (ports.length === 0) return [];
    const sent = `iifname ${portOf(node, "store")} tcp sport {${ports}}`;
    const received = `oifname ${portOf(node, "store")} tcp dport {${ports}}`;
    const packets = {
      "to the store": [sent],
      "from the store": [received],
      both: [sent, received],
    };
    const share = `quota over ${afterBytes} bytes numgen random mod 100 <= ${percent - 1}`;
    return packets[direction].map((match) => `${match} ${share}`);
  }

  /** Local ports of the node's connections to the store that are in one of these TCP states. */
  #portsToStore(node: number, states: readonly string[]): string[] {
    const filter = [...states.flatMap((state) => ["state", state]), "dst", this.storeAddress];
    const sockets = runIn(this.#namespace(node), "ss", "-Htn", ...filter);
    return [...sockets.matchAll(/:(\d+) +[\d.]+:\d+/g)].map(([, port]) => port as string);
  }

  #makeSwitch(): void {
    this.#makeNamespace(this.#switch);
    for (const bridge of [...WAYS, BEYOND]) this.#link("add", bridge, "up", "type", "bridge");
    for (const way of WAYS) {
      const [outside, port] = [interfaceOf(this.number, way), `${way}-out`];
      ip("link", "add", outside, "up", "type", "veth", "peer", "name", port, "netns", this.#switch);
      this.#undo.push(["link", "del", outside]);
      ip("addr", "add", `${this.#address(way, OUTSIDE)}/24`, "dev", outside);
      this.#link("set", port, "master", way, "up");
    }
  }

  #makeNode(node: number): void {
    const namespace = this.#namespace(node);
    this.#makeNamespace(namespace);
    ip("-n", namespace, "link", "set", "lo", "up");
    for (const way of WAYS) {
      const port = portOf(node, way);
      this.#link("add", port, "type", "veth", "peer", "name", way, "netns", namespace);
      ip("-n", namespace, "addr", "add", `${this.#address(way, FIRST + node)}/24`, "dev", way);
      ip("-n", namespace, "link", "set", way, "up");
      this.#link("set", port, "master", way, "up");
    }
  }

  #makeNamespace(name: string): void {
    ip("netns", "add", name);
    this.#undo.push(["netns", "del", name]);
  }

  /** Runs `ip link` in the switch. */
  #link(...words: string[]): void {
    ip("-n", this.#switch, "link", ...words);
  }

  #address(way: Way, host: number): string {
    return `198.18.${3 * this.number + WAYS.indexOf(way)}.${host}`;
  }

  #namespace(node: number): string {
    return `hedgerow-${this.number}-${node}`;
  }

  get #switch(): string {
    return `hedgerow-${this.number}-switch`;
  }
}

/** The node's port in the switch. */
function portOf(node: number, way: Way): string {
  return `${way}${node}`;
}

/** This machine's interface to a bridge. Maximum length of its name: 15 characters. */
function interfaceOf(number: number, way: Way): string {
  return `hr${number}-${way}`;
}

function freeNumber(): number {
  // Not from the seed: test files that run at the same time must try different numbers.
  const first = randomInt(NUMBERS);
  const numbers = Array.from({ length: NUMBERS }, (_, i) => (first + i) % NUMBERS);
  const isFree = (number: number) => tryIp("link", "show", interfaceOf(number, "peers")) !== "";
  const free = numbers.find(isFree);
  if (free === undefined) throw new Error(`${NUMBERS} networks are there already`);
  return free;
}

/** Returns the text on stdout. */
function ip(...words: string[]): string {
  const { success, stdout, stderr } = Bun.spawnSync(["ip", ...words], { stdin: "ignore" });
  if (!success) throw new Error(`ip ${words.join(" ")}: ${stderr}`);
  return stdout.toString();
}

function runIn(namespace: string, ...command: string[]): string {
  return ip("netns", "exec", namespace, ...command);
}

/** Returns the text on stderr. */
function tryIp(...words: string[]): string {
  return Bun.spawnSync(["ip", ...words], { stdin: "ignore" })
    .stderr.toString()
    .trim();
}
