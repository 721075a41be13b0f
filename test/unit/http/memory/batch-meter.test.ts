import { expect, test } from "bun:test";
import { ClientMemory } from "../../../../src/concurrency/client-memory.ts";
import { BatchMeter } from "../../../../src/http/memory/batch-meter.ts";
import { silentLogger } from "../../../../src/observe/logger.ts";
import { systemRuntime } from "../../../../src/runtime/system.ts";

const MIB = 1024 * 1024;
const CHUNK_BYTES = 32 * 1024;

/** A pool of batches with 36 MiB. */
function limitedMemory(): ClientMemory {
  const limits = { containerBytes: 512 * MIB, spillBytes: 128 * MIB };
  return new ClientMemory(systemRuntime().clock, silentLogger, limits);
}

test("if 100 bodies without a length arrive in turns, they stay near the pool's limit, and some arrive whole", () => {
  const memory = limitedMemory();
  const arriving = new Set(Array.from({ length: 100 }, () => new BatchMeter(memory)));
  let peakBytes = 0;
  for (let length = CHUNK_BYTES; length <= 4 * MIB; length += CHUNK_BYTES) {
    for (const meter of arriving) {
      try {
        meter.countBody(length);
      } catch (error) {
        expect(error).toMatchObject({ code: "overloaded" });
        arriving.delete(meter);
      }
      peakBytes = Math.max(peakBytes, memory.used.bulk);
    }
  }
  expect(peakBytes).toBeLessThanOrEqual((45 + 8) * MIB);
  expect([arriving.size, memory.used.bulk]).toEqual([6, 48 * MIB]);
});

test("an admitted body arrives whole, although bodies with a length have filled the pool meanwhile", () => {
  const memory = limitedMemory();
  const growing = new BatchMeter(memory);
  growing.countBody(CHUNK_BYTES);
  for (let i = 0; i < 5; i++) new BatchMeter(memory).countBody(4 * MIB);
  expect(() => new BatchMeter(memory).countBody(MIB)).toThrow("short of memory");
  growing.countBody(MIB);
  expect(memory.used.bulk).toBe(42 * MIB);
});

test("a lone body is not refused for its own size", () => {
  const memory = limitedMemory();
  const meter = new BatchMeter(memory);
  for (const length of [20 * MIB, 40 * MIB]) meter.countBody(length);
  expect(memory.used.bulk).toBe(80 * MIB);
  meter.release();
  expect(memory.used.bulk).toBe(0);
});
