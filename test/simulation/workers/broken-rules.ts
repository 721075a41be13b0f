/** Each function breaks one rule of workers in all simulated nodes, until its result is disposed. */
import { spyOn } from "bun:test";
import { MIN_CLOCK_RATE } from "../../../src/attach/grant-ledger.ts";
import { RunStepEnd } from "../../../src/gen/hedgerow/v1/workers_pb.ts";
import { sleep } from "../../../src/runtime/operation.ts";
import type { Clock } from "../../../src/runtime/runtime.ts";
import { StateVersions } from "../../../src/actors/steps/state-versions.ts";
import { HomeCalls } from "../../../src/actors/workers/home-calls.ts";
import { MissingWorkers } from "../../../src/actors/workers/missing-workers.ts";
import { PrefixWorkers } from "../../../src/actors/workers/prefix-workers.ts";
import { Worker } from "../../../src/actors/workers/worker.ts";
import { WorkerHome } from "../../../src/actors/workers/worker-home.ts";
import { WorkerPool } from "../../../src/actors/workers/worker-pool.ts";
import { WorkerServer } from "../../../src/actors/workers/worker-server.ts";
import { WorkerSlots } from "../../../src/actors/workers/worker-slots.ts";
import { WorkerSteps } from "../../../src/actors/workers/worker-steps.ts";
import { workerTiming } from "../../../src/actors/workers/worker-timing.ts";
import type { Core } from "../../../src/node/core.ts";
import type { WorkerDirectory } from "../../../src/actors/workers/worker-directory.ts";

const INTERRUPTED = { end: RunStepEnd.INTERRUPTED };

/** A home lets the steps of a silent owner run on: it neither cancels them, nor ends their worker's grant. */
export function keepStepsOfSilentOwners(): Disposable {
  const spies = new DisposableStack();
  spies.use(spyOn(WorkerHome.prototype, "cancelStepsOf").mockReturnValue());
  spies.use(spyOn(Worker.prototype, "maxGrantMs")).mockImplementation(function (this: Worker) {
    return workerTiming(this.attachment.leaseMs).grantMs;
  });
  return spies;
}

/** Only the stream carries a cancellation. */
export function omitCancellationsInRenewals(): Disposable {
  const { renew } = WorkerServer.prototype;
  return spyOn(WorkerServer.prototype, "renew").mockImplementation(function (
    this: WorkerServer,
    request,
  ) {
    return { ...renew.call(this, request), canceled: [] };
  });
}

/** An owner releases a shard without waiting for the signals of its steps. */
export function releaseBeforeSignals(): Disposable {
  return spyOn(HomeCalls.prototype, "keepUntilSignaled").mockReturnValue();
}

/** A worker's grant lasts for nearly a lease, whatever the leases of its steps. */
export function grantBeyondStepLeases(): Disposable {
  const spies = new DisposableStack();
  spies.use(spyOn(Worker.prototype, "isGrantWithinLease").mockReturnValue(true));
  spies.use(spyOn(Worker.prototype, "maxGrantMs")).mockImplementation(function (this: Worker) {
    return MIN_CLOCK_RATE * this.attachment.leaseMs;
  });
  return spies;
}

/** An owner ends the key's turn as soon as it has lost the step's home. */
export function skipLeaseOfLostHome(): Disposable {
  return spyOn(HomeCalls.prototype, "awaitGrantEnd").mockResolvedValue();
}

/** An owner ends the key's turn when it cancels the step, and not at the step's result. */
export function endTurnsAtCancellation(): Disposable {
  const { run } = HomeCalls.prototype;
  return spyOn(HomeCalls.prototype, "run").mockImplementation(function (this: HomeCalls, ...step) {
    const [, , signal] = step;
    return new Promise((resolve, reject) => {
      run.apply(this, step).then(resolve, reject);
      signal.addEventListener("abort", () => resolve(INTERRUPTED));
    });
  });
}

/** An owner waits for a worker only if no prefix has one. */
export function awaitWorkersOfAnyPrefix(): Disposable {
  const spies = new DisposableStack();
  spies.use(holdNoMessages());
  const awaitsProcess = spyOn(WorkerSteps.prototype, "awaitsProcess");
  spies.use(awaitsProcess).mockImplementation(function (this: WorkerSteps) {
    const { directory } = Reflect.get(this, "options") as { directory: WorkerDirectory };
    return directory.count === 0;
  });
  return spies;
}

/** A message for a prefix without workers goes to its owner at once, as it does from a sidecar. No promise depends on that. */
export function holdNoMessages(): Disposable {
  return spyOn(MissingWorkers.prototype, "hold").mockReturnValue(undefined);
}

/** A home reserves no worker for a deciding attempt, and each crash decides against it. */
export function shareReservedWorkers(): Disposable {
  const { run } = WorkerPool.prototype;
  return spyOn(WorkerPool.prototype, "run").mockImplementation(async function (
    this: WorkerPool,
    worker,
    call,
    signal,
  ) {
    const asAttempt = call.asAttempt && { ...call.asAttempt, isDeciding: false };
    const result = await run.call(this, worker, { ...call, asAttempt }, signal);
    const isBlamed = result.end === RunStepEnd.CRASHED && call.asAttempt?.isDeciding === true;
    return isBlamed ? { ...result, end: RunStepEnd.CRASHED_ALONE } : result;
  });
}

/** A home never reports that a deciding attempt ran alone. */
export function hideLoneCrashes(): Disposable {
  return spyOn(WorkerPool.prototype, "isolate").mockResolvedValue(false);
}

/** An owner compares a new state with the newest version of the prefix, and not with that of the step's worker. */
export function expectNewestVersion(): Disposable {
  const { checkNewState } = StateVersions.prototype;
  return spyOn(StateVersions.prototype, "checkNewState").mockImplementation(function (
    this: StateVersions,
    prefix,
    key,
    outcome,
  ) {
    checkNewState.call(this, prefix, key, { ...outcome, declared: undefined });
  });
}

/** An owner chooses among all workers of the prefix, whatever their versions and methods. */
export function chooseAnyWorker(): Disposable {
  return spyOn(PrefixWorkers.prototype, "fitting").mockImplementation(function (
    this: PrefixWorkers,
  ) {
    return this.groups;
  });
}

/** A home does not count the attempts in a worker, so only each owner's own limit holds. */
export function countAttemptsByOwner(): Disposable {
  return spyOn(WorkerSlots.prototype, "hasFree").mockReturnValue(true);
}

/** A home never frees a slot. */
export function keepSlots(): Disposable {
  const { take } = WorkerSlots.prototype;
  return spyOn(WorkerSlots.prototype, "take").mockImplementation(function (
    this: WorkerSlots,
    request,
    key,
  ) {
    const free = take.call(this, request, key);
    return request.step.isAlarm === true ? () => {} : free;
  });
}

/** The timer with which an owner repeats a cancellation outlasts the step. */
export function keepCancelTimers(): Disposable {
  const { cancel } = HomeCalls.prototype;
  return spyOn(HomeCalls.prototype, "cancel").mockImplementation(async function (
    this: HomeCalls,
    step,
  ) {
    const { clock } = Reflect.get(this, "options") as { clock: Clock };
    void cancel.call(this, step);
    for (;;) await sleep(clock, 100);
  });
}

/** A home takes its shards again when one of its workers has ended, as the node of a sidecar does. */
export function moveShardsWithWorkers(): Disposable {
  const { onEnded } = WorkerServer.prototype as unknown as { onEnded(...end: unknown[]): void };
  return spyOn(WorkerServer.prototype as never, "onEnded").mockImplementation(function (
    this: WorkerServer,
    ...end: unknown[]
  ) {
    onEnded.apply(this, end);
    const { owners } = Reflect.get(this, "node") as Core;
    void owners.participate(false).then(() => owners.participate(true));
  } as never);
}

/** A worker's stop counts as its crash. */
export function chargePlannedStops(): Disposable {
  const { run } = Worker.prototype;
  return spyOn(Worker.prototype, "run").mockImplementation(async function (this: Worker, ...step) {
    const result = await run.apply(this, step);
    return result.end === RunStepEnd.INTERRUPTED ? { end: RunStepEnd.CRASHED } : result;
  });
}

/** An owner never cancels a step at another node, and so never learns that its request or response is lost. */
export function awaitLostResponses(): Disposable {
  return spyOn(HomeCalls.prototype, "cancel").mockResolvedValue();
}

/** Each message reserves its worker for a deciding attempt that never ends. */
export function keepReservations(): Disposable {
  const { run } = WorkerPool.prototype;
  const spies = new DisposableStack();
  const { isolate } = WorkerPool.prototype;
  const never = new AbortController().signal;
  spies.use(
    spyOn(WorkerPool.prototype, "isolate").mockImplementation(function (
      this: WorkerPool,
      worker,
      signal,
    ) {
      return signal === never ? new Promise(() => {}) : isolate.call(this, worker, signal);
    }),
  );
  spies.use(
    spyOn(WorkerPool.prototype, "run").mockImplementation(function (
      this: WorkerPool,
      worker,
      call,
      signal,
    ) {
      const asAttempt = { isDeciding: true, waitMs: 0, waitedMs: 0, waitingAlarms: 0 };
      if (call.asAttempt === undefined) void run.call(this, worker, { ...call, asAttempt }, never);
      return run.call(this, worker, call, signal);
    }),
  );
  return spies;
}
