import { checkClientOptions } from "../../../src/client/client-options.ts";
import { ClientTopics } from "../../../src/client/cluster/client-topics.ts";
import { ClientWatches } from "../../../src/client/cluster/client-watches.ts";
import { Calls } from "../../../src/client/transport/calls.ts";
import { ClientFeeds, type UnreadLimits } from "../../../src/client/transport/feed/client-feeds.ts";
import { NodeAddresses } from "../../../src/client/transport/node-addresses.ts";
import { TopicPublisher } from "../../../src/client/transport/topic-publisher.ts";
import { silentLogger as logger } from "../../../src/observe/logger.ts";
import { ProgramWaits } from "../../../src/portable/work/program-waits.ts";
import type { SimulatedCluster } from "../world/cluster.ts";
import { usualLength } from "../world/faults.ts";
import { Machine } from "../world/machine.ts";
import type { Prng } from "../world/prng.ts";
import { ClientNetwork } from "./client-network.ts";
import type { NodeHandlers } from "./node-handlers.ts";

/** A few responses each, so slow consumers are removed, and lose their unread responses. */
const SMALL_LIMITS: UnreadLimits = { watch: 2_000, subscription: 3_000, client: 6_000 };
const TIMEOUT_MS = 3_000;

/** The parts of `connect` for watches and topics, on a simulated machine. */
export class SimulatedClient {
  readonly machine: Machine;
  readonly network: ClientNetwork;
  readonly watches: ClientWatches;
  readonly topics: ClientTopics;
  readonly publisher: TopicPublisher;
  readonly #prng: Prng;

  constructor(
    private readonly cluster: SimulatedCluster,
    handlers: NodeHandlers,
    readonly name: string,
    hosts: readonly string[],
  ) {
    this.#prng = cluster.prng.fork();
    const clock = new Machine(cluster.scheduler);
    this.machine = clock;
    this.network = new ClientNetwork(cluster, handlers, clock, this.#prng.fork());
    const runtime = { clock, random: this.#prng.fork() };
    const timeoutMs = TIMEOUT_MS;
    const urls = hosts.map((host) => `http://${host}`);
    const options = checkClientOptions({ addresses: urls, timeoutMs });
    const addresses = new NodeAddresses(urls);
    const feeds = new ClientFeeds({ clock, logger, addresses, timeoutMs, limits: SMALL_LIMITS });
    const { signal: shutdown } = new AbortController();
    const http = this.network.send;
    const calls = new Calls({ ...options, http }, runtime, shutdown, { addresses, feeds });
    this.watches = new ClientWatches({
      ...{ runtime, logger, shutdown },
      waits: new ProgramWaits(clock, shutdown, "the client is closed"),
      calls,
    });
    this.topics = new ClientTopics({ clock, logger, calls, timeoutMs });
    const { authorization } = options;
    this.publisher = new TopicPublisher({ runtime, calls, timeoutMs, authorization });
  }

  /** Breaks, silences and slows the client's connections, and pauses its process, one fault at a time. */
  injectFaults(untilMs: number): void {
    const { scheduler, options } = this.cluster;
    const { machine, network } = this;
    const prng = this.#prng;
    const { maxDelayMs } = network;
    const faults = [
      () => network.breakConnections(),
      () => network.breakConnections(),
      () => network.silenceConnections(),
      () => (network.maxDelayMs = prng.between(20, 300)),
      () => machine.pause(),
    ];
    const next = () => {
      if (scheduler.now >= untilMs) return;
      prng.pick(faults)();
      const lastsMs = Math.min(usualLength(prng) * options.leaseMs, untilMs - scheduler.now);
      scheduler.after(lastsMs, () => {
        network.maxDelayMs = maxDelayMs;
        machine.resume();
        scheduler.after(prng.between(2_000, 12_000), next);
      });
    };
    scheduler.after(prng.between(2_000, 12_000), next);
  }
}
