// A node's PostgreSQL connections fail in each way at each step, and afterwards all its calls must succeed again.
import { expect, setDefaultTimeout, spyOn, test } from "bun:test";
import { ConnectionPool } from "../../src/store/postgres/connection/connection-pool.ts";
import { LONG } from "../kit/long.ts";
import { BASE_SEED } from "../kit/seeds.ts";
import { expectFound } from "./control.ts";
import { type PoolScenario, randomScenario, runPool } from "./pool/run.ts";
import { FAILURES, type Failure, SERVER_KINDS, STEPS, type Step } from "./pool/server.ts";
import { testSeeds } from "./seeds.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "./timeout.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

type Setting = Pick<PoolScenario, "size" | "kind" | "endsWithReset">;

const USUAL: Setting = { size: 10, kind: "direct", endsWithReset: true };
const ALL_SETTINGS = SERVER_KINDS.flatMap((kind) =>
  [2, 4, 10].flatMap((size) =>
    [true, false].map((endsWithReset): Setting => ({ size, kind, endsWithReset })),
  ),
);
const SETTINGS = LONG ? ALL_SETTINGS : [USUAL, { ...USUAL, size: 2, endsWithReset: false }];

/** For 5 s, each new connection fails at this step. Returns the violations, and the number of these failures. */
function failEachAt(seed: number, setting: Setting, step: Step, failure: Failure) {
  let failures = 0;
  const failureAt = (reached: Step) => {
    if (reached !== step) return null;
    failures++;
    return failure;
  };
  const violations = runPool(seed, { ...setting, failureAt, faultMs: 5_000 });
  return { violations, failures };
}

test.each(STEPS)("if each new connection fails at its %s, the pool recovers", (step) => {
  let allFailures = 0;
  for (const setting of SETTINGS) {
    for (const failure of FAILURES) {
      const { violations, failures } = failEachAt(BASE_SEED, setting, step, failure);
      expect(violations, `${failure}, ${JSON.stringify(setting)}`).toEqual([]);
      allFailures += failures;
    }
  }
  expect(allFailures).toBeGreaterThanOrEqual(FAILURES.length);
});

testSeeds(
  "if connections fail at random steps, the pool recovers",
  "pool",
  { short: 20, long: 1_000 },
  (seed) => runPool(seed, randomScenario(seed)),
);

test("control: if other statements may take the connection beyond the size, the pool never recovers", () => {
  using _ = spyOn(ConnectionPool.prototype, "isFull").mockReturnValue(false);
  expectFound(
    [1],
    (seed) => failEachAt(seed, USUAL, "statement", "lost request").violations,
    /no write of own succeeds/,
  );
});
