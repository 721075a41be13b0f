import { atEnd } from "./at-end.ts";
import { Hedgerow } from "../../src/hedgerow.ts";
import type { HedgerowOptions } from "../../src/node/options/options.ts";
import { memoryNetwork } from "../../src/peers/memory-network.ts";
import { until } from "./wait.ts";

/** Options of nodes whose test waits for no expiry. A stall of some seconds ends neither a lease nor a membership. */
export const STALL_PROOF = { lease: "60s", gossip: "lan" } as const;

/** Starts a node, which is stopped when the test is over. */
export async function start(options: HedgerowOptions): Promise<Hedgerow> {
  const node = await Hedgerow.start(options);
  atEnd(() => node.stop());
  return node;
}

/** Starts two nodes in a memory network, by default without a store. Waits until they know each other. */
export async function startPair(
  a: HedgerowOptions,
  b: HedgerowOptions,
): Promise<[Hedgerow, Hedgerow]> {
  const shared = { store: "none", network: memoryNetwork(), gossip: STALL_PROOF.gossip };
  const first = await start({ ...shared, address: "a:1", ...a });
  const second = await start({ ...shared, address: "b:1", join: ["a:1"], ...b });
  const nodes: [Hedgerow, Hedgerow] = [first, second];
  await until("both know both", () => nodes.every((node) => node.members().length === 2));
  return nodes;
}
