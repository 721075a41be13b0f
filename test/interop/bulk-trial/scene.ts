// The nodes and handlers of the trials. All of them end with the test.
import { atEnd, temporaryFolder } from "../../kit/at-end.ts";
import { until } from "../../kit/wait.ts";
import { Balancer } from "../../process/balancer.ts";
import { Cluster, type ClusterOptions, type Node } from "../../process/processes.ts";
import type { Language } from "../watch-trial/programs.ts";
import { BulkDriver } from "./bulk-driver.ts";

export const TIMEOUT_MS = 900_000;

export async function startCluster(options: ClusterOptions): Promise<Cluster> {
  const cluster = await Cluster.start({ lease: "60s", ...options });
  atEnd(() => cluster[Symbol.asyncDispose]());
  return cluster;
}

/** Starts nodes, each with these megabytes for spill stores. */
export async function startSpillNodes(
  memoryMb: number,
  diskMb: number,
  nodes = 3,
): Promise<readonly Node[]> {
  const limits = ["--spill-memory", `${memoryMb}MB`, "--spill-disk", `${diskMb}MB`];
  const flags = ["--spill-dir", await temporaryFolder(), ...limits];
  return await (await startCluster({ nodes, flags })).leaderAndFollowers();
}

/** Starts three nodes for attached processes. They notice a killed process after about one lease. */
export function startAttachNodes(lease: string): Promise<Cluster> {
  return startCluster({ lease, flags: ["--attach"] });
}

export async function startBalancer(nodes: readonly Node[]): Promise<Balancer> {
  const balancer = await Balancer.start(nodes.map(({ place }) => place.http));
  atEnd(() => balancer[Symbol.asyncDispose]());
  return balancer;
}

export async function startHandler(
  language: Language,
  node: Node,
  command?: readonly string[],
): Promise<BulkDriver> {
  const handler = await BulkDriver.start(language, node.url, command);
  await handler.call("Attach");
  return handler;
}

/** Attaches a handler, and waits until it leads. Returns it with its node, and the other nodes. */
export async function startLeadingHandler(
  language: Language,
  cluster: Cluster,
  command?: readonly string[],
) {
  const [leader, ...followers] = await cluster.leaderAndFollowers();
  const handler = await startHandler(language, leader, command);
  await until("the handler leads", async () => (await leader.call("Send", {})).ok);
  return { handler, leader, followers };
}

/** Starts an endless stream to the slow handler, and waits until that has a message. */
export async function beginEndlessStream(sender: BulkDriver, handler: BulkDriver): Promise<void> {
  await sender.begin("Stream", { count: 1e9, metadata: { stallMs: "0" } });
  await until("the stream begins", () => handler.has("began") || sender.has("returned"));
  if (sender.has("returned")) throw new Error(JSON.stringify(await sender.next("returned")));
  await handler.next("began");
}
