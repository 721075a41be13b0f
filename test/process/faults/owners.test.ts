import { expect, test } from "bun:test";
import { rendezvous } from "../../../src/hashing/algorithms.ts";
import { KeyShards } from "../../../src/owners/shard-placement.ts";
import { LONG } from "../../kit/long.ts";
import { markTimed, MAX_RUNS } from "../../kit/real-time.ts";
import { Cluster, type Node } from "../processes.ts";
import { until } from "../../kit/wait.ts";
import { Figures } from "./figures.ts";
import { MISSING_FOR_NETWORKS, Network } from "./network.ts";
import { describeUnless } from "../../kit/root.ts";
import { Tenures } from "./tenures.ts";
import { withTimeBounds } from "./time-bounds.ts";

const LEASE_MS = 2_000;
const SHARDS = 31;
const KEYS = ["a", "b", "c", "d", "e", "f", "g", "h"];
/** Maximum time from a cut until the peers own the node's keys. The node first reads in the store that it must yield. */
const MOVED_MS = 6 * LEASE_MS;
/** Limit of each wait. */
const WAIT_MS = 90_000;
const ROUNDS = LONG ? 2 : 1;

/** Resolves when each node has delivered a message to each key. */
async function reachAll(nodes: readonly Node[]): Promise<void> {
  const reached = nodes.flatMap((node) =>
    KEYS.map((key) =>
      until(
        `the owner of ${key} is reached through ${node.address}`,
        async () => {
          return (await node.call("SendToOwner", { key }, LEASE_MS)).ok;
        },
        WAIT_MS,
      ),
    ),
  );
  await Promise.all(reached);
}

/** The node that owns the key once all take part. A node that owns keys while the cluster starts may keep none. */
function placedOwnerOf(key: string, nodes: readonly Node[]): Node {
  const sharder = rendezvous<{ name: string; state: "participant"; node: Node }>();
  sharder.update(nodes.map((node) => ({ name: node.address, state: "participant", node })));
  return sharder.owner(`shard ${new KeyShards(SHARDS).shardOf(key)}`).node;
}

describeUnless(MISSING_FOR_NETWORKS, "owners in partitions", () => {
  markTimed(() => {
    test(
      "keys of an unreachable node get other owners, and none ever has two",
      () =>
        withTimeBounds(async (bounds) => {
          await using network = await Network.make(3);
          const flags = ["--shards", `${SHARDS}`];
          await using cluster = await Cluster.start({ flags, places: network.places });
          await cluster.settled(WAIT_MS);
          const { nodes } = cluster;
          const figures = new Figures();
          await using tenures = new Tenures(nodes, KEYS);
          for (let round = 0; round < ROUNDS; round++) {
            await reachAll(nodes);
            const victim = placedOwnerOf(KEYS[round] as string, nodes);
            const owns = () => tenures.owners().has(victim.address);
            await until("the node owns keys", owns, WAIT_MS);
            const others = nodes.filter((node) => node !== victim);
            network.cut(nodes.indexOf(victim), "peers");
            const movedMs = await bounds.measure("others own the keys", MOVED_MS, () =>
              reachAll(others),
            );
            figures.worst("ms at worst until others owned the keys", movedMs);
            const what = "the node that is cut off owns no key";
            await bounds.measure(what, LEASE_MS, () => until(what, () => !owns(), WAIT_MS));
            network.heal(nodes.indexOf(victim));
            await until("the node owns keys again", owns, WAIT_MS).catch((cause: Error) => {
              throw new Error(`${cause.message}; its log:\n${victim.stderr}`, { cause });
            });
          }
          expect(await tenures.overlaps()).toEqual([]);
          figures.print("owners in partitions");
        }),
      MAX_RUNS * ROUNDS * 120_000,
    );
  });
});
