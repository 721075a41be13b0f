import { expect, test } from "bun:test";
import { HedgerowError } from "../../../../src/errors.ts";
import { PermitCommitter } from "../../../../src/claims/permits/leader/permit-allocator.ts";
import type {
  AcquireOutcome,
  Fence,
  PermitChange,
  SemaphoreStore,
} from "../../../../src/store/ports.ts";

const permit = (owner: string) => ({
  owner,
  grant: "g",
  holder: "h:1",
  incarnation: 5,
  detached: false,
});

function taking(semaphore: string, count = 1): PermitChange {
  const acquire = Array.from({ length: count }, (_, i) => permit(`o${i}`));
  return { semaphore, limit: 1_000, release: [], acquire };
}

/** A store that responds when the test calls `answer`. */
class SlowStore implements Pick<SemaphoreStore, "change"> {
  readonly batches: (readonly PermitChange[])[] = [];
  readonly fences: (Fence | null)[] = [];
  #answer: ((error?: Error) => void) | null = null;

  change(changes: readonly PermitChange[], fence: Fence | null): Promise<AcquireOutcome[][]> {
    this.batches.push(changes);
    this.fences.push(fence);
    return new Promise((resolve, reject) => {
      this.#answer = (error) => {
        if (error !== undefined) reject(error);
        else resolve(changes.map(({ acquire }) => acquire.map(() => "acquired")));
      };
    });
  }

  async answer(error?: Error): Promise<void> {
    this.#answer?.(error);
    await Bun.sleep(0);
  }

  get sizes(): number[] {
    return this.batches.map((batch) => batch.length);
  }
}

const FENCE: Fence = { name: "leader lock", token: 1 };

function start(leads: () => boolean = () => true) {
  const store = new SlowStore();
  const claim = () => (leads() ? { token: 1, fence: FENCE } : null);
  const committer = new PermitCommitter(store, claim);
  return { store, committer };
}

test("the first change is written at once; those that arrive meanwhile share the next transaction", async () => {
  const { store, committer } = start();
  const first = committer.write(taking("a", 2));
  const others = ["b", "c", "d"].map((name) => committer.write(taking(name)));
  expect(store.sizes).toEqual([1]);
  await store.answer();
  expect(await first).toEqual(["acquired", "acquired"]);
  expect(store.sizes).toEqual([1, 3]);
  await store.answer();
  expect(await Promise.all(others)).toEqual([["acquired"], ["acquired"], ["acquired"]]);
  void committer.write(taking("e"));
  expect(store.sizes).toEqual([1, 3, 1]);
});

test("a transaction has maximum numbers of semaphores and of permits, unless a single change exceeds them", async () => {
  const { store, committer } = start();
  void committer.write(taking("first"));
  for (let i = 0; i < 100; i++) void committer.write(taking(`s${i}`));
  for (const [name, count] of [
    ["large", 900],
    ["medium", 600],
    ["small", 1],
  ] as const) {
    void committer.write(taking(name, count));
  }
  void committer.write(taking("huge", 2_000));
  void committer.write(taking("last"));
  for (let i = 0; i < 10; i++) await store.answer();
  // Of the 100 changes of one permit, 64 are written first, then 36 with the change of 900. The largest change is alone.
  expect(store.sizes).toEqual([1, 64, 37, 2, 1, 1]);
});

test("all changes of a transaction get its error, and the next one continues", async () => {
  const { store, committer } = start();
  const failing = committer.write(taking("a")).catch((error: unknown) => error);
  const next = committer.write(taking("b"));
  const error = new HedgerowError("outcome_unknown", "no reply");
  await store.answer(error);
  expect(await failing).toBe(error);
  await store.answer();
  expect(await next).toEqual(["acquired"]);
});

test("each transaction has the term's fence, and there is none once the term is over", async () => {
  let leads = true;
  const { store, committer } = start(() => leads);
  const first = committer.write(taking("a"));
  const second = committer.write(taking("b")).catch((error: unknown) => error);
  leads = false;
  await store.answer();
  await first;
  expect(HedgerowError.is(await second, "not_leader")).toBe(true);
  expect(store.fences).toEqual([FENCE]);
});
