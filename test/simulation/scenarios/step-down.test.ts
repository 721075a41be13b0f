// Step-downs of the leader while each node puts, sends and locks.
import { expect, setDefaultTimeout, spyOn, test } from "bun:test";
import { HedgerowError } from "../../../src/errors.ts";
import * as leaderCalls from "../../../src/leader/call-leader.ts";
import type { Core } from "../../../src/node/core.ts";
import { sleep } from "../../../src/runtime/operation.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../timeout.ts";
import type { SimulatedNode } from "../world/cluster.ts";
import { LEASE_MS, Story } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const STEP_DOWNS = 4;
/** Far shorter than the lease, so a call fails if a step-down lets the lease expire. */
const CALL = { timeoutMs: LEASE_MS / 2 };

const CALLS: Readonly<Record<string, (core: Core) => Promise<unknown>>> = {
  put: ({ log }) => log.put("log", "x", CALL),
  "noAppend put": ({ log }) => log.put("state", "x", { ...CALL, noAppend: true }),
  send: ({ messaging }) => messaging.send("x", CALL),
  lock: async ({ locks }) => (await locks.lock("shared").acquire(CALL)).release(),
};

/** Returns the kind and the error's code of each call that failed. */
function failuresDuringStepDowns(): string[] {
  const story = new Story({
    configure: (address) => ({
      async onSend(data) {
        const { machine } = nodes.find((node) => node.address === address) as SimulatedNode;
        await sleep(machine, 20);
        return data;
      },
    }),
  });
  const nodes: readonly SimulatedNode[] = story.leaderFirst();
  const failures: string[] = [];
  let isOver = false;
  const repeat = async ({ core, machine }: SimulatedNode, kind: string) => {
    while (!isOver) {
      await CALLS[kind]?.(core).catch((error: unknown) =>
        failures.push(`${kind}: ${HedgerowError.from(error).code}`),
      );
      await sleep(machine, 5);
    }
  };
  const load = nodes.flatMap((node) => Object.keys(CALLS).map((kind) => repeat(node, kind)));
  for (let i = 0; i < STEP_DOWNS; i++) {
    story.pass(200);
    const { address, core } = story.follower(i % 2);
    expect(story.value(core.handover.stepDown({ to: address })).leader).toBe(address);
  }
  isOver = true;
  story.value(Promise.all(load));
  expect(story.wrong).toEqual([]);
  return failures;
}

test("step-downs under load fail no put, send or lock", () => {
  expect(failuresDuringStepDowns()).toEqual([]);
});

test("control: if a call does not follow the leadership to the next node, it fails", () => {
  const { callLeader } = leaderCalls;
  using _ = spyOn(leaderCalls, "callLeader").mockImplementation((operation, access, rules, call) =>
    callLeader(operation, access, { ...rules, attempts: 1 }, call),
  );
  expect(failuresDuringStepDowns()).toContainEqual(expect.stringMatching(/^send: not?_leader$/));
});
