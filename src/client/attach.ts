import type { AttachedClient } from "../api/attached-node.ts";
import { AttachedCluster } from "./attach/attached-cluster.ts";
import type { AttachOptions } from "./attach-options.ts";
import { WEB_PLATFORM } from "./connect.ts";

/**
 * Attaches this process to the node beside it, which runs with `--attach`. The process then leads, owns keys and
 * handles messages in the node's place. It outlasts the node's restarts, and stays alive until you close the result.
 * No handler runs before this call has returned.
 *
 * At nodes with `--workers` the process is a worker, whose `address` may be a load balancer's URL or an array of URLs. It
 * runs only `actors` and `keyStates`. Other handlers and `whileLeader`, `whileOwner`, `observeOwned` and `owned` throw `not_supported`.
 *
 * Waits for a node that is starting. Throws `invalid_argument`, `unavailable`, `unauthenticated`, `forbidden`,
 * `wrong_node`, and `not_supported` for a node without the flag, or without the store or shards that a handler needs.
 * With `actors` or `keyStates` it throws `not_found` if the cluster lacks a prefix.
 * With `background` it returns at once, and throws only `invalid_argument`.
 *
 * @example
 * await attach("http://127.0.0.1:9090", {
 *   closeOnSignal: true,
 *   async onKey(line, owned) {
 *     await owned.node.put(owned.key, textOf(line), { fence: owned });
 *     return "saved";
 *   },
 * });
 */
export function attach(
  address: string | readonly string[],
  options?: AttachOptions,
): Promise<AttachedClient> {
  return AttachedCluster.open(address, options, WEB_PLATFORM);
}
