import type { HedgerowNode } from "../../src/index.ts";
import { until } from "./wait.ts";

/**
 * Waits until each node holds some of the keys, and no key has yet to move. `ownerOf` alone is not enough: a node keeps a
 * key until the next owner asks for it.
 */
export async function untilKeysSettle(
  nodes: readonly HedgerowNode[],
  keys: readonly string[],
): Promise<void> {
  const holderOf = (key: string) => nodes.find((node) => node.owned(key) !== null);
  const isSettled = (key: string) => {
    const holder = holderOf(key);
    return (
      holder !== undefined && nodes.every((node) => node.ownerOf(key)?.address === holder.address)
    );
  };
  await until(
    "each key is at its owner",
    () => keys.every(isSettled) && new Set(keys.map(holderOf)).size === nodes.length,
  );
}
