import { create } from "@bufbuild/protobuf";
import { durationFromMs } from "@bufbuild/protobuf/wkt";
import type { LockLeases } from "../../claims/locks/lock-leases.ts";
import { HedgerowError } from "../../errors.ts";
import { ActivityService } from "../../gen/hedgerow/v1/activities_pb.ts";
import {
  type AcquireActivitiesRequest,
  AcquireActivitiesRequestSchema,
  type AcquireActivitiesResponse,
  AcquireActivitiesResponseSchema,
  type FinishActivitiesRequest,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { askLeader, callLeader, callNode, notLeaderError } from "../../leader/call-leader.ts";
import { MAX_ATTEMPTS_PER_CALL } from "../../portable/actors/activity-limits.ts";
import { type PeerRoute, serve } from "../../rpc/port.ts";
import { Operation } from "../../runtime/operation.ts";
import type { CallOptions } from "../../runtime/runtime.ts";
import { DEFAULT_TIMEOUT_MS } from "../../store/calls.ts";
import type { AlarmRow } from "../alarms/alarm-rows.ts";
import type { AlarmObserver } from "../alarms/alarms.ts";
import type { KeySteps } from "../steps/key-steps.ts";
import { ActivityEnder } from "./activity-ender.ts";
import { ActivityRows } from "./activity-rows.ts";
import { AttemptCounts } from "./attempt-counts.ts";
import { AttemptRecorder } from "./attempt-recorder.ts";
import type { ActivityCounts } from "./dispatch/activity-table.ts";
import { Dispatcher, type DispatcherOptions } from "./dispatch/dispatcher.ts";
import { attemptOutcomeOf, checkLength, workerPollOf } from "./worker-requests.ts";

const { dispatchActivities, endActivity, tallyActivities } = ActivityService.method;

/** The lease of an attempt's lock, in leases of the cluster. It outlasts a failover of the leader and of the database. */
const LEASES_PER_ATTEMPT = 4;
const ATTEMPT_LEASE_MS = { min: 4_000, max: 120_000 } as const;
/** Milliseconds beyond its wait for which a worker's call may find the leader, and begin its attempts. */
const DISPATCH_MS = 3_000;
const NO_COUNTS: ActivityCounts = { names: [], partial: false };

export interface ActivitiesOptions extends Omit<
  DispatcherOptions,
  "rows" | "recorder" | "counts" | "leaseMs" | "signal"
> {
  /** The cluster's lease in milliseconds. */
  readonly clusterLeaseMs: number;
  readonly leases: Pick<LockLeases, "release">;
  /** null if this node owns no keys. */
  readonly steps: Pick<KeySteps, "endActivity"> | null;
}

/**
 * Serves the workers of activities. Any node stores their outcomes, and passes their polls to the leader's `Dispatcher`.
 * A leader has none until it sees a worker or a marker, so a cluster without activities reads nothing for them.
 */
export class Activities implements AlarmObserver {
  /** Handlers for requests from other nodes. */
  readonly routes: readonly PeerRoute[];
  readonly metrics = new AttemptCounts();
  readonly #rows: ActivityRows;
  readonly #recorder: AttemptRecorder;
  readonly #stopping = new AbortController();
  /** The state prefixes while this node follows their alarms; else none. */
  #prefixes: readonly string[] = [];
  #running: { readonly dispatcher: Dispatcher; readonly ended: AbortController } | null = null;

  constructor(private readonly options: ActivitiesOptions) {
    this.#rows = new ActivityRows(options.log);
    this.#recorder = new AttemptRecorder({ ...options, rows: this.#rows, counts: this.metrics });
    const ender = new ActivityEnder(options);
    this.routes = [
      serve(dispatchActivities, async ({ request }, call) => {
        const poll = workerPollOf(request ?? create(AcquireActivitiesRequestSchema));
        return { response: await this.#asLeader().serve(poll, call) };
      }),
      serve(endActivity, async (notice) => ({ isAccepted: await ender.serve(notice) })),
      serve(tallyActivities, () => this.#asLeader().countWhenRead()),
    ];
  }

  /** `AcquireActivities`. After any error the worker must list the request's `sequence` as failed. */
  async acquire(
    request: AcquireActivitiesRequest,
    call: CallOptions,
  ): Promise<AcquireActivitiesResponse> {
    const { runtime, directory } = this.options;
    const { waitMs } = workerPollOf(request);
    const waitsUntil = runtime.clock.now() + waitMs;
    const limits = {
      ...call,
      timeoutMs: Math.min(call.timeoutMs ?? Infinity, waitMs + DISPATCH_MS),
    };
    const { signal } = this.#stopping;
    using operation = new Operation(runtime.clock, "acquireActivities", limits, 0, signal);
    operation.check();
    // A second attempt would hide from the worker that the first may have begun attempts.
    return await callLeader(operation, this.options, { repeats: 0 }, async (leader, attempt) => {
      const unlisten = directory.onChange(() => {
        const { address = leader.address } = directory.leader ?? {};
        if (address !== leader.address) operation.cancel(leaderChangedError());
      });
      const leftMs = Math.min(waitsUntil - runtime.clock.now(), attempt.timeoutMs * 0.9);
      const wait = durationFromMs(Math.max(0, Math.floor(leftMs)));
      const message = { request: { ...request, wait } };
      const own = { ...attempt, signal: operation.signal };
      const sent = callNode(this.options, leader.address, dispatchActivities, message, own);
      const { response } = await sent.finally(unlisten);
      return response ?? create(AcquireActivitiesResponseSchema);
    });
  }

  /** `FinishActivities`. After an error some outcomes may be stored. */
  async finish({ attempts }: FinishActivitiesRequest, call: CallOptions): Promise<void> {
    checkLength("finishActivities", "attempts", attempts, MAX_ATTEMPTS_PER_CALL);
    const checked = attempts.map((attempt) => ({ attempt, outcome: attemptOutcomeOf(attempt) }));
    // A worker that leaves would otherwise end a write whose result exists nowhere else.
    const limits = { timeoutMs: call.timeoutMs };
    await Promise.all(
      checked.map(async ({ attempt, outcome }) => {
        await this.#recorder.record(attempt, outcome, limits);
        await this.#recorder.release(attempt, limits);
      }),
    );
  }

  /** Asks the leader for its counts. Throws `no_leader` if no node leads. */
  async count(call: CallOptions): Promise<ActivityCounts> {
    const { runtime, log, shutdown } = this.options;
    if (log.statePrefixes.all().length === 0) return NO_COUNTS;
    using operation = new Operation(
      runtime.clock,
      "activities",
      call,
      DEFAULT_TIMEOUT_MS,
      shutdown,
    );
    return (await askLeader(this.options, operation, tallyActivities, () => ({}))).reply;
  }

  /** The counts if this node leads; else none. */
  leaderCounts(): ActivityCounts {
    return (this.#leads && this.#running?.dispatcher.count()) || NO_COUNTS;
  }

  /** Fails the workers' waiting and later polls with `stopped`, so they go to another node. */
  refuseCallers(): void {
    this.#stopping.abort(new HedgerowError("stopped", "acquireActivities: the node is stopping"));
  }

  onLeaderChange(leads: boolean): void {
    if (!leads) this.#running?.dispatcher.endPolls();
  }

  onFollow(prefixes: readonly string[]): void {
    const before = this.#prefixes;
    if (prefixes.length === before.length && prefixes.every((each, i) => each === before[i]))
      return;
    this.#prefixes = prefixes;
    this.#running?.ended.abort();
    this.#running = null;
  }

  onAlarmRows(rows: readonly AlarmRow[]): void {
    if (this.#running === null && !rows.some(({ life }) => life !== null)) return;
    if (this.#prefixes.length > 0) this.#dispatcher().onMarkerRows(rows);
  }

  get #leads(): boolean {
    return this.options.leadership.heldLease() !== null;
  }

  #asLeader(): Dispatcher {
    if (this.#leads) return this.#dispatcher();
    throw notLeaderError("activities: this node does not lead", this.options);
  }

  #dispatcher(): Dispatcher {
    if (this.#running !== null) return this.#running.dispatcher;
    const ended = new AbortController();
    const { min, max } = ATTEMPT_LEASE_MS;
    const dispatcher = new Dispatcher({
      ...this.options,
      rows: this.#rows,
      recorder: this.#recorder,
      counts: this.metrics,
      leaseMs: Math.min(max, Math.max(min, LEASES_PER_ATTEMPT * this.options.clusterLeaseMs)),
      signal: ended.signal,
    });
    this.#running = { dispatcher, ended };
    if (this.#prefixes.length > 0) dispatcher.start();
    return dispatcher;
  }
}

function leaderChangedError(): HedgerowError {
  return new HedgerowError(
    "outcome_unknown",
    "acquireActivities: the leader has changed: call again",
  );
}
