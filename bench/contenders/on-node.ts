// A client that runs on Node, as a bundle: `node BUNDLE KIND URL`. For each line of LoadOptions on stdin it prints a sample.
import { createRequire } from "node:module";
import { createInterface } from "node:readline";
import { createClient } from "@connectrpc/connect";
import { createConnectTransport } from "@connectrpc/connect-node";
import { connect, HedgerowService } from "hedgerow/client";
import { Histogram } from "../histogram.ts";
import { closedLoop } from "../load.ts";

type Put = (key: string, value: string) => Promise<unknown>;

const CLIENTS = {
  connect: (url: string): Put => connect(url).put,
  generated(baseUrl: string): Put {
    const transport = createConnectTransport({ baseUrl, httpVersion: "2" });
    const client = createClient(HedgerowService, transport);
    return (key, value) => client.put({ key, value });
  },
  etcd(hosts: string): Put {
    const client = new (createRequire(import.meta.url)("etcd3").Etcd3)({ hosts });
    return (key, value) => client.put(key).value(value).exec();
  },
};

const [kind, url = ""] = process.argv.slice(2);
const put = CLIENTS[kind as keyof typeof CLIENTS](url);
const value = "v".repeat(64);
for await (const line of createInterface({ input: process.stdin })) {
  const before = process.cpuUsage();
  const load = await closedLoop((n) => put(`key-${n % 10_000}`, value), JSON.parse(line));
  const { user, system } = process.cpuUsage(before);
  const latencies = new Histogram();
  latencies.add(load.latencies);
  const sample = {
    perSecond: load.calls / (load.elapsedMs / 1_000),
    p50Ms: latencies.quantile(0.5),
    p99Ms: latencies.quantile(0.99),
    cpuUs: (user + system) / load.calls,
  };
  console.log(JSON.stringify(sample));
}
process.exit(0);
