import { afterAll, beforeAll, expect } from "bun:test";
import { temporaryFolder } from "../../kit/at-end.ts";
import {
  type Duration,
  expectWithin,
  realTimeTests,
  Stopwatch,
  timeUntil,
  unlessStalled,
} from "../../kit/real-time.ts";
import { Figures } from "../faults/figures.ts";
import { MISSING_FOR_NETWORKS, Network } from "../faults/network.ts";
import { describeUnless } from "../../kit/root.ts";
import { random } from "../../kit/seeds.ts";
import { BINARY, Cluster, Node } from "../processes.ts";
import { until } from "../../kit/wait.ts";
import { changesOf, isWhole, knows, lateProbes, listOf, metricsOf, whole } from "./lists.ts";

// Lost pings, restarts, foreign nodes and partitions, on real processes, each in its own network namespace.

const NODES = 9;
const ROUNDS = 2;
/** Maximum time until all nodes know of a crash, and until they know each other after a partition. */
const KNOWN_MS = 5_000;
const CONVERGED_MS = 10_000;
/** A node that loses several members at once first suspects itself (Lifeguard), and declares them dead later. */
const HALVES_MS = 60_000;
/** Shorter than the minimum time that a suspect has to refute. */
const SILENT_MS = 700;
/** A stall of this length may delay a refutation for too long. */
const MAX_STALL_MS = 200;
const STORM_MS = 12_000;
const TEST_MS = ROUNDS * 120_000;

const figures = new Figures();
let network: Network;
let cluster: Cluster;

/** Waits until none of `nodes` lists the address. Returns how long that took. */
function forgotten(nodes: readonly Node[], address: string): Promise<Duration> {
  return timeUntil(`all have given ${address} up`, async () => {
    return !(await Promise.all(nodes.map((node) => knows(node, address)))).includes(true);
  });
}

/** Adds a duration to the figures, and checks its bound. */
function expectFigure(what: string, took: Duration, boundMs: number): void {
  figures.worst(`ms at worst until ${what}`, took.ms);
  expectWithin(what, took, boundMs);
}

function nodeAt(index: number): Node {
  return cluster.nodes[index % NODES] as Node;
}

function without(node: Node): Node[] {
  return cluster.nodes.filter((each) => each !== node);
}

/** Restarts a killed node. Waits until the node responds. */
async function restart(node: Node): Promise<void> {
  node.start();
  await until("the node responds", async () => (await node.status()) !== null);
}

describeUnless(MISSING_FOR_NETWORKS, "membership in namespaces", () => {
  beforeAll(async () => {
    network = await Network.make(NODES);
    cluster = await Cluster.start({ places: network.places });
  }, TEST_MS);
  const testInRealTime = realTimeTests(TEST_MS, async () => void (await whole(cluster)));
  afterAll(async () => {
    figures.print("membership in namespaces");
    await cluster[Symbol.asyncDispose]();
    await network[Symbol.asyncDispose]();
  });

  testInRealTime("lost pings remove no member: no list changes", async () => {
    const before = await changesOf(cluster.nodes);
    const lateBefore = await lateProbes(cluster.nodes);
    const stopwatch = new Stopwatch();
    const cutFor = async (node: number, ms: number): Promise<void> => {
      network.cut(node, "peers");
      await Bun.sleep(ms);
      network.heal(node);
    };
    for (let i = 0; i < 2 * ROUNDS; i++) {
      await cutFor(i % NODES, SILENT_MS);
      await Bun.sleep(SILENT_MS);
    }
    const until = performance.now() + STORM_MS;
    let cuts = 0;
    for (; performance.now() < until; cuts++) {
      await cutFor(Math.floor(random() * NODES), 50 + 200 * random());
      await Bun.sleep(100 * random());
    }
    const after = await changesOf(cluster.nodes);
    unlessStalled(stopwatch.read(), MAX_STALL_MS, () => expect(after).toEqual(before));
    const late = (await lateProbes(cluster.nodes)) - lateBefore;
    expect(late).toBeGreaterThan(0);
    figures.add({ "short cuts": cuts + 2 * ROUNDS, "late probes": late });
  });

  testInRealTime(
    "after a restart at the same address all lists have only the new incarnation",
    async () => {
      for (let i = 0; i < ROUNDS; i++) {
        const node = nodeAt(i);
        const [old] = (await listOf(node)).filter(({ address }) => address === node.address);
        node.signal("SIGKILL");
        await node.exited();
        await restart(node);
        const known = await whole(cluster);
        for (const each of cluster.nodes) {
          const listed = (await listOf(each)).filter(({ address }) => address === node.address);
          expect(listed).toHaveLength(1);
          expect(Number(listed[0]?.incarnation)).toBeGreaterThan(Number(old?.incarnation));
        }
        expectFigure("a restart is known", known, KNOWN_MS);
      }
    },
  );

  for (const [how, crash] of [
    ["kill -9", (node: Node) => node.signal("SIGKILL")],
    ["its network is gone", (node: Node) => network.cut(cluster.nodes.indexOf(node), "peers")],
  ] as const) {
    testInRealTime(`a crash (${how}) is known to all within ${KNOWN_MS / 1e3} s`, async () => {
      for (let i = 0; i < ROUNDS; i++) {
        const node = nodeAt(i + 1);
        crash(node);
        const known = await forgotten(without(node), node.address);
        network.heal(cluster.nodes.indexOf(node));
        if (!node.running) await restart(node);
        const healed = await whole(cluster);
        expectFigure(`${how} is known`, known, KNOWN_MS);
        expectWithin("all know each other", healed, CONVERGED_MS);
      }
    });
  }

  for (const [what, flags] of [
    ["another authority", []],
    ["another label", ["--label", "another cluster"]],
  ] as const) {
    testInRealTime(`a node with ${what} at an address of the cluster does not join`, async () => {
      const node = nodeAt(2);
      const others = without(node);
      node.signal("SIGKILL");
      await forgotten(others, node.address);
      const before = await changesOf(others);
      // With the same file, and so the same authority, the stranger needs its own lock.
      const shares = what === "another label";
      const own = shares ? ["--lock-name", "another"] : [];
      const place = network.places[2] as (typeof network.places)[0];
      const seeds = ["--join", others.map(({ address }) => address).join(",")];
      const folder = shares ? cluster.folder : await temporaryFolder();
      const all = ["--lease", "2s", ...own, ...flags, ...seeds];
      const stranger = new Node(folder, place, all, BINARY);
      stranger.start();
      try {
        await until("the stranger leads itself", async () => {
          return (await stranger.status())?.isLeader === true;
        });
        // The cluster calls its lost member, and the stranger calls its seeds.
        const refused = async () =>
          shares
            ? (await metricsOf(stranger))("peer_strangers_total")
            : (await Promise.all(others.map(metricsOf))).reduce(
                (sum, metrics) => sum + metrics("cluster_transport_tx_packets_failed_total"),
                0,
              );
        await until("the stranger is refused", () => stranger.stderr.includes("not joined"));
        const atFirst = await refused();
        await until("the cluster has tried it", async () => (await refused()) > atFirst);
        expect(await listOf(stranger)).toEqual([
          { address: node.address, incarnation: expect.any(String), state: "participant" },
        ]);
        expect(await changesOf(others)).toEqual(before);
      } finally {
        stranger.signal("SIGKILL");
        await stranger.exited();
      }
      await restart(node);
      expectWithin("all know each other", await whole(cluster), CONVERGED_MS);
    });
  }

  testInRealTime("two separated halves become one cluster again without a restart", async () => {
    const incarnations = async () => (await listOf(nodeAt(0))).map((each) => each.incarnation);
    for (let i = 0; i < ROUNDS; i++) {
      const pids = cluster.nodes.map(({ pid }) => pid);
      const before = await incarnations();
      const half = Math.floor(NODES / 2);
      const sides = [cluster.nodes.slice(0, half), cluster.nodes.slice(half)] as const;
      network.split(sides[0].map((_, index) => index));
      const from = performance.now();
      await until(
        "each half knows itself alone",
        async () => {
          return (await Promise.all(sides.map(isWhole))).every(Boolean);
        },
        HALVES_MS,
      );
      figures.worst("ms at worst until halves know that they are", performance.now() - from);
      for (const node of sides[0]) network.heal(cluster.nodes.indexOf(node));
      const healed = await whole(cluster);
      expect(await incarnations()).toEqual(before);
      expect(cluster.nodes.map(({ pid }) => pid)).toEqual(pids);
      expectFigure("they are one", healed, CONVERGED_MS);
    }
    await cluster.settled();
  });
});
