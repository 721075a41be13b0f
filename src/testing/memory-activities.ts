import {
  canceledActivity,
  endedActivity,
  failureOf,
  phaseOf,
  type StoredActivity,
  stoppedActivity,
} from "../actors/activities/stored-activity.ts";
import { isExhausted, pauseAfter } from "../actors/alarms/attempts/alarm-retries.ts";
import type { Activity } from "../api/activities.ts";
import type { ActivityInfo } from "../api/actor-inspector.ts";
import type { EndedActivity, StepOutcome } from "../api/step-runner.ts";
import { HedgerowError } from "../client/node.ts";
import { messageOf, rejectionIn } from "../errors.ts";
import { ATTEMPT_ENDED, type OfferedActivity } from "../portable/activities/worker-attempt.ts";
import { ACTIVITY_LOCKS, MAX_ACTOR_ACTIVITIES } from "../portable/actors/activity-limits.ts";
import { addNode } from "../portable/messages/handler-node.ts";

import type { OfflineClock } from "./offline-clock.ts";

/** An unfinished activity of an offline actor. */
export interface OfflineActivity extends Pick<
  ActivityInfo,
  "id" | "name" | "phase" | "attempts" | "error" | "isCanceled"
> {
  readonly input: unknown;
}

const END_RETRIES = { attempts: Infinity, firstPauseMs: 1_000, longestPauseMs: 600_000 };

/** Takes the place of an activity's `run` in one attempt. */
export type AttemptBody = () => unknown;

interface MemoryActivity {
  readonly id: string;
  readonly offered: OfferedActivity;
  stored: StoredActivity;
  /** Aborts the signal of the running attempt; null if none runs. */
  attempt: AbortController | null;
}

/** The unfinished activities of an offline actor, under a node's rules. */
export class MemoryActivities {
  readonly #byId = new Map<string, MemoryActivity>();
  #tokens = 0;

  constructor(
    private readonly key: string,
    private readonly offered: readonly OfferedActivity[],
    private readonly node: unknown,
    private readonly clock: OfflineClock,
  ) {}

  /** Oldest first. */
  list(): OfflineActivity[] {
    return Array.from(this.#byId.values(), ({ id, stored, attempt }) => ({
      id,
      name: stored.name,
      input: JSON.parse(stored.input ?? "null"),
      phase: attempt === null ? phaseOf(stored) : "running",
      attempts: stored.attempts ?? 0,
      error: stored.ending?.error || stored.error || null,
      isCanceled: stored.canceled === true,
    }));
  }

  /** The id of the activity with this id, or of the oldest with this name, or of the oldest. Throws `not_found`. */
  find(which: string | undefined): string {
    for (const { id, stored, attempt } of this.#byId.values())
      if (attempt === null && [undefined, id, stored.name].includes(which)) return id;
    const named = which === undefined ? "" : ` ${JSON.stringify(which)}`;
    const problem = `the actor ${JSON.stringify(this.key)} has no activity${named} that waits`;
    throw new HedgerowError("not_found", `${problem}: call a method that starts one`);
  }

  /** The activity whose next attempt or step is due first, with that time. */
  firstDue(): { readonly id: string; readonly name: string; readonly at: number } | undefined {
    let first: ReturnType<MemoryActivities["firstDue"]>;
    for (const { id, stored, attempt } of this.#byId.values()) {
      const { at } = stored.ending ?? stored;
      if (attempt === null && at !== undefined && at < (first?.at ?? Infinity))
        first = { id, name: stored.name, at };
    }
    return first;
  }

  /** Counts a failed `done` or `failed`. The pause has no jitter. */
  countFailedEnd(id: string, error: unknown): void {
    const activity = this.#byId.get(id) as MemoryActivity;
    const attempts = (activity.stored.ending?.attempts ?? 0) + 1;
    const at = this.clock.nowMs() + pauseAfter(END_RETRIES, attempts, 0);
    activity.stored = { ...activity.stored, ending: { at, attempts, error: messageOf(error) } };
  }

  hasOutcome(id: string): boolean {
    return this.#byId.get(id)?.stored.outcome !== undefined;
  }

  /** Makes one attempt. Returns its error, unless that is a rejection or follows a cancellation. */
  async attempt(id: string, body?: AttemptBody): Promise<{ readonly error: unknown } | null> {
    const activity = this.#byId.get(id) as MemoryActivity;
    const { prefix, declared, warnings } = activity.offered;
    const { name, input = "null", attempts = 0 } = activity.stored;
    const site = { key: this.key, warnings };
    activity.attempt = new AbortController();
    activity.stored = { ...activity.stored, at: 0, attempts: attempts + 1, begun: true };
    const fence = { name: ACTIVITY_LOCKS + prefix + id, token: String(++this.#tokens) };
    const facts = {
      id,
      key: this.key,
      name,
      attempt: attempts + 1,
      signal: activity.attempt.signal,
      fence,
    };
    try {
      const decoded = await declared.decode("input", input, site);
      const returned = await (body
        ? body()
        : declared.run(addNode(facts, this.node as Activity["node"]), decoded));
      const result = await declared.encodeResult(returned, site);
      activity.stored = endedActivity(activity.stored, { kind: "result", result }, 0);
      return null;
    } catch (error) {
      activity.stored = afterFailure(activity, error, this.clock.nowMs());
      return activity.stored.canceled || rejectionIn(error) !== null ? null : { error };
    } finally {
      activity.attempt?.abort(ATTEMPT_ENDED);
      activity.attempt = null;
    }
  }

  /** The argument of the activity's `done` or `failed`; null if none is due. An activity without that handler ends here. */
  endOf(id: string): EndedActivity | null {
    const activity = this.#byId.get(id);
    const outcome = activity?.stored.outcome;
    if (activity === undefined || outcome === undefined) return null;
    const { stored, offered } = activity;
    const started = { id, name: stored.name, input: stored.input ?? "null" };
    const failure = failureOf(stored);
    if (outcome.kind === "result" && offered.declared.hasDone)
      return { ...started, result: outcome.result };
    if (failure !== undefined && offered.declared.hasFailed) return { ...started, failure };
    if (failure === undefined || stored.canceled) this.#byId.delete(id);
    else activity.stored = stoppedActivity(stored);
    return null;
  }

  /** Applies a step, which may end the activity `endedId`. Throws `too_large`, and then changes nothing. */
  commit(outcome: StepOutcome, endedId: string | undefined): void {
    const { startedActivities = [], canceledActivities = [] } = outcome;
    const kept = this.#byId.size - (endedId === undefined ? 0 : 1);
    if (kept + startedActivities.length > MAX_ACTOR_ACTIVITIES) {
      const problem = `an actor has at most ${MAX_ACTOR_ACTIVITIES} unfinished activities`;
      throw new HedgerowError("too_large", `${problem}: start the others when some have ended`);
    }
    if (endedId !== undefined) this.#byId.delete(endedId);
    for (const { id, name, input } of startedActivities) {
      const offered = this.offered.find(
        ({ declared }) => declared.name === name,
      ) as OfferedActivity;
      const stored = { name, input, life: "", startedAt: 0, at: 0 };
      this.#byId.set(id, { id, offered, stored, attempt: null });
    }
    for (const id of outcome.delete ? this.#byId.keys() : canceledActivities) this.#cancel(id);
    if (outcome.delete) this.#byId.clear();
  }

  #cancel(id: string): void {
    const activity = this.#byId.get(id);
    if (activity === undefined) return;
    const { stored, attempt } = activity;
    activity.stored =
      attempt === null ? canceledActivity(stored, 0) : { ...stored, canceled: true };
    attempt?.abort(new HedgerowError("canceled", "the activity was canceled"));
  }
}

function afterFailure(
  { stored, offered }: MemoryActivity,
  thrown: unknown,
  now: number,
): StoredActivity {
  const rejection = rejectionIn(thrown);
  const failed = { ...stored, error: rejection?.text ?? messageOf(thrown) };
  if (stored.canceled) return endedActivity(failed, { kind: "canceled" }, 0);
  if (rejection !== null)
    return endedActivity(failed, { kind: "rejected", code: rejection.code }, 0);
  const { policy } = offered.declared;
  if (isExhausted(policy, failed)) return endedActivity(failed, { kind: "exhausted" }, 0);
  return { ...failed, at: now + pauseAfter(policy, stored.attempts ?? 1, 0) };
}
