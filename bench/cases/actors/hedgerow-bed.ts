import { join } from "node:path";
import { RealProxy } from "../../../test/interop/proxy-kit.ts";
import type { Release } from "../../../test/kit/released.ts";
import { Cluster } from "../../../test/process/processes.ts";
import {
  processorTimeUs,
  repository,
  requireProgram,
  treeProcessorTimeUs,
} from "../../harness/processes.ts";
import { buildBinary, buildRelease } from "../client/client-drivers.ts";
import { DelayedCluster } from "../network/delayed-cluster.ts";
import { startPostgres } from "../postgres/server.ts";
import type { CounterBed } from "./counter-bed.ts";
import { type CounterPrograms, PROGRAMS, startCallers, startService } from "./counter-programs.ts";

const PREFIX_FLAGS = ["--state-prefix", "counters/", "--state-prefix", "plain/"];
/** The time in which the nodes learn of each other's services, and hand over keys. */
const SETTLE_MS = 3_000;

export interface HedgerowBedOptions {
  /** There are as many services. */
  readonly nodes: number;
  readonly mode: "sidecars" | "workers";
  /** Default: those in Node. */
  readonly programs?: CounterPrograms;
  /** What HAProxy balances between the workers and the nodes. Default: there is no balancer. */
  readonly balances?: "connections" | "requests";
  /** The release of the nodes and the client. Default: today's. */
  readonly release?: Release;
}

/** Returns the commands of the service and the callers, with the client of the release or of today. */
async function buildCommands(
  { service, callers }: CounterPrograms,
  release: Release | undefined,
): Promise<Record<keyof CounterPrograms, string[]>> {
  const root = release ? await buildRelease(release) : repository;
  const env = release ? ["env", "BENCH_LACKS_PURE=1"] : [];
  return {
    service: [...env, ...(await service(root))],
    callers: [...env, ...(await callers(root))],
  };
}

/** Clients of 0.11.0 have shortcuts for loopback, which shared nodes do not get. This address reaches the same port without them. */
const asRemote = (url: string): string => url.replace("127.0.0.1", "0.0.0.0");

/** Nodes on their own PostgreSQL, with their services. The callers use the nodes in turn. */
export async function startHedgerow(options: HedgerowBedOptions): Promise<CounterBed> {
  const { mode, balances, release, programs = PROGRAMS.Node } = options;
  if (balances !== undefined) requireProgram("haproxy", "haproxy");
  const commands = await buildCommands(programs, release);
  const binary = release
    ? join(await buildRelease(release), "dist/hedgerow")
    : await buildBinary(repository);
  await using stack = new AsyncDisposableStack();
  const postgres = stack.use(await startPostgres());
  const flags = ["--store", postgres.url, ...PREFIX_FLAGS];
  if (mode === "workers") flags.push("--workers", "--http-hosts", "0.0.0.0");
  // Workers renew and nodes exchange their lists by the lease, so it has its default.
  const cluster = stack.use(
    await Cluster.start({ binary, flags, nodes: options.nodes, lease: "" }),
  );
  await cluster.settled();
  const { nodes } = cluster;

  const http = nodes.map(({ url }) => new URL(url).host);
  const backends = { http, grpc: [], balancesConnections: balances === "connections" };
  const proxy = balances && stack.use(await RealProxy.start("haproxy", backends));
  const urls = nodes.map(({ url }) => (mode === "workers" ? asRemote(url) : url));
  const services = await Promise.all(
    urls.map((url) => startService(stack, commands.service, proxy ? asRemote(proxy.url) : url)),
  );
  if (nodes.length > 1) await Bun.sleep(SETTLE_MS);
  const callers = await startCallers(stack, commands.callers, "hedgerow", urls);

  const sumOf = async (processes: readonly { readonly pid: number }[]): Promise<number> =>
    (await Promise.all(processes.map(processorTimeUs))).reduce((a, b) => a + b, 0);
  const running = stack.move();
  return {
    callers,
    processorTimes: async () => ({
      serversUs: await sumOf(proxy ? [...nodes, proxy] : nodes),
      servicesUs: await sumOf(services),
      postgresUs: await treeProcessorTimeUs(postgres.pid),
    }),
    [Symbol.asyncDispose]: () => running.disposeAsync(),
  };
}

/**
 * The three nodes of `bench network`, with round trips of 1 ms and a standby at 3 ms. The callers use one follower, and the
 * worker uses the other.
 */
export async function startDelayedHedgerow(release?: Release): Promise<CounterBed> {
  const commands = await buildCommands(PROGRAMS.Node, release);
  await using stack = new AsyncDisposableStack();
  const cluster = await DelayedCluster.of("hedgerow for workers", stack, release);
  const [first, second] = cluster.addresses.followers;
  const service = await startService(stack, cluster.inNamespace(commands.service), second);
  await cluster.setDelays({ K: 1, N: 1, D: 1, C: 3 });
  await Bun.sleep(SETTLE_MS);
  const callers = await startCallers(stack, cluster.inNamespace(commands.callers), "hedgerow", [
    first,
  ]);
  const running = stack.move();
  return {
    callers,
    processorTimes: async () => ({
      serversUs: Number.NaN,
      servicesUs: await processorTimeUs(service),
      postgresUs: Number.NaN,
    }),
    [Symbol.asyncDispose]: () => running.disposeAsync(),
  };
}
