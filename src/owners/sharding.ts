import { HedgerowError } from "../errors.ts";
import { isPrime } from "../hashing/errors.ts";

/**
 * How shards are assigned to nodes. rendezvous: evenly with the fewest moves. maglev: as an Envoy gateway assigns
 * requests to its hosts.
 */
export const PLACEMENTS = ["rendezvous", "maglev"] as const;

export type PlacementName = (typeof PLACEMENTS)[number];

/** Shards of a cluster, the same on all nodes. */
export interface Sharding {
  readonly shards: number;
  readonly placement: PlacementName;
}

/** Shards of a new cluster whose nodes have state prefixes, and name no number. */
export const DEFAULT_SHARDS = 251;
const MAX_SHARDS = 4_093;

export const SHARDS_FIX =
  "give a prime: 251 for up to 25 nodes, 1021 for up to 100, 4093 for up to 400";

/** Whether the number of shards is valid: a prime from 2 to 4,093. */
export function isShardCount(shards: number): boolean {
  return Number.isInteger(shards) && shards >= 2 && shards <= MAX_SHARDS && isPrime(shards);
}

/** Throws `invalid_argument` for an invalid number of shards. */
export function checkShards(shards: number): void {
  if (isShardCount(shards)) return;
  throw new HedgerowError(
    "invalid_argument",
    `${shards} is not a valid number of shards: ${SHARDS_FIX}`,
  );
}
