// One item for each customer: ten times as many cost at most twelve times the calls and rows, and leave nothing behind.
// `bench growth` measures the same with real processes.
import { expect, setDefaultTimeout, test } from "bun:test";
import type { Store } from "../../../src/store/ports.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { changedStore } from "../world/changed-store.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { HOUR_MS, LifetimeStory, LONG_LEASE_MS, MINUTE_MS } from "./lifetime-kit.ts";
import { Watcher } from "./watcher.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const SIZES = { fixed: 1, small: 20, large: 200 };
const MAX_RATIO = 12;
/** A smaller cost beyond the fixed one counts as this. A cost that does not grow would otherwise have any ratio. */
const MIN_COST = 20;
/** The items end one after another within this time, at each size. */
const ENDING_MS = MINUTE_MS;

/** Ends an item, and checks that it has lasted. */
type End = () => unknown;

interface Thing {
  create(node: SimulatedNode, id: number, count: number): Promise<End>;
  /** Time after which the last rows of ended items are gone. Default: the items store no rows that expire. */
  readonly erasedAfterMs?: number;
}

function releaseOf(claim: { readonly held: boolean; release(): Promise<void> }): End {
  return () => {
    expect(claim.held).toBe(true);
    return claim.release();
  };
}

const lockOf = ({ core }: SimulatedNode, id: number) =>
  core.locks.lock(`customer-${id}`, { leaseMs: LONG_LEASE_MS }).acquire();

const THINGS = {
  locks: {
    create: async (node, id) => releaseOf(await lockOf(node, id)),
    erasedAfterMs: 12 * MINUTE_MS,
  },
  semaphores: {
    create: async ({ core }, id) =>
      releaseOf(await core.semaphores.semaphore(`customer-${id}`, 3).acquire()),
  },
  "ephemeral keys with a lock each": {
    async create(node, id) {
      const fence = await lockOf(node, id);
      await node.core.log.put(`customer-${id}`, "up", { ephemeral: true, fence });
      return releaseOf(fence);
    },
    erasedAfterMs: HOUR_MS + 2 * MINUTE_MS,
  },
  "keys with a ttl": {
    async create({ core }, id, count) {
      const ttl = 2 * MINUTE_MS + Math.round((ENDING_MS * id) / count);
      await core.log.put(`customer-${id}`, "up", { ttl });
      return () => {};
    },
    erasedAfterMs: HOUR_MS + 3 * MINUTE_MS,
  },
  watches: {
    async create(node, id) {
      const watcher = new Watcher(node, "", `watched-${id}`);
      return async () => {
        await node.core.log.put(`watched-${id}`, "news");
        await new Promise<void>((resolve) => node.machine.schedule(200, resolve));
        expect(watcher.values).toEqual(["news"]);
        watcher.end();
      };
    },
  },
  topics: {
    create: async ({ core }, id) => core.topics.subscribe(`customer-${id}`, () => {}),
  },
} satisfies Record<string, Thing>;

/** The elements of a result's lists, or else 1. */
function rowsOf(result: unknown): number {
  const lists = [result, ...Object.values(Object(result))].filter(Array.isArray);
  return lists.length === 0 ? 1 : lists.reduce((rows, list) => rows + list.length, 0);
}

function counted(store: Store, counts: { calls: number; rows: number }): Store {
  const countAll = <Part extends object>(part: Part): Partial<Part> =>
    Object.fromEntries(
      methodsOf(part).map(([name, method]) => [
        name,
        (...given: unknown[]) => {
          const result = method.apply(part, given);
          counts.calls++;
          void Promise.resolve(result).then(
            (value) => (counts.rows += rowsOf(value)),
            () => {},
          );
          return result;
        },
      ]),
    ) as Partial<Part>;
  return changedStore({ lock: countAll, log: countAll, semaphores: countAll })(store);
}

function methodsOf(part: object): [string, (...given: unknown[]) => unknown][] {
  const methods: [string, () => unknown][] = [];
  for (const name in part) methods.push([name, Reflect.get(part, name)]);
  return methods.filter(([, member]) => typeof member === "function");
}

/** Creates the items, changes the leader, lets them idle, and ends them. `change` wraps the counted store. */
function live(
  { create, erasedAfterMs = 0 }: Thing,
  count: number,
  change = (store: Store) => store,
) {
  const counts = { calls: 0, rows: 0 };
  const store = (given: Store) => change(counted(given, counts));
  const story = new LifetimeStory({}, { nodes: 2, leaseMs: LONG_LEASE_MS, postgres: true, store });
  const [, node] = story.leaderFirst();
  const startedAt = story.now;
  const ends = story.value(
    Promise.all(Array.from({ length: count }, (_, id) => create(node, id, count))),
  );
  story.failOver();
  story.pass(startedAt + 2 * MINUTE_MS - story.now);
  const ending = ends.map((end) => {
    const ended = end();
    story.pass(ENDING_MS / count);
    return ended;
  });
  story.value(Promise.all(ending));
  story.pass(erasedAfterMs);
  expect(story.wrong).toEqual([]);
  const { database } = story.cluster;
  const names = [...database.locks.rows.keys(), ...database.logRows().flatMap(({ key }) => key)];
  return { ...counts, rowsLeft: names.filter((name) => name.includes("customer-")).length };
}

function growthOf(thing: Thing, change?: (store: Store) => Store) {
  const fixed = live(thing, SIZES.fixed, change);
  const small = live(thing, SIZES.small, change);
  const large = live(thing, SIZES.large, change);
  const ratio = (cost: "calls" | "rows") =>
    (large[cost] - fixed[cost]) / Math.max(MIN_COST, small[cost] - fixed[cost]);
  return { calls: ratio("calls"), rows: ratio("rows"), rowsLeft: large.rowsLeft };
}

test.each(Object.entries(THINGS))(
  "ten times the %s cost at most twelve times the calls and rows, and leave no row",
  (_, thing) => {
    const growth = growthOf(thing);
    expect(growth.calls).toBeLessThanOrEqual(MAX_RATIO);
    expect(growth.rows).toBeLessThanOrEqual(MAX_RATIO);
    expect(growth.rowsLeft).toBe(0);
  },
);

test("negative control: a store that lists all locks at each release, and deletes no row, breaks both rules", () => {
  const wasteful = changedStore({
    lock: (lock) => ({
      async release(...given) {
        await lock.listHeld(1_000);
        return await lock.release(...given);
      },
      remove: async () => 0,
    }),
  });
  const { rows, rowsLeft } = growthOf(THINGS.locks, wasteful);
  expect(rows).toBeGreaterThan(MAX_RATIO);
  expect(rowsLeft).toBe(SIZES.large);
});
