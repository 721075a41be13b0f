import { $ } from "bun";
import { createClient, type HedgerowClient } from "../../../src/client/index.ts";
import { MemoryLimit, missingForMemoryLimits } from "../../../test/kit/memory-limit.ts";
import type { PostgresServer, Settings } from "../../../test/kit/postgres/server.ts";
import type { Release } from "../../../test/kit/released.ts";
import { TcpProxy } from "../../../test/kit/tcp-proxy.ts";
import { MISSING_FOR_NETWORKS, Network } from "../../../test/process/faults/network.ts";
import { Cluster, freePlaces, type Node, type Place } from "../../../test/process/processes.ts";
import { NotHere } from "../../harness/harness.ts";
import { repository, waitUntil } from "../../harness/processes.ts";
import { afterPause } from "../client/client-cluster.ts";
import { buildBinary, nodeProgram } from "../client/client-drivers.ts";
import { startPostgres } from "../postgres/server.ts";
import { SHARDS } from "../postgres/state-cluster.ts";
import { COUNTERS, Counters, GIVE_UP_MS, PODS } from "./counters.ts";

/** Under full load a stall must not move keys. */
const LEASE = "60s";

const buildService = nodeProgram("inbox-service.ts");
const messageOf = (call: number | "%s", method = "add"): string =>
  `{"method":"${method}","args":[${call}]}`;

export interface ActorOptions {
  readonly postgres?: Settings;
  /** Each node's memory limit. Default: none. */
  readonly limitMib?: number;
  /** Default: `PODS`. */
  readonly pods?: number;
  /** The nodes' release. Default: today's. The services always have today's client. */
  readonly release?: Release;
  /** Whether each pod has a network namespace, which `cutLink` needs. Default false. */
  readonly hasNetwork?: boolean;
}

/** Counters as actors, on nodes with an inbox. */
export class ActorCounters extends Counters {
  readonly #limits: MemoryLimit[] = [];
  #nodes: readonly Node[] = [];
  #services: readonly Bun.Subprocess[] = [];
  #clients: readonly HedgerowClient[] = [];

  /** Resolves when a first queued call is stored. */
  static async start(options: ActorOptions = {}): Promise<ActorCounters> {
    const { postgres, limitMib, pods = PODS, release, hasNetwork = false } = options;
    if (hasNetwork && MISSING_FOR_NETWORKS !== null) throw new NotHere(MISSING_FOR_NETWORKS);
    const binary = await (release?.binary() ?? buildBinary(repository));
    await using stack = new AsyncDisposableStack();
    const server = await startPostgres(postgres);
    const counters = stack.use(new ActorCounters(server));
    const store = ["--store", server.url];
    await server.sql(await $`${binary} schema print ${store}`.text());
    await server.sql(await $`${binary} schema inbox ${COUNTERS} call_counter ${store}`.text());
    const { url, places } = hasNetwork
      ? await counters.#makeNetwork(server, pods)
      : {
          url: server.url,
          places: freePlaces(pods).map((each) => counters.#limit(each, limitMib)),
        };
    const flags = ["--store", url, "--attach", "--shards", `${SHARDS}`, "--state-prefix", COUNTERS];
    const cluster = await Cluster.start({ binary, flags, places, lease: LEASE });
    counters.#nodes = counters.resources.use(cluster).nodes;
    counters.#clients = cluster.nodes.map(({ url }) => createClient({ addresses: url }));
    process.once("exit", counters.#killNodes);
    counters.resources.defer(() => void process.off("exit", counters.#killNodes));
    await cluster.settled();
    await counters.#startServices();
    await counters.queue(`${COUNTERS}first`);
    await counters.untilStored();
    stack.move();
    return counters;
  }

  /** The highest memory of any node's cgroup so far. Throws if a node has ended, as it does at its limit. */
  get peakMib(): number {
    const ended = this.#nodes.find(({ running }) => !running);
    if (ended) throw new Error(`a node has ended: ${ended.stderr.slice(-2_000)}`);
    return Math.max(...this.#limits.map(({ peakMib }) => peakMib));
  }

  /** Makes a call with an id, through the nodes in turn. */
  async callDirectly(key: string): Promise<void> {
    const call = this.calls++;
    const request = { key, data: Buffer.from(messageOf(call)), id: crypto.randomUUID() };
    await this.#clients[call % PODS]?.sendToOwnerOnce(request, { timeoutMs: GIVE_UP_MS });
  }

  async queue(key: string, session = this.pool): Promise<number> {
    const call = this.calls++;
    await session`SELECT call_counter(${key}, ${messageOf(call)})`;
    return call;
  }

  /** Queues calls for this many keys in turn, in one transaction. */
  async queueBacklog(calls: number, keys: number, method?: string): Promise<void> {
    const first = this.calls;
    this.calls += calls;
    await this.pool`
      SELECT count(call_counter(${COUNTERS}::text || n % ${keys}, format(${messageOf("%s", method)}, n)))
      FROM generate_series(${first}::integer, ${this.calls - 1}::integer) AS n`;
  }

  /** Starts a service with the method `late` in each pod, and stops the old ones. */
  async rollOut(): Promise<void> {
    const old = this.#services;
    await this.#startServices("next");
    for (const service of old) service.kill("SIGTERM");
    await Promise.all(old.map(({ exited }) => exited));
  }

  /** Drops all packets between the drainer and one other node. Returns a function that says whether that node owns a key. */
  async cutLink(): Promise<(key: string) => Promise<boolean>> {
    const [drainer, , victim] = this.#nodes as [Node, Node, Node];
    const drains = () => drainer.stderr.includes("draining the inbox");
    await waitUntil(
      "the first node drains",
      GIVE_UP_MS,
      afterPause(async () => drains()),
    );
    const hostOf = ({ address }: Node) => address.split(":")[0] as string;
    // A route through an address that nobody has loses the packets in silence.
    const nowhere = hostOf(drainer).replace(/\d+$/, "250");
    for (const [from, to] of [
      [drainer, victim],
      [victim, drainer],
    ] as const)
      await $`${from.place.within ?? []} ip route add ${hostOf(to)} via ${nowhere}`;
    return async (key) => {
      const answer = await victim.call<{ token?: string }>("Owner", { key });
      return answer.ok && Boolean(answer.value.token);
    };
  }

  protected async readStoredSum(): Promise<number> {
    const [{ sum }] = await this.pool`
      SELECT sum((value::json ->> 'count')::integer)
      FROM logtable_keys AS k JOIN logtable USING (hash)
      WHERE timestamp = newest AND k.key LIKE ${`${COUNTERS}%`}`;
    return Number(sum);
  }

  /** Resolves when each service owns keys. */
  async #startServices(version = "first"): Promise<void> {
    const service = await buildService(repository);
    this.#services = this.#nodes.map(({ url, place }) => {
      // A memory limit is only for the node.
      const within = this.#limits.length === 0 ? (place.within ?? []) : [];
      return this.startHandlers([...within, ...service, url, version]);
    });
    const allOwnKeys = async (): Promise<boolean> => {
      const shards = JSON.stringify(await this.#nodes[0]?.call("Shards", {}));
      return this.#nodes.every(({ address }) => shards.includes(`"${address}"`));
    };
    await waitUntil("each service owns keys", GIVE_UP_MS, afterPause(allOwnKeys));
  }

  async #makeNetwork(
    server: PostgresServer,
    pods: number,
  ): Promise<{ url: string; places: Place[] }> {
    const network = this.resources.use(await Network.make(pods));
    const relay = this.resources.use(await TcpProxy.before(server.host, network.storeAddress));
    const url = `${server.url.replace(server.host, relay.host)}?sslmode=disable`;
    return { url, places: network.places };
  }

  #limit(place: Place, mib: number | undefined): Place {
    if (mib === undefined) return place;
    const missing = missingForMemoryLimits();
    if (missing !== null) throw new NotHere(missing);
    const limit = this.resources.use(new MemoryLimit(mib));
    this.#limits.push(limit);
    return { ...place, within: limit.prefix };
  }

  readonly #killNodes = (): void => {
    for (const node of this.#nodes) node.signal("SIGKILL");
  };
}
