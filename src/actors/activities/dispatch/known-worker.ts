import { attemptNameOf } from "../../../portable/actors/activity-limits.ts";
import { type CheckedOffer, MAX_CANCELED } from "../worker-requests.ts";
import type { ActivityQueue, TrackedActivity } from "./tracked-activity.ts";

/** Milliseconds between two polls after which a worker may have died. */
const SILENT_MS = 2_000;

/** The leader's view of a process that runs activities. It knows one from its polls, or from the rows of its attempts. */
export class KnownWorker {
  /** Its running attempts, with the time at which the leader has last found each alive. */
  readonly running = new Map<TrackedActivity, number>();
  offers: ReadonlyMap<ActivityQueue, CheckedOffer> = new Map();
  /** The greatest `sequence` of its polls. */
  sequence = -1;
  /** `failedSequences` of its newest poll. */
  failedSequences: readonly number[] = [];
  /** Number of its polls in progress. */
  polls = 0;
  /** Lets its waiting poll check again whether it can respond. */
  wake: (() => void) | null = null;
  /** Whether one of its attempts has ended since the last response, so a name may have gained capacity. */
  hasEnded = false;
  /** When it last got an attempt, and whether that was a suspect's. */
  lastBegun = { at: -Infinity, wasSuspect: false };
  /** Its attempt that runs alone, and the time after which a poll shows that the worker has outlived that. */
  alone: { readonly activity: TrackedActivity; until: number } | null = null;
  /** The names of its canceled attempts, with the time until which each is listed. */
  readonly #canceled = new Map<string, number>();

  /** `seenAt` is when its last poll has ended, or -Infinity. */
  constructor(
    readonly id: string,
    public seenAt: number,
  ) {}

  isSilent(now: number): boolean {
    return this.polls === 0 && now - this.seenAt > SILENT_MS;
  }

  canceled(now: number): string[] {
    for (const [name, until] of this.#canceled) if (until < now) this.#canceled.delete(name);
    return this.#canceled.keys().take(MAX_CANCELED).toArray();
  }

  add(activity: TrackedActivity, now: number): void {
    const { token = "", aloneMs } = activity.running ?? {};
    this.running.set(activity, now);
    if (activity.isCanceled) this.cancel(activity, token, Infinity);
    if (aloneMs !== undefined) this.alone = { activity, until: now + aloneMs };
  }

  remove(activity: TrackedActivity): void {
    this.running.delete(activity);
    this.#canceled.delete(attemptNameOf(activity.running?.token ?? "", activity.id));
    if (this.alone?.activity === activity) this.alone = null;
  }

  cancel({ id }: TrackedActivity, token: string, until: number): void {
    this.#canceled.set(attemptNameOf(token, id), until);
  }

  setOffers(offers: ReadonlyMap<ActivityQueue, CheckedOffer>): void {
    for (const queue of this.offers.keys()) if (!offers.has(queue)) queue.workers.delete(this.id);
    for (const queue of offers.keys()) queue.workers.add(this.id);
    this.offers = offers;
  }
}
