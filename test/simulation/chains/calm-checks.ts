// Checks the rules of chains that faults would excuse: a lost or late message fails a call, or changes its position.
import { type ChainHistory, describeRun, exceedsLimit, keyHistoriesOf } from "./history.ts";

/** Maximum milliseconds of a call's hops to its handler. Each hop passes on a timeout, which does not count that hop's time. */
const HOPS_MS = 5;
/** Maximum milliseconds in which an operator's call reaches its key's queue. It reads the state prefixes first. */
const OPERATOR_TRIP_MS = 10;
/** No queue outlasts a timeout of this many milliseconds. */
const PATIENT_MS = 3_000;

/** For a history without faults, and with exact clocks. */
export function* calmViolations(history: ChainHistory): Generator<string> {
  for (const own of keyHistoriesOf(history)) {
    yield* failedCalls(own);
    yield* lateRuns(own);
    yield* overtakenOperators(own);
  }
}

/** For a history whose only faults are the calls that kill their process: only those fail, and each kills at most twice. */
export function* killViolations({ runs, calls }: ChainHistory): Generator<string> {
  const kills = runs.filter(({ verb }) => verb === "kill");
  for (const [name, own] of Map.groupBy(kills, ({ call }) => call))
    if (own.length > 2) yield `killed too often: ${name} has ended ${own.length} processes`;
  const deliveries = new Set(kills.map(({ delivery }) => delivery));
  const innocent = runs.filter(({ verb, delivery }) => verb !== "kill" && deliveries.has(delivery));
  const names = new Set(innocent.map(({ call }) => call));
  for (const { name, sendings } of calls)
    if (names.has(name) && sendings.every(({ run }) => run === undefined))
      yield `innocent call failed: ${name} ended with ${sendings[0]?.error}`;
}

/** A call gets its own handler's verdict, whatever the others of its chain do. Only direct writes may keep replacing its state. */
function* failedCalls({ calls }: ChainHistory): Generator<string> {
  for (const { name, sendings } of calls.filter((call) => !exceedsLimit(call)))
    for (const { run, timeoutMs, error } of sendings)
      if (run === undefined && timeoutMs >= PATIENT_MS && !error?.startsWith("conflict"))
        yield `innocent call failed: ${name} ended with ${error}`;
}

function* lateRuns({ runs, calls }: ChainHistory): Generator<string> {
  const runsOf = Map.groupBy(runs, ({ call }) => call);
  for (const { name, sendings } of calls) {
    const deadline = Math.max(...sendings.map(({ sentAt, timeoutMs }) => sentAt + timeoutMs));
    for (const run of runsOf.get(name) ?? [])
      if (run.at > deadline + HOPS_MS) yield `begun after ${deadline}: ${describeRun(run)}`;
  }
}

/** No call that has arrived after an operator's call runs before that one's commit. */
function* overtakenOperators(history: ChainHistory): Generator<string> {
  const { runs, calls, operatorCalls, commits } = history;
  for (const { sentAt, alarmAt } of operatorCalls) {
    const commit = commits.find(({ alarm }) => alarm?.at === alarmAt);
    if (commit === undefined) continue;
    const later = calls.filter(
      ({ verb, sendings: [first] }) =>
        verb !== "put" && first !== undefined && first.sentAt > sentAt + OPERATOR_TRIP_MS,
    );
    const names = new Set<string | null>(later.map(({ name }) => name));
    for (const run of runs)
      if (names.has(run.call) && run.at < commit.at)
        yield `operator overtaken: ${describeRun(run)}, sent after the operator's call at ${sentAt}`;
  }
}
