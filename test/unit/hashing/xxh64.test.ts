import { expect, test } from "bun:test";
import { xxh64 } from "../../../src/hashing/xxh64.ts";
import { KeyShards } from "../../../src/owners/shard-placement.ts";

test("the clients' XXH64 equals Bun's for each length up to 4,096 bytes, at any offset", () => {
  const bytes = crypto.getRandomValues(new Uint8Array(4_200));
  for (let length = 0; length <= 4_096; length++) {
    const part = bytes.subarray(length % 7, (length % 7) + length);
    expect(xxh64(part), `${length} bytes`).toBe(Bun.hash.xxHash64(part));
  }
});

test.each([2, 251, 4_093])("a client and a node agree on each key's shard of %d", (count) => {
  const shards = new KeyShards(count);
  for (let i = 0; i < 3_000; i++) {
    const key = `${["k", "é", "鍵", "🔑"][i % 4]?.repeat(i % 53)}${i}`;
    expect(Number(xxh64(new TextEncoder().encode(key)) % BigInt(count))).toBe(shards.shardOf(key));
  }
});
