import type { MessageInitShape } from "@bufbuild/protobuf";
import { durationFromMs } from "@bufbuild/protobuf/wkt";
import { HedgerowError } from "../../../errors.ts";
import type { AcquireActivitiesResponseSchema } from "../../../gen/hedgerow/v1/hedgerow_pb.ts";
import { onAbort } from "../../../runtime/abort.ts";
import type { CallOptions } from "../../../runtime/runtime.ts";
import { afterAloneTime } from "../attempt-rules.ts";
import type { CheckedOffer, WorkerPoll } from "../worker-requests.ts";
import { chooseAttempts, MAX_RESPONSE_BYTES } from "./attempt-choice.ts";
import type { AttemptStarter, BegunAttempt } from "./attempt-starter.ts";
import { applyRow, attemptOf, type DispatchParts } from "./dispatch-parts.ts";
import type { KnownWorker } from "./known-worker.ts";
import type { ActivityQueue, TrackedActivity } from "./tracked-activity.ts";
import type { WorkerTable } from "./worker-table.ts";

/** Maximum estimated bytes of all attempts that are beginning. */
const MAX_BEGINNING_BYTES = 8 * MAX_RESPONSE_BYTES;
/** Milliseconds after which a poll checks again while that limit is reached. */
const FULL_PAUSE_MS = 20;
/** Maximum wait of a poll with a full name and a canceled attempt. No row shows when the handler of a deleted activity ends. */
const CANCELED_WAIT_MS = 500;
/** The part of its wait that a worker may add to its lease. Its clock may be a tenth faster than this node's. */
const CREDITED_SHARE = 0.9;

export type PollResponse = MessageInitShape<typeof AcquireActivitiesResponseSchema>;

interface PollServerOptions extends DispatchParts {
  readonly workers: WorkerTable;
  readonly starter: AttemptStarter;
  readonly isStatePrefix: (prefix: string) => boolean;
  readonly isHeld: () => boolean;
  /** The error of a poll that this node may no longer serve; null while it leads. */
  readonly refusal: () => HedgerowError | null;
}

/** Serves the polls of workers: each waits until it has attempts or cancellations, or a reason to ask again. */
export class PollServer {
  #beginningBytes = 0;

  constructor(private readonly options: PollServerOptions) {}

  /** Throws `not_leader`, and `outcome_unknown` if attempts may have begun. */
  async serve(poll: WorkerPoll, call: CallOptions): Promise<PollResponse> {
    const { runtime, workers, leaseMs } = this.options;
    const { clock } = runtime;
    const arrivedAt = clock.now();
    const lease = durationFromMs(leaseMs);
    const worker = workers.ofPoll(poll.worker);
    // The worker has given up a poll that a later one has overtaken.
    if (poll.sequence < worker.sequence) return { lease };
    // The worker gets only one response to the copies of a poll. After an error it has the other's attempts taken back.
    if (poll.sequence === worker.sequence) throw repeatedPollError();
    worker.sequence = poll.sequence;
    worker.wake?.();
    worker.setOffers(this.#offersOf(poll));
    worker.failedSequences = poll.failedSequences;
    worker.polls++;
    try {
      if (poll.failedSequences.length > 0) void this.takeBack(worker, worker.running.keys());
      if (worker.alone !== null) await this.#checkAloneTime(worker, arrivedAt);
      const begun = await this.#awaitAttempts(worker, poll, arrivedAt, call.signal);
      worker.hasEnded = false;
      const now = clock.now();
      const leftMs = Math.min(now + leaseMs, ...begun.map(({ deadline }) => deadline)) - now;
      const heldForMs = Math.max(0, Math.floor(leftMs + CREDITED_SHARE * (now - arrivedAt)));
      const attempts = begun.map(({ attempt }) => attempt);
      return {
        attempts,
        canceled: worker.canceled(now),
        lease,
        heldFor: durationFromMs(heldForMs),
      };
    } finally {
      worker.polls--;
      worker.seenAt = clock.now();
    }
  }

  async #awaitAttempts(
    worker: KnownWorker,
    poll: WorkerPoll,
    arrivedAt: number,
    signal: AbortSignal | undefined,
  ): Promise<BegunAttempt[]> {
    const { runtime, refusal, isHeld } = this.options;
    const hasFullName = poll.offers.some(({ capacity }) => capacity === 0);
    for (;;) {
      const error = refusal();
      if (error !== null) throw error;
      if (signal?.aborted || poll.sequence !== worker.sequence) return [];
      let respondAt = arrivedAt + poll.waitMs;
      let checkAt = Infinity;
      const choice = isHeld() ? null : chooseAttempts(worker, arrivedAt);
      if (choice !== null && "quietUntil" in choice)
        respondAt = Math.min(respondAt, choice.quietUntil);
      else if (choice?.activities.length) {
        if (this.#beginningBytes < MAX_BEGINNING_BYTES)
          return await this.#begin(worker, poll, choice.activities, choice.bytes);
        checkAt = runtime.clock.now() + FULL_PAUSE_MS;
      }
      const now = runtime.clock.now();
      const canceled = worker.canceled(now);
      if (hasFullName && canceled.length > 0)
        respondAt = Math.min(respondAt, arrivedAt + CANCELED_WAIT_MS);
      const hasCancellation = canceled.some((name) => !poll.knownCanceled.has(name));
      if (hasCancellation || (hasFullName && worker.hasEnded) || now >= respondAt) return [];
      await this.#awaitWake(worker, Math.ceil(Math.min(respondAt, checkAt) - now), signal);
    }
  }

  async #awaitWake(
    worker: KnownWorker,
    ms: number,
    signal: AbortSignal | undefined,
  ): Promise<void> {
    const { promise, resolve: wake } = Promise.withResolvers<void>();
    const timer = this.options.runtime.clock.schedule(ms, wake);
    const unfollow = signal && onAbort(signal, () => wake());
    worker.wake = wake;
    await promise;
    if (worker.wake === wake) worker.wake = null;
    timer.cancel();
    unfollow?.();
  }

  async #begin(
    worker: KnownWorker,
    { process, sequence }: WorkerPoll,
    activities: readonly TrackedActivity[],
    bytes: number,
  ): Promise<BegunAttempt[]> {
    const { runtime, table, starter } = this.options;
    const beginning = activities.map((activity) => {
      const { queue } = activity;
      const { policy } = worker.offers.get(queue) as CheckedOffer;
      table.take(activity);
      return starter.begin(activity, { worker: worker.id, process, sequence, policy });
    });
    for (const queue of new Set(activities.map(({ queue }) => queue))) {
      queue.workers.delete(worker.id);
      queue.workers.add(worker.id);
      this.options.workers.wakeFor(queue);
    }
    this.#beginningBytes += bytes;
    const results = await Promise.all(beginning);
    this.#beginningBytes -= bytes;
    worker.lastBegun = { at: runtime.clock.now(), wasSuspect: activities[0]?.list === "suspects" };
    if (results.includes("unknown"))
      throw new HedgerowError(
        "outcome_unknown",
        "acquireActivities: the database is down: call again",
      );
    return results.filter((result) => typeof result === "object" && result !== null);
  }

  #offersOf({ offers }: WorkerPoll): Map<ActivityQueue, CheckedOffer> {
    const { table, isStatePrefix } = this.options;
    const served = offers.filter(({ prefix }) => isStatePrefix(prefix));
    return new Map(served.map((offer) => [table.queueOf(offer.prefix, offer.name), offer]));
  }

  /** Undoes those of the attempts whose polls the worker has listed as failed. Never rejects: the next poll lists them again. */
  async takeBack(worker: KnownWorker, attempts: Iterable<TrackedActivity>): Promise<void> {
    const { table, recorder, warn } = this.options;
    const lost = [...attempts].filter(
      ({ queue, running }) =>
        worker.offers.has(queue) && worker.failedSequences.includes(running?.sequence ?? 0),
    );
    const takeBack = async (activity: TrackedActivity) => {
      const attempt = attemptOf(activity, activity.running?.token ?? "");
      const row = await recorder.record(attempt, { kind: "refused" }, {});
      await recorder.release(attempt, {});
      applyRow(table, activity, row);
    };
    await Promise.all(lost.map(takeBack)).catch((error: unknown) =>
      warn("take back an attempt", error),
    );
  }

  /** Stores that the worker has outlived the time in which its attempt ran alone, if this poll shows that. */
  async #checkAloneTime(worker: KnownWorker, arrivedAt: number): Promise<void> {
    const { table, rows, leaseMs } = this.options;
    const { alone } = worker;
    if (alone === null || arrivedAt < alone.until) return;
    const { activity } = alone;
    const { token = "", aloneMs = 0 } = activity.running ?? {};
    // The attempt may have blocked its process, which then reports a crash.
    if (arrivedAt > alone.until + leaseMs / 2) alone.until = arrivedAt + aloneMs;
    else
      applyRow(
        table,
        activity,
        await rows.change(activity, (each) => afterAloneTime(each, token), {}),
      );
  }
}

function repeatedPollError(): HedgerowError {
  const problem = "acquireActivities: the call has arrived twice";
  return new HedgerowError("outcome_unknown", `${problem}: call again, with a greater sequence`);
}
