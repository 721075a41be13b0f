import { expect, test } from "bun:test";
import { begunProgress, failedProgress } from "../../../../src/actors/inbox/call-rules.ts";
import type { StoredCall } from "../../../../src/store/inbox-ports.ts";

/** The number of crashes in a row that stop a call which has failed `attempts` times. */
function crashesUntilStop(attempts: number, isAlone: boolean): number {
  let call = { attempts, unended: 0, error: null } as StoredCall;
  for (let crashes = 1; crashes < 100; crashes++) {
    const failed = failedProgress(begunProgress(call, isAlone), "no result", 0);
    if (failed.end === "stopped") return crashes;
    call = { ...call, attempts: failed.attempts, unended: failed.unended };
  }
  return Infinity;
}

test.each([0, 10, 30])(
  "after %d failures, a call stops at its third crash alone, and at its twelfth beside other handlers",
  (attempts) =>
    expect([crashesUntilStop(attempts, true), crashesUntilStop(attempts, false)]).toEqual([3, 12]),
);

test("after any number of failures, a call that keeps crashing beside other handlers stops", () => {
  for (let attempts = 0; attempts < 40; attempts++)
    expect(crashesUntilStop(attempts, false)).toBeWithin(3, 13);
});
