// Bun runs 256 requests of fetch in a process. A program that holds them all must not cut its node off.
import { expect } from "bun:test";
import { realTimeTests, Stopwatch, unlessStalled } from "../../kit/real-time.ts";
import { rawServer } from "../../kit/rpc/sockets.ts";
import { until } from "../../kit/wait.ts";
import { leaderOf, podStarter } from "./pod.ts";

const FETCHES = 1_000;
const BUN_FETCH_LIMIT = 256;
/** A stall of this length may delay the response to a probe until the node is suspected. */
const PROBE_STALL_MS = 250;

const test = realTimeTests(180_000);

test("with 1,000 hanging fetches in the leader and in a follower, calls go on and no node is suspected", async () => {
  const stopwatch = new Stopwatch();
  const start = await podStarter({ BUN_CONFIG_MAX_HTTP_REQUESTS: String(BUN_FETCH_LIMIT) });
  const pods = await Promise.all([1, 2, 3].map(() => start("current", { shards: 13 })));
  const leader = await leaderOf(pods);
  for (const pod of [leader, ...pods.filter((pod) => pod !== leader).slice(0, 1)]) {
    const silent = rawServer();
    await pod.call("startFetches", `http://${silent.address}`, FETCHES);
    await until("the pod has no fetch left", () => silent.open() === BUN_FETCH_LIMIT);
  }

  const total = async (name: string) => Promise.all(pods.map((pod) => pod.call("metric", name)));
  let round = 0;
  const callAll = async () => {
    for (const pod of pods) {
      const text = `${round++}`;
      await pod.call("put", "key", text);
      expect(await pod.call("send", text)).toBe(text);
      await pod.call("sendToOwner", `key-${text}`, text);
    }
  };
  await callAll();
  // No calls meanwhile, since a node does not probe a member that has just replied.
  const probesBefore = await total("hedgerow_cluster_transport_tx_packets_total");
  await until("each pod has sent and answered several probes", async () => {
    const probes = await total("hedgerow_cluster_transport_tx_packets_total");
    return probes.every((count, i) => count >= (probesBefore[i] as number) + 6);
  });
  await callAll();
  expect(await leaderOf(pods)).toBe(leader);
  expect(await leader.call("history", "key")).toHaveLength(round);
  const suspicions = await total("hedgerow_cluster_node_gossip_suspicions_total");
  unlessStalled(stopwatch.read(), PROBE_STALL_MS, () => expect(suspicions).toEqual([0, 0, 0]));
});
