import type { CaseResult, Row, Target, Verdict } from "./harness.ts";

function median(rows: readonly Row[], name: string, key: string): number | undefined {
  return rows.find((row) => row.name === name)?.spread[key]?.median;
}

function target(
  text: string,
  figureOf: (rows: readonly Row[]) => number | undefined,
  isMet: (figure: number) => boolean,
): Target {
  return {
    text,
    judge(rows) {
      const figure = figureOf(rows);
      return figure === undefined || Number.isNaN(figure) ? null : { figure, met: isMet(figure) };
    },
  };
}

function compared(
  rows: readonly Row[],
  ours: string,
  other: string,
  key: string,
  how: (a: number, b: number) => number,
): number | undefined {
  const [a, b] = [median(rows, ours, key), median(rows, other, key)];
  return a === undefined || b === undefined ? undefined : how(a, b);
}

/** Hedgerow's median is at least `share` of the other's. */
export function atLeastOf(ours: string, share: number, other: string, key = "perSecond"): Target {
  return target(
    `${ours}: at least ${share} of ${other}`,
    (rows) => compared(rows, ours, other, key, (a, b) => a / b),
    (figure) => figure >= share,
  );
}

/** Hedgerow's throughput is at least `share` of the highest among the others that were measured. */
export function atLeastOfBest(ours: string, share: number, others: readonly string[]): Target {
  return target(
    `${ours}: at least ${share} of the fastest peer`,
    (rows) => {
      const ratios = others.flatMap(
        (other) => compared(rows, ours, other, "perSecond", (a, b) => a / b) ?? [],
      );
      return ratios.length === 0 ? undefined : Math.min(...ratios);
    },
    (figure) => figure >= share,
  );
}

/** Hedgerow's median is at most `times` the other's. */
export function atMostTimes(ours: string, times: number, other: string, key: string): Target {
  return target(
    `${ours}: ${key} at most ${times} times that of ${other}`,
    (rows) => compared(rows, ours, other, key, (a, b) => a / b),
    (figure) => figure <= times,
  );
}

/** The other's median is at least `times` Hedgerow's. */
export function timesAsFast(ours: string, times: number, other: string, key: string): Target {
  return target(
    `${ours}: ${key} at least ${times} times better than ${other}`,
    (rows) => compared(rows, ours, other, key, (a, b) => b / a),
    (figure) => figure >= times,
  );
}

/** Hedgerow's median exceeds the other's by at most `amount`. */
export function atMostAbove(ours: string, amount: number, other: string, key: string): Target {
  return target(
    `${ours}: ${key} at most ${amount} above that of ${other}`,
    (rows) => compared(rows, ours, other, key, (a, b) => a - b),
    (figure) => figure <= amount,
  );
}

/** Hedgerow's median is at least `bound`. */
export function atLeast(ours: string, bound: number, key: string): Target {
  return target(
    `${ours}: ${key} at least ${bound}`,
    (rows) => median(rows, ours, key),
    (figure) => figure >= bound,
  );
}

/** Hedgerow's median is at most `bound`. */
export function atMost(ours: string, bound: number, key: string): Target {
  return target(
    `${ours}: ${key} at most ${bound}`,
    (rows) => median(rows, ours, key),
    (figure) => figure <= bound,
  );
}

/** Hedgerow's result is at most `bound` in every round. */
export function alwaysAtMost(ours: string, bound: number, key: string): Target {
  return target(
    `${ours}: ${key} at most ${bound} in every run`,
    (rows) => rows.find((row) => row.name === ours)?.spread[key]?.max,
    (figure) => figure <= bound,
  );
}

/** The geometric mean of Hedgerow's ratios to the other is at least `share`. Empty if no case has measured both. */
export function meanAtLeastOf(
  results: readonly CaseResult[],
  ours: string,
  share: number,
  other: string,
): Verdict[] {
  const logs = results.flatMap(
    ({ rows }) => compared(rows, ours, other, "perSecond", (a, b) => Math.log(a / b)) ?? [],
  );
  if (logs.length === 0) return [];
  const figure = Math.exp(logs.reduce((sum, log) => sum + log) / logs.length);
  const text = `${ours}: at least ${share} of ${other}, as the geometric mean of ${logs.length} cases`;
  return [{ text, figure, met: figure >= share }];
}
