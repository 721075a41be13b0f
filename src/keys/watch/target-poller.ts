import type { Timer } from "../../runtime/runtime.ts";
import type { StoredLogOptions } from "../options.ts";
import type { SignalKind } from "./watch-target.ts";

/** Maximum milliseconds between two reads, so no version is deleted before it is read. */
const MAX_POLL_MS = 30_000;
/**
 * Maximum targets that are polled together, with one query and in one turn of the event loop. 100,000 targets then
 * take eight queries a second.
 */
const GROUP_SIZE = 500;
/** Milliseconds of pause for each target after a poll of all targets. Repeated polls then leave time for other work. */
const PAUSE_PER_TARGET_MS = 0.1;

interface PolledTarget {
  markChanged(signal: SignalKind): void;
}

interface PollGroup {
  readonly targets: Set<PolledTarget>;
  /** Starts the next periodic poll. */
  timer: Timer | null;
}

/**
 * Makes the watchers of all targets read periodically, and on demand. These reads find the versions that nobody
 * reported. A target stays in one group, which has one timer.
 */
export class TargetPoller {
  readonly #groupOf = new Map<PolledTarget, PollGroup>();
  readonly #groups = new Set<PollGroup>();
  readonly #notFull = new Set<PollGroup>();
  /** The groups that `pollAll` has yet to poll, in their order. */
  readonly #due = new Set<PollGroup>();
  /** Continues with the next due group. */
  #nextDue: Timer | null = null;
  /** Groups that were polled on demand since the last pause. */
  #polledGroups = 0;

  constructor(private readonly options: Pick<StoredLogOptions, "runtime" | "pollMs">) {}

  add(target: PolledTarget): void {
    const group = this.#notFull.values().next().value ?? this.#addGroup();
    group.targets.add(target);
    this.#groupOf.set(target, group);
    if (group.targets.size === GROUP_SIZE) this.#notFull.delete(group);
  }

  delete(target: PolledTarget): void {
    const group = this.#groupOf.get(target) as PollGroup;
    this.#groupOf.delete(target);
    group.targets.delete(target);
    this.#notFull.add(group);
    if (group.targets.size > 0) return;
    group.timer?.cancel();
    for (const groups of [this.#groups, this.#notFull, this.#due]) groups.delete(group);
  }

  /** Polls each target after this call, one group in each turn of the event loop. */
  pollAll(): void {
    for (const group of this.#groups) this.#due.add(group);
    if (this.#nextDue === null) this.#pollNextDue();
  }

  /** Ends all timers. */
  stop(): void {
    for (const { timer } of this.#groups) timer?.cancel();
    this.#groups.clear();
    this.#due.clear();
    this.#nextDue?.cancel();
  }

  #addGroup(): PollGroup {
    const group: PollGroup = { targets: new Set(), timer: null };
    // Further groups start anywhere in the interval, since thousands of watchers may arrive at once.
    this.#pollLater(group, this.#groups.size === 0 ? 1 / 4 : 1);
    this.#groups.add(group);
    this.#notFull.add(group);
    return group;
  }

  /** `jitter` is the share of the interval by which the poll may come early, so nodes and groups do not poll at once. */
  #pollLater(group: PollGroup, jitter: number): void {
    const { runtime, pollMs } = this.options;
    const delayMs = Math.min(pollMs, MAX_POLL_MS) * (1 - runtime.random.next() * jitter);
    group.timer = runtime.clock.schedule(delayMs, () => {
      poll(group);
      this.#pollLater(group, 1 / 4);
    });
  }

  #pollNextDue(): void {
    this.#nextDue = null;
    const group = this.#due.values().next().value;
    if (group === undefined) return;
    this.#due.delete(group);
    poll(group);
    const isRoundOver = ++this.#polledGroups >= this.#groups.size;
    if (isRoundOver) this.#polledGroups = 0;
    const pauseMs = isRoundOver ? this.#groupOf.size * PAUSE_PER_TARGET_MS : 0;
    this.#nextDue = this.options.runtime.clock.schedule(pauseMs, () => this.#pollNextDue());
  }
}

function poll({ targets }: PollGroup): void {
  for (const target of targets) target.markChanged("poll");
}
