// A leader that is paused beyond its lease commits nothing afterwards. So this test pauses it within its lease, while
// the conditions of waiting writes come true.
import { expect, test } from "bun:test";
import { untilConclusive } from "../../kit/real-time.ts";
import { Cluster, type Node } from "../processes.ts";
import { failureOf } from "./failure.ts";
import { CONDITIONAL_WRITES, changeConditionDuringPause, LONG_LEASE } from "./late-writes.ts";
import { type Endpoint, Recorder } from "./recorder.ts";

const CONTROL_ATTEMPTS = 5;

/** Pauses the leader while a follower is called through `callerOf`. Returns the violations. */
async function pauseLeader(callerOf: (follower: Node) => Endpoint): Promise<string[]> {
  await using cluster = await Cluster.start({ nodes: 2, flags: LONG_LEASE });
  const [paused, running] = await cluster.leaderAndFollowers();
  const recorder = new Recorder();
  await changeConditionDuringPause({ recorder, caller: callerOf(running), paused, running });
  return await recorder.violations(running);
}

test.concurrent(
  "if conditions change while the leader is paused, no refused write takes effect",
  async () => {
    expect(await pauseLeader((follower) => follower)).toEqual([]);
  },
);

test.concurrent(
  "control: a caller that repeats a write and reports the last error has refused writes that take effect",
  () => {
    const repeating = (node: Node): Endpoint => ({
      running: true,
      async call<T>(method: string, request: object, timeoutMs?: number | null) {
        const answer = await node.call<T>(method, request, timeoutMs);
        const isUnknown = !answer.ok && failureOf(answer).code === "outcome_unknown";
        return isUnknown ? node.call<T>(method, request, timeoutMs) : answer;
      },
    });
    return untilConclusive(
      CONTROL_ATTEMPTS,
      "the control's pause has missed a kind of write",
      async () => {
        const found = (await pauseLeader(repeating)).join("\n");
        return CONDITIONAL_WRITES.every((method) =>
          new RegExp(`^${method}-\\d+ is there, though refused: conflict`, "m").test(found),
        );
      },
    );
  },
);
