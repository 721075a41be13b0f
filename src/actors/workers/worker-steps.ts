import type { MessageContext } from "../../api/messages.ts";
import type { OwnedKey } from "../../api/owners.ts";
import type {
  AlarmPolicies,
  DeclaredActivities,
  StepOutcome,
  StepRequest,
  StepRunner,
} from "../../api/step-runner.ts";
import { wireFollowersOf } from "../../attach/chain-results.ts";
import { MAX_WAIT_SHARE } from "../../attach/process-waiters.ts";
import { stepInputOf } from "../../attach/step-relay.ts";
import { HedgerowError } from "../../errors.ts";
import { RunStepEnd } from "../../gen/hedgerow/v1/workers_pb.ts";
import { REPLY_MARGIN } from "../../messaging/handler-runner.ts";
import { RelayError } from "../../messaging/relay-error.ts";
import { currentTraceHeaders } from "../../observe/trace-context.ts";
import { currentCallersField, currentDepth } from "../../owners/callers.ts";
import type { Owners } from "../../owners/owners.ts";
import { keyMovedError } from "../../owners/step-errors.ts";
import { newerStateError, versionOfState } from "../../portable/actors/state-version.ts";
import type { Runtime } from "../../runtime/runtime.ts";
import { type HomeShare, MAX_HOME_WAIT_MS } from "./full-homes.ts";
import { describeFullWorkers, WaitingKeys } from "./full-workers.ts";
import type { HomeCalls } from "./home-calls.ts";
import { noWorkerError, skippedAttemptError, unsentError } from "./missing-workers.ts";
import { MAX_OWNER_STEPS, MAX_PREFIX_ATTEMPTS, type OwnerLimits } from "./owner-limits.ts";
import type { PrefixServices } from "./prefix-services.ts";
import { type ChosenWorker, chooseWorker } from "./prefix-workers.ts";
import type { SlowStart } from "./slow-start.ts";
import { NO_FENCE, type StepCall } from "./step-call.ts";
import type { StepLeaseServer } from "./step-leases.ts";
import { stepOutcomeOf } from "./step-outcome.ts";
import type { WorkerDirectory } from "./worker-directory.ts";
import type { WorkerGroup } from "./worker-group.ts";
import { DECIDING_WAIT_MS, SLOT_WAIT_MS } from "./worker-pool.ts";

/** Milliseconds for which an attempt waits for a worker. It then stays due, and does not count. */
const ATTEMPT_WAIT_MS = 5_000;
/** Milliseconds until a step is offered again to the workers that have skipped it. */
const SKIPPED_PAUSE_MS = 25;
const NO_MESSAGE = new Uint8Array();

interface WorkerStepsOptions {
  readonly runtime: Runtime;
  readonly self: string;
  readonly directory: WorkerDirectory;
  readonly services: PrefixServices;
  readonly homes: HomeCalls;
  readonly stepLeases: Pick<StepLeaseServer, "newRun">;
  readonly limits: OwnerLimits;
  readonly slowStart: SlowStart;
  readonly owners: Pick<Owners, "hasEndpoint">;
}

type StepContext = OwnedKey & MessageContext;

/** One step on its way to a worker. */
interface PendingStep {
  readonly request: StepRequest;
  readonly context: StepContext;
  readonly beganAt: number;
  /** The workers and groups that have not taken the step since the last pause; null before the first. */
  tried: Set<WorkerGroup | number> | null;
  /** Where the step waits if all workers are full, and for how long no such step has begun there. */
  busy: { readonly worker: ChosenWorker; readonly stalledMs: number } | null;
  /** The limit that the last full worker has reached; null if none was full. */
  reachedLimit: string | null;
}

/** The `StepRunner` of a node with `--workers`. It chooses a worker for each step of this node's keys. */
export class WorkerSteps implements StepRunner {
  readonly isolatesAttempts = true;
  readonly maxConcurrentSteps = MAX_OWNER_STEPS;
  readonly #waitingKeys: WaitingKeys;

  constructor(private readonly options: WorkerStepsOptions) {
    this.#waitingKeys = new WaitingKeys(options.runtime.clock);
  }

  get prefixes(): readonly string[] {
    return this.options.directory.prefixes;
  }

  processCount(prefix: string): number {
    return this.options.directory.workersOf(prefix).count;
  }

  awaitsProcess(prefix: string): boolean {
    return this.processCount(prefix) === 0;
  }

  versionOf(prefix: string): number | null {
    return this.options.directory.workersOf(prefix).version;
  }

  alarmTimeoutMs(prefix: string): number | null {
    return this.options.directory.workersOf(prefix).alarmTimeoutMs;
  }

  namedAlarms(prefix: string): AlarmPolicies | undefined {
    return this.options.directory.workersOf(prefix).namedAlarms;
  }

  activities(prefix: string): DeclaredActivities | undefined {
    return this.options.directory.workersOf(prefix).activities;
  }

  maxConcurrentAlarms(prefix: string): number {
    const { limits, directory, slowStart } = this.options;
    const part = limits.partOf(directory.workersOf(prefix).maxAttempts) ?? Infinity;
    return Math.min(part, slowStart.limitOf(prefix));
  }

  maxServiceAttempts(prefix: string): number | undefined {
    const { limits, services } = this.options;
    return limits.partOfService(services.workerCountOf(prefix));
  }

  maxThreads(prefix: string): number | undefined {
    return this.options.limits.partOf(this.options.directory.workersOf(prefix).maxThreads);
  }

  explainLimit(prefix: string, reachedLimit: string): string | null {
    const { limits, directory, slowStart } = this.options;
    const { maxAttempts, groups } = directory.workersOf(prefix);
    const part = limits.partOf(maxAttempts) ?? Infinity;
    const isOwnLimit = part >= MAX_PREFIX_ATTEMPTS || slowStart.limitOf(prefix) < part;
    return isOwnLimit ? null : describeFullWorkers(prefix, groups, true, reachedLimit);
  }

  explainWait(key: string): string | null {
    return this.#waitingKeys.explain(key);
  }

  async run(request: StepRequest, context: StepContext): Promise<StepOutcome> {
    const beganAt = this.options.runtime.clock.now();
    const step: PendingStep = {
      request,
      context,
      beganAt,
      tried: null,
      busy: null,
      reachedLimit: null,
    };
    try {
      for (;;) {
        const outcome = await this.#offer(step);
        if (outcome !== null) return outcome;
      }
    } catch (error) {
      throw new RelayError(HedgerowError.from(error));
    }
  }

  /** Offers the step to the next worker, or waits for one. Returns null if no handler was called. */
  async #offer(step: PendingStep): Promise<StepOutcome | null> {
    const { directory, homes } = this.options;
    const { request, context } = step;
    const { key, signal } = context;
    signal.throwIfAborted();
    const waitMs = step.tried === null ? Infinity : this.#remainingWaitMs(step);
    const groups = directory.workersOf(request.prefix).fitting(request);
    const untried = chooseWorker(key, groups, step.tried);
    const worker = untried ?? step.busy?.worker ?? null;
    if (worker === null) return await this.#awaitWorkers(step);
    const { handlers, home } = worker.group;
    // The step was loaded before this worker came, and so without the key's named alarms.
    if (request.namedAlarmTimes === undefined && handlers.needsNamedAlarms(request.prefix))
      throw new HedgerowError("moved", "sendToOwner: another worker has got the key: try again");

    const share = { home, prefix: request.prefix, depth: currentDepth() };
    if (homes.full.has(share)) await this.#awaitHome(step, share);
    const slotWaitMs = untried === null ? Math.min(SLOT_WAIT_MS, waitMs) : 0;
    if (slotWaitMs > 0) request.dropFollowers?.();
    const call = this.#callOf(step, worker, slotWaitMs);
    if (untried === null) this.#recordFullWorkers(step);
    const result = await homes.run(home, call, signal, request);
    const isBusy = result?.end === RunStepEnd.BUSY;
    if (result !== null && !isBusy && result.end !== RunStepEnd.SKIPPED)
      return stepOutcomeOf(result, request, context, handlers, call.followers.length);
    if (isBusy) step.reachedLimit = result.reachedLimit ?? "";
    step.tried ??= new Set();
    if (untried === null) {
      step.tried.clear();
      step.busy = null;
    } else {
      step.tried.add(result === null || isBusy ? worker.group : worker.id);
      // The step waits at its first choice, unless the handlers there seem to hang while those at another home end.
      const { stalledMs = 0 } = result ?? {};
      if (isBusy && stalledMs + SLOT_WAIT_MS < (step.busy?.stalledMs ?? Infinity))
        step.busy = { worker, stalledMs };
    }
    return null;
  }

  /** Restarts the timeout of an attempt, which pays only for its own handler. */
  #callOf(step: PendingStep, worker: ChosenWorker, waitMs: number): StepCall {
    const { runtime, self, stepLeases, directory } = this.options;
    const { request, context } = step;
    const { attempt } = request;
    const waitedMs = step.tried === null ? 0 : runtime.clock.now() - step.beganAt;
    const allowedMs = waitMs + (attempt?.isDeciding ? DECIDING_WAIT_MS : 0);
    if (waitedMs + allowedMs > 0) attempt?.restartTimeout(allowedMs);
    const timeMs = request.timeMs && request.timeMs + Math.floor(waitedMs);
    const { traceparent = "", tracestate = "" } = currentTraceHeaders() ?? {};
    return {
      owner: self,
      run: stepLeases.newRun(),
      worker: worker.id,
      key: context.key,
      data: request.data ?? NO_MESSAGE,
      followers: wireFollowersOf(request.followers, ({ data }) =>
        directory.workersOf(request.prefix).mayFollow(worker.group, data),
      ),
      id: context.id,
      attempt: context.attempt,
      from: context.from,
      callers: currentCallersField(),
      traceparent,
      tracestate,
      ownerToken: NO_FENCE,
      storesActivities: true,
      step: stepInputOf(waitedMs > 0 ? { ...request, timeMs } : request),
      timeoutMs:
        context.timeoutMs + (request.extraMs ?? 0) - (attempt === undefined ? waitedMs : 0),
      asAttempt: attempt && {
        waitMs,
        waitedMs,
        isDeciding: attempt.isDeciding,
        waitingAlarms: attempt.waitingAlarmDepth(),
        name: attempt.name,
      },
      messageWait: attempt === undefined ? { waitMs, waitedMs } : undefined,
    };
  }

  /** Waits until the home may have memory for the step. A message keeps half of its time for its handler. */
  async #awaitHome(step: PendingStep, share: HomeShare): Promise<void> {
    const { runtime, homes } = this.options;
    const { request, context, beganAt } = step;
    const maxMs = Math.min(MAX_HOME_WAIT_MS, request.attempt ? Infinity : context.timeoutMs / 2);
    const timeoutMs = Math.max(0, beganAt + maxMs - runtime.clock.now());
    request.attempt?.restartTimeout(timeoutMs);
    request.dropFollowers?.();
    step.tried ??= new Set();
    await homes.full.wait(
      share,
      { timeoutMs, signal: context.signal },
      Math.ceil(context.timeoutMs),
    );
  }

  /** Waits until a list changes. Throws `no_handler` if the state is newer than all workers. */
  async #awaitWorkers(step: PendingStep): Promise<null> {
    const { directory, owners } = this.options;
    const { request, context } = step;
    // The hand-over of the key would wait for this step.
    if (request.attempt === undefined && !owners.hasEndpoint) throw keyMovedError(context.key);
    const { version } = directory.workersOf(request.prefix);
    const stored = versionOfState(request.state);
    if (version !== null && version < stored) throw newerStateError(context.key, stored, version);
    const waitMs = Math.min(
      step.tried?.size ? SKIPPED_PAUSE_MS : Infinity,
      this.#remainingWaitMs(step),
    );
    request.attempt?.restartTimeout(waitMs);
    request.dropFollowers?.();
    step.tried = new Set();
    await directory.changed.wait(waitMs, context.signal);
    return null;
  }

  /** Milliseconds for which the step may still wait for a worker. Throws when they are over. */
  #remainingWaitMs(step: PendingStep): number {
    const {
      request: { prefix, attempt },
      context,
      beganAt,
    } = step;
    const { runtime, directory } = this.options;
    const waitedMs = runtime.clock.now() - beganAt;
    const maxMs = attempt === undefined ? MAX_WAIT_SHARE * context.timeoutMs : ATTEMPT_WAIT_MS;
    if (waitedMs < maxMs) return Math.ceil(maxMs - waitedMs);
    const restMs = context.timeoutMs - waitedMs + REPLY_MARGIN.maxMs; // all that the sender has left
    const hasWorkers = directory.workersOf(prefix).count > 0;
    const isFull = hasWorkers && step.reachedLimit !== null;
    if (!isFull && hasWorkers && attempt !== undefined) throw skippedAttemptError(prefix);
    if (!isFull) throw noWorkerError(prefix, restMs, directory.unreachedHomes);
    const problem = this.#recordFullWorkers(step);
    if (attempt === undefined) throw unsentError(`not started, ${problem}`, restMs);
    throw new HedgerowError("overloaded", problem);
  }

  /** Returns the cause and the fix, which the calls behind the step get too. */
  #recordFullWorkers({ request: { prefix, attempt }, context, reachedLimit }: PendingStep): string {
    const { groups } = this.options.directory.workersOf(prefix);
    const why = describeFullWorkers(prefix, groups, attempt !== undefined, reachedLimit ?? "");
    this.#waitingKeys.add(context.key, why);
    return why;
  }
}
