import { expect, test } from "bun:test";
import { ReleasedLocks } from "../../../../src/claims/locks/released-locks.ts";
import { silentLogger } from "../../../../src/observe/logger.ts";
import { sleep } from "../../../../src/runtime/operation.ts";
import type { Fence } from "../../../../src/store/ports.ts";
import { ManualClock } from "../../../kit/manual-clock.ts";

const MINUTE_MS = 60_000;
/** Milliseconds that each call to the store takes. */
const CALL_MS = 20;

/** Sweepers on a table of released locks. Rows differ by identity. Each term has a new sweeper, as after a restart. */
class Sweeps {
  readonly clock = new ManualClock();
  rows: Fence[] = [];
  lists = 0;
  #removed = new Set<Fence>();
  #term = 0;
  #sweeper: ReleasedLocks | null = null;

  get size(): number {
    return this.rows.length - this.#removed.size;
  }

  startTerm(): void {
    const { clock } = this;
    const { signal: shutdown } = new AbortController();
    const token = ++this.#term;
    let start = 0;
    const store = {
      listReleased: async (after: string | null, limit: number) => {
        this.lists++;
        await sleep(clock, CALL_MS, shutdown);
        if (after === null) {
          this.rows = this.rows.filter((row) => !this.#removed.has(row));
          this.#removed.clear();
        }
        start = after === null ? 0 : start + limit;
        return this.rows.slice(start, start + limit);
      },
      remove: async (locks: readonly Fence[]) => {
        await sleep(clock, CALL_MS, shutdown);
        for (const lock of locks) this.#removed.add(lock);
      },
    };
    const options = {
      store,
      runtime: { clock },
      logger: silentLogger,
      directory: { newest: { token } },
      leadership: { heldLease: () => (token === this.#term ? { token } : null) },
      shutdown,
    };
    this.#sweeper = new ReleasedLocks(options as never);
    void this.#sweeper.sweepDuringTerm();
  }

  /** Adds released locks whose tokens have this age. */
  release(count: number, ageMs = 0): void {
    const token = this.clock.wallMicros() - ageMs * 1e3;
    for (let i = 0; i < count; i++) {
      this.rows.push({ name: "job", token });
      this.#sweeper?.countRelease();
    }
  }

  async pass(ms: number, perSecond = 0): Promise<void> {
    for (let passed = 0; passed < ms; passed += CALL_MS) {
      this.release((perSecond * CALL_MS) / 1e3);
      this.clock.pass(CALL_MS);
      for (let turn = 0; turn < 12; turn++) await null;
    }
  }
}

test.each([
  ["one leader", Infinity],
  ["a new leader every 2 minutes", 2],
])(
  "1,000 new names a second and %s: the table stays below 9 minutes of names",
  async (_, termMinutes) => {
    const sweeps = new Sweeps();
    for (let minute = 0; minute < 16; minute++) {
      if (minute % termMinutes === 0) sweeps.startTerm();
      await sweeps.pass(MINUTE_MS, 1_000);
      expect(sweeps.size).toBeLessThan(9 * 60 * 1_000);
    }
  },
);

test("an idle leader lists released locks every 5 minutes, and not at the start of its term", async () => {
  const sweeps = new Sweeps();
  sweeps.startTerm();
  await sweeps.pass(4.9 * MINUTE_MS);
  expect(sweeps.lists).toBe(0);
  await sweeps.pass(10 * MINUTE_MS);
  expect(sweeps.lists).toBe(2);
});

test.each([
  ["an old token", 60 * MINUTE_MS, 1, 1.5],
  ["a new token", 0, 6, 7],
  ["a token from the future", -60 * MINUTE_MS, 5, 5.5],
])(
  "a released lock with %s is deleted in time, and not early",
  async (_, ageMs, keptMinutes, goneMinutes) => {
    const sweeps = new Sweeps();
    sweeps.startTerm();
    sweeps.release(100, ageMs);
    await sweeps.pass(keptMinutes * MINUTE_MS);
    expect(sweeps.size).toBe(100);
    await sweeps.pass((goneMinutes - keptMinutes) * MINUTE_MS);
    expect(sweeps.size).toBe(0);
  },
);

test("a former leader deletes nothing that it has listed", async () => {
  const sweeps = new Sweeps();
  sweeps.startTerm();
  sweeps.release(100, 60 * MINUTE_MS);
  await sweeps.pass(MINUTE_MS);
  sweeps.startTerm();
  await sweeps.pass(2 * MINUTE_MS);
  expect([sweeps.lists, sweeps.size]).toEqual([1, 100]);
});
