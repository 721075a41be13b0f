import { HedgerowError } from "../../../errors.ts";
import type { Clock } from "../../../runtime/runtime.ts";
import { KnownWorker } from "./known-worker.ts";
import type { ActivityQueue, TrackedActivity } from "./tracked-activity.ts";

/** Maximum workers that poll. */
const MAX_WORKERS = 10_000;
/** Milliseconds for which a silent worker without attempts is remembered. A poll that it has given up may still arrive. */
const REMEMBERED_MS = 60_000;

/** The workers that the leader knows, and which of their polls to wake. */
export class WorkerTable {
  readonly #byId = new Map<string, KnownWorker>();
  /** The queues whose workers are about to be woken. */
  readonly #waking = new Set<ActivityQueue>();

  constructor(private readonly clock: Clock) {}

  all(): Iterable<KnownWorker> {
    return this.#byId.values();
  }

  find(id: string): KnownWorker | undefined {
    return this.#byId.get(id);
  }

  /** Throws `overloaded`. */
  ofPoll(id: string): KnownWorker {
    if (this.#byId.size < MAX_WORKERS || this.#byId.has(id)) return this.#of(id);
    const problem = `acquireActivities: over ${MAX_WORKERS} processes run activities`;
    throw new HedgerowError(
      "overloaded",
      `${problem}: give each process one \`worker\` for its life`,
    );
  }

  /** Follows a new version of an activity. `listsUntil`: the end of its attempt is a cancellation, which is listed until then. */
  onRunningChange(
    before: TrackedActivity | undefined,
    after: TrackedActivity | undefined,
    listsUntil: number | null,
  ): void {
    if (before?.running !== undefined) {
      const { token, worker: id } = before.running;
      const worker = this.#of(id);
      worker.remove(before);
      if (listsUntil !== null) worker.cancel(before, token, listsUntil);
      if (after?.running?.token !== token) worker.hasEnded = true;
      worker.wake?.();
    }
    if (after?.running === undefined) return;
    const worker = this.#of(after.running.worker);
    worker.add(after, this.clock.now());
    worker.wake?.();
  }

  /** Wakes the polls that may take the queue's due activities. It waits for the other rows of the same batch. */
  wakeFor(queue: ActivityQueue): void {
    if (this.#waking.has(queue)) return;
    this.#waking.add(queue);
    queueMicrotask(() => {
      this.#waking.delete(queue);
      this.#wake(queue);
    });
  }

  wakeAll(): void {
    for (const worker of this.#byId.values()) worker.wake?.();
  }

  /** Withdraws the offers of silent workers, and forgets those without attempts. */
  dropSilent(): void {
    const now = this.clock.now();
    for (const worker of this.#byId.values()) {
      if (!worker.isSilent(now)) continue;
      worker.setOffers(new Map());
      if (worker.running.size === 0 && now - worker.seenAt > REMEMBERED_MS)
        this.#byId.delete(worker.id);
    }
  }

  /** Wakes as many polls as there are due activities. While a suspect is due, any poll may be the one that can take them. */
  #wake(queue: ActivityQueue): void {
    const { attempts, suspects } = queue.due;
    let left = suspects.size > 0 ? Infinity : attempts.size;
    for (const id of queue.workers) {
      if (left === 0) return;
      const { wake, offers, alone } = this.#of(id);
      if (wake === null || alone !== null || offers.get(queue)?.capacity === 0) continue;
      wake();
      left--;
    }
  }

  #of(id: string): KnownWorker {
    return this.#byId.getOrInsertComputed(id, () => new KnownWorker(id, this.clock.now()));
  }
}
