import { expect } from "bun:test";
import { expectWithin, realTimeTests, timeUntil, within } from "../kit/real-time.ts";
import { StallMeter } from "../kit/stall-meter.ts";
import { Cluster, LINK_STALL_MS, type Node } from "./processes.ts";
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

/** Opens the streams, and waits until each of `nodes` counts them. */
async function openMany(client: StreamClient, ...nodes: Node[]): Promise<ClientStream[]> {
  using stalls = new StallMeter(() => nodes);
  const open = () => {
    const stream = client.open("StreamToLeader");
    void chat(stream);
    return stream;
  };
  const streams = Array.from({ length: STREAMS }, open);
  await until("all flow", async () => {
    const counts = await Promise.all(nodes.map(streamsOf));
    const ended = streams.find(({ end }) => end !== null);
    if (ended !== undefined)
      throw stalls.errorFor(`a stream has ended before the fault: ${ended.end}`, LINK_STALL_MS);
    const isFlowing = ({ received, end }: ClientStream) => received.length >= 4 && end === null;
    return streams.every(isFlowing) && counts.every((count) => count === STREAMS);
  });
  return streams;
}

/** Number of open streams in the node's metrics. */
const streamsOf = (node: Node) => node.metric("hedgerow_peer_streams_open");

function noStreams(node: Node): Promise<void> {
  return within("the node's streams end", ENDED_MS, async () => (await streamsOf(node)) === 0);
}

for (const signal of ["SIGKILL", "SIGSTOP", "SIGTERM"] as const) {
  testInRealTime(
    `the leader gets ${signal} under ${STREAMS} streams: each ends with a typed error within 2 s, on both sides`,
    async () => {
      await using cluster = await Cluster.start({ lease: "60s" });
      const [leader, caller] = await cluster.leaderAndFollowers();
      using client = new StreamClient(caller.url);
      const streams = await openMany(client, caller, leader);
      leader.signal(signal);
      const took = await timeUntil("all end", () => streams.every(({ end }) => end !== null));
      const ends = [...new Set(streams.map(({ end }) => end))];
      console.log(`${signal}: all ended after ${Math.round(took.ms)} ms: ${ends}`);
      expect(ends).not.toContain("well");
      expect(ends).not.toContain("cut");
      await noStreams(caller);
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
    await using cluster = await Cluster.start({ lease: "60s" });
    const [leader, ...callers] = await cluster.leaderAndFollowers();
    for (const [i, signal] of (["SIGKILL", "SIGSTOP"] as const).entries()) {
      const caller = callers[i] as Node;
      using client = new StreamClient(caller.url);
      await openMany(client, caller, leader);
      caller.signal(signal);
      await noStreams(leader);
    }
  },
);
