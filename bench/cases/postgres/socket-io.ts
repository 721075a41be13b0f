// Broadcasts of 64 bytes from one Socket.IO server to a WebSocket client at another, with each adapter at its default settings.
// The two servers call different nodes of three. Redis and PostgreSQL have one server. The last release has its own nodes, client and adapter.
import { join } from "node:path";
import type { Subprocess } from "bun";
import { LAST_RELEASE, type Release } from "../../../test/kit/released.ts";
import type { SocketIoJob } from "../../contenders/socket-io.ts";
import type { Benchmark, Case, Contender, Running, Sample } from "../../harness/harness.ts";
import { processorTimeUs, repository } from "../../harness/processes.ts";
import { atLeastOf } from "../../harness/targets.ts";
import { buildRelease, type Driver, nodeProgram, startDriver } from "../client/client-drivers.ts";
import { hedgerowServers, redisServer } from "../client/topic-servers.ts";
import { startPostgres } from "./server.ts";

type AdapterName = SocketIoJob["client"];

const buildDriver = nodeProgram("socket-io.ts");

async function startServers(
  adapter: AdapterName,
  binary: string | undefined,
  stack: AsyncDisposableStack,
): Promise<{ url: string; process?: Subprocess }[]> {
  if (adapter === "redis") return redisServer(1, stack);
  const { url } = stack.use(await startPostgres());
  if (adapter === "postgres") return [{ url }];
  return hedgerowServers(async () => ({ store: url, emulator: "" }), binary)(3, stack);
}

/** Adds the CPU time that the driver and the first two servers need for an event. PostgreSQL's has many processes, and is left out. */
async function measure(
  driver: Driver,
  [first, second]: readonly { process?: Subprocess }[],
  seconds: number,
): Promise<Sample> {
  const processes = [driver.process, first?.process, second?.process];
  const read = (): Promise<number[]> =>
    Promise.all(processes.map((each) => (each === undefined ? Number.NaN : processorTimeUs(each))));
  const before = await read();
  const sample = await driver.measure(seconds);
  const [driverUs = 0, firstUs = 0, secondUs = 0] = (await read()).map(
    (after, i) => (after - (before[i] as number)) / (sample.events as number),
  );
  return { ...sample, driverUs, firstUs, secondUs };
}

function contenderOf(client: AdapterName, inFlight: number, release?: Release): Contender {
  const start = async (): Promise<Running> => {
    await using stack = new AsyncDisposableStack();
    const root = release === undefined ? repository : await buildRelease(release);
    const servers = await startServers(client, release && join(root, "dist/hedgerow"), stack);
    const [first = "", second = first] = servers.map(({ url }) => url);
    const job: SocketIoJob = { work: "socket.io", client, urls: [first, second], inFlight };
    const driver = stack.use(await startDriver(await buildDriver(root), job));
    const running = stack.move();
    return {
      measure: (seconds) => measure(driver, servers, seconds),
      [Symbol.asyncDispose]: () => running.disposeAsync(),
    };
  };
  const name = release?.name ?? client;
  return { name, role: name === "hedgerow" ? "ours" : "peer", start };
}

function caseOf(inFlight: number): Case {
  return {
    title: `${inFlight} in flight`,
    warmUpSeconds: 4,
    metrics: [
      { key: "perSecond", title: "events/s", digits: 0 },
      { key: "p50Ms", title: "p50 ms", digits: 2 },
      { key: "p99Ms", title: "p99 ms", digits: 2 },
      { key: "driverUs", title: "driver's CPU µs", digits: 0 },
      { key: "firstUs", title: "first server's", digits: 0 },
      { key: "secondUs", title: "second server's", digits: 0 },
    ],
    baseline: "redis",
    contenders: [
      contenderOf("hedgerow", inFlight),
      contenderOf("hedgerow", inFlight, LAST_RELEASE),
      contenderOf("redis", inFlight),
      contenderOf("postgres", inFlight),
    ],
    targets: [
      atLeastOf("hedgerow", 0.95, LAST_RELEASE.name),
      atLeastOf("hedgerow", 1, "postgres"),
      // With one event in flight, the rate shows only the latency.
      ...(inFlight > 1 ? [atLeastOf("hedgerow", 0.5, "redis")] : []),
    ],
  };
}

export const benchmark: Benchmark = {
  summary: "Socket.IO with our adapter, Redis's and PostgreSQL's",
  cases: [1, 64, 1_000].map(caseOf),
};
