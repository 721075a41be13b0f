import type { KeyStateRunner } from "../../../src/portable/actors/run-step.ts";

/** Calls `onChain` for each delivery in which a follower has run. Returns the runner. */
export function observeChains(runner: KeyStateRunner, onChain: () => void): KeyStateRunner {
  const run = runner.run.bind(runner);
  runner.run = (request, context) => {
    if (!request.followers?.length) return run(request, context);
    return run(request, context).then((outcome) => {
      if ((outcome.chain?.length ?? 0) > 1) onChain();
      return outcome;
    });
  };
  return runner;
}
