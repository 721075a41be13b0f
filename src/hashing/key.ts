/** A hashed key: the halves of its XXH64 (seed 0), as 32-bit integers of either sign. */
export interface ShardKey {
  readonly high: number;
  readonly low: number;
}

/**
 * Hashes a key, for repeated lookups, or for keys that are bytes. Text is hashed as UTF-8.
 *
 * @example
 * console.log(sharder.owner(shardKey(new Uint8Array([1, 2, 3]))).name);
 */
export function shardKey(key: string | Uint8Array): ShardKey {
  computeDigest(key);
  return { high: digestHigh(), low: digestLow() };
}

/** A `DataView` takes a bigint 20 ns faster than a `BigUint64Array` does. */
const digest = new DataView(new ArrayBuffer(8));

/** XXH64 of bytes, or of a text's UTF-8. The result is in `digestHigh` and `digestLow` until the next call. */
export function computeDigest(key: string | Uint8Array, seed = 0n): void {
  digest.setBigUint64(0, Bun.hash.xxHash64(key as string | Uint8Array<ArrayBuffer>, seed), true);
}

/** Upper half of the last digest, as a signed 32-bit integer. */
export function digestHigh(): number {
  return digest.getInt32(4, true);
}

/** Lower half of the last digest, as a signed 32-bit integer. */
export function digestLow(): number {
  return digest.getInt32(0, true);
}
