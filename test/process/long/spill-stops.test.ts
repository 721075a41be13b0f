// Real nodes that host another node's records stop. test/simulation/scenarios/spill-stops.test.ts has the rules.
import { expect, test } from "bun:test";
import { connect } from "../../../src/client/index.ts";
import type { ClientSpillStore } from "../../../src/api/client-spill.ts";
import { atEnd } from "../../kit/at-end.ts";
import { checkAll, record } from "../../kit/spill.ts";
import { until } from "../../kit/wait.ts";
import { BINARY, Cluster, freePlaces, type Node } from "../processes.ts";

const TEST_TIMEOUT_MS = 600_000;
/** The manifests' `terminationGracePeriodSeconds`. */
const GRACE_MS = 40_000;
const RECORD_BYTES = 1_000;
const LOSS = "spilled records are lost with this node";

/** Starts nodes without a spill disk, and with the manifests' shutdown delay. */
async function start(memory: string, count: number): Promise<readonly Node[]> {
  const flags = ["--spill-memory", memory, "--spill-disk", "0", "--shutdown-delay", "6s"];
  const cluster = await Cluster.start({ nodes: 0, lease: "60s", flags });
  atEnd(() => cluster[Symbol.asyncDispose]());
  for (const place of freePlaces(count)) cluster.add(place, BINARY);
  await cluster.settled(180_000);
  return cluster.nodes;
}

function clientOf(...nodes: Node[]) {
  const client = connect(nodes.map(({ url }) => url));
  atEnd(() => client.close());
  return client;
}

const openAt = (node: Node) => clientOf(node).spill("a", { expiryMs: 600_000 });

/** Appends the records `from` to `to`, exclusive. */
async function write(store: ClientSpillStore, from: number, to: number): Promise<void> {
  const writer = store.writer();
  try {
    for (let i = from; i < to; i++) await writer.append(record(i, RECORD_BYTES));
  } finally {
    await writer.close();
  }
}

const hostedMb = async (node: Node) =>
  (await node.metric('hedgerow_spill_used_bytes{medium="memory"}')) / 1e6;

/** Stops the nodes together. Each must end by itself within the pod's grace period. */
async function stop(...nodes: Node[]): Promise<void> {
  const begun = performance.now();
  for (const node of nodes) node.signal("SIGTERM");
  for (const node of nodes) expect(await node.exited()).toBe(0);
  const tookMs = performance.now() - begun;
  console.log(`the stop of ${nodes.length} took ${Math.round(tookMs)} ms`);
  expect(tookMs).toBeLessThan(GRACE_MS);
}

test(
  "two of five nodes stop together while a store of 300 MB is written and read, and it reads back identical",
  async () => {
    const [owner, ...hosts] = (await start("128MiB", 5)) as [Node, ...Node[]];
    const store = await openAt(owner);
    await write(store, 0, 250_000);
    const stopping = hosts.slice(0, 2);
    for (const node of stopping) expect(await hostedMb(node)).toBeGreaterThan(15);

    const readUntilStopped = async () => {
      do await checkAll(store, RECORD_BYTES);
      while (stopping.some(({ running }) => running));
    };
    const writeSlowly = async () => {
      for (let from = 250_000; from < 300_000; from += 5_000) {
        await write(store, from, from + 5_000);
        await Bun.sleep(700); // the writes outlast the shutdown delay
      }
    };
    await Promise.all([stop(...stopping), readUntilStopped(), writeSlowly()]);
    expect(await checkAll(store, RECORD_BYTES)).toBe(300_000);
    expect(await store.stats()).toMatchObject({ lost: 0, outOfReach: 0, bytes: 300e6 });
    for (const node of [owner, ...stopping]) expect(node.stderr).not.toMatch(/records (are )?lost/);
  },
  TEST_TIMEOUT_MS,
);

test(
  "if nothing fits elsewhere, two stops end in time, and their logs count the lost records",
  async () => {
    const [owner, ...hosts] = (await start("128MiB", 5)) as [Node, ...Node[]];
    const store = await openAt(owner);
    // A write also fails before the cluster is full, if a busy host is slow to accept a segment.
    do await expect(write(store, 0, 1_000_000)).rejects.toMatchObject({ code: "no_space" });
    while (Math.min(...(await Promise.all(hosts.map(hostedMb)))) < 125);
    const stopping = hosts.slice(0, 2);
    await stop(...stopping);
    const counts = stopping.map(({ stderr }) => RegExp(`${LOSS}.*records\\D+(\\d+)`).exec(stderr));
    const logged = counts.reduce((sum, found) => sum + Number(found?.[1]), 0);
    expect(logged).toBeGreaterThan(230_000);
    await until(
      "the owner reports the same loss",
      async () => (await store.stats()).lost === logged,
    );
  },
  TEST_TIMEOUT_MS,
);

test(
  "during its shutdown delay a node serves its stores, and a client creates a new one at another node",
  async () => {
    const [leaving, staying] = (await start("8MiB", 2)) as [Node, Node];
    const { handle } = await openAt(leaving);
    leaving.signal("SIGTERM");
    await until("the node stops", () => leaving.stderr.includes("stopping"));
    const [existing, refused, created] = await Promise.all([
      leaving.call("SpillOpen", { name: "a" }),
      leaving.call("SpillOpen", { name: "b" }),
      clientOf(leaving, staying).spill("c"),
    ]);
    expect(existing).toMatchObject({ ok: true, value: { store: { handle } } });
    expect(refused).toMatchObject({ ok: false, code: "unavailable" });
    expect(created.handle).toEndWith(staying.address);
  },
  TEST_TIMEOUT_MS,
);
