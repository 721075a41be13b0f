import { MomentHeap } from "../../../concurrency/moment-heap.ts";
import { onAbort } from "../../../runtime/abort.ts";
import type { Clock, Timer } from "../../../runtime/runtime.ts";
import { LATE_ALARM_MS } from "../../alarms/stored-alarm.ts";
import type { ActivityVersion } from "../activity-rows.ts";
import { aloneMsOf } from "../attempt-rules.ts";
import { type ActivityName, phaseOf, type StoredActivity } from "../stored-activity.ts";
import { ActivityQueue, type DueList, type TrackedActivity } from "./tracked-activity.ts";

/**
 * Maximum tracked activities that were due when they were read, and maximum others that do not run. With separate limits,
 * failed activities displace no new one.
 */
const MAX_TRACKED = { running: Infinity, due: 150_000, later: 50_000 } as const;
/** Activities that each name may have beyond these limits, so no name displaces another. */
const RESERVED_PER_NAME = 1_000;
/** Maximum activities that become due in one tick of the event loop. */
const DUE_PER_TICK = 1_000;
const MAX_TIMER_MS = 60_000;
/** Milliseconds by which the wall clock must move against the monotonic one to count as set. */
const JUMP_MS = 1_000;
/** Back-off of an activity on which the dispatcher could not act. */
const PAUSE_MS = { first: 25, longest: 2_000 } as const;
/** Milliseconds without a new attempt before that of a suspect, and at most before that of one with the blame for a crash. */
const QUIET_MS = { suspect: 250, blamed: 10_000 } as const;

/** As `ActivityTally` of the peers' protocol. */
export interface NameCounts {
  readonly prefix: string;
  readonly name: string;
  waiting: number;
  running: number;
  retrying: number;
  ending: number;
  failed: number;
  late: number;
  lateEnding: number;
  workers: number;
  oldestDueMs: number;
}

export interface ActivityCounts {
  readonly names: NameCounts[];
  readonly partial: boolean;
}

export interface ActivityTableOptions {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** The key's state prefix; null if it has none in this cluster. */
  readonly prefixOf: (key: string) => string | null;
  /** Called after one of the queue's activities has become due. */
  readonly onDue: (queue: ActivityQueue, list: DueList) => void;
  /** Called if either version has a running attempt. `isGone`: the activity was deleted or discarded. */
  readonly onRunningChange: (
    before: TrackedActivity | undefined,
    after: TrackedActivity | undefined,
    isGone: boolean,
  ) => void;
  readonly maxTracked?: Readonly<Record<TrackedActivity["pool"], number>> | undefined;
}

/** The leader's copy of the stored activities. It keeps no input and no result, and moves each activity to its list when it is due. */
export class ActivityTable {
  /** Whether an activity has not fitted, so only a scan can find it. */
  hasForgotten = false;
  readonly #byKey = new Map<string, Map<string, TrackedActivity>>();
  readonly #queues = new Map<string, ActivityQueue>();
  readonly #sleeping = new MomentHeap<TrackedActivity>();
  readonly #sizes = { running: 0, due: 0, later: 0 };
  #timer: Timer | null = null;
  #firesAt = Infinity;
  /** The wall clock's lead over the monotonic one, by which the sleeping activities were scheduled. */
  #wallLeadMs = 0;

  constructor(private readonly options: ActivityTableOptions) {
    onAbort(options.signal, () => this.#timer?.cancel());
  }

  /** Whether a scan could add many due activities. */
  get hasCapacity(): boolean {
    return this.#sizes.due <= (this.options.maxTracked ?? MAX_TRACKED).due / 2;
  }

  /** Whether the table has any version of the activity. */
  has({ key, id }: ActivityName): boolean {
    return this.#byKey.get(key)?.has(id) === true;
  }

  ofKey(key: string): Iterable<TrackedActivity> {
    return this.#byKey.get(key)?.values() ?? [];
  }

  queueOf(prefix: string, name: string): ActivityQueue {
    const id = `${name} ${prefix}`;
    return this.#queues.getOrInsertComputed(id, () => new ActivityQueue(prefix, name));
  }

  dropUnusedQueues(): void {
    for (const [id, queue] of this.#queues) if (queue.isUnused) this.#queues.delete(id);
  }

  /** Takes a version of a row, unless a newer one is known. Returns the new entry, if there is one. */
  apply(name: ActivityName, row: Omit<ActivityVersion, "version">): TrackedActivity | undefined {
    this.followWallClock();
    const before = this.#byKey.get(name.key)?.get(name.id);
    const prefix = this.options.prefixOf(name.key);
    if (prefix === null || (before !== undefined && before.timestamp >= row.timestamp)) return;
    if (before !== undefined) this.#remove(before);
    const tracked = this.#trackedOf(name, this.queueOf(prefix, row.activity.name), row);
    const after = this.#add(tracked) ? tracked : undefined;
    if (before?.running !== undefined || after?.running !== undefined)
      this.options.onRunningChange(before, after, row.activity.outcome?.kind === "discarded");
    return after;
  }

  /** Takes a row's tombstone. Without a timestamp, a read has found no row. */
  delete({ key, id }: ActivityName, timestamp = Infinity): void {
    const before = this.#byKey.get(key)?.get(id);
    if (before === undefined || before.timestamp >= timestamp) return;
    this.#remove(before);
    if (before.running !== undefined) this.options.onRunningChange(before, undefined, true);
  }

  /** Forgets all activities. */
  clear(): void {
    for (const activity of this.#byKey
      .values()
      .flatMap((each) => each.values())
      .toArray()) {
      this.#remove(activity);
      if (activity.running !== undefined) this.options.onRunningChange(activity, undefined, false);
    }
  }

  /** Takes a due activity off its list. It stays so until it has a new version, or until `pause`. */
  take(activity: TrackedActivity): void {
    if (activity.list !== null) activity.queue.due[activity.list].delete(activity);
    activity.stage = "taken";
  }

  /** Makes a taken activity due again, by default after a growing pause. Does nothing if it has a new version. */
  pause(activity: TrackedActivity, ms?: number): void {
    if (activity.stage !== "taken") return;
    const backoffMs = Math.min(PAUSE_MS.longest, PAUSE_MS.first * 2 ** activity.pauses++);
    this.#schedule(activity, this.options.clock.now() + (ms ?? backoffMs));
  }

  /** Schedules the sleeping activities again if the wall clock was set, since their stored times are by that clock. */
  followWallClock(): void {
    const { clock } = this.options;
    const now = clock.now();
    const jumpMs = clock.wallMicros() / 1e3 - now - this.#wallLeadMs;
    if (Math.abs(jumpMs) < JUMP_MS) return;
    this.#wallLeadMs += jumpMs;
    for (const activity of this.#sleeping.take(Number.MAX_VALUE, Infinity)) {
      if (activity.dueAt > now)
        activity.checkAt = activity.dueAt = Math.max(now, activity.dueAt - jumpMs);
      this.#schedule(activity, activity.checkAt);
    }
  }

  /** Sorted by prefix and name. */
  count(): NameCounts[] {
    const now = this.options.clock.now();
    const byQueue = new Map(this.#queues.values().map((queue) => [queue, noCountsOf(queue)]));
    for (const activities of this.#byKey.values()) {
      for (const { queue, phase, list, dueAt, isDiscarded } of activities.values()) {
        if (isDiscarded) continue;
        const counts = byQueue.get(queue) as NameCounts;
        counts[phase]++;
        if (list === null) continue;
        if (now - dueAt > LATE_ALARM_MS) counts[list === "endings" ? "lateEnding" : "late"]++;
        if (list !== "endings") counts.oldestDueMs = Math.max(counts.oldestDueMs, now - dueAt);
      }
    }
    const order = ({ prefix, name }: NameCounts) => `${prefix}\0${name}`;
    const used = [...byQueue].filter(([queue]) => !queue.isUnused).map(([, counts]) => counts);
    return used.sort((a, b) => (order(a) < order(b) ? -1 : 1));
  }

  #trackedOf(
    { key, id }: ActivityName,
    queue: ActivityQueue,
    { activity, timestamp }: Omit<ActivityVersion, "version">,
  ): TrackedActivity {
    const { clock } = this.options;
    const { running, ending, life, canceled = false, blamed = 0 } = activity;
    const { at, attempts } = ending ?? activity;
    const list = running !== undefined || at === undefined ? null : listOf(activity);
    const wallMs = clock.wallMicros() / 1e3;
    // A first attempt is due at once, even if the clock of the node that has stored it is ahead.
    const ownAt = attempts === undefined ? Math.min(wallMs, at ?? 0) : (at ?? 0);
    const dueInMs = Math.max(ownAt, activity.heldUntil ?? 0) - wallMs;
    const isDue = list !== null && dueInMs <= 0;
    return {
      key,
      id,
      queue,
      life,
      timestamp,
      phase: phaseOf(activity),
      list,
      running,
      isCanceled: canceled,
      isDiscarded: activity.outcome?.kind === "discarded",
      hasInputRow: activity.input === undefined,
      quietMs: blamed > 0 ? Math.min(QUIET_MS.blamed, 4 * aloneMsOf(activity)) : QUIET_MS.suspect,
      dueAt: clock.now() + dueInMs,
      pool: running !== undefined ? "running" : isDue ? "due" : "later",
      stage: "taken",
      checkAt: 0,
      index: 0,
      pauses: 0,
      isFresh: false,
    };
  }

  /** Returns false if the activity does not fit. */
  #add(activity: TrackedActivity): boolean {
    const { key, id, queue, pool, list, dueAt } = activity;
    const isFull = this.#sizes[pool] >= (this.options.maxTracked ?? MAX_TRACKED)[pool];
    if (isFull && queue.sizes[pool] >= RESERVED_PER_NAME) {
      this.hasForgotten = true;
      return false;
    }
    this.#byKey.getOrInsertComputed(key, () => new Map()).set(id, activity);
    this.#sizes[pool]++;
    queue.sizes[pool]++;
    if (list !== null) this.#schedule(activity, dueAt);
    return true;
  }

  #remove(activity: TrackedActivity): void {
    const { key, id, queue, pool, stage } = activity;
    if (stage === "sleeping") this.#sleeping.remove(activity);
    if (stage === "due") this.take(activity);
    activity.stage = "removed";
    const ofKey = this.#byKey.get(key);
    ofKey?.delete(id);
    if (ofKey?.size === 0) this.#byKey.delete(key);
    this.#sizes[pool]--;
    queue.sizes[pool]--;
  }

  #schedule(activity: TrackedActivity, at: number): void {
    if (at <= this.options.clock.now()) {
      this.#makeDue(activity);
      return;
    }
    activity.stage = "sleeping";
    activity.checkAt = at;
    this.#sleeping.add(activity);
    this.#arm();
  }

  #makeDue(activity: TrackedActivity): void {
    const list = activity.list as DueList;
    activity.stage = "due";
    activity.queue.due[list].add(activity);
    this.options.onDue(activity.queue, list);
  }

  #arm(): void {
    const { clock, signal } = this.options;
    const { nextAt } = this.#sleeping;
    if (nextAt >= this.#firesAt || signal.aborted) return;
    const ms = Math.min(MAX_TIMER_MS, Math.max(0, Math.ceil(nextAt - clock.now())));
    this.#timer?.cancel();
    this.#firesAt = Math.min(nextAt, clock.now() + ms);
    this.#timer = clock.schedule(ms, () => {
      this.#firesAt = Infinity;
      for (const due of this.#sleeping.take(clock.now(), DUE_PER_TICK)) this.#makeDue(due);
      this.#arm();
    });
  }
}

function listOf(activity: StoredActivity): DueList {
  if (activity.outcome !== undefined) return "endings";
  return aloneMsOf(activity) > 0 ? "suspects" : "attempts";
}

function noCountsOf({ prefix, name, workers }: ActivityQueue): NameCounts {
  const phases = { waiting: 0, running: 0, retrying: 0, ending: 0, failed: 0 };
  return { prefix, name, ...phases, late: 0, lateEnding: 0, workers: workers.size, oldestDueMs: 0 };
}
