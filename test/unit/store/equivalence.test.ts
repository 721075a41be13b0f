import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { HedgerowError } from "../../../src/errors.ts";
import { commitOf } from "../../kit/append.ts";
import { connectFull, entry, type FullStore } from "../../contract/world.ts";
import { type HandWorld, memoryWorld, sqliteWorld } from "../../contract/worlds.ts";

const LOCK = "leader";
const kind = <K extends string>(...kinds: K[]) => fc.constantFrom(...kinds);
/** Difference between the token of a call and the lock's token. */
const off = fc.constantFrom(0, 0, 0, 0, 0, 0, 0, -1, 1);
const key = fc.constantFrom("k", "l", "__hedge/semaphore/s", "__caller=x:1");
const row = fc.tuple(key, fc.constantFrom("-", "1", "2"), fc.constantFrom("", "v", "w"));
const rows = fc.uniqueArray(row, { maxLength: 4, selector: ([of, id]) => `${of} ${id}` });
const expected = fc.array(fc.record({ key, id: fc.constantFrom("", "-", "1") }), { maxLength: 1 });
const userKey = fc.constantFrom("k", "l");
const prefix = fc.constantFrom("", "k", "__");
/** Microseconds before the table's end. */
const back = fc.constantFrom(0, 1, 3, 1e6, Infinity);
const count = fc.constantFrom(1, 2, 9);
const name = fc.constantFrom("s", "s", "t");
const limit = fc.constantFrom(1, 2, 2);
const claims = fc.array(
  fc.tuple(fc.constantFrom("x:1", "y:2", "z:3"), fc.constantFrom("g", "g", "h")),
  { maxLength: 3 },
);

const step = fc.oneof(
  fc.record({ do: kind("pass"), ms: fc.nat(900) }),
  fc.record({ do: kind("jump wall"), ms: fc.integer({ min: -5_000, max: 5_000 }) }),
  fc.record({ do: kind("delete row", "read row", "read row") }),
  fc.record({ do: kind("take"), off, none: fc.boolean(), minAgeMs: fc.constantFrom(0, 500) }),
  fc.record({ do: kind("renew", "release"), off }),
  fc.record({ do: kind("commit"), off: fc.option(off), rows, expected }),
  fc.record({ do: kind("look up"), key }),
  fc.record({ do: kind("changes", "newest"), prefix, back, count }),
  fc.record({ do: kind("trim"), key: userKey, keep: fc.nat(2), back, count }),
  fc.record({ do: kind("read"), key, limit: fc.integer({ min: -4, max: 5 }) }),
  fc.record({ do: kind("change"), off, name, limit, release: claims, acquire: claims }),
  fc.record({ do: kind("permits"), name }),
);
type Step = typeof step extends fc.Arbitrary<infer Value> ? Value : never;

/** Runs a step. Its result must be equal on every store. */
async function run(step: Step, world: HandWorld, store: FullStore): Promise<unknown> {
  const { lock, log, semaphores } = store;
  const current = (await lock.read(LOCK))?.token ?? 0;
  const claim = (off: number) => ({ name: LOCK, token: Math.max(0, current + off) });
  const end = await log.end();
  const position = (back: number) => Math.max(0, end - back);
  switch (step.do) {
    case "pass":
      return world.passMs(step.ms);
    case "jump wall":
      return world.clock.jumpWallMs(step.ms);
    case "delete row":
      return world.deleteLockRow(LOCK);
    case "read row":
      return withoutBeat(await lock.read(LOCK));
    case "take": {
      const expectedToken = step.none ? null : claim(step.off).token;
      const takeover = { name: LOCK, writer: "w:1", leaseMs: 2_000, minAgeMs: step.minAgeMs };
      return withoutBeat(await lock.acquire({ ...takeover, expectedToken }));
    }
    case "renew":
      return lock.renew(LOCK, claim(step.off).token);
    case "release":
      return lock.release(LOCK, claim(step.off).token);
    case "commit": {
      const commit = commitOf(
        step.rows.map((row) => entry(...row)),
        { expected: step.expected },
      );
      return log.commit(commit, step.off === null ? null : claim(step.off));
    }
    case "look up":
      return log.lookUp({ keys: [step.key], ids: [{ key: step.key, id: "1" }], locks: [LOCK] });
    case "changes":
      return log.changes(step.prefix, position(step.back), { count: step.count, bytes: 1e6 });
    case "newest":
      return log.newest(step.prefix, position(step.back), null, { count: step.count, bytes: 1e6 });
    case "trim":
      return log.trim(
        [{ key: step.key, before: position(step.back) + 1 }],
        step.keep,
        step.count,
        null,
      );
    case "read":
      return log.read(step.key, step.limit);
    case "change": {
      const permit = { holder: "h:1", incarnation: 1, detached: false };
      const change = {
        semaphore: step.name,
        limit: step.limit,
        release: step.release.map(([owner, grant]) => ({ owner, grant })),
        acquire: step.acquire.map(([owner, grant]) => ({ ...permit, owner, grant })),
      };
      return semaphores.change([change], claim(step.off));
    }
    case "permits":
      return semaphores.read(step.name);
  }
}

/** Removes the heartbeat's id, which each store writes in its own way. */
function withoutBeat(result: unknown): string | undefined {
  return JSON.stringify(result, (field, inner: unknown) => {
    if (field === "heartbeatId") return undefined;
    return inner === Number.POSITIVE_INFINITY ? "Infinity" : inner;
  });
}

async function outcomeOf(step: Step, world: HandWorld, store: FullStore): Promise<unknown> {
  try {
    return await run(step, world, store);
  } catch (error) {
    if (!(error instanceof HedgerowError)) throw error;
    return { error: error.code, message: error.message };
  }
}

test("SQLite and memory respond identically to every history of calls, to the microsecond", async () => {
  await fc.assert(
    fc.property(fc.array(step, { minLength: 50, maxLength: 120 }), async (steps) => {
      await using memory = await memoryWorld();
      await using sqlite = await sqliteWorld();
      const inMemory = await connectFull(memory);
      const inSqlite = await connectFull(sqlite);
      for (const step of steps) {
        const expected = await outcomeOf(step, memory, inMemory);
        expect(await outcomeOf(step, sqlite, inSqlite)).toEqual(expected as never);
      }
      await inSqlite.close();
    }),
    // Shrinking could use up the test's time, and hide the failure.
    { numRuns: 40, plugins: [fc.interruptAfterTimeLimit(50_000, { failOnInterrupt: true })] },
  );
});
