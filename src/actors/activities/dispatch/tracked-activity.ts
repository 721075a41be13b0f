import type { HeapEntry } from "../../../concurrency/moment-heap.ts";
import type { ActivityName, ActivityPhase, HeldAttempt } from "../stored-activity.ts";

/** What an activity waits for when it is due. */
export type DueList = "attempts" | "suspects" | "endings";

/** The leader's summary of one version of an activity's row. A new version gets a new object. */
export interface TrackedActivity extends ActivityName, HeapEntry {
  readonly queue: ActivityQueue;
  readonly life: string;
  readonly timestamp: number;
  readonly phase: ActivityPhase;
  /** null while it runs, and when it has stopped. */
  readonly list: DueList | null;
  readonly running: HeldAttempt | undefined;
  readonly isCanceled: boolean;
  /** Its row only waits for the owner's deletion, so operators see it in no count. */
  readonly isDiscarded: boolean;
  readonly hasInputRow: boolean;
  /** Milliseconds for which a worker must have begun nothing before this activity's attempt. */
  readonly quietMs: number;
  /** When it was or becomes due, by the monotonic clock. */
  dueAt: number;
  /** The limit of memory towards which it counts. */
  readonly pool: "running" | "due" | "later";
  /** `sleeping`: in the table's heap. `due`: in its list. `taken`: the dispatcher works on it, or it has no list. */
  stage: "sleeping" | "due" | "taken" | "removed";
  checkAt: number;
  /** Number of times that the dispatcher could not act on this version. */
  pauses: number;
  /** Whether this version has come from the watch, and has had no notice. */
  isFresh: boolean;
}

/** The activities of one name under one prefix. */
export class ActivityQueue {
  /** The due activities, oldest first. */
  readonly due: Readonly<Record<DueList, Set<TrackedActivity>>> = {
    attempts: new Set(),
    suspects: new Set(),
    endings: new Set(),
  };
  /** Number of the tracked activities in each pool. */
  readonly sizes = { running: 0, due: 0, later: 0 };
  /** Ids of the workers that offer the name, in the order in which they have last got attempts. */
  readonly workers = new Set<string>();
  /** Number of the notices in progress. */
  notices = 0;

  constructor(
    readonly prefix: string,
    readonly name: string,
  ) {}

  get isUnused(): boolean {
    const { running, due, later } = this.sizes;
    return running + due + later + this.workers.size + this.notices === 0;
  }
}
