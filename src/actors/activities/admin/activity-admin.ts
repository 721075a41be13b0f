import { timestampMs } from "@bufbuild/protobuf/wkt";
import { EventLoopBudget } from "../../../concurrency/event-loop-budget.ts";
import { HedgerowError, usageError } from "../../../errors.ts";
import {
  ActivityAction,
  type ActivityStatus,
  type ChangeActivityRequest,
  type ListActivitiesRequest,
  type RetryActivitiesRequest,
} from "../../../gen/hedgerow/v1/hedgerow_pb.ts";
import { PageTime } from "../../../keys/read/page-time.ts";
import { checkText, MAX_KEY_BYTES } from "../../../limits.ts";
import { Operation } from "../../../runtime/operation.ts";
import type { CallOptions, Runtime } from "../../../runtime/runtime.ts";
import { truncate } from "../../../runtime/truncate.ts";
import { findStatePrefix, noActorError } from "../../admin/actor-key.ts";
import { wallMsOf } from "../../admin/alarm-edits.ts";
import { maybeChangedActivityError, mayHaveWritten } from "../../admin/unknown-outcomes.ts";
import { failuresOf } from "../../alarms/stored-alarm.ts";
import { ActivityRows, type ChangedActivity } from "../activity-rows.ts";
import {
  type ActivityName,
  canceledActivity,
  endedActivity,
  retriedActivity,
  type StoredActivity,
} from "../stored-activity.ts";
import {
  ActivityReader,
  type ActivityReaderOptions,
  cursorOf,
  isDiscarded,
  type ListedActivity,
} from "./activity-reader.ts";
import { activityStatusOf, type ActivityViewer } from "./activity-status.ts";

const TIMEOUT_MS = 30_000;
const PAGE_LIMIT = { default: 100, max: 1_000 } as const;
/** Maximum pages of the store that one call reads, so its work is bounded however few activities match. */
const MAX_READ_PAGES = 10;
/** Maximum activities of one page of `retry`. Their writes share commits, and a larger one would delay other writes. */
const RETRIES_PER_PAGE = 200;
/** Maximum characters of a caller's text in an error. */
const MAX_SHOWN_CHARACTERS = 100;
const SELECTORS = ["waiting", "running", "retrying", "ending", "failed", "late"];

type Change = (activity: StoredActivity, now: number) => StoredActivity;

const CHANGES: Readonly<Partial<Record<ActivityAction, Change>>> = {
  [ActivityAction.RETRY]: retriedActivity,
  [ActivityAction.CANCEL]: canceledActivity,
  [ActivityAction.DISCARD]: (activity, now) => endedActivity(activity, { kind: "discarded" }, now),
};

type ActivityRange = Pick<ListActivitiesRequest, "prefix" | "name" | "after">;

interface ActivityAdminOptions extends ActivityReaderOptions {
  readonly runtime: Runtime;
  readonly shutdown: AbortSignal;
}

/**
 * An operator's calls on the stored activities, at any node. A change is a conditional write of the activity's row, so it
 * waits for no handler. The dispatcher follows the rows, and does the rest.
 */
export class ActivityAdmin {
  readonly #rows: ActivityRows;

  constructor(private readonly options: ActivityAdminOptions) {
    this.#rows = new ActivityRows(options.log);
  }

  /** The unfinished activities of one actor, oldest first. Holds one page of their results at a time. */
  async ofActor(key: string, viewer: ActivityViewer, call: CallOptions): Promise<ActivityStatus[]> {
    using operation = this.#operation("getActor", call);
    await this.#checkActor(key, operation);
    const reader = new ActivityReader(this.options, operation);
    if ((await reader.lifeOf(key)) === null) return [];
    const found: ActivityStatus[] = [];
    let after = "";
    do {
      await EventLoopBudget.ofCalls(this.options.runtime.clock).waitIfSpent();
      const { rows, next } = await reader.readPage(`${key}#`, after);
      const own = await reader.withActors(rows.filter((row) => row.key === key));
      found.push(...own.map((row) => activityStatusOf(row, row.activity, viewer, this.#now())));
      after = next;
    } while (after !== "");
    return found.sort((a, b) => startMsOf(a) - startMsOf(b));
  }

  /** Throws `not_found` if the actor has no such activity. */
  async change(
    { key, id, action }: Pick<ChangeActivityRequest, "key" | "id" | "action">,
    viewer: ActivityViewer,
    call: CallOptions,
  ): Promise<{ changed: boolean; activity?: ActivityStatus }> {
    const change = CHANGES[action];
    if (change === undefined)
      throw usageError("changeActivity: the action is missing: give retry, cancel or discard");
    using operation = this.#operation("changeActivity", call);
    await this.#checkActor(key, operation);
    if (!(await new ActivityReader(this.options, operation).has({ key, id })))
      throw noActivityError({ key, id });
    const result = await this.#write({ key, id }, change, operation).catch((error: unknown) => {
      throw mayHaveWritten(error) ? maybeChangedActivityError(key, error) : error;
    });
    if (result === null || isDiscarded(result.before ?? result.activity))
      throw noActivityError({ key, id });
    const { activity } = result;
    const changed = result.before !== null;
    if (action === ActivityAction.DISCARD) return { changed };
    return { changed, activity: activityStatusOf({ key, id }, activity, viewer, this.#now()) };
  }

  /** One page. `next` is empty after the last. */
  async list(
    query: ActivityRange & Pick<ListActivitiesRequest, "phases" | "limit">,
    viewer: ActivityViewer,
    call: CallOptions,
  ): Promise<{ activities: ActivityStatus[]; next: string }> {
    checkQuery(query);
    using operation = this.#operation("listActivities", call);
    const now = this.#now();
    const statusOf = (row: ListedActivity) => activityStatusOf(row, row.activity, viewer, now);
    const phases = new Set(query.phases);
    const isSelected = (row: ListedActivity) => {
      if (phases.size === 0) return true;
      const { phase, isLate } = statusOf(row);
      const retriesStep = phase === "ending" && failuresOf(row.activity.ending ?? {}) > 0;
      return (
        phases.has(phase) ||
        (isLate && phases.has("late")) ||
        (retriesStep && phases.has("retrying"))
      );
    };
    const limit = query.limit || PAGE_LIMIT.default;
    const { rows, next } = await this.#firstMatches(query, limit, isSelected, operation);
    return { activities: rows.map(statusOf), next };
  }

  /** Retries one page of the activities that have failed, or are in a back-off. */
  async retry(
    range: Pick<RetryActivitiesRequest, "prefix" | "name" | "after">,
    call: CallOptions,
  ): Promise<{ retried: number; next: string }> {
    using operation = this.#operation("retryActivities", call);
    const now = this.#now();
    const isPaused = ({ activity }: ListedActivity) => retriedActivity(activity, now) !== activity;
    const { rows, next } = await this.#firstMatches(range, RETRIES_PER_PAGE, isPaused, operation);
    const results = await Promise.all(
      rows.map((row) => this.#write(row, retriedActivity, operation)),
    );
    return { retried: results.filter((result) => result?.before).length, next };
  }

  /** null: the activity has ended since it was read. */
  async #write(
    name: ActivityName,
    change: Change,
    operation: Operation,
  ): Promise<ChangedActivity | null> {
    return await this.#rows.change(
      name,
      (activity) => (isDiscarded(activity) ? activity : change(activity, this.#now())),
      operation.limits(),
    );
  }

  /** Reads pages of the store until one has a match, or the limit of pages or of time is reached. */
  async #firstMatches(
    { prefix, name, after }: ActivityRange,
    limit: number,
    isSelected: (row: ListedActivity) => boolean,
    operation: Operation,
  ): Promise<{ rows: ListedActivity[]; next: string }> {
    checkRange(operation.what, prefix, after);
    const reader = new ActivityReader(this.options, operation);
    const time = new PageTime(this.options.runtime.clock, operation.limits());
    const isInRange = ({ key, activity }: ListedActivity) =>
      key.startsWith(prefix) && (name === "" || activity.name === name);
    for (let pages = 1, start = after; ; pages++) {
      const page = await reader.readPage(prefix, start);
      const matches = page.rows.filter((row) => isInRange(row) && isSelected(row));
      const rows = await reader.withActors(matches.slice(0, limit));
      const next =
        matches.length > limit ? cursorOf(matches[limit - 1] as ListedActivity) : page.next;
      const isDone = rows.length > 0 || next === "" || pages === MAX_READ_PAGES;
      if (isDone || !(await time.allowsNextRead())) return { rows, next };
      start = next;
    }
  }

  async #checkActor(key: string, operation: Operation): Promise<void> {
    const { statePrefixes } = this.options.log;
    if ((await findStatePrefix(statePrefixes, key, operation.limits())) === null)
      throw noActorError(statePrefixes, key);
  }

  #operation(what: string, call: CallOptions): Operation {
    const { runtime, shutdown } = this.options;
    return new Operation(runtime.clock, what, call, TIMEOUT_MS, shutdown);
  }

  #now(): number {
    return wallMsOf(this.options.runtime.clock);
  }
}

function startMsOf({ startTime }: ActivityStatus): number {
  return startTime === undefined ? 0 : timestampMs(startTime);
}

function checkQuery({ phases, limit }: Pick<ListActivitiesRequest, "phases" | "limit">): void {
  const unknown = phases.find((phase) => !SELECTORS.includes(phase));
  if (unknown !== undefined) {
    const fix = `give one of ${SELECTORS.join(", ")}`;
    throw usageError(`listActivities: the phase ${shown(unknown)} is unknown: ${fix}`);
  }
  if (limit > PAGE_LIMIT.max) {
    const fix = `give a whole number from 1 to ${PAGE_LIMIT.max}`;
    throw usageError(`listActivities: limit ${limit}: ${fix}`);
  }
}

function checkRange(method: string, prefix: string, after: string): void {
  checkText(`${method}: the prefix`, prefix, MAX_KEY_BYTES);
  checkText(`${method}: \`after\``, after, MAX_KEY_BYTES);
  if (after === "" || after.startsWith(prefix)) return;
  const fix = "give `next` of the previous page, with the same prefix";
  throw usageError(`${method}: \`after\` is not under the prefix: ${fix}`);
}

function noActivityError({ key, id }: ActivityName): HedgerowError {
  const problem = `${JSON.stringify(key)} has no unfinished activity ${shown(id)}`;
  const message = `${problem}: it may have ended, so list the actor's activities again`;
  return new HedgerowError("not_found", message, { reason: "no_activity" });
}

function shown(text: string): string {
  return JSON.stringify(truncate(text, MAX_SHOWN_CHARACTERS));
}
