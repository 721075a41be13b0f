/** Each function breaks one rule of chains in all simulated nodes or processes, until its result is disposed. */
import { spyOn } from "bun:test";
import { DueAlarms } from "../../../src/actors/alarms/attempts/due-alarms.ts";
import { ChainPlanner } from "../../../src/actors/steps/chain-planner.ts";
import { HedgerowError, isRejected } from "../../../src/errors.ts";
import type { JoinableCall } from "../../../src/owners/waiting-calls.ts";
import * as chains from "../../../src/portable/actors/run-chain.ts";
import { changeCommits, missNewAlarms } from "../states/broken-rules.ts";

const { runChain } = chains;
const { followersOf } = ChainPlanner.prototype;

function changeChains(broken: (options: chains.ChainOptions) => Partial<chains.ChainOptions>) {
  return spyOn(chains, "runChain").mockImplementation((first, options) =>
    runChain(first, { ...options, ...broken(options) }),
  );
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
