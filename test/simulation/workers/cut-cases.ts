import { expect } from "bun:test";

const SHOWN_CASES = 10;

export interface WorkerCut {
  /** Names the point and the fault. */
  readonly name: string;
  /** Returns the violations, and with `keepLines` all events. */
  run(keepLines?: boolean): { violations: readonly string[]; lines: readonly string[] };
}

/** Runs the cases. Throws their violations, with the trace of the first case that has failed. */
export function expectCleanCuts(title: string, cases: readonly WorkerCut[]): void {
  console.log(`${title}: ${cases.length} cases`);
  const failed = cases
    .map((each) => ({ ...each, violations: each.run().violations }))
    .filter(({ violations }) => violations.length > 0);
  if (failed[0] === undefined) return;
  const shown = failed
    .slice(0, SHOWN_CASES)
    .map((each) => `${each.name}: ${each.violations.join("; ")}`);
  const summary = `${failed.length} cases have failed. The trace above is that of the first.`;
  throw new Error([...failed[0].run(true).lines, summary, ...shown].join("\n"));
}

/** Checks a negative control: with the rule broken, some case has the expected violation. */
export function expectCutFinds(
  cuts: WorkerCut[][],
  breakRule: () => Disposable,
  expected: RegExp,
): void {
  using _broken = breakRule();
  const cases = cuts.flat().toReversed();
  const isFound = cases.some(({ run }) => run().violations.some((each) => expected.test(each)));
  expect(isFound).toBe(true);
}
