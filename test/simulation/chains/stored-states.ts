import { type ChainHistory, type ChainRun, describeRun, isChange } from "./history.ts";

/** A state that the stored one has passed through. Within a pure actor's chain, it is no version of its own. */
export interface StoredState {
  /** The number of changes that have led to it. */
  readonly position: number;
  readonly committedAt: number;
  readonly isVersion: boolean;
}

/** The changes of one commit, in their order. */
export interface StoredChain {
  readonly runs: readonly ChainRun[];
  readonly at: number;
}

/** Replays the commits of one key, and finds the runs that each contains. */
export class StoredStates {
  readonly violations: string[] = [];
  /** The commits that have left a state. */
  readonly chains: StoredChain[] = [];
  /** By their positions. */
  readonly all: StoredState[] = [{ position: 0, committedAt: -Infinity, isVersion: true }];
  readonly runs: ReadonlyMap<string, ChainRun>;
  readonly #byWriter = new Map<string, StoredState>();
  /** The absent states, oldest first: the initial one, and one after each deletion. */
  readonly #absent: StoredState[] = [...this.all];

  constructor(private readonly history: ChainHistory) {
    this.runs = new Map(history.runs.map((run) => [run.id, run]));
    for (const { writer, at } of history.commits) {
      if (writer === "") this.#replayDeletion(at);
      else if (writer !== undefined) this.#replayWrite(this.runs.get(writer) as ChainRun, at);
    }
  }

  /** undefined if the run has stored no change. */
  madeBy({ id }: ChainRun): StoredState | undefined {
    return this.#byWriter.get(id);
  }

  /** undefined if the run has got a state that was never stored. Absent states look alike, so the newest one counts. */
  seenBy({ saw, at }: ChainRun): StoredState | undefined {
    if (saw !== "") return this.#byWriter.get(saw);
    return this.#absent.findLast(({ committedAt }) => committedAt <= at);
  }

  #replayWrite(last: ChainRun, at: number): void {
    const runs = this.madeBy(last) === undefined ? this.#changesUntil(last) : [];
    if (runs.length === 0 || (runs.length > 1 && !runs.every(maySeeUnstored)))
      this.violations.push(`43 wrong version: that of ${last.id} has ${runs.length} changes`);
    if (last.verb !== "put" && !this.#followsNewest(runs))
      this.violations.push(`42 lost: ${describeRun(last)} was stored over a newer state`);
    for (const run of runs) this.#add(run, at, run === last);
    this.chains.push({ runs, at });
  }

  /** A tombstone names no run. Several may have tried this deletion, and only a verdict tells which one was stored. */
  #replayDeletion(at: number): void {
    const candidates = this.history.runs
      .filter((run) => run.verb === "delete" && run.at <= at && this.madeBy(run) === undefined)
      .map((run) => this.#changesUntil(run))
      .filter((runs) => this.#followsNewest(runs));
    if (candidates.length === 0)
      this.violations.push(`42 lost: no deletion at ${at} follows the newest state`);
    const runs = candidates.find((each) => each.some((run) => this.#isRevealed(run))) ?? [];
    for (const run of runs.slice(0, -1)) this.#add(run, at, false);
    this.#absent.push(this.#add(runs.at(-1), at, true));
  }

  /** The run, after the changes that lead to it from a stored state. */
  #changesUntil(last: ChainRun): ChainRun[] {
    const before = this.seenBy(last) === undefined ? this.runs.get(last.saw) : undefined;
    return [...(before === undefined ? [] : this.#changesUntil(before)), last];
  }

  #followsNewest([first]: readonly ChainRun[]): boolean {
    return first !== undefined && this.seenBy(first) === this.all.at(-1);
  }

  /** Whether a caller has got a verdict that rests on the run's change. */
  #isRevealed({ id }: ChainRun): boolean {
    return this.history.calls.some(({ sendings }) =>
      sendings.some(({ run = "" }) => run === id || this.runs.get(run)?.saw === id),
    );
  }

  #add(run: ChainRun | undefined, committedAt: number, isVersion: boolean): StoredState {
    const state = { position: this.all.length, committedAt, isVersion };
    this.all.push(state);
    if (run === undefined) return state;
    if (!isChange(run)) this.violations.push(`42 failed step stored: ${describeRun(run)}`);
    this.#byWriter.set(run.id, state);
    return state;
  }
}

export function maySeeUnstored({ isPure, call }: ChainRun): boolean {
  return isPure && call !== null;
}
