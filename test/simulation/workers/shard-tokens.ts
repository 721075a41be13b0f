import type { SimulatedCluster } from "../world/cluster.ts";

/** Names the leader's term, and each node's shards with their tokens. The text changes if any of them moves. */
export function shardTokensOf({ nodes }: SimulatedCluster, shards: number): string {
  const lines = nodes.map(({ address, core }) => {
    const { shardHolder } = core.owners;
    const tokens = Array.from({ length: shards }, (_, shard) => shardHolder.claim(shard)?.token);
    return `${address}: ${core.isLeader ? core.token : "follows"} ${tokens.join()}`;
  });
  return lines.join("; ");
}
