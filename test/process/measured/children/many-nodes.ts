// `bun many-nodes.ts NODES SECONDS` runs idle nodes in this process, and prints one line of JSON.
import { Hedgerow } from "../../../../src/hedgerow.ts";
import { memoryNetwork } from "../../../../src/peers/memory-network.ts";

export interface ManyNodes {
  /** Resident memory of the process. */
  readonly megabytes: number;
  /**
   * Bytes per second and node, without HTTP. Each message counts once. `probes` are pings and their replies, `besides`
   * is the rest.
   */
  readonly probes: number;
  readonly besides: number;
}

const [count, seconds] = process.argv.slice(2).map(Number) as [number, number];
const GIVE_UP_MS = 240_000;
/** Nodes send updates for some seconds after the last change. */
const SETTLE_MS = 5_000;
/** Time within which freed memory returns to the system. */
const RETURN_MS = 1_000;

const network = memoryNetwork();
const nodes: Hedgerow[] = [];

/** Sum of a counter over all nodes. */
async function total(name: string): Promise<number> {
  let sum = 0;
  for (const node of nodes) {
    const text = await node.metrics();
    sum += Number(new RegExp(`^${name} (\\S+)$`, "m").exec(text)?.[1] ?? Number.NaN);
  }
  return sum;
}

const sent = async () => ({
  probes: await total("hedgerow_cluster_transport_tx_bytes_total"),
  lists: await total("hedgerow_cluster_transport_stream_tx_bytes_total"),
  others: await total("hedgerow_peer_tx_bytes_total"),
});

const begun = performance.now();
for (let i = 0; i < count; i++) {
  const join = nodes.slice(0, 1).map(({ address }) => address);
  nodes.push(await Hedgerow.start({ store: "none", network, join }));
}
while (nodes.some((node) => node.members().length < count)) {
  if (performance.now() - begun > GIVE_UP_MS) throw new Error(`not all of ${count} know all`);
  await Bun.sleep(10);
}
await Bun.sleep(SETTLE_MS);

const before = await sent();
const since = performance.now();
await Bun.sleep(1_000 * seconds);
const elapsed = (performance.now() - since) / 1e3;
const after = await sent();
Bun.gc(true); // otherwise the result includes random amounts of garbage
await Bun.sleep(RETURN_MS);
const megabytes = process.memoryUsage.rss() / 2 ** 20;
const each = (key: keyof typeof before) => (after[key] - before[key]) / elapsed / count;
const measured: ManyNodes = {
  megabytes,
  probes: each("probes"),
  besides: each("lists") + each("others"),
};
console.log(JSON.stringify(measured));
await Promise.all(nodes.map((node) => node.stop()));
