import { connect } from "../../../src/client/node.ts";
import { atEnd, temporaryFolder } from "../../kit/at-end.ts";
import { keysOf, watchIdleKeys } from "../../kit/http/memory-loads.ts";
import { StallingClient } from "../../kit/http/stalling-client.ts";
import { TIMED } from "../../kit/real-time.ts";
import type { Node } from "../../process/processes.ts";
import { POSTGRES } from "../../process/stores.ts";
import { startLimitedNodes } from "../bulk-trial/limited-nodes.ts";
import { type Client, Driver, NEIGHBOR_DRIVERS } from "./drivers.ts";
import { LOADS, type LoadName } from "./loads.ts";
import { Period } from "./period.ts";

/** A timed run has the default timeouts and leases. Any other must outlast the stalls of a busy machine. */
const { patienceMs, lease, periodMs } = TIMED
  ? { patienceMs: 10_000, lease: "5s", periodMs: 3_000 }
  : { patienceMs: 60_000, lease: "60s", periodMs: 0 };
/** A period lasts until the neighbor has made each of its calls at least twice. */
const MIN_CALLS = 12;
const HUNG_MS = 6 * patienceMs;
const POLL_MS = 50;
const IDLE_WATCHES = 26_000;
const RESIDENT_SPILL_MB = 125;

export interface Roles {
  readonly neighbor: Client;
  /** Default: the neighbor's own process and client. */
  readonly loader?: Client;
}

/** A node with the manifests' memory limit, and the two roles of DRIVER.md. All of them end with the test. */
export class Neighborhood {
  #period = new Period("start", null);
  /** Holds the lock for which the neighbor waits. */
  readonly #client: ReturnType<typeof connect>;

  private constructor(
    private readonly node: Node,
    private readonly neighbor: Driver,
    private readonly loader: Driver,
  ) {
    this.#client = connect(node.url, { timeoutMs: 60_000 });
    atEnd(() => this.#client.close());
  }

  /** Returns when the neighbor is at work. `program` is the node's. */
  static async start(roles: Roles, program?: readonly string[]): Promise<Neighborhood> {
    const neighborCommand = await NEIGHBOR_DRIVERS[roles.neighbor]();
    const loaderCommand = roles.loader && (await NEIGHBOR_DRIVERS[roles.loader]());
    const spillFlags = ["--spill-dir", await temporaryFolder(), "--spill-disk", "768MiB"];
    const flags = [...spillFlags, "--shards", "31", "--state-prefix", "load/"];
    const store = await POSTGRES.make();
    const { cluster } = await startLimitedNodes(1, program, { flags, lease, store });
    const node = await cluster.settled();
    const start = (command: readonly string[], as: string) =>
      new Driver(command, node.url, as, patienceMs);
    const neighbor = start(neighborCommand, loaderCommand ? "neighbor" : "neighbor,loader");
    const loader = loaderCommand ? start(loaderCommand, "loader") : neighbor;
    const neighborhood = new Neighborhood(node, neighbor, loader);
    const { period } = neighborhood;
    const areAttached = () => period.attachments === neighborhood.#drivers.length;
    await neighborhood.#waitFor("the drivers attach", areAttached);
    await neighborhood.#waitForWork();
    return neighborhood;
  }

  /** The logs of node and drivers, without the node's routine lines. */
  get log(): string {
    return [
      this.node.stderr.replaceAll(/^\S+ INFO .*\n/gm, ""),
      ...this.#drivers.map(({ log }) => log),
    ].join("\n");
  }

  /** The present period, which is at first that of the start. */
  get period(): Period {
    return this.#period;
  }

  /** Leaves the node as little memory as it can have. */
  async fillSpillMemory(): Promise<void> {
    const writer = (await this.#client.spill("resident", { expiryMs: 3_600_000 })).writer();
    const record = new Uint8Array(100_000).fill(1);
    for (let i = 0; i < RESIDENT_SPILL_MB * 10; i++) await writer.append(record);
    await writer.close();
  }

  /** A third client opens idle watches until the node refuses some, and keeps the others. */
  async fillWithWatches(): Promise<void> {
    const client = new StallingClient(this.node.url);
    atEnd(() => client[Symbol.dispose]());
    const { opened = 0 } = await watchIdleKeys(client, keysOf("idle/", IDLE_WATCHES));
    if (opened === IDLE_WATCHES) throw new Error("the node has refused no watch");
  }

  /** Runs a period in which the neighbor must get the lock that it waits for. Ends early at a harm. */
  async observe(name: LoadName | "alone"): Promise<Period> {
    const load = name === "alone" ? null : LOADS[name];
    const awaited = await this.#client.lock("awaited", { leaseMs: 60_000 }).acquire();
    await this.neighbor.send("AwaitLock");
    const period = this.#period.next(name, load);
    this.#period = period;
    if (load !== null) await this.loader.send("BeginLoad", load);
    await this.#waitForWork(periodMs / 2);
    if (period.harms.size > 0) return period;
    await awaited.release();
    await this.#waitFor("the neighbor gets the lock", () => period.isGranted);
    await this.#waitFor("the period ends", () => Date.now() - period.startedAt >= periodMs);
    if (load === null) return period;
    await this.loader.send("EndLoad");
    await this.#waitFor("the load ends", () => period.loaded !== null);
    return period;
  }

  /** Waits for a further run and further calls, which show a harm at the very end of the last load. */
  async observeAftermath(): Promise<Period> {
    this.#period = this.#period.next("afterwards", null);
    await this.#waitForWork();
    return this.#period;
  }

  get #drivers(): Driver[] {
    return [...new Set([this.neighbor, this.loader])];
  }

  async #waitForWork(minMs = 0): Promise<void> {
    const period = this.#period;
    await this.#waitFor("the job runs", () => period.runs > 0);
    await this.#waitFor("the calls return", () => period.latenciesMs.length >= MIN_CALLS);
    await this.#waitFor("the time passes", () => Date.now() - period.startedAt >= minMs);
  }

  /** Records the drivers' events until the condition holds, or there is a harm. */
  async #waitFor(what: string, condition: () => boolean): Promise<void> {
    const period = this.#period;
    const deadline = performance.now() + HUNG_MS;
    for (; ; await Bun.sleep(POLL_MS)) {
      for (const driver of this.#drivers)
        for (const event of driver.takeEvents()) period.record(event);
      // A node that has just been killed has no memory.
      if (this.node.running) period.peakMb = Math.max(period.peakMb, this.node.memoryMb || 0);
      else period.harms.add("the node was killed");
      if (performance.now() > deadline) period.harms.add(`${what}: not within ${HUNG_MS} ms`);
      if (period.harms.size > 0 || condition()) return;
    }
  }
}
