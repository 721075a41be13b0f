// The manual's configurations of nginx and HAProxy, with callers and workers in each language behind them. The long form has
// both proxies, both styles of Python, more calls, and the negative controls. A timed run also judges the latency.
import { expect, test } from "bun:test";
import { connect } from "hedgerow/client";
import { atEnd } from "../kit/at-end.ts";
import { LONG } from "../kit/long.ts";
import { conclusively, describeTimed, TIMED } from "../kit/real-time.ts";
import { StallMeter } from "../kit/stall-meter.ts";
import { until } from "../kit/wait.ts";
import type { Cluster } from "../process/processes.ts";
import { POSTGRES } from "../process/stores.ts";
import { preparedDrivers } from "./client-trial/prepared-drivers.ts";
import { CounterService, startCounterNodes } from "./counter-service/counter-service.ts";
import { COUNTER_DRIVERS } from "./counter-service/drivers.ts";
import { MANUAL_NODE_FLAGS } from "./manual-proxies.ts";
import { type Backends, RealProxy } from "./proxy-kit.ts";

const TIMEOUT_MS = 600_000;
const LANGUAGES = LONG ? Object.keys(COUNTER_DRIVERS) : ["Node", "Python with threads", "Go"];
const NAMES = ["nginx", "haproxy"] as const;
/** Each service calls these keys concurrently. Those with an odd number get calls with an id. */
const KEYS = ["0", "1", "2", "3"];
const CALL_PAUSE_MS = LONG ? 20 : 250;
/** The default lease. A worker outlasts a stall of two fifths of it. */
const LEASE_MS = 5_000;
const ROLLOUT_MS = 10_000;
const ROUNDS = 3;
const CALLS_PER_ROUND = 200;
const MAX_SLOWDOWN = 1.5;

/** The error of `attach`, as each driver prints it at its end. */
const BUFFERING_ERROR = /(attach: not done|Error: |Attach).*proxy_buffering off/;

const commandOf = preparedDrivers(COUNTER_DRIVERS);

const startNodes = (count: number) =>
  startCounterNodes(count, `${LEASE_MS}ms`, ["--workers", ...MANUAL_NODE_FLAGS]);

async function startProxy(
  name: (typeof NAMES)[number],
  behind: readonly { readonly url: string }[],
  omitted: Backends["omitted"] = [],
): Promise<RealProxy> {
  const http = behind.map(({ url }) => new URL(url).host);
  const proxy = await RealProxy.start(name, { http, grpc: http, omitted });
  atEnd(() => proxy[Symbol.asyncDispose]());
  return proxy;
}

/** Starts a service in each language, whose indexes begin with `first`. */
async function startServices(url: string, first = 0, languages = LANGUAGES) {
  const services = languages.map(
    (name, i) => new CounterService(name, commandOf(name), first + i, [url]),
  );
  await Promise.all(services.map((service) => service.attached()));
  return services;
}

/** Restarts each node when the previous one is ready. Returns the milliseconds from the first signal to the last start. */
async function restartInTurn({ nodes }: Cluster): Promise<number> {
  const began = performance.now();
  let lastStart = began;
  for (const node of nodes) {
    node.signal("SIGTERM");
    expect(await node.exited(), node.stderr).toBe(0);
    node.start();
    lastStart = performance.now();
    const probe = () => fetch(`${node.url}/readyz`).catch(() => null);
    await until(`${node.address} is ready`, async () => (await probe())?.ok);
  }
  return lastStart - began;
}

/** Keeps calling each key, from before the restarts until after them. Returns the time of the restarts. */
async function rollOutUnderCalls(cluster: Cluster, services: readonly CounterService[]) {
  const callAll = (service: CounterService) =>
    KEYS.map((key) => service.add(key, { hasId: Number(key) % 2 === 1 }));
  await Promise.all(services.flatMap(callAll));
  let isOver = false;
  const keepCalling = async (service: CounterService, key: string) => {
    for (let callsLeft = 3; callsLeft > 0; callsLeft -= Number(isOver)) {
      await Bun.sleep(2 * Math.random() * CALL_PAUSE_MS);
      await service.add(key, { hasId: Number(key) % 2 === 1 });
    }
  };
  const calls = services.flatMap((service) => KEYS.map((key) => keepCalling(service, key)));
  const ms = await restartInTurn(cluster).finally(() => (isOver = true));
  await Promise.all(calls);
  return ms;
}

/** The keys whose replies do not count up from 1, although no call has failed. */
function miscountedKeys({ outcomes }: CounterService): string[] {
  return KEYS.filter((key) => {
    const own = outcomes.filter((outcome) => outcome.key === key);
    return own.every(({ error }) => !error) && own.some(({ count }, i) => count !== i + 1);
  });
}

function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1] as number;
}

/** Calls both services in turn. Returns each one's median of the rounds' median milliseconds. */
async function latenciesOf(pair: readonly CounterService[], hasId: boolean, calls: number) {
  const medians = pair.map((): number[] => []);
  // The first round warms the processes up.
  for (let round = -1; round < ROUNDS; round++) {
    const times = pair.map((): number[] => []);
    for (let call = 0; call < calls; call++)
      for (const [i, service] of pair.entries()) {
        // Many keys, since a key's owner decides on the hops of its calls.
        const { ms, error } = await service.add(`${hasId}-${call % 50}`, { hasId });
        if (ms === undefined) throw new Error(`${service.name}: ${error}`);
        times[i]?.push(ms);
      }
    if (round >= 0) for (const [i, each] of times.entries()) medians[i]?.push(median(each));
  }
  return medians.map(median) as [number, number];
}

/** Prints and returns how many times as long the calls of each language take behind the proxy. */
async function slowdownsBehind(
  name: (typeof NAMES)[number],
  { languages = LANGUAGES, omitted = [] as string[], calls = CALLS_PER_ROUND } = {},
): Promise<number[]> {
  const { nodes } = await startNodes(3);
  const proxy = await startProxy(name, nodes, omitted);
  const direct = await startServices(nodes[0]?.url as string, 0, languages);
  const proxied = await startServices(proxy.url, languages.length, languages);
  const slowdowns: number[] = [];
  for (const [i, language] of languages.entries())
    for (const hasId of [false, true]) {
      const pair = [direct[i], proxied[i]] as CounterService[];
      const [without, behind] = await latenciesOf(pair, hasId, calls);
      const times = `${without.toFixed(2)} ms without, ${behind.toFixed(2)} ms with the proxy`;
      const what = `${name}, ${language}, ${hasId ? "with" : "without"} ids`;
      console.log(`${what}: ${times}, ${(behind / without).toFixed(2)} times as long`);
      slowdowns.push(behind / without);
    }
  return slowdowns;
}

POSTGRES.describe("behind the manual's proxies", () => {
  test.each(LONG ? NAMES : NAMES.slice(0, 1))(
    "restarting three nodes in turn behind %s fails no call, and runs none twice",
    (name) =>
      conclusively(async () => {
        const cluster = await startNodes(3);
        const proxy = await startProxy(name, cluster.nodes);
        const services = await startServices(proxy.url);
        using stalls = new StallMeter(() => [...cluster.living, ...services]);
        const ms = await rollOutUnderCalls(cluster, services);
        for (const { name: language, outcomes, failures } of services) {
          const longestMs = Math.round(Math.max(...outcomes.map(({ ms = 0 }) => ms)));
          const counts = `${outcomes.length} calls, ${failures.length} failed, max ${longestMs} ms`;
          console.log(`${name}, ${language}: ${counts}, restarts within ${Math.round(ms)} ms`);
        }
        expect(services.flatMap(miscountedKeys)).toEqual([]);
        const failures = services.flatMap((service) => service.failures);
        if (failures.length > 0) throw stalls.errorFor(failures.join("\n"), 0.4 * LEASE_MS);
        if (TIMED) expect(ms).toBeLessThan(ROLLOUT_MS);
      }),
    TIMEOUT_MS,
  );

  /** The directives of the manual's nginx that a plain one lacks, and that let a stream pass. */
  const UNBUFFERED = ["proxy_buffering", "proxy_pass_header", "proxy_http_version"];

  test(
    "behind two nginx in a row, workers attach and watches work if either is the manual's, and else the error names buffering",
    async () => {
      const { nodes } = await startNodes(1);
      const inRow = async (outer: string[], inner: string[]) =>
        (await startProxy("nginx", [await startProxy("nginx", nodes, inner)], outer)).url;
      const plain = await inRow(UNBUFFERED, UNBUFFERED);
      const refused = LANGUAGES.map(
        (name, i) => new CounterService(name, commandOf(name), i, [plain], 8),
      );
      for (const [i, url] of [await inRow(UNBUFFERED, []), await inRow([], UNBUFFERED)].entries()) {
        const languages = LONG ? LANGUAGES : ["Go"];
        for (const service of await startServices(url, (i + 1) * LANGUAGES.length, languages))
          expect(await service.add("0")).toMatchObject({ count: 1 });
        await using client = connect(url);
        const changes = client.watch(`key${i}`)[Symbol.asyncIterator]();
        await client.put(`key${i}`, "changed");
        expect((await changes.next()).value).toMatchObject({ value: "changed" });
      }
      for (const service of refused) expect(await service.refusal()).toMatch(BUFFERING_ERROR);
    },
    TIMEOUT_MS,
  );

  if (!LONG) return;
  test(
    "behind two plain nginx in a row, a subscription's error and a watch's warning name buffering",
    async () => {
      const inner = await startProxy("nginx", (await startNodes(1)).nodes, UNBUFFERED);
      const { url } = await startProxy("nginx", [inner], UNBUFFERED);
      const services = LANGUAGES.map(
        (name, i) => new CounterService(name, commandOf(name), i, [url], "streams"),
      );
      for (const service of services)
        for (const line of [
          /subscribe: .*proxy_buffering/,
          /watch has no response.*proxy_buffering/,
        ])
          await until(`${service.name} logs ${line}`, () => line.test(service.stderr)).catch(
            (cause: unknown) => {
              throw new Error(service.stderr, { cause });
            },
          );
    },
    TIMEOUT_MS,
  );

  test(
    "HAProxy keeps the other nodes in use while they replace a crashed leader",
    async () => {
      const cluster = await startNodes(3);
      const proxy = await startProxy("haproxy", cluster.nodes);
      const [leader, follower] = await cluster.leaderAndFollowers();
      leader.signal("SIGKILL");
      await leader.exited();
      await until("another node leads", async () => {
        expect(await (await fetch(`${proxy.url}/livez`)).text()).toBe("ok\n");
        return ![undefined, leader.address].includes((await follower.status())?.leader);
      });
    },
    TIMEOUT_MS,
  );

  test(
    "negative control: without max_fails=0, restarting three nodes behind nginx fails calls",
    async () => {
      const cluster = await startNodes(3);
      const proxy = await startProxy("nginx", cluster.nodes, ["max_fails"]);
      const [service] = await startServices(proxy.url, 0, ["Go"]);
      await rollOutUnderCalls(cluster, [service as CounterService]);
      expect(service?.failures.join()).toContain("HTTP status 502");
    },
    TIMEOUT_MS,
  );

  describeTimed("the latency", () => {
    test.each(NAMES)(
      `behind %s a call takes at most ${MAX_SLOWDOWN} times as long as without it`,
      async (name) =>
        expect(Math.max(...(await slowdownsBehind(name)))).toBeLessThanOrEqual(MAX_SLOWDOWN),
      TIMEOUT_MS,
    );

    test(
      "negative control: without http-no-delay, calls behind HAProxy take longer",
      async () => {
        const options = { languages: ["Python with threads"], calls: 5 };
        const slowdowns = await slowdownsBehind("haproxy", {
          ...options,
          omitted: ["option http-no-delay"],
        });
        expect(Math.min(...slowdowns)).toBeGreaterThan(MAX_SLOWDOWN);
      },
      TIMEOUT_MS,
    );
  });
});
