// Packet loss between nodes and PostgreSQL. A node closes a connection that does not respond, but its kernel still
// retransmits the statement, which may arrive seconds after its repetition.
import { expect, test } from "bun:test";
import { LONG } from "../../kit/long.ts";
import { PostgresServer } from "../../kit/postgres/server.ts";
import { untilConclusive } from "../../kit/real-time.ts";
import { Cluster } from "../processes.ts";
import { until } from "../../kit/wait.ts";
import { POSTGRES } from "../stores.ts";
import { Figures } from "./figures.ts";
import { MISSING_FOR_PACKET_LOSS, Network, type PacketLoss } from "./network.ts";
import { describeOnRoutes, type Route } from "./postgres-routes.ts";
import { Recorder } from "./recorder.ts";
import { describeUnless } from "../../kit/root.ts";
import { Trial } from "./trial.ts";

/** Time for the server to run a statement that has arrived. */
const STATEMENT_MS = 500;
const MAX_TRIES = 5;
/**
 * Behind a pooler a node first has the statement's text described, in a round trip of its own. A loss that begins after
 * TEXT_BYTES spares the text, and hits a value of VALUE_BYTES.
 */
const TEXT_BYTES = 8_000;
const VALUE_BYTES = 12_000;

/**
 * Linux retransmits 1.4 s and 3 s after the first attempt, and the leader repeats a commit after 2 s. So after a loss of
 * 1.9 s the repetition overtakes the first attempt.
 */
const OVERTAKING_MS = 1_900;

interface Episode extends PacketLoss {
  readonly forMs: number;
  /** Default: the loss hits the leader alone. */
  readonly hitsAllNodes?: boolean;
}

const SHORT_EPISODES: readonly Episode[] = [
  { direction: "both", forMs: OVERTAKING_MS, hitsAllNodes: true },
  { direction: "to the store", forMs: OVERTAKING_MS },
  { direction: "from the store", forMs: 2_500 },
];
const LONG_EPISODES: readonly Episode[] = [
  ...SHORT_EPISODES,
  { direction: "both", forMs: 4_000, percent: 30, hitsAllNodes: true },
  { direction: "both", forMs: 2_900, sparesNewConnections: true, hitsAllNodes: true },
  { direction: "to the store", forMs: 6_000 }, // longer than the lease
];

/** Nodes in network namespaces, whose packets reach the server or its pooler without a relay. */
async function start(route: Route, lease: string) {
  await using stack = new AsyncDisposableStack();
  const network = stack.use(await Network.make(3));
  const { storeAddress, places } = network;
  const settings = { listen_addresses: `'127.0.0.1,${storeAddress}'` };
  const server = stack.use(await PostgresServer.start(settings));
  const { settings: store } = stack.use(await route.open(storeAddress, server));
  const cluster = stack.use(await Cluster.start({ store, places, lease }));
  await cluster.settled();
  const resources = stack.move();
  return { network, cluster, [Symbol.asyncDispose]: () => resources.disposeAsync() };
}

/** Returns whether the first attempt was lost. */
async function overtakeLostPut(route: Route): Promise<boolean> {
  // The leader's term outlasts the loss. A new term's token would refuse the late statement.
  await using world = await start(route, "60s");
  const { network, cluster } = world;
  const [leader, follower] = await cluster.leaderAndFollowers();
  const recorder = new Recorder(20_000);
  const put = (id: string) =>
    recorder.put(leader, { key: "key", id, noAppend: true, characters: VALUE_BYTES });
  await put("first");
  const loss: PacketLoss = {
    direction: "to the store",
    afterBytes: TEXT_BYTES,
    sparesNewConnections: true,
  };
  const dropped = await network.losePackets([cluster.nodes.indexOf(leader)], loss, async () => {
    await put("older");
    await put("newer");
    await recorder.get(follower, "key", 0);
  });
  await network.retransmitted();
  await Bun.sleep(STATEMENT_MS);
  expect(await recorder.violations(follower)).toEqual([]);
  expect(recorder.acknowledged).toBe(3);
  return dropped > 0;
}

/** Returns whether the direct put was acknowledged while the leader's put waited for its response. */
async function interleaveDirectPut(route: Route): Promise<boolean> {
  await using world = await start(route, "60s");
  const { network, cluster } = world;
  const [leader, follower] = await cluster.leaderAndFollowers();
  const recorder = new Recorder(20_000);
  const put = { key: "key", noAppend: true };
  await recorder.put(leader, { ...put, id: "first" });
  let isInterleaved = false;
  const loss: PacketLoss = { direction: "from the store", sparesNewConnections: true };
  await network.losePackets([cluster.nodes.indexOf(leader)], loss, async () => {
    const older = recorder.put(leader, { ...put, id: "older" });
    await until("a get shows the first attempt", async () => {
      return (await recorder.get(follower, put.key, 0))?.[0] === "older";
    });
    const newer = recorder.put(follower, { ...put, id: "newer", directWrite: true });
    isInterleaved = (await Promise.race([older, newer])) === (await newer);
    await older;
  });
  expect(await recorder.violations(follower)).toEqual([]);
  return isInterleaved;
}

describeUnless(MISSING_FOR_PACKET_LOSS, "with network namespaces", () => {
  describeOnRoutes("packet loss", (route) => {
    test(
      "the first attempt of a noAppend put arrives after a newer put: the newer value stays",
      () => untilConclusive(MAX_TRIES, "no packet was lost", () => overtakeLostPut(route)),
      MAX_TRIES * 180_000,
    );

    // Behind a pooler the loss hits the description of the statement, before anything is written.
    if (route.name === "direct")
      test(
        "a noAppend put loses its response, and a directWrite put replaces its value: the newer value stays",
        () =>
          untilConclusive(MAX_TRIES, "the older put ended first", () => interleaveDirectPut(route)),
        MAX_TRIES * 180_000,
      );

    const episodes = LONG ? LONG_EPISODES : SHORT_EPISODES;
    test(
      `${episodes.length} losses, in one direction or both: nothing is lost, twice, out of order or held by too many`,
      async () => {
        // The default lease, which outlasts most of the losses.
        await using world = await start(route, "5s");
        const { network, cluster } = world;
        const { nodes } = cluster;
        await using trial = new Trial(POSTGRES, cluster);
        const figures = new Figures();
        for (const { forMs, hitsAllNodes, ...loss } of episodes) {
          const leader = await trial.settled();
          const victims = (hitsAllNodes ? nodes : [leader]).map((node) => nodes.indexOf(node));
          const dropped = await network.losePackets(victims, loss, async (countDropped) => {
            await Bun.sleep(forMs);
            await until("a packet is lost", countDropped);
          });
          figures.worst("ms at worst to recover", await trial.writable(nodes));
          figures.add({ losses: 1, "packets dropped": dropped });
          await network.retransmitted();
        }
        await Bun.sleep(STATEMENT_MS);
        expect(await trial.finish()).toEqual([]);
        figures.add(trial.figures);
        figures.print(`packet loss, ${route.name}`);
      },
      episodes.length * 180_000,
    );
  });
});
