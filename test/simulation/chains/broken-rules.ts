/** Each function breaks one rule of chains in all simulated nodes or processes, until its result is disposed. */
import { spyOn } from "bun:test";
import type { ActivityChange } from "../../../src/actors/activities/owner/activity-change.ts";
import { DueAlarms } from "../../../src/actors/alarms/attempts/due-alarms.ts";
import { ChainPlanner } from "../../../src/actors/steps/chain-planner.ts";
import { HandlerCalls } from "../../../src/actors/steps/handler-calls.ts";
import { StoredKeys } from "../../../src/actors/steps/stored-keys.ts";
import { PrefixWorkers } from "../../../src/actors/workers/prefix-workers.ts";
import type { StepOutcome } from "../../../src/api/step-runner.ts";
import { HedgerowError, isRejected } from "../../../src/errors.ts";
import { KeyMessages } from "../../../src/owners/key-messages.ts";
import type { JoinableCall } from "../../../src/owners/waiting-calls.ts";
import * as chains from "../../../src/portable/actors/run-chain.ts";
import { textOf } from "../../../src/portable/messages/message-data.ts";
import { changeCommits, missNewAlarms } from "../states/broken-rules.ts";

const { runChain } = chains;
const { followersOf } = ChainPlanner.prototype;

function changeChains(broken: (options: chains.ChainOptions) => Partial<chains.ChainOptions>) {
  return spyOn(chains, "runChain").mockImplementation((first, options) =>
    runChain(first, { ...options, ...broken(options) }),
  );
}

/** The chain decides where it ends by disguised outcomes. The owner gets the real ones. */
function disguiseOutcomes(disguise: (outcome: StepOutcome) => Partial<StepOutcome>): Disposable {
  return spyOn(chains, "runChain").mockImplementation(async (first, options) => {
    /** By the index of the step. */
    const real: StepOutcome[] = [];
    let begun = 0;
    const steps = await runChain(first, {
      ...options,
      async runStep(...given) {
        const index = begun++;
        const outcome = await options.runStep(...given);
        real[index] = outcome;
        return { ...outcome, ...disguise(outcome) };
      },
    });
    return steps.map((step, i) =>
      step.outcome ? { ...step, outcome: real[i] as StepOutcome } : step,
    );
  });
}

function changeActivities(broken: (change: ActivityChange) => Partial<ActivityChange>): Disposable {
  return changeCommits((commit, owned, stored, change, checked) => {
    const activities = change.activities && { ...change.activities, ...broken(change.activities) };
    return commit(owned, stored, { ...change, activities }, checked);
  });
}

function changePlans(
  broken: (this: ChainPlanner, ...given: Parameters<typeof followersOf>) => readonly JoinableCall[],
): Disposable {
  return spyOn(ChainPlanner.prototype, "followersOf").mockImplementation(broken);
}

function changeFollowers(broken: (follower: JoinableCall) => Partial<JoinableCall>): Disposable {
  return changePlans(function (...given) {
    return followersOf.apply(this, given).map((each) => ({ ...each, ...broken(each) }));
  });
}

/** A plain actor's chain goes on after a change. */
export function treatAllAsPure(): Disposable {
  return changeChains(() => ({ isPure: true }));
}

/** The step after a rejected one gets the state that this one has changed. */
export function passOnRejectedStates(): Disposable {
  return changeChains(({ runStep }) => {
    let state: string | null = null;
    return {
      runStep: (request, follower) =>
        runStep(state === null ? request : { ...request, state }, follower).catch((error) => {
          if (isRejected(error)) state = JSON.stringify({ writer: error.text, dueAt: null });
          throw error;
        }),
    };
  });
}

/** A follower that has joined a chain still gets the errors of a waiting call, such as `moved`. */
export function failJoinedCalls(): Disposable {
  return changeFollowers(() => ({ join() {} }));
}

/** After a commit with an unknown outcome, the followers wait again. Faults rarely cause one, so every fifth commit ends so. */
export function rerunUnknownFollowers(): Disposable {
  let commits = 0;
  const spies = new DisposableStack();
  spies.use(
    changeCommits(async (commit, ...given) => {
      const committed = await commit(...given);
      if (++commits % 5 > 0) return committed;
      throw new HedgerowError("outcome_unknown", "the commit's response is lost");
    }),
  );
  spies.use(
    changeFollowers(({ settle }) => ({
      settle: (verdict) => void (HedgerowError.is(verdict, "outcome_unknown") || settle(verdict)),
    })),
  );
  return spies;
}

/** A repeated id joins the chain that has it already. The commit has its last record, since the log refuses a key twice. */
export function joinRepeatedIds(): Disposable {
  const spies = new DisposableStack();
  spies.use(changePlans((_, head) => (head.call.runsAlone ? [] : [...head.waitingCalls()])));
  spies.use(
    changeCommits((commit, owned, stored, change, checked) => {
      const calls = change.calls && [
        ...new Map(change.calls.map((each) => [each.key, each])).values(),
      ];
      return commit(owned, stored, { ...change, calls }, checked);
    }),
  );
  return spies;
}

/** Followers join a chain while an alarm is due. The leader sends no notices, which would end most such chains in time. */
export function overtakeAlarms(): Disposable {
  const spies = new DisposableStack();
  spies.use(missNewAlarms());
  spies.use(spyOn(DueAlarms.prototype, "precedesNewMessage").mockReturnValue(false));
  return spies;
}

/** The calls of a chain whose process has died form a chain again. */
export function rerunAsChain(): Disposable {
  return changePlans(function (prefix, head) {
    for (const { call } of [head, ...head.waitingCalls()]) call.runsAlone = false;
    return followersOf.call(this, prefix, head);
  });
}

/** All calls of a chain whose process has died get its error. */
export function failDeadChains(): Disposable {
  return changePlans(function (prefix, head) {
    if (head.call.crash !== null) throw head.call.crash;
    return followersOf.call(this, prefix, head);
  });
}

/** A state or reply that is too large fails the whole delivery. */
export function failChainsOfLargeSteps(): Disposable {
  return spyOn(chains, "runChain").mockImplementation(async (first, options) => {
    const steps = await runChain(first, options);
    const large = steps.find(({ error }) => HedgerowError.is(error, "too_large", "handler_failed"));
    if (large !== undefined) throw large.error;
    return steps;
  });
}

/** Every fifth commit is refused, as by a lost fence, and its chain gets its verdicts all the same. */
export function ignoreRefusedCommits(): Disposable {
  let commits = 0;
  return changeCommits(async (commit, owned, stored, change, checked) =>
    ++commits % 5 === 0 ? stored : await commit(owned, stored, change, checked),
  );
}

/** A chain reads only the record of its first id. */
export function readFirstRecord(): Disposable {
  const { readCall } = StoredKeys.prototype;
  const turns = new WeakSet<object>();
  return spyOn(StoredKeys.prototype, "readCall").mockImplementation(async function (
    this: StoredKeys,
    owned,
    ...given
  ) {
    if (turns.has(owned)) return null;
    turns.add(owned);
    return await readCall.call(this, owned, ...given);
  });
}

/** A commit stores only the record of its chain's first id. */
export function storeFirstRecord(): Disposable {
  return changeCommits((commit, owned, stored, change, checked) =>
    commit(owned, stored, { ...change, calls: change.calls?.slice(0, 1) }, checked),
  );
}

/** A chain goes on after it has set an alarm that is due at once. */
export function passOwnAlarms(): Disposable {
  return disguiseOutcomes(({ alarmInMs }) => (alarmInMs === 0 ? { alarmInMs: 1 } : {}));
}

/** A commit has only the first activity that its chain has started. */
export function storeFirstStart(): Disposable {
  return changeActivities(({ started }) => ({ started: started.slice(0, 1) }));
}

/** A chain cannot cancel an activity that it has started. */
export function keepOwnStarts(): Disposable {
  return changeActivities(({ started, canceled }) => ({
    canceled: canceled.difference(new Set(started.map(({ id }) => id))),
  }));
}

/** An owner commits a chain's state first, and then its activities. */
export function commitActivitiesLater(): Disposable {
  return changeCommits(async (commit, owned, stored, { activities, ...change }, checked) => {
    const half = await commit(owned, stored, change, checked);
    return half && activities ? await commit(owned, half, { activities }) : half;
  });
}

/** A chain goes on after a deletion. */
export function passDeletions(): Disposable {
  return disguiseOutcomes(() => ({ delete: false }));
}

/** A handler's call joins a chain. */
export function joinNestedCalls(): Disposable {
  return changePlans(function (prefix, head) {
    for (const { call } of head.waitingCalls())
      if (JSON.parse(JSON.parse(textOf(call.data)).args[0]).isNested) call.runsAlone = false;
    return followersOf.call(this, prefix, head);
  });
}

/** The calls behind an operator's call run before it. */
export function overtakeOperators(): Disposable {
  const { takeTurn } = KeyMessages.prototype;
  return spyOn(KeyMessages.prototype, "takeTurn").mockImplementation(async function (
    this: KeyMessages,
    ...given
  ) {
    const turn = await takeTurn.apply(this, given);
    if (given[1] !== "changeAlarm" || turn.waitingMessages() === 0) return turn;
    turn.release();
    return await takeTurn.apply(this, given);
  });
}

/** A follower begins although its timeout has passed. */
export function ignoreFollowersDeadlines(): Disposable {
  return changeFollowers(() => ({ remainingMs: () => 1_000 }));
}

/** A chain's steps seem to take no time. */
export function dropTimeBound(): Disposable {
  return changeChains(() => ({ clock: { now: () => 0 } }));
}

/** An owner offers all waiting calls, however many and large they are. */
export function offerAllCalls(): Disposable {
  return changePlans((_, head) => [...head.waitingCalls()]);
}

/** A chain does not count the bytes of its replies. */
export function dropReplyBound(): Disposable {
  return disguiseOutcomes(() => ({ reply: new Uint8Array() }));
}

/** A call follows in a worker that lacks its method. */
export function followInAnyWorker(): Disposable {
  return spyOn(PrefixWorkers.prototype, "mayFollow").mockReturnValue(true);
}

/** An owner takes the lone result of a process of 0.11.0 for that of each call that it has offered. */
export function assumeFollowersRan(): Disposable {
  const { run } = HandlerCalls.prototype;
  return spyOn(HandlerCalls.prototype, "run").mockImplementation(async function (
    this: HandlerCalls,
    request,
    context,
  ) {
    const outcome = await run.call(this, request, context);
    if (outcome.chain !== undefined || !request.followers?.length) return outcome;
    const followers = request.followers.map(() => ({ reply: outcome.reply }));
    const chain = [outcome, ...followers].map((each) => ({ durationMs: 0, outcome: each }));
    return { reply: outcome.reply, chain };
  });
}
