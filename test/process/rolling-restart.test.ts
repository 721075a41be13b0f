// Clients during a rolling update.
import { expect } from "bun:test";
import { createClient, HedgerowError, type HedgerowClient } from "../../src/client/index.ts";
import { expectWithin, realTimeTests, Stopwatch, unlessStalled } from "../kit/real-time.ts";
import { Cluster, type Node } from "./processes.ts";
import { until } from "../kit/wait.ts";

const NODES = 5;
const CALLERS = 8;
const PAUSE_MS = 5;
/** A node that stops asks its clients for this long to close their connections. A stalled client misses that. */
const NOTICE_MS = 200;
const testInRealTime = realTimeTests(120_000);

/** Clients that know all nodes. Each makes one call after another, and keeps a permit of its own. */
class MixedLoad {
  done = 0;
  readonly failures: string[] = [];
  /** Permits that were granted although they were taken. */
  doubleGrants = 0;
  #going = true;
  readonly #callers: Promise<void>[];

  constructor(nodes: readonly Node[]) {
    const addresses = nodes.map(({ url }) => url);
    this.#callers = Array.from({ length: CALLERS }, (_, index) => {
      // Each client calls another node first.
      const own = [...addresses.slice(index % NODES), ...addresses.slice(0, index % NODES)];
      return this.#call(createClient({ addresses: own }), `caller-${index}`);
    });
  }

  async stop(): Promise<void> {
    this.#going = false;
    await Promise.all(this.#callers);
  }

  async #call(client: HedgerowClient, key: string): Promise<void> {
    const data = new TextEncoder().encode(key);
    const calls = {
      put: () => client.put({ key, value: "value" }),
      get: () => client.get({ key }),
      send: () => client.send({ data }),
      "renew a permit": () => client.acquireSemaphore({ name: key, limit: 1, owner: key }),
      "acquire a taken permit": async () => {
        const permit = { name: key, limit: 1, owner: "other", wait: { seconds: 0n } };
        try {
          await client.acquireSemaphore(permit);
          this.doubleGrants++;
        } catch (error) {
          if (!HedgerowError.is(error, "taken")) throw error;
        }
      },
    };
    while (this.#going) {
      for (const [name, call] of Object.entries(calls)) {
        await call().then(
          () => this.done++,
          (error: unknown) => this.failures.push(`${name}: ${error}`),
        );
        await Bun.sleep(PAUSE_MS);
      }
    }
  }
}

/** Milliseconds without a leader after the first one, by the nodes' logs. */
function leaderlessMs(nodes: readonly Node[]): number {
  const changes = nodes
    .flatMap(({ stderr }) => [...stderr.matchAll(/^(\S+) INFO +(leading|no longer leading) /gm)])
    .map(([, time = "", what]) => ({ at: Date.parse(time), step: what === "leading" ? 1 : -1 }))
    .toSorted((a, b) => a.at - b.at || a.step - b.step);
  let leaders = 0;
  let total = 0;
  for (const [index, { at, step }] of changes.entries()) {
    if (index > 0 && leaders === 0) total += at - (changes[index - 1]?.at ?? at);
    leaders += step;
  }
  return total;
}

/** Restarts each node under load, and checks that no call fails and that a leader is missing for maximum 1 s. */
async function checkRestarts(stop: (node: Node) => void | Promise<void>): Promise<void> {
  await using cluster = await Cluster.start({ nodes: NODES, lease: "5s" });
  await cluster.settled();
  const load = new MixedLoad(cluster.nodes);
  await until("the load is in progress", () => load.done > 100);
  const stopwatch = new Stopwatch();
  for (const node of cluster.nodes) {
    await stop(node);
    expect(await node.exited()).toBe(0);
    node.start();
    await cluster.settled();
  }
  await load.stop();
  const missingMs = leaderlessMs(cluster.nodes);
  process.stderr.write(`${load.done} calls, without a leader for ${missingMs} ms in all\n`);
  expect(load.doubleGrants).toBe(0);
  const restarts = stopwatch.read();
  unlessStalled(restarts, NOTICE_MS / 2, () => expect(load.failures).toEqual([]));
  expect(missingMs).toBeGreaterThan(0); // otherwise the logs have another format
  expectWithin("the changes of leader", { ...restarts, ms: missingMs }, 1_000);
}

testInRealTime(
  `${NODES} nodes restart one by one under load: no call fails, and a leader is missing for 1 s at most`,
  () => checkRestarts((node) => node.signal("SIGTERM")),
);

testInRealTime("if each node stalls at the start of its stop, no call fails", () =>
  checkRestarts(async (node) => {
    node.signal("SIGTERM");
    await until("the stop has begun", () => node.stderr.includes("stopping"));
    node.signal("SIGSTOP");
    await Bun.sleep(1.5 * NOTICE_MS);
    node.signal("SIGCONT");
  }),
);
