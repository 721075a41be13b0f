import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { RealProxy } from "../../../test/interop/proxy-kit.ts";
import type { Release } from "../../../test/kit/released.ts";
import { Cluster, type Node } from "../../../test/process/processes.ts";
import {
  killProcess,
  processorTimeUs,
  repository,
  requireProgram,
  track,
  treeProcessorTimeUs,
  waitUntil,
} from "../../harness/processes.ts";
import { afterPause } from "../client/client-cluster.ts";
import { buildBinary, buildRelease, nodeProgram } from "../client/client-drivers.ts";
import { startPostgres } from "../postgres/server.ts";
import { type CounterBed, postJson } from "./counter-bed.ts";

const PREFIX = "counters/";
const ADD = Buffer.from('{"method":"add","args":[]}').toBase64();
const START_MS = 60_000;

const buildService = nodeProgram("counter-service.ts");

export interface HedgerowBedOptions {
  /** There are as many services. */
  readonly nodes: number;
  readonly mode: "sidecars" | "workers";
  /** What HAProxy balances between the workers and the nodes. Default: there is no balancer. */
  readonly balances?: "connections" | "requests";
  /** The release of the nodes and the client. Default: today's. */
  readonly release?: Release;
}

/** Nodes on their own PostgreSQL, with services in Node. The callers use the nodes in turn. */
export async function startHedgerow(options: HedgerowBedOptions): Promise<CounterBed> {
  const { mode, balances, release } = options;
  if (balances !== undefined) requireProgram("haproxy", "haproxy");
  const root = release ? await buildRelease(release) : repository;
  const binary = release ? join(root, "dist/hedgerow") : await buildBinary(repository);
  const [, script = ""] = await buildService(root);
  const program = "node";
  await using stack = new AsyncDisposableStack();
  const postgres = stack.use(await startPostgres());
  const flags = ["--store", postgres.url, "--state-prefix", PREFIX];
  if (mode === "workers") flags.push("--workers", "--http-hosts", "0.0.0.0");
  // Workers renew and nodes exchange their lists by the lease, so it has its default.
  const cluster = stack.use(
    await Cluster.start({ binary, flags, nodes: options.nodes, lease: "" }),
  );
  const leader = await cluster.settled();
  const { nodes } = cluster;

  const http = nodes.map(({ url }) => new URL(url).host);
  const backends = { http, grpc: [], balancesConnections: balances === "connections" };
  const proxy = balances && stack.use(await RealProxy.start("haproxy", backends));
  const serving = new Set<Node>();
  const services = nodes.map((node) => {
    // Clients have a shortcut for loopback, which workers cannot use. This address reaches the same port without it.
    const url = mode === "workers" ? (proxy ?? node).url.replace("127.0.0.1", "0.0.0.0") : node.url;
    const service = Bun.spawn([program, script, url], { stdin: "ignore", stderr: "inherit" });
    track(service);
    stack.defer(() => killProcess(service));
    void service.stdout
      .getReader()
      .read()
      .then(({ done }) => done || serving.add(node));
    return service;
  });

  let calls = 0;
  const call = <T>(method: string, request: object): Promise<T> => {
    const { url } = nodes[calls++ % nodes.length] as Node;
    return postJson(`${url}/hedgerow.v1.${method}`, JSON.stringify(request));
  };
  const add = async (name: string, id: string | undefined): Promise<number> => {
    const method =
      id === undefined ? "HedgerowService/SendToOwner" : "HedgerowService/SendToOwnerOnce";
    const { data } = await call<{ data: string }>(method, { key: PREFIX + name, data: ADD, id });
    return Number(atob(data));
  };
  const allServe = () =>
    add(`first-${calls}`, undefined).then(
      () => serving.size === nodes.length,
      () => false,
    );
  await waitUntil("each service has had a call", START_MS, afterPause(allServe));

  const pidFile = await readFile(join(postgres.folder, "data/postmaster.pid"), "utf8");
  const sumOf = async (processes: readonly { readonly pid: number }[]): Promise<number> =>
    (await Promise.all(processes.map(processorTimeUs))).reduce((a, b) => a + b, 0);
  const running = stack.move();
  return {
    add,
    async isAtLeader(name) {
      const { owner } = await call<{ owner?: string }>("HedgerowService/Owner", {
        key: PREFIX + name,
      });
      return nodes.length > 1 && owner === leader.address;
    },
    processorTimes: async () => ({
      serversUs: await sumOf(proxy ? [...nodes, proxy] : nodes),
      servicesUs: await sumOf(services),
      postgresUs: await treeProcessorTimeUs(Number.parseInt(pidFile, 10)),
    }),
    [Symbol.asyncDispose]: () => running.disposeAsync(),
  };
}
