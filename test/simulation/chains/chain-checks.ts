// Checks promises 41 to 47 and 50 for actors whose calls form chains.
import { MAX_DRIFT } from "../world/machine.ts";
import type { ChainCall, ChainHistory, ChainRun, Sending } from "./history.ts";

/** A state that the stored one has passed through. Within a pure actor's chain, it is no version of its own. */
interface StoredState {
  /** The number of changes that have led to it. */
  readonly position: number;
  readonly committedAt: number;
  readonly isVersion: boolean;
}

/** Returns the violations, each as `PROMISE KIND: DETAILS`. */
export function chainViolations({ runs, calls, commits }: ChainHistory): string[] {
  return [...new Set(calls.map(({ key }) => key))].flatMap((key) => {
    const ofKey = <T extends { key: string }>(all: readonly T[]) =>
      all.filter((each) => each.key === key);
    const history = { runs: ofKey(runs), calls: ofKey(calls), commits: ofKey(commits) };
    return [...new KeyChecker(history).violations()];
  });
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
      yield `innocent call failed: ${name} ended as ${sendings[0]?.outcome}`;
}

class KeyChecker {
  readonly #runs: ReadonlyMap<string, ChainRun>;
  /** By their writers. */
  readonly #states = new Map<string, StoredState>([
    ["", { position: 0, committedAt: -Infinity, isVersion: true }],
  ]);

  constructor(private readonly history: ChainHistory) {
    this.#runs = new Map(history.runs.map((run) => [run.id, run]));
  }

  *violations(): Generator<string> {
    const { runs, calls } = this.history;
    yield* this.#replayCommits();
    for (const run of runs) yield* this.#checkSeenState(run);
    const runsOf = Map.groupBy(runs, ({ call }) => call);
    for (const call of calls) yield* this.#checkCall(call, runsOf.get(call.name) ?? []);
    yield* this.#checkOrder();
  }

  *#replayCommits(): Generator<string> {
    let newest = "";
    for (const { writer, at } of this.history.commits) {
      if (writer === undefined) continue;
      const chain: ChainRun[] = [];
      let base = writer;
      while (!this.#states.has(base)) {
        const run = this.#runs.get(base) as ChainRun;
        chain.unshift(run);
        base = run.saw;
      }
      if (base !== newest)
        yield `42 lost: ${writer} was stored over ${newest}, but follows ${base}`;
      if (chain.length === 0 || (chain.length > 1 && !chain.every(maySeeUnstored)))
        yield `43 wrong version: that of ${writer} has ${chain.length} changes`;
      for (const { id } of chain) {
        const position = this.#states.size;
        this.#states.set(id, { position, committedAt: at, isVersion: id === writer });
      }
      newest = writer;
    }
  }

  *#checkSeenState(run: ChainRun): Generator<string> {
    const writer = this.#runs.get(run.saw);
    if (writer !== undefined && !isChange(writer))
      yield `42 failed step seen: ${describe(run)} follows ${describe(writer)}`;
    const state = this.#states.get(run.saw);
    const isStored = state?.isVersion === true && state.committedAt <= run.at;
    if (!isStored && !(maySeeUnstored(run) && writer?.delivery === run.delivery))
      yield `41 unstored state: ${describe(run)}`;
  }

  *#checkCall(call: ChainCall, runs: readonly ChainRun[]): Generator<string> {
    const { name, hasId, sendings } = call;
    const stored = runs.filter(({ id }) => this.#states.has(id));
    if (stored.length > 1) yield `${hasId ? 50 : 45} doubled: ${stored.map(describe).join(", ")}`;
    if (stored.length > 0 && sendings.every(({ outcome }) => !/replied|unknown/.test(outcome)))
      yield `45 not done, but stored: ${name} ended as ${sendings[0]?.outcome}`;
    const results = sendings.filter(({ outcome }) => /replied|rejected/.test(outcome));
    if (new Set(results.map(({ run }) => run)).size > 1) yield `50 other result: ${name}`;
    for (const sending of sendings) yield* this.#checkVerdict(call, sending);
    for (const run of stored)
      if (this.#hasOvertakenAlarm(call, run)) yield `47 overtaken: ${describe(run)}`;
  }

  *#checkVerdict({ name }: ChainCall, { outcome, run: id, endedAt }: Sending): Generator<string> {
    if (outcome === "unknown" || outcome === "not done") return;
    const run = this.#runs.get(id ?? "");
    if (run?.call !== name || outcome !== outcomeOf(run))
      return yield `44 wrong answer: ${name} ended as ${outcome} of ${id}`;
    const state = this.#stateRevealedBy(run);
    if (state === undefined) yield `42 unstored verdict: ${describe(run)}`;
    else if (state.committedAt > endedAt) yield `42 verdict before the commit: ${describe(run)}`;
  }

  /** A verdict rests on no older state than one that was stored before its call began. */
  *#checkOrder(): Generator<string> {
    const states = [...this.#states.values()];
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
      if (newer) yield `41 stale: ${describe(run)}, sent after the end of ${describe(newer.run)}`;
    }
  }

  #stateRevealedBy(run: ChainRun): StoredState | undefined {
    return this.#states.get(isChange(run) ? run.id : run.saw);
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

function maySeeUnstored({ isPure, call }: ChainRun): boolean {
  return isPure && call !== null;
}

function isChange({ verb }: ChainRun): boolean {
  return verb === "write" || verb === "set";
}

function outcomeOf({ verb }: ChainRun): Sending["outcome"] {
  if (verb === "reject") return "rejected";
  return verb === "throw" ? "failed" : "replied";
}

function describe({ id, key, verb, call, saw, at }: ChainRun): string {
  return `${id} (${verb} for ${call ?? "the alarm"} of ${key}, on ${saw || "no state"}, at ${at})`;
}
