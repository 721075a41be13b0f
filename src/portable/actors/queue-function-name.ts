import { usageError } from "../../errors.ts";

/** Words of a-z and digits, each followed by `_` or `/`. With single separators, no two such prefixes get one name. */
const PLAIN_PREFIX = /^(?:[a-z0-9]+[_/])*[a-z0-9]+\/$/;
/** PostgreSQL truncates longer names. */
const MAX_NAME = 63;
const FNV = { offset: 0xcbf29ce484222325n, prime: 0x100000001b3n } as const;

/**
 * Returns the name of the SQL function that the nodes create for a prefix of actors, without its schema. The name needs no
 * quotes. Throws `invalid_argument` unless the prefix ends in `/` or `:`.
 *
 * @example
 * const sql = `SELECT hedgerow.${queueFunctionName("counters/")}($1, $2)`; // queue_counters
 */
export function queueFunctionName(prefix: string): string {
  if (typeof prefix !== "string" || !/.[/:]$/s.test(prefix))
    throw usageError("queueFunctionName: the prefix is invalid: give one that ends in / or :");
  // Services have these names in their SQL, so no release may change them.
  const name = `queue_${prefix.slice(0, -1).replaceAll("/", "__")}`;
  if (PLAIN_PREFIX.test(prefix) && name.length <= MAX_NAME) return name;
  let hash: bigint = FNV.offset;
  for (const byte of new TextEncoder().encode(prefix))
    hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * FNV.prime);
  return `queue__${hash.toString(16).padStart(16, "0")}`;
}
