// Controls: the repetition of inconclusive runs hides no violation.
import { describe, expect, mock, test } from "bun:test";
import { atEnd } from "./at-end.ts";
import {
  allConclusive,
  conclusively,
  expectWithin,
  Inconclusive,
  MAX_RUNS,
  realTimeTests,
  Stopwatch,
  unlessStalled,
  untilConclusive,
} from "./real-time.ts";

const violate = (): void => expect("two leaders").toBe("one leader");
const stall = async (): Promise<void> => {
  throw new Inconclusive("a control");
};

function outcomeOf(check: () => void): string {
  try {
    check();
    return "met";
  } catch (error) {
    return error instanceof Inconclusive ? "inconclusive" : "violated";
  }
}

describe("untilConclusive", () => {
  test("an attempt finds a violation: the test fails, although the next attempt would pass", async () => {
    const attempt = mock(async () => true)
      .mockResolvedValueOnce(false)
      .mockImplementationOnce(async () => {
        violate();
        return false;
      });
    await expect(untilConclusive(5, attempt)).rejects.toThrow("two leaders");
    expect(attempt).toHaveBeenCalledTimes(2);
  });

  test("no attempt is conclusive: the test fails", async () => {
    await expect(untilConclusive(3, async () => false)).rejects.toThrow("none of 3 attempts");
  });
});

describe("conclusively", () => {
  test("a run finds a violation: the test fails, although the next run would pass", async () => {
    const run = mock(async () => {})
      .mockImplementationOnce(stall)
      .mockImplementationOnce(async () => violate());
    await expect(conclusively(run)).rejects.toThrow("two leaders");
    expect(run).toHaveBeenCalledTimes(2);
  });

  test("the disposal of an inconclusive run finds a violation: the test fails", async () => {
    const run = mock(async () => {
      using _ = { [Symbol.dispose]: violate };
      await stall();
    });
    await expect(conclusively(run)).rejects.toThrow();
    expect(run).toHaveBeenCalledTimes(1);
  });

  test("one part of a run is inconclusive, and another finds a violation later: the test fails", async () => {
    const run = mock(async () => void (await allConclusive([stall(), Bun.sleep(1).then(violate)])));
    await expect(conclusively(run)).rejects.toThrow("two leaders");
    expect(run).toHaveBeenCalledTimes(1);
  });

  test("no run is conclusive: the test fails", async () => {
    const run = mock(stall);
    await expect(conclusively(run)).rejects.toThrow("a control");
    expect(run).toHaveBeenCalledTimes(MAX_RUNS);
  });
});

describe("realTimeTests", () => {
  const steps: string[] = [];
  const testInRealTime = realTimeTests(5_000, async () => {
    steps.push("open");
    atEnd(() => steps.push("close"));
  });

  testInRealTime("an inconclusive run is repeated with a new set-up", async () => {
    if (steps.length === 1) await stall();
    expect(steps).toEqual(["open", "close", "open"]);
  });
});

test.each([
  [999, 0, "met"],
  [1_500, 600, "inconclusive"],
  [1_500, 400, "violated"],
])("%i ms with a stall of %i ms: a bound of 1 s is %s", (ms, stalledMs, outcome) => {
  expect(outcomeOf(() => expectWithin("it", { ms, stalledMs }, 1_000))).toBe(outcome);
});

test("a failed check of progress is inconclusive only after a long stall", () => {
  const after = (stalledMs: number) =>
    outcomeOf(() => unlessStalled({ ms: 5_000, stalledMs }, 500, violate));
  expect([after(499), after(500)]).toEqual(["violated", "inconclusive"]);
});

test("a process that does not run measures a stall", () => {
  const stopwatch = new Stopwatch();
  Bun.sleepSync(300);
  expect(stopwatch.read().stalledMs).toBeGreaterThanOrEqual(199);
});
