// What the clients report behind real proxies while nodes die and restart.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { $ } from "bun";
import { PROGRAM } from "../kit/cli/process-kit.ts";
import { TcpProxy } from "../kit/tcp-proxy.ts";
import { until } from "../kit/wait.ts";
import { Cluster, type Node } from "../process/processes.ts";
import { buildDrivers, type DriverCommand } from "../process/releases/drivers.ts";
import { Consumer } from "./client-trial/consumer.ts";
import { DriverProcess } from "./client-trial/driver-process.ts";
import { DRIVERS } from "./client-trial/drivers.ts";
import { PROXIES, type ProxyName, RealProxy } from "./proxy-kit.ts";

const WAIT_MS = 90_000;
const TIMEOUT_MS = 600_000;
/** Longer than the proxies need to notice that a node is gone. HAProxy makes three checks, 2 s apart. */
const DOWN_MS = 7_000;
const CALL_PAUSE_MS = 100;

let folder = "";
let current: DriverCommand[] = [];

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "hedgerow-drivers-"));
  current = await buildDrivers(DRIVERS, folder);
}, TIMEOUT_MS);
afterAll(() => rm(folder, { recursive: true, force: true }));

function proxyBefore(name: ProxyName, hosts: readonly string[]): Promise<RealProxy> {
  return RealProxy.start(name, { http: hosts, grpc: hosts });
}

/** Starts the drivers at the proxy, and waits until each has made a write. */
async function startDrivers(
  commands: readonly DriverCommand[],
  proxy: RealProxy,
  stack: AsyncDisposableStack,
): Promise<DriverProcess[]> {
  const path = stack.use(await TcpProxy.before(new URL(proxy.url).host));
  const drivers = commands.map(([name, command]) =>
    stack.use(new DriverProcess(command, name, [path])),
  );
  for (const driver of drivers)
    expect(
      await driver.call("Put", { key: "ready", value: "", id: crypto.randomUUID() }, WAIT_MS),
    ).toMatchObject({
      ok: true,
    });
  return drivers;
}

/** Makes a write that no client repeats after an unknown outcome. Returns its error, or null. */
async function putOnce(driver: DriverProcess, key: string): Promise<string | null> {
  const answer = await driver.call("Put", { key, value: "v", noAppend: true }, WAIT_MS);
  return answer.ok ? null : `${answer.code}: ${answer.message}`;
}

test.each(PROXIES)(
  "behind %s, a write whose node dies after the commit has an unknown outcome, and is not sent again",
  async (name) => {
    await using stack = new AsyncDisposableStack();
    const node = await stack.use(await Cluster.start({ nodes: 1, lease: "60s" })).settled(WAIT_MS);
    const path = stack.use(await TcpProxy.before(node.place.http));
    const proxy = stack.use(await proxyBefore(name, [path.host]));
    for (const driver of await startDrivers(current, proxy, stack)) {
      await until(
        "the proxy has a healthy node",
        async () => (await fetch(`${proxy.url}/livez`)).ok,
      );
      path.responseDelayMs = WAIT_MS;
      const failure = putOnce(driver, driver.key);
      await until(
        "the write is committed",
        async () => (await node.entries(driver.key)).length > 0,
        WAIT_MS,
      );
      path.responseDelayMs = 0;
      path.breakAll();
      expect(`${driver.name} ${await failure}`).toStartWith(`${driver.name} outcome_unknown`);
    }
  },
  TIMEOUT_MS,
);

test(
  "behind two Envoys that retry like Istio 1.23, a write whose node dies after the commit has an unknown outcome",
  async () => {
    await using stack = new AsyncDisposableStack();
    const node = await stack.use(await Cluster.start({ nodes: 1, lease: "60s" })).settled(WAIT_MS);
    const path = stack.use(await TcpProxy.before(node.place.http));
    const inbound = [new URL(stack.use(await proxyBefore("envoy", [path.host])).url).host];
    const outbound = stack.use(
      await RealProxy.start("envoy", { http: inbound, grpc: inbound, retriesAfter503: true }),
    );
    const drivers = await startDrivers(current, outbound, stack);
    path.responseDelayMs = WAIT_MS;
    const failures = Promise.all(drivers.map((driver) => putOnce(driver, driver.key)));
    for (const { key } of drivers)
      await until(
        "the write is committed",
        async () => (await node.entries(key)).length > 0,
        WAIT_MS,
      );
    await path.refuse();
    path.breakAll();
    path.responseDelayMs = 0;
    // A client that sends its write again gets a success from now on.
    await Promise.race([failures, Bun.sleep(DOWN_MS)]);
    await path.accept();
    expect(await failures).toEqual(
      drivers.map(() => expect.stringMatching(/^outcome_unknown: .*HTTP status 503/)),
    );
  },
  TIMEOUT_MS,
);

test(
  "while Traefik has no route, watches and subscriptions wait, and a new command fails at once",
  async () => {
    await using stack = new AsyncDisposableStack();
    const node = await stack.use(await Cluster.start({ nodes: 1, lease: "60s" })).settled(WAIT_MS);
    const path = stack.use(await TcpProxy.before(node.place.http));
    const proxy = stack.use(await proxyBefore("traefik", [path.host]));
    const route = async (http: string[], status: number) => {
      await proxy.configure({ http, grpc: [] });
      const hasStatus = async () => (await fetch(`${proxy.url}/livez`)).status === status;
      await until(`Traefik responds with ${status}`, hasStatus, WAIT_MS);
    };
    const put = async (value: string) =>
      expect(await node.put("k", value, value)).toMatchObject({ ok: true });
    await route([path.host], 200);
    await put("1");
    const watches: Consumer[] = [];
    const subscriptions: Consumer[] = [];
    for (const driver of await startDrivers(current, proxy, stack)) {
      for (const method of ["WatchKey", "WatchPrefix"] as const)
        watches.push(await Consumer.start(driver, method, "k"));
      subscriptions.push(await Consumer.start(driver, "Subscribe", "t"));
    }
    const words = [...PROGRAM, "watch", "k", "--from", "oldest", "--json", "--server", proxy.url];
    const command = stack.use(Bun.spawn(words));
    const output = command.stdout.pipeThrough(new TextDecoderStream()).getReader();
    expect((await output.read()).value).toContain('"value":"1"');

    await route([], 404);
    path.breakAll();
    const late = await $`${words}`.quiet().nothrow();
    expect(late.stderr.toString()).toContain("HTTP status 404");
    expect(late.exitCode).not.toBe(0);
    await put("2");
    await Bun.sleep(DOWN_MS);
    await route([path.host], 200);

    for (const watch of watches) await watch.received("2");
    for (const subscription of subscriptions) await subscription.received("gap");
    expect((await output.read()).value).toContain('"value":"2"');
    // No client has taken the 404 for a refusal of feeds.
    expect(await node.metric("hedgerow_feed_items")).toBeGreaterThanOrEqual(3 * current.length);
  },
  TIMEOUT_MS,
);

// nginx responds with 502, whose outcome is unknown.
test.each(PROXIES.filter((name) => name !== "nginx"))(
  "behind %s without a node, a write without an id waits for the next node",
  async (name) => {
    await using stack = new AsyncDisposableStack();
    const node = await stack.use(await Cluster.start({ nodes: 1, lease: "60s" })).settled(WAIT_MS);
    const proxy = stack.use(await proxyBefore(name, [node.place.http]));
    const drivers = await startDrivers(current, proxy, stack);
    await stop(node);
    await until(
      "the proxy has noticed",
      async () => (await fetch(proxy.url)).status === 503,
      WAIT_MS,
    );
    const failures = Promise.all(drivers.map((driver) => putOnce(driver, driver.key)));
    await Bun.sleep(DOWN_MS);
    node.start();
    expect(await failures).toEqual(drivers.map(() => null));
  },
  TIMEOUT_MS,
);

async function stop(node: Node): Promise<void> {
  node.signal("SIGTERM");
  await node.exited();
}

/** The failures by which a proxy says that it has not forwarded the call. */
const REFUSAL = /HTTP status 503|REFUSED_STREAM|HTTP\/2 code 7/;

/** The number of calls, and of their failures by cause. */
function summaryOf(outcomes: readonly (string | null)[]): string {
  const failures = outcomes.filter((outcome) => outcome !== null);
  const byCause = Map.groupBy(failures, (each) => /status \d+/.exec(each)?.[0] ?? each);
  const counts = [...byCause].map(([cause, { length }]) => `${length} with ${cause}`);
  return `${outcomes.length} calls, failed: ${counts.join(", ") || "none"}`;
}

test.each(PROXIES)(
  "a rollout behind %s fails no call that the proxy has refused",
  async (name) => {
    await using stack = new AsyncDisposableStack();
    const flags = ["--shutdown-delay", "2s"];
    const cluster = stack.use(await Cluster.start({ nodes: 2, lease: "30s", flags }));
    await cluster.settled(WAIT_MS);
    const proxy = stack.use(
      await proxyBefore(
        name,
        cluster.nodes.map(({ place }) => place.http),
      ),
    );
    const drivers = await startDrivers(current, proxy, stack);
    let isOver = false;
    const callUntilOver = async (driver: DriverProcess): Promise<(string | null)[]> => {
      const outcomes: (string | null)[] = [];
      for (; !isOver; await Bun.sleep(CALL_PAUSE_MS))
        outcomes.push(await putOnce(driver, driver.key));
      return outcomes;
    };
    const traffic = Promise.all(drivers.map(callUntilOver));
    try {
      for (const node of cluster.nodes) {
        await stop(node);
        await Bun.sleep(DOWN_MS);
        node.start();
        await cluster.settled(WAIT_MS);
      }
    } finally {
      isOver = true;
    }
    const outcomes = (await traffic).flat();
    console.log(`behind ${name}: ${summaryOf(outcomes)}`);
    // Other failures come by chance. So does Envoy's 503 for a reset, at most once for each driver and stop.
    const resets = name === "envoy" ? current.length * cluster.nodes.length : 0;
    const isRefusal = (failure: string | null) => REFUSAL.test(failure ?? "");
    expect(outcomes.filter(isRefusal).slice(resets)).toEqual([]);
  },
  TIMEOUT_MS,
);
