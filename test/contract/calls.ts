import { describe, expect, test } from "bun:test";
import { type ErrorCode, HedgerowError } from "../../src/errors.ts";
import type { CallOptions } from "../../src/runtime/runtime.ts";
import type { Fence } from "../../src/store/ports.ts";
import { append, commitOf } from "../kit/append.ts";
import { expectCode } from "../kit/errors.ts";
import { entry, type FullStore, type MakeWorld, useWorld } from "./world.ts";
import { lookedAtLater } from "../kit/wait.ts";

/** Makes every call of a store once, on names that no test uses. */
function everyCall(store: FullStore, fence: Fence, options?: CallOptions): Promise<unknown>[] {
  const { lock, log, semaphores } = store;
  const takeover = { writer: "w:1", expectedToken: null, leaseMs: 2_000, minAgeMs: 0 };
  const permit = { owner: "o", holder: "h:1", incarnation: 1, grant: "g", detached: false };
  const change = { semaphore: "fresh", limit: 1, release: [], acquire: [permit] };
  const size = { count: 1, bytes: 1 };
  return lookedAtLater([
    store.ping(options),
    lock.read("fresh", options),
    lock.acquire({ ...takeover, name: "fresh" }, options),
    lock.renew(fence.name, fence.token, options),
    lock.release(fence.name, fence.token, options),
    log.time(options),
    log.commit(commitOf([entry("fresh", "1", "v")]), fence, options),
    log.read("fresh", 0, options),
    log.readPage("fresh", null, size, options),
    log.readAfter("fresh", null, 1, options),
    log.lookUp({ keys: ["fresh"], ids: [], locks: [] }, options),
    log.keys(null, 1, options),
    log.end(options),
    log.changes("", 0, size, options),
    log.newest("", 1, null, size, options),
    log.trim([{ key: "fresh", before: 1 }], 1, 1, fence, options),
    semaphores.change([change], fence, options),
    semaphores.read("fresh", options),
  ]);
}

/** Calls that must end before they do anything, with the codes of their errors. */
const ENDED: readonly (readonly [string, CallOptions, ErrorCode])[] = [
  ["canceled before its start", { signal: AbortSignal.abort() }, "canceled"],
  [
    "canceled with a HedgerowError",
    { signal: AbortSignal.abort(new HedgerowError("fenced", "the lock was taken over")) },
    "fenced",
  ],
  ["without time left", { timeoutMs: 0 }, "unavailable"],
  ["after its deadline", { timeoutMs: -5 }, "unavailable"],
];

export function callsContract(makeWorld: MakeWorld): void {
  describe("calls", () => {
    const { world, store, other, fence } = useWorld(makeWorld);

    /** Expects that no call of `everyCall` had an effect. */
    const expectNothingDone = async (claim: Fence): Promise<void> => {
      expect(await other().lock.read("fresh")).toBeNull();
      expect(await other().log.read("fresh", -1)).toEqual([]);
      expect(await other().log.read("__hedge/semaphore/fresh", -1)).toEqual([]);
      const row = await other().lock.read(claim.name);
      expect(row?.ageMs).toBeLessThan(Number.POSITIVE_INFINITY);
    };

    test("each call gets a response within its timeout", async () => {
      const claim = await fence();
      await Promise.all(everyCall(store(), claim, { timeoutMs: 60_000 }));
      await store().ping();
    });

    test.each(ENDED)("a call %s does nothing", async (_, options, code) => {
      const claim = await fence();
      for (const call of everyCall(store(), claim, options)) await expectCode(call, code);
      await expectNothingDone(claim);
    });

    test("a closed store throws `stopped`, can be closed again, and does not affect others", async () => {
      const claim = await fence();
      await store().close();
      await store().close();
      for (const call of everyCall(store(), claim)) await expectCode(call, "stopped");
      await expectNothingDone(claim);
      await append(other().log, [entry("k", "1", "v")], claim);
      await other().ping();
    });

    test("a store without a log table has locks, but no log and no semaphores", async () => {
      const bare = await world().connect({ log: false });
      expect(bare.log).toBeNull();
      expect(bare.semaphores).toBeNull();
      const claim = await fence("demo");
      expect(await bare.lock.renew("demo", claim.token)).toBe("renewed");
      await bare.ping();
      await bare.close();
    });
  });
}
