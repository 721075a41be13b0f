import { usageError } from "../errors.ts";
import type { ServeConfig } from "./flags.ts";

/** For commands that pass `--state-prefix` on to nodes. Throws `invalid_argument` if these would not start. */
export function checkPrefixesHaveShards({
  statePrefix,
  shards,
}: Pick<ServeConfig, "statePrefix" | "shards">): void {
  if (statePrefix.length === 0 || shards !== null) return;
  const flag = `--state-prefix ${statePrefix.join(",")}`;
  throw usageError(`${flag}: keys have no owners: give --shards, such as 251`);
}
