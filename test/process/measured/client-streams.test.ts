// The memory of nodes under streams of the client API.
import { expect, test } from "bun:test";
import { realTimeTests, Stopwatch, unlessStalled, within } from "../../kit/real-time.ts";
import { until } from "../../kit/wait.ts";
import { Cluster, freePlaces, type Node } from "../processes.ts";
import { StreamClient } from "../stream-client.ts";

const testInRealTime = realTimeTests(180_000);

/** Number of open streams in the node's metrics. */
const streamsOf = (node: Node) => node.metric("hedgerow_peer_streams_open");

const MANY = 1_000;
const MESSAGES = 1_000;

test.each(["connect", "grpc"] as const)(
  `${MANY} streams at once on one node over %s, each with ${MESSAGES} messages: all complete, and memory is freed`,
  async (protocol) => {
    await using cluster = await Cluster.start({
      places: freePlaces(2, { grpc: true }),
      lease: "60s",
    });
    const [, caller] = await cluster.leaderAndFollowers();
    const url = protocol === "grpc" ? `http://${caller.grpc}` : caller.url;
    using client = new StreamClient(url, protocol);
    const before = caller.memoryMb;
    let most = before;
    const watching = setInterval(() => {
      most = Math.max(most, caller.memoryMb);
    }, 50);
    const since = performance.now();
    const one = async () => {
      const stream = client.open("StreamToLeader");
      for (let i = 0; i < MESSAGES; i++) await stream.send(`${i}`);
      stream.finish();
      expect(await stream.ended).toBe("well");
      expect(stream.received.length).toBe(2 * MESSAGES);
      expect(stream.received.every((text, i) => text === (i % 2 === 0 ? "one" : "two"))).toBe(true);
    };
    await Promise.all(Array.from({ length: MANY }, one));
    clearInterval(watching);
    const tookMs = performance.now() - since;
    console.log(`${Math.round(tookMs)} ms, memory ${Math.round(before)} -> ${Math.round(most)} MB`);
    expect(most - before).toBeLessThan(200);
    await until("memory falls back", () => caller.memoryMb - before < 100);
    expect(await streamsOf(caller)).toBe(0);
  },
  600_000,
);

const STALL_MS = 40_000;

testInRealTime(
  `a stalled reader delays the writer for ${STALL_MS / 1e3} s: memory stays constant`,
  async () => {
    await using cluster = await Cluster.start({ nodes: 2, lease: "60s" });
    const [leader, caller] = await cluster.leaderAndFollowers();
    using client = new StreamClient(caller.url);
    const stream = client.open("StreamToLeader");
    stream.stall();
    let sent = 0;
    const text = "x".repeat(4 * 1024);
    const writing = (async () => {
      while (stream.end === null) {
        await stream.send(text);
        sent++;
        await new Promise(setImmediate); // a send that needs no I/O would starve all timers
      }
    })();
    let last = -1;
    const stopwatch = new Stopwatch();
    await until(
      "the writer is held back",
      async () => {
        const now = sent;
        await Bun.sleep(500);
        const still = now === last && sent === now;
        last = now;
        return still;
      },
      90_000,
    );
    const filling = stopwatch.read();
    const nodes = [caller, leader];
    const before = nodes.map(({ memoryMb }) => memoryMb);
    const stalledAt = sent;
    await Bun.sleep(STALL_MS);
    const grown = nodes.map((node, i) => node.memoryMb - (before[i] as number));
    console.log(`${stalledAt} messages until the writer waited; grown ${grown.map(Math.round)} MB`);
    // Nodes that stall for a second also hold the writer back, before their buffers are full.
    unlessStalled(filling, 1_000, () => expect(sent).toBe(stalledAt));
    expect(Math.max(...grown)).toBeLessThan(16);
    stream.cut();
    await writing;
    await within("the leader's stream ends", 5_000, async () => (await streamsOf(leader)) === 0);
  },
);
