import { expect, test } from "bun:test";
import { LONG } from "../kit/long.ts";
import {
  expectWithin,
  realTimeTests,
  Stopwatch,
  timeUntil,
  unlessStalled,
  within,
} from "../kit/real-time.ts";
import { Cluster, freePlaces, type Node } from "./processes.ts";
import { until } from "../kit/wait.ts";
import { type ClientStream, StreamClient } from "./stream-client.ts";

const STREAMS = 100;
/** Maximum time until every stream has ended on both sides. */
const ENDED_MS = 2_000;
const testInRealTime = realTimeTests(180_000);

/** Sends a message every 50 ms while the stream is open. */
async function chat(stream: ClientStream): Promise<void> {
  for (let i = 0; stream.end === null; i++) {
    await stream.send(`${i}`);
    await Promise.race([Bun.sleep(50), stream.ended]);
  }
}

async function openMany(client: StreamClient): Promise<ClientStream[]> {
  const streams = Array.from({ length: STREAMS }, () => client.open("StreamToLeader"));
  for (const stream of streams) void chat(stream);
  await until("all flow", () => streams.every(({ received }) => received.length >= 4), 10_000);
  return streams;
}

/** Number of open streams in the node's metrics. */
const streamsOf = (node: Node) => node.metric("hedgerow_peer_streams_open");

function noStreams(node: Node, withinMs = ENDED_MS): Promise<void> {
  return within("the node's streams end", withinMs, async () => (await streamsOf(node)) === 0);
}

for (const signal of ["SIGKILL", "SIGSTOP", "SIGTERM"] as const) {
  testInRealTime(
    `the leader gets ${signal} under ${STREAMS} streams: each ends with a typed error within 2 s, on both sides`,
    async () => {
      await using cluster = await Cluster.start();
      const [leader, caller] = await cluster.leaderAndFollowers();
      using client = new StreamClient(caller.url);
      const streams = await openMany(client);
      expect(await Promise.all([caller, leader].map(streamsOf))).toEqual([STREAMS, STREAMS]);
      leader.signal(signal);
      const took = await timeUntil("all end", () => streams.every(({ end }) => end !== null));
      const ends = [...new Set(streams.map(({ end }) => end))];
      console.log(`${signal}: all ended after ${Math.round(took.ms)} ms: ${ends}`);
      expect(ends).not.toContain("well");
      expect(ends).not.toContain("cut");
      expect(await streamsOf(caller)).toBe(0);
      expectWithin("all end", took, ENDED_MS);
      if (signal === "SIGSTOP") {
        leader.signal("SIGCONT");
        await noStreams(leader);
      }
    },
  );
}

testInRealTime(
  `the caller is killed or suspended under ${STREAMS} streams: the leader's side ends within 2 s`,
  async () => {
    await using cluster = await Cluster.start();
    const [leader, ...callers] = await cluster.leaderAndFollowers();
    for (const [i, signal] of (["SIGKILL", "SIGSTOP"] as const).entries()) {
      const caller = callers[i] as Node;
      using client = new StreamClient(caller.url);
      await openMany(client);
      expect(await streamsOf(leader)).toBe(STREAMS);
      caller.signal(signal);
      await noStreams(leader);
    }
  },
);

const MANY = 1_000;
const MESSAGES = LONG ? 1_000 : 20;

test.each(["connect", "grpc"] as const)(
  `${MANY} streams at once on one node over %s, each with ${MESSAGES} messages: all complete, and memory is freed`,
  async (protocol) => {
    await using cluster = await Cluster.start({ places: freePlaces(2, { grpc: true }) });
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
    await until("memory falls back", () => caller.memoryMb - before < 100, 30_000);
    expect(await streamsOf(caller)).toBe(0);
  },
  LONG ? 600_000 : 60_000,
);

const STALL_MS = LONG ? 60_000 : 4_000;

testInRealTime(
  `a stalled reader delays the writer for ${STALL_MS / 1e3} s: memory stays constant`,
  async () => {
    await using cluster = await Cluster.start({ nodes: 2 });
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
    await noStreams(leader, 5_000);
  },
);
