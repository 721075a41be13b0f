// Controls: each test breaks a rule on purpose, and the simulation's checkers must find the violations.
import { describe, setDefaultTimeout, test } from "bun:test";
import { HedgerowError } from "../../../src/errors.ts";
import type { Clock } from "../../../src/runtime/runtime.ts";
import type { Commit, Store } from "../../../src/store/ports.ts";
import { expectFound } from "../control.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import { changed, changedStore, type StoreChanges } from "../world/changed-store.ts";
import { type RunOptions, runSeed } from "../world/run-seed.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const SECONDS = 1_000;

/** Returns a function that runs a seed with these options, and returns its violations. */
const runWith = (options: RunOptions) => (seed: number) =>
  runSeed(seed, { ...options, hasKeys: false }).violations;

describe("without fence and deadline checks", () => {
  const run = runWith({ protections: false });
  test("two lead at once", () => expectFound([2], run, /lead at once/));
  test("a leader continues after another node took the row", () =>
    expectFound([122], run, /leads, though/));
  test("two hold a lock", () => expectFound([7], run, /hold short at once/));
  test("Hedgerow nodes continue to lead when a contender of the Go system has the lock", () =>
    expectFound([8], run, /leads, though 10\.0\.1\./));
});

describe("with a database", () => {
  const runWithStore = (changes: StoreChanges) => runWith({ store: changedStore(changes) });
  const withoutConditions = (commit: Commit): Commit => ({ ...commit, expected: [] });
  const typeError = () => Promise.reject(new TypeError("undefined is not an object"));

  test("whose tokens fall: they do not increase", () => {
    let token = Number.MAX_SAFE_INTEGER;
    const run = runWithStore({
      lock: (real) => ({
        acquire: async (takeover) => {
          const result = await real.acquire(takeover);
          return result.kind === "acquired" ? { ...result, token: --token } : result;
        },
        acquireFree: async (contender) => ((await real.acquireFree?.(contender)) ? --token : null),
      }),
    });
    expectFound([1], run, /^token \d+ follows/, /^token \d+ of lock \w+ follows/);
  });

  test("that loses one in ten acknowledged writes", () => {
    let writes = 0;
    const run = runWithStore({
      log: (real) => ({
        commit: async (commit, fence) =>
          writes++ % 10 > 0
            ? real.commit(commit, fence)
            : {
                kind: "committed",
                timestamps: commit.rows.map(() => writes),
                time: await real.time(),
              },
      }),
    });
    expectFound([1], run, /^acknowledged .* is lost/, /is not linearizable: {"kind":"put"/);
  });

  test("that returns other times and stores other values", () => {
    const run = runWithStore({
      log: (real) => ({
        commit: async (commit, fence) => {
          const rows = commit.rows.map((row) => ({ ...row, value: `not ${row.value}` }));
          const outcome = await real.commit({ ...commit, rows }, fence);
          return outcome.kind === "committed"
            ? { ...outcome, timestamps: rows.map(() => 1) }
            : outcome;
        },
      }),
    });
    expectFound(
      [1],
      run,
      /was never put so/,
      /has another time/,
      /is older than one acknowledged before it began/,
    );
  });

  test("that checks no condition: two puts follow one version", () => {
    const run = runWithStore({
      log: (real) => ({
        commit: (commit, fence) => real.commit(withoutConditions(commit), fence),
      }),
    });
    expectFound([1], run, / follows .*, not /, /is not linearizable/);
  });

  test("that returns old values: gets are not linearizable", () => {
    const run = runWithStore({
      log: (real) => ({ read: async (key, limit) => (await real.read(key, limit)).slice(1) }),
    });
    expectFound([1], run, /is not linearizable: {"kind":"get"/);
  });

  test("whose reads skip a version: so do watchers", () => {
    const run = runWithStore({
      log: (real) => ({
        readAfter: async (...call) => {
          const page = await real.readAfter(...call);
          return page.length > 1 ? page.slice(1) : page;
        },
      }),
    });
    expectFound([1], run, /: it saw id-/);
  });

  test("whose reads repeat a version: so do watchers", () => {
    const run = runWithStore({
      log: (real) => ({
        readAfter: (key, after, ...rest) =>
          real.readAfter(key, after && { ...after, timestamp: after.timestamp - 1_000 }, ...rest),
      }),
    });
    expectFound([1], run, /: it saw id-/);
  });

  test("that returns only the first page of each position: watchers stop early", () => {
    const positions = new Set<string>();
    const run = runWithStore({
      log: (real) => ({
        readAfter: async (key, after, ...rest) => {
          const position = `${key} ${after?.id}`;
          if (positions.has(position)) return [];
          positions.add(position);
          return real.readAfter(key, after, ...rest);
        },
      }),
    });
    expectFound([1], run, /saw nothing after/);
  });

  test("that rejects a put after writing it: conflicts with existing entries", () => {
    const run = runWithStore({
      log: (real) => ({
        commit: async (commit, fence) => {
          const outcome = await real.commit(withoutConditions(commit), fence);
          return commit.expected.length > 0 ? { kind: "refused" } : outcome;
        },
        lookUp: async (lookup) => ({
          ...(await real.lookUp(lookup)),
          versions: lookup.ids.map(() => null),
        }),
      }),
    });
    expectFound([1], run, / ended with conflict, and is there/);
  });

  test("that fails watchers permanently, and others with an internal error", () => {
    const run = runWithStore({
      log: (real) => ({
        read: typeError,
        readAfter: (...call) =>
          call[1] === null
            ? real.readAfter(...call)
            : Promise.reject(new HedgerowError("store_failed", "no such column")),
      }),
      semaphores: () => ({ read: typeError }),
    });
    expectFound([1], run, / watches .*: it ended with store_failed/, /^internal error: /);
  });

  test("that never deletes permits: some are left, and the last are unavailable", () => {
    const run = runWithStore({
      semaphores: (real) => ({
        change: (changes, fence) =>
          real.change(
            changes.map((change) => ({ ...change, release: [] })),
            fence,
          ),
      }),
    });
    expectFound([1], run, /^a permit of \w+ is left to/);
  });

  test("that forgets permits: the next leader gives more than the limit", () => {
    const run = runWithStore({
      semaphores: (real) => ({
        read: async () => ({ limit: null, permits: [] }),
        change: (changes, ...call) =>
          real.change(
            changes.map((change) => ({ ...change, limit: 1_000 })),
            ...call,
          ),
      }),
    });
    expectFound([1], run, / hold \w+ at once, of \d/);
  });

  test("that lets no node take over a lock's row: no node leads or holds a lock", () => {
    const run = runWithStore({
      lock: (real) => ({
        acquire: async ({ name }) => ({ kind: "refused", row: await real.read(name) }),
        acquireFree: async () => null,
      }),
    });
    expectFound(
      [1],
      run,
      /^nobody leads \d+/,
      /^not whole \d+/,
      /^\d+ locks did not work/,
      /^\d+ permits did not work/,
      /^a send at .* after recovery: /,
      /^a noAppend put at .* after recovery: /,
    );
  });

  test("that commits nothing: puts do not work after recovery", () => {
    const commit = () => Promise.reject(new HedgerowError("store_failed", "the disk is full"));
    expectFound([1], runWithStore({ log: () => ({ commit }) }), /^a put after recovery: /);
  });

  test("that stops renewing sessions: no session is renewed after recovery", () => {
    const run = (seed: number) => {
      let renewals = 0;
      const store = (real: Store): Store =>
        changed(real, {
          shards: (lockName) => {
            const shards = real.shards(lockName);
            return changed(shards, {
              heartbeat: (session) =>
                renewals++ < 30
                  ? shards.heartbeat(session)
                  : Promise.reject(new HedgerowError("unavailable", "the row is locked")),
            });
          },
        });
      return runWith({ store, faultsMs: 5 * SECONDS })(seed);
    };
    expectFound([5], run, /^a session is not renewed /);
  });

  test("that lets contenders ignore markers of the Go system at once", () => {
    const changes: StoreChanges = {
      lock: (real) => ({
        read: async (name) => {
          const row = await real.read(name);
          return row?.ageMs === null ? { ...row, ageMs: Infinity } : row;
        },
        acquire: async (takeover) => {
          const beat = (await real.read(takeover.name))?.heartbeatId;
          const isMarked = beat?.includes("marked") === true;
          return real.acquire(isMarked ? { ...takeover, watchedHeartbeatId: beat } : takeover);
        },
      }),
    };
    expectFound([4], runWithStore(changes), /took over .* ms after a Go contender's marker/);
  });
});

test("with slow clocks, and a database that ignores the token, writes with old tokens are committed", () => {
  const store = changedStore({
    log: (real) => ({ commit: (commit) => real.commit(commit, null) }),
  });
  const clock = (real: Clock): Clock =>
    changed(real, {
      now: () => real.now() / 4,
      wallMicros: () => real.wallMicros(),
      schedule: (ms, run) => real.schedule(4 * ms, run),
    });
  const run = runWith({ store, clock });
  expectFound(
    [181],
    run,
    /a write under token \d+ committed after takeover/,
    /wrote as a former leader/,
  );
});

test("with clocks whose longer timers never fire, calls do not end by their deadlines", () => {
  const clock = (real: Clock): Clock =>
    changed(real, {
      now: () => real.now(),
      wallMicros: () => real.wallMicros(),
      schedule: (ms, run) => (ms < 3 * SECONDS ? real.schedule(ms, run) : { cancel() {} }),
    });
  expectFound(
    [1],
    runWith({ clock }),
    /^put at \d+ did not end by its deadline/,
    /^acquire at \d+ did not end by its deadline/,
    /^acquire of \w+ at \d+ did not end by its deadline/,
  );
});
