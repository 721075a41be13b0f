import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { shardKey } from "../../../src/hashing/key.ts";
import { compareUtf8 } from "../../../src/hashing/node.ts";
import { entryCounts } from "../../../src/hashing/ring.ts";
import { Modulus, multiplyHigh } from "../../../src/hashing/uint64.ts";
import { xxh64 } from "../../../src/hashing/xxh64.ts";
import { bigintOf, keyFrom } from "./kit.ts";

const text = fc.oneof(
  fc.string({ maxLength: 200 }),
  fc.string({ unit: "binary", maxLength: 200 }),
  fc.array(fc.nat(0xffff), { maxLength: 50 }).map((units) => String.fromCharCode(...units)),
);

test("a key hashes like the clients' XXH64 of its UTF-8, as bytes and as text, also if ill-formed", async () => {
  const check = (key: string) => {
    const bytes = new TextEncoder().encode(key);
    expect([shardKey(key), shardKey(bytes)].map(bigintOf)).toEqual([xxh64(bytes), xxh64(bytes)]);
  };
  await fc.assert(fc.property(text, check), { numRuns: 2_000 });
  check("é".repeat(100_000));
});

const uint64 = fc.bigInt(0n, 2n ** 64n - 1n);
const uint32 = fc.nat({ max: 2 ** 32 - 1 });

test("the remainder of a 64-bit integer is exact for any 32-bit divisor", async () => {
  const divisor = fc.oneof(fc.constantFrom(1, 7, 65_537, 5_000_011, 2 ** 32), uint32);
  await fc.assert(
    fc.property(uint64, divisor, (value, by) => {
      const { high, low } = keyFrom(value);
      const modulus = new Modulus(by || 1);
      const expected = Number(value % BigInt(by || 1));
      expect(modulus.remainder(high, low)).toBe(expected);
      expect(modulus.remainder(high | 0, low | 0)).toBe(expected);
    }),
    { numRuns: 2_000 },
  );
});

test("the upper half of a product is exact", async () => {
  await fc.assert(
    fc.property(uint32, uint32, (a, b) => {
      expect(multiplyHigh(a, b) >>> 0).toBe(Number((BigInt(a) * BigInt(b)) >> 32n));
    }),
    { numRuns: 2_000 },
  );
});

test("names are sorted by their UTF-8, as in Go and C++", async () => {
  const name = fc.string({ unit: "binary", maxLength: 4 });
  await fc.assert(
    fc.property(name, name, (a, b) => {
      expect(Math.sign(compareUtf8(a, b))).toBe(Buffer.compare(Buffer.from(a), Buffer.from(b)));
    }),
  );
  expect(compareUtf8("\u{10000}", "\uffff")).toBeGreaterThan(0);
});

test("at some numbers of hosts rounding changes a host's number of entries, as in Envoy", () => {
  const countsOf = (hosts: number) => {
    const seats = Array.from({ length: hosts }, (_, slot) => ({ slot, key: `${slot}`, weight: 1 }));
    return new Set(entryCounts(seats, { minRingSize: 1_024, maxRingSize: 8_388_608 })).size;
  };
  expect([75, 77, 91].map(countsOf).every((different) => different > 1)).toBe(true);
  expect([3, 10, 64, 100].map(countsOf)).toEqual([1, 1, 1, 1]);
});
