// The checks of failing-alarms.test.ts. Times are milliseconds since the epoch. An event that never came has an infinite delay.

export interface KeyEvent {
  readonly key: string;
  readonly at: number;
}

export interface DueAlarm {
  readonly key: string;
  readonly name: string;
  readonly dueAt: number;
}

export type AlarmRun = DueAlarm & KeyEvent;

export interface MetricSample {
  readonly at: number;
  readonly value: number;
}

/** How late each alarm ran. If it ran twice, the last run counts, since only that can have been stored. */
export function latenessOf(alarms: readonly DueAlarm[], runs: readonly AlarmRun[]): number[] {
  const idOf = ({ key, name, dueAt }: DueAlarm) => `${key} ${name} ${dueAt}`;
  const times = new Map(runs.toSorted(byTime).map((run) => [idOf(run), run.at]));
  return alarms.map((alarm) => (times.get(idOf(alarm)) ?? Infinity) - alarm.dueAt);
}

/** The second failure of each key that has one, in the order of time. */
export function secondFailuresOf(failures: readonly KeyEvent[]): KeyEvent[] {
  const byKey = Map.groupBy(failures.toSorted(byTime), ({ key }) => key);
  return [...byKey.values()].flatMap((each) => each.slice(1, 2)).sort(byTime);
}

/** The time from each second failure until the list first showed its key. */
export function listDelaysOf(
  secondFailures: readonly KeyEvent[],
  listedAt: ReadonlyMap<string, number>,
): number[] {
  return secondFailures.map(({ key, at }) => (listedAt.get(key) ?? Infinity) - at);
}

/** The time from the nth second failure until the metric first counted n alarms. */
export function metricDelaysOf(
  secondFailures: readonly KeyEvent[],
  samples: readonly MetricSample[],
): number[] {
  return secondFailures.map(
    ({ at }, earlier) => (samples.find(({ value }) => value > earlier)?.at ?? Infinity) - at,
  );
}

export function summaryOf(delays: readonly number[]) {
  const sorted = delays.toSorted((a, b) => a - b);
  const at = (share: number) => sorted[Math.max(0, Math.ceil(share * sorted.length) - 1)] as number;
  return { count: sorted.length, min: at(0), median: at(0.5), p99: at(0.99), max: at(1) };
}

function byTime(a: KeyEvent, b: KeyEvent): number {
  return a.at - b.at;
}
