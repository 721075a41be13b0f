// Controls: each test breaks a rule on purpose, and the simulation's checkers must find the violations.
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { HedgerowError } from "../../../src/errors.ts";
import type { Clock } from "../../../src/runtime/runtime.ts";
import type { Commit } from "../../../src/store/ports.ts";
import { changed, changedStore, type StoreChanges } from "../world/changed-store.ts";
import { type RunOptions, runSeed } from "../world/run-seed.ts";

const SECONDS = 1_000;
// A search may need all of MOST_RUNS, and each change of the code changes the seeds that find a violation.
setDefaultTimeout(300 * SECONDS);

const FEW = [1, 2, 3];
const MOST_RUNS = 100;

function violationsOf(seeds: readonly number[], options: RunOptions): string[] {
  return seeds.flatMap((seed) => runSeed(seed, { ...options, hasKeys: false }).violations);
}

function expectFound(violations: readonly string[], ...expected: readonly RegExp[]): void {
  for (const what of expected) expect(violations).toContainEqual(expect.stringMatching(what));
}

/** Runs every `step`th seed until the expected violation is found. */
function search(options: RunOptions, step = 1): (what: RegExp) => void {
  const violations: string[] = [];
  let runs = 0;
  return (what) => {
    while (runs < MOST_RUNS && !violations.some((violation) => what.test(violation))) {
      violations.push(...runSeed(step * ++runs, { ...options, hasKeys: false }).violations);
    }
    expectFound(violations, what);
  };
}

describe("without fence and deadline checks", () => {
  const expectShown = search({ protections: false });
  test("two lead at once", () => expectShown(/lead at once/));
  test("a leader continues after another node took the row", () => expectShown(/leads, though/));
  test("two hold a lock", () => expectShown(/hold short at once/));
  test("Hedgerow nodes continue to lead when a contender of the Go system has the lock", () =>
    search({ protections: false }, 4)(/leads, though 10\.0\.1\./));
});

describe("with a database", () => {
  const violationsWith = (changes: StoreChanges, seeds: readonly number[] = FEW) =>
    violationsOf(seeds, { store: changedStore(changes) });
  const withoutConditions = (commit: Commit): Commit => ({ ...commit, expected: [] });
  const typeError = () => Promise.reject(new TypeError("undefined is not an object"));

  test("whose tokens fall: they do not increase", () => {
    let token = Number.MAX_SAFE_INTEGER;
    const violations = violationsWith({
      lock: (real) => ({
        acquire: async (takeOver) => {
          const result = await real.acquire(takeOver);
          return result.kind === "acquired" ? { ...result, token: --token } : result;
        },
        acquireFree: async (contender) => ((await real.acquireFree?.(contender)) ? --token : null),
      }),
    });
    expectFound(violations, /^token \d+ follows/, /^token \d+ of lock \w+ follows/);
  });

  test("that loses one in ten acknowledged writes", () => {
    let writes = 0;
    const violations = violationsWith({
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
    expectFound(violations, /^acknowledged .* is lost/, /is not linearizable: {"kind":"put"/);
  });

  test("that returns other times and stores other values", () => {
    const violations = violationsWith({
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
      violations,
      /was never put so/,
      /has another time/,
      /is older than one acknowledged before it began/,
    );
  });

  test("that checks no condition: two puts follow one version", () => {
    const violations = violationsWith({
      log: (real) => ({
        commit: (commit, fence) => real.commit(withoutConditions(commit), fence),
      }),
    });
    expectFound(violations, / follows .*, not /, /is not linearizable/);
  });

  test("that returns old values: gets are not linearizable", () => {
    const violations = violationsWith({
      log: (real) => ({ read: async (key, limit) => (await real.read(key, limit)).slice(1) }),
    });
    expectFound(violations, /is not linearizable: {"kind":"get"/);
  });

  test("whose reads skip a version: so do watchers", () => {
    const violations = violationsWith({
      log: (real) => ({
        readAfter: async (...call) => {
          const page = await real.readAfter(...call);
          return page.length > 1 ? page.slice(1) : page;
        },
      }),
    });
    expectFound(violations, /: it saw id-/);
  });

  test("whose reads repeat a version: so do watchers", () => {
    const violations = violationsWith({
      log: (real) => ({
        readAfter: (key, after, ...rest) =>
          real.readAfter(key, after && { ...after, timestamp: after.timestamp - 1_000 }, ...rest),
      }),
    });
    expectFound(violations, /: it saw id-/);
  });

  test("that returns only the first page of each position: watchers stop early", () => {
    const positions = new Set<string>();
    const violations = violationsWith({
      log: (real) => ({
        readAfter: async (key, after, ...rest) => {
          const position = `${key} ${after?.id}`;
          if (positions.has(position)) return [];
          positions.add(position);
          return real.readAfter(key, after, ...rest);
        },
      }),
    });
    expectFound(violations, /saw nothing after/);
  });

  test("that rejects a put after writing it: conflicts with existing entries", () => {
    const violations = violationsWith({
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
    expectFound(violations, / ended with conflict, and is there/);
  });

  test("that fails watchers permanently, and others with an internal error", () => {
    const violations = violationsWith({
      log: (real) => ({
        read: typeError,
        readAfter: (...call) =>
          call[1] === null
            ? real.readAfter(...call)
            : Promise.reject(new HedgerowError("store_failed", "no such column")),
      }),
      semaphores: () => ({ read: typeError }),
    });
    expectFound(violations, / watches .*: it ended with store_failed/, /^internal error: /);
  });

  test("that never deletes permits: some are left, and the last are unavailable", () => {
    const violations = violationsWith({
      semaphores: (real) => ({
        change: (changes, fence) =>
          real.change(
            changes.map((change) => ({ ...change, release: [] })),
            fence,
          ),
      }),
    });
    expectFound(violations, /^a permit of \w+ is left to/);
  });

  test("that forgets permits: the next leader gives more than the limit", () => {
    const violations = violationsWith({
      semaphores: (real) => ({
        read: async () => ({ limit: null, permits: [] }),
        change: (changes, ...call) =>
          real.change(
            changes.map((change) => ({ ...change, limit: 1_000 })),
            ...call,
          ),
      }),
    });
    expectFound(violations, / hold \w+ at once, of \d/);
  });

  test("that lets no node take over a lock's row: no node leads or holds a lock", () => {
    const violations = violationsWith({
      lock: (real) => ({
        acquire: async ({ name }) => ({ kind: "refused", row: await real.read(name) }),
        acquireFree: async () => null,
      }),
    });
    expectFound(
      violations,
      /^nobody leads \d+/,
      /^not whole \d+/,
      /^\d+ locks did not work/,
      /^\d+ permits did not work/,
    );
  });

  test("that commits nothing: puts do not work after recovery", () => {
    const commit = () => Promise.reject(new HedgerowError("store_failed", "the disk is full"));
    expectFound(violationsWith({ log: () => ({ commit }) }, [1]), /^a put after recovery: /);
  });

  test("that lets contenders ignore markers of the Go system at once", () => {
    const changes: StoreChanges = {
      lock: (real) => ({
        read: async (name) => {
          const row = await real.read(name);
          return row?.ageMs === null ? { ...row, ageMs: Infinity } : row;
        },
        acquire: async (takeOver) => {
          const beat = (await real.read(takeOver.name))?.heartbeatId;
          const isMarked = beat?.includes("marked") === true;
          return real.acquire(isMarked ? { ...takeOver, watchedHeartbeatId: beat } : takeOver);
        },
      }),
    };
    const violations = violationsWith(changes, [4, 8, 12, 16, 20, 24]);
    expectFound(violations, /took over .* ms after a Go contender's marker/);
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
  const violations = violationsOf([...FEW, 4, 5, 6, 7, 8, 9, 10], { store, clock });
  expectFound(
    violations,
    /a write under token \d+ committed after take-over/,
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
    violationsOf([...FEW, 4, 5], { clock }),
    /^put at \d+ did not end by its deadline/,
    /^acquire at \d+ did not end by its deadline/,
    /^acquire of \w+ at \d+ did not end by its deadline/,
  );
});
