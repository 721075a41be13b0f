import { createClient } from "../../src/client/index.ts";
import { until } from "../kit/wait.ts";

/** Waits until this many nodes have divided all shards, so no move ends a step of the test. */
export async function untilShardsShared(url: string, nodes: number): Promise<void> {
  const client = createClient({ addresses: url, timeoutMs: 60_000 });
  await until(`${nodes} nodes own the shards`, async () => {
    const { shards, owners } = await client.shards({});
    return owners.length === nodes && owners.flatMap((owner) => owner.shards).length === shards;
  });
}
