import type { MessageInitShape } from "@bufbuild/protobuf";
import { isOutcomeUnknown, HedgerowError } from "../../../errors.ts";
import type { ActivityAttemptSchema } from "../../../gen/hedgerow/v1/hedgerow_pb.ts";
import type { ActivityVersion } from "../activity-rows.ts";
import { begunActivity } from "../attempt-rules.ts";
import {
  activityLockOf,
  type HeldAttempt,
  MISSING_INPUT,
  stoppedActivity,
} from "../stored-activity.ts";
import type { TakenLock } from "./attempt-locks.ts";
import { applyRow, attemptOf, type DispatchParts } from "./dispatch-parts.ts";
import type { TrackedActivity } from "./tracked-activity.ts";

/** Milliseconds before an activity without its actor is checked again. Usually it is deleted meanwhile. */
const ORPHAN_PAUSE_MS = 5_000;

export interface BegunAttempt {
  readonly attempt: MessageInitShape<typeof ActivityAttemptSchema>;
  readonly deadline: number;
}

/** What an attempt stores of its worker. */
export type AttemptWorker = Omit<HeldAttempt, "token" | "since">;

/** Begins attempts: takes the lock, checks that the actor still lives, and stores the attempt. */
export class AttemptStarter {
  constructor(
    private readonly parts: DispatchParts,
    private readonly onOrphan: (key: string) => void,
  ) {}

  /**
   * Returns null if no attempt has begun, and "unknown" if its row may say so all the same. The activity must be taken. It
   * becomes due again unless it has a new version. Never rejects.
   */
  async begin(
    activity: TrackedActivity,
    worker: AttemptWorker,
  ): Promise<BegunAttempt | "unknown" | null> {
    const { table, locks, recorder, warn } = this.parts;
    const taking = locks.takeFree(activity);
    let result: BegunAttempt | "unknown" | null = null;
    try {
      const [lock, read] = await Promise.all([taking, this.#read(activity)]);
      if (lock !== null && read !== null) result = await this.#store(activity, read, lock, worker);
    } catch (error) {
      warn("begin an activity", error);
    }
    if (result === null) {
      const lock = await taking.catch(() => null); // the failure is logged above
      if (lock !== null) await recorder.release(attemptOf(activity, lock.token), {});
    }
    table.pause(activity);
    return result;
  }

  /** Returns null if the tracked version is outdated, or cannot run. */
  async #read(
    activity: TrackedActivity,
  ): Promise<(ActivityVersion & { readonly input: string }) | null> {
    const { table, rows } = this.parts;
    const [row, life, inputRow] = await Promise.all([
      rows.read(activity, {}),
      rows.readLife(activity.key, {}),
      activity.hasInputRow ? rows.readInput(activity, {}) : null,
    ]);
    if (row?.timestamp !== activity.timestamp) {
      applyRow(table, activity, row);
      return null;
    }
    if (life !== row.activity.life) {
      table.pause(activity, ORPHAN_PAUSE_MS);
      this.onOrphan(activity.key);
      return null;
    }
    const input = row.activity.input ?? inputRow;
    if (input !== null) return { ...row, input };
    const stopped = stoppedActivity({ ...row.activity, error: MISSING_INPUT });
    await rows.write(activity, row.version, stopped, {});
    return null;
  }

  async #store(
    activity: TrackedActivity,
    { activity: stored, version, input }: ActivityVersion & { readonly input: string },
    { token, deadline }: TakenLock,
    worker: AttemptWorker,
  ): Promise<BegunAttempt | "unknown" | null> {
    const { runtime, table, rows, counts, warn } = this.parts;
    const since = Math.floor(runtime.clock.wallMicros() / 1e3);
    const begun = begunActivity(stored, { ...worker, token, since });
    try {
      const written = await rows.write(activity, version, begun, {});
      if (written === null) return null;
      applyRow(table, activity, written);
    } catch (error) {
      if (!isOutcomeUnknown(HedgerowError.from(error))) throw error;
      warn("begin an activity", error);
      return "unknown";
    }
    if (!stored.begun) counts.startDelays.observe(Math.max(0, since - stored.startedAt) / 1e3);
    const { key, id, queue } = activity;
    const { prefix, name } = queue;
    const fence = { name: activityLockOf(prefix, id), token };
    const { attempts: attempt = 1, setBy: traceparent = "" } = begun;
    return { attempt: { prefix, key, id, name, input, attempt, fence, traceparent }, deadline };
  }
}
