// Checks promises 41 to 47, 50, 52 and 54 for actors whose calls form chains.
import { MAX_DRIFT } from "../world/machine.ts";
import { deliveryViolations } from "./delivery-checks.ts";
import {
  type ChainCall,
  type ChainHistory,
  type ChainRun,
  describeRun,
  exceedsLimit,
  isChange,
  keyHistoriesOf,
  type Sending,
} from "./history.ts";
import { maySeeUnstored, type StoredState, StoredStates } from "./stored-states.ts";

/** Returns the violations, each as `PROMISE KIND: DETAILS`. A rule of chains that is no promise has no number. */
export function chainViolations(history: ChainHistory): string[] {
  return keyHistoriesOf(history).flatMap((own) => [
    ...new KeyChecker(own).violations(),
    ...deliveryViolations(own),
  ]);
}

class KeyChecker {
  readonly #runs: ReadonlyMap<string, ChainRun>;
  readonly #states: StoredStates;

  constructor(private readonly history: ChainHistory) {
    this.#states = new StoredStates(history);
    this.#runs = this.#states.runs;
  }

  *violations(): Generator<string> {
    const { runs, calls } = this.history;
    yield* this.#states.violations;
    for (const run of runs) yield* this.#checkSeenState(run);
    const runsOf = Map.groupBy(runs, ({ call }) => call);
    for (const call of calls) yield* this.#checkCall(call, runsOf.get(call.name) ?? []);
    yield* this.#checkOrder();
    yield* this.#checkActivities();
  }

  *#checkSeenState(run: ChainRun): Generator<string> {
    const writer = this.#runs.get(run.saw);
    // Only the owner may find a reply too large. It then discards the steps that have built on it.
    if (writer !== undefined && !isChange(writer) && writer.verb !== "largeReply")
      yield `42 failed step seen: ${describeRun(run)} follows ${describeRun(writer)}`;
    const state = this.#states.seenBy(run);
    const isStored = state?.isVersion === true && state.committedAt <= run.at;
    if (!isStored && !(maySeeUnstored(run) && writer?.delivery === run.delivery))
      yield `41 unstored state: ${describeRun(run)}`;
  }

  *#checkCall(call: ChainCall, runs: readonly ChainRun[]): Generator<string> {
    const { name, hasId, sendings } = call;
    const stored = runs.filter((run) => this.#states.madeBy(run) !== undefined);
    if (stored.length > 1)
      yield `${hasId ? 50 : 45} doubled: ${stored.map(describeRun).join(", ")}`;
    if (stored.length > 0 && sendings.every(({ outcome }) => !/replied|unknown/.test(outcome)))
      yield `45 not done, but stored: ${name} ended as ${sendings[0]?.outcome}`;
    const results = sendings.filter(({ outcome }) => /replied|rejected/.test(outcome));
    if (new Set(results.map(({ run }) => run)).size > 1) yield `50 other result: ${name}`;
    for (const sending of sendings) yield* this.#checkVerdict(call, sending);
    for (const run of stored)
      if (this.#hasOvertakenAlarm(call, run)) yield `47 overtaken: ${describeRun(run)}`;
  }

  *#checkVerdict({ name }: ChainCall, { outcome, run: id, endedAt }: Sending): Generator<string> {
    if (outcome === "unknown" || outcome === "not done") return;
    const run = this.#runs.get(id ?? "");
    if (run?.call !== name || outcome !== outcomeOf(run))
      return yield `44 wrong answer: ${name} ended as ${outcome} of ${id}`;
    const state = this.#stateRevealedBy(run);
    if (state === undefined) yield `42 unstored verdict: ${describeRun(run)}`;
    else if (state.committedAt > endedAt) yield `42 verdict before the commit: ${describeRun(run)}`;
  }

  /** A verdict rests on no older state than one that was stored before its call began. */
  *#checkOrder(): Generator<string> {
    const states = this.#states.all;
    const verdicts = this.history.calls.flatMap(({ sendings }) =>
      sendings.flatMap(({ run: id = "", endedAt }) => {
        const run = this.#runs.get(id);
        const position = run && this.#stateRevealedBy(run)?.position;
        const sentAt = (sendings[0] as Sending).sentAt;
        return run && position !== undefined ? { run, position, sentAt, endedAt } : [];
      }),
    );
    for (const { run, position, sentAt } of verdicts) {
      // The commit may be older than any user knows, so only a verdict proves that it has ended.
      if ((states[position + 1]?.committedAt ?? Infinity) >= sentAt) continue;
      const newer = verdicts.find((each) => each.endedAt < sentAt && each.position > position);
      if (newer)
        yield `41 stale: ${describeRun(run)}, sent after the end of ${describeRun(newer.run)}`;
    }
  }

  /** A commit has exactly the starts and cancellations of its chain. An activity with both is never pending, so it never runs. */
  *#checkActivities(): Generator<string> {
    const expected = this.#states.chains.flatMap(({ runs, at }) => {
      const statuses = new Map<string, string>();
      for (const { id, verb, starter } of runs) {
        if (verb === "start") statuses.set(id, "pending");
        if (verb === "cancel" && starter !== "") statuses.set(starter, "canceled");
      }
      return Array.from(statuses, ([starter, status]) => `${status}, of ${starter}, at ${at}`);
    });
    const stored = this.history.activities.map(
      ({ starter, status, at }) => `${status}, of ${starter}, at ${at}`,
    );
    for (const each of new Set(expected).difference(new Set(stored)))
      yield `${each.startsWith("pending") ? 52 : 54} activity not in its commit: ${each}`;
    for (const each of new Set(stored).difference(new Set(expected)))
      yield `52 activity without its step: ${each}`;
  }

  #stateRevealedBy(run: ChainRun): StoredState | undefined {
    return isChange(run) ? this.#states.madeBy(run) : this.#states.seenBy(run);
  }

  /** Whether the call was sent after the alarm's time, by the owner's clock, and has run before the alarm's first attempt. */
  #hasOvertakenAlarm({ sendings }: ChainCall, run: ChainRun): boolean {
    if (run.dueAt === null) return false;
    // All runs of a delivery have the time of day from before the first.
    const first = this.history.runs.find(({ delivery }) => delivery === run.delivery) as ChainRun;
    const waitedMs = (first.at - (sendings[0] as Sending).sentAt) * (1 + MAX_DRIFT);
    const row = this.history.commits.findLast(
      ({ alarm, at }) => alarm !== undefined && at <= run.at,
    );
    // An alarm whose time has passed before its commit is due from then on.
    const { at = 0, attempts } = row?.alarm ?? {};
    return attempts === undefined && run.wallAt - waitedMs > Math.max(run.dueAt, at) + 1;
  }
}

function outcomeOf(run: ChainRun): Sending["outcome"] {
  if (exceedsLimit(run)) return "not done";
  if (run.verb === "reject") return "rejected";
  return run.verb === "throw" ? "failed" : "replied";
}
