import { expect, test } from "bun:test";
import { type SweeperOptions, termPauses } from "../../../../src/claims/locks/term-pauses.ts";
import { ManualClock } from "../../../kit/manual-clock.ts";

test.each([
  ["keeps its term", 7, true],
  ["loses the lease", null, false],
  ["loses the lease, and leads again in a new term", 8, false],
])(
  "a leader %s during a pause: the token is %p, and the sweeper continues: %p",
  async (_, later, continues) => {
    const clock = new ManualClock();
    let token: number | null = 7;
    const leadsAfter = termPauses({
      runtime: { clock },
      directory: { newest: { token } },
      leadership: { heldLease: () => (token === null ? null : { token }) },
      shutdown: new AbortController().signal,
    } as unknown as SweeperOptions);
    const pause = leadsAfter?.(1_000);
    token = later;
    clock.pass(1_000);
    expect(await pause).toBe(continues);
  },
);
