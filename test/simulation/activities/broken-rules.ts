/** Each function breaks one rule of activities in all simulated nodes and workers, until its result is disposed. */
import { spyOn } from "bun:test";
import * as markers from "../../../src/actors/activities/activity-marker.ts";
import { ActivityRows } from "../../../src/actors/activities/activity-rows.ts";
import * as rules from "../../../src/actors/activities/attempt-rules.ts";
import * as choice from "../../../src/actors/activities/dispatch/attempt-choice.ts";
import { AttemptStarter } from "../../../src/actors/activities/dispatch/attempt-starter.ts";
import { KnownWorker } from "../../../src/actors/activities/dispatch/known-worker.ts";
import { OrphanSweeper } from "../../../src/actors/activities/dispatch/orphan-sweeper.ts";
import { ActivityCommit } from "../../../src/actors/activities/owner/activity-commit.ts";
import { ActivityRow } from "../../../src/actors/activities/owner/activity-row.ts";
import * as stored from "../../../src/actors/activities/stored-activity.ts";
import * as requests from "../../../src/actors/activities/worker-requests.ts";
import * as locks from "../../../src/client/lease/attempt-locks.ts";
import { Log } from "../../../src/keys/log.ts";
import { WorkerAttempt } from "../../../src/portable/activities/worker-attempt.ts";
import { KeyStateRunner } from "../../../src/portable/actors/run-step.ts";
import { PREFIX } from "./history.ts";

// biome-ignore lint/suspicious/noExplicitAny: any function
type AnyFunction = (...args: any[]) => unknown;
type Replacement<Self, Real> = Real extends AnyFunction
  ? (
      call: { self: Self; real: (...args: Parameters<Real>) => ReturnType<Real> },
      ...args: Parameters<Real>
    ) => ReturnType<Real>
  : never;

/** Replaces a method, or a function of a module. The replacement can call the real one. */
function replace<Target extends object, Name extends keyof Target>(
  target: Target,
  name: Name,
  replacement: Replacement<Target, Target[Name]>,
): Disposable {
  const real = target[name] as AnyFunction;
  return spyOn(target as Record<Name, AnyFunction>, name).mockImplementation(function (
    this: Target,
    ...args: unknown[]
  ) {
    return (replacement as AnyFunction)({ self: this, real: real.bind(this) }, ...args);
  } as never);
}

/** A commit has the activities that its step starts, but not the state. */
export function startWithoutState(): Disposable {
  return replace(ActivityCommit.prototype, "addTo", ({ real }, transaction) => {
    const put = transaction.put?.filter(({ key }) => !key.startsWith(PREFIX)) ?? [];
    return real({ ...transaction, put });
  });
}

export function dropCancellations(): Disposable {
  return spyOn(ActivityCommit.prototype, "prepare").mockResolvedValue();
}

/** A step waits for the attempts of its process. */
export function holdStepsDuringAttempts(): Disposable {
  const spies = new DisposableStack();
  let running = Promise.resolve();
  spies.use(replace(WorkerAttempt.prototype, "run", ({ real }) => (running = real())));
  spies.use(
    replace(KeyStateRunner.prototype, "run", ({ real }, ...step) =>
      running.then(() => real(...step)),
    ),
  );
  return spies;
}

export function ignoreLostLocks(): Disposable {
  return replace(locks, "attemptLocks", ({ real }, ...parts) => {
    const keepLock = real(...parts);
    return (granted) => keepLock({ ...granted, onLost() {} });
  });
}

export function ignoreFences(): Disposable {
  return replace(Log.prototype, "put", ({ real }, key, value) => real(key, value, {}));
}

/** Each attempt of an activity gets the token of the first. */
export function repeatFences(): Disposable {
  let first: { name?: string; token?: string } | undefined;
  return replace(AttemptStarter.prototype, "begin", async ({ real }, ...given) => {
    const begun = await real(...given);
    if (begun === null || begun === "unknown") return begun;
    first ??= begun.attempt.fence;
    return { ...begun, attempt: { ...begun.attempt, fence: first } } as typeof begun;
  });
}

export function truncateLargeInputs(): Disposable {
  return replace(
    ActivityRows.prototype,
    "readInput",
    async ({ real }, ...read) => (await real(...read))?.replace("xx", "") ?? null,
  );
}

/** The first commit of a `done` leaves its activity stored. */
export function keepEndedActivity(): Disposable {
  let isFirst = true;
  return replace(ActivityCommit.prototype, "prepare", ({ self, real }) => {
    const change = Reflect.get(self, "change");
    if (change.ended !== undefined && isFirst) {
      Reflect.set(self, "change", { ...change, ended: undefined });
      isFirst = false;
    }
    return real();
  });
}

/** After a throw in `done`, the activity waits for a new attempt. */
export function dropResultAtThrow(): Disposable {
  return replace(ActivityRow.prototype, "writeEnding", ({ self, real }, counts) => {
    const { outcome, ending, ...activity } = self.activity;
    return counts.error === undefined ? real(counts) : self.write({ ...activity, at: 0 });
  });
}

/** Changes the attempt that the leader stores. */
function changeAttempts(change: (attempt: stored.HeldAttempt) => stored.HeldAttempt): Disposable {
  return replace(rules, "begunActivity", ({ real }, ...given) => {
    const begun = real(...given);
    return { ...begun, running: change(begun.running as stored.HeldAttempt) };
  });
}

export function ignoreAttemptLimit(): Disposable {
  return changeAttempts(({ policy: { attempts, ...policy }, ...attempt }) => ({
    ...attempt,
    policy,
  }));
}

export function skipBackOff(): Disposable {
  return changeAttempts((attempt) => ({
    ...attempt,
    policy: { ...attempt.policy, firstPauseMs: 1 },
  }));
}

export function blameNoCrash(): Disposable {
  return changeAttempts(({ aloneMs, ...attempt }) => attempt);
}

export function stopAtFirstCrash(): Disposable {
  return replace(rules, "begunActivity", ({ real }, activity, attempt) =>
    real({ ...activity, blamed: 1 }, { ...attempt, aloneMs: 1_000 }),
  );
}

export function countInterruptions(): Disposable {
  return replace(rules, "afterAttempt", ({ real }, activity, token, outcome, inputs) =>
    real(
      activity,
      token,
      outcome.kind === "interrupted" ? { kind: "failure", error: "" } : outcome,
      inputs,
    ),
  );
}

export function dropResultsOfCanceled(): Disposable {
  return replace(rules, "afterAttempt", ({ real }, activity, token, outcome, inputs) =>
    real(activity, token, activity.canceled ? { kind: "interrupted" } : outcome, inputs),
  );
}

export function forgetBegunAttempts(): Disposable {
  return replace(stored, "failureOf", ({ real }, { begun, ...activity }) => real(activity));
}

export function withholdCancellations(): Disposable {
  return spyOn(KnownWorker.prototype, "canceled").mockReturnValue([]);
}

/** The nodes take a deleted marker for unchanged. */
export function rememberMarkers(): Disposable {
  const spies = new DisposableStack();
  let last: markers.ActivityMarker | null = null;
  spies.use(keepOrphans());
  spies.use(replace(markers, "markerOf", ({ real }, alarms) => (last = real(alarms) ?? last)));
  return spies;
}

/** A new leader signals the attempts of the workers that have not yet polled it. */
export function signalAttemptsAtFailover(): Disposable {
  return replace(KnownWorker.prototype, "add", ({ self, real }, activity, now) => {
    real(activity, now);
    if (self.lastBegun.at === -Infinity && self.sequence !== activity.running?.sequence)
      self.cancel(activity, activity.running?.token ?? "", Infinity);
  });
}

export function rewriteWaitingActivities(): Disposable {
  return replace(ActivityRows.prototype, "change", async ({ self, real }, name, change, call) => {
    const row = await real(name, change, call);
    if (row?.activity.at !== undefined) await self.write(name, row.version, row.activity, call);
    return row;
  });
}

export function ignoreCapacities(): Disposable {
  return replace(requests, "workerPollOf", ({ real }, request) => {
    const poll = real(request);
    return { ...poll, offers: poll.offers.map((offer) => ({ ...offer, capacity: 100 })) };
  });
}

/** A worker with one full name gets no attempt of another. */
export function shareCapacities(): Disposable {
  return replace(choice, "chooseAttempts", ({ real }, worker, ...rest) =>
    worker.offers.values().some(({ capacity }) => capacity === 0)
      ? { activities: [], bytes: 0 }
      : real(worker, ...rest),
  );
}

export function keepOrphans(): Disposable {
  return spyOn(OrphanSweeper.prototype, "checkSoon").mockReturnValue();
}

export function miscountActivities(): Disposable {
  return replace(markers, "withMarker", ({ real }, alarms, { life, count }) =>
    real(alarms, { life, count: Math.min(1, count) }),
  );
}
