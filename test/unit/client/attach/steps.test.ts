// Orders of events that test/client-rules cannot give to all clients.
import { expect, test } from "bun:test";
import { create } from "@bufbuild/protobuf";
import type { KeyState } from "../../../../src/api/key-states.ts";
import { StepInputSchema } from "../../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { stepRunnerOf } from "../../../kit/step-runner.ts";
import { GRANT_MS, ScriptedNode } from "./scripted-node.ts";

const STEP = { step: create(StepInputSchema, { prefix: "k" }) };

function nodeWith(onMessage: KeyState<{ text: string }, null>["onMessage"]): Promise<ScriptedNode> {
  const keyStates = { k: { initial: { text: "" }, onMessage } };
  return ScriptedNode.granting({ steps: stepRunnerOf({ keyStates }) });
}

test("states count for the size of a request", async () => {
  const node = await nodeWith((state) => void Object.assign(state, { text: "é".repeat(30_000) }));
  await node.deliver(...[..."abcdef"].map((name) => ({ ...STEP, key: `k${name}` })));
  expect(node.finishes.map((results) => results.length)).toEqual([4, 2]);
});

test("a step during which the process was paused beyond its grant has no change", async () => {
  const node: ScriptedNode = await nodeWith((state) => {
    state.text = "late";
    node.clock.pause(2 * GRANT_MS);
  });
  await node.deliver({ ...STEP, timeoutMs: 10 * GRANT_MS });
  expect(node.results).toEqual([
    expect.stringContaining(
      "failure the step was aborted, and nothing was stored: this process no longer owns the key",
    ),
  ]);
  expect(node.finishes.flat()[0]?.change).toBeUndefined();
});

test("a step whose reply is too large has no change, and the log names its handler", async () => {
  const node = await nodeWith((state) => {
    state.text = "changed";
    return new Uint8Array(200_001);
  });
  await node.deliver(STEP);
  expect(node.results).toEqual([expect.stringContaining("failure reply is 200001 bytes")]);
  expect(node.finishes.flat()[0]?.change).toBeUndefined();
  expect(node.loggedFields).toMatchObject([{ handler: "onMessage", key: "k" }]);
});

test("in a process without keyStates a step fails, and never reaches onKey", async () => {
  const node = await ScriptedNode.granting({ onKey: () => "plain" });
  await node.deliver(STEP);
  expect(node.results).toEqual([expect.stringContaining("failure this process has no handlers")]);
});

test.each([{ isAlarm: true }, { isQueued: true }])(
  "handlers that block begin one at a time, and a step with %j that has waited for a tenth of its timeout is refused",
  async (kind) => {
    const begun: string[] = [];
    const onAlarm = (_: object, { key }: { key: string }) => {
      begun.push(key);
      node.clock.pause(60);
    };
    const onMessage = (state: object, _: Uint8Array, step: { key: string }) => onAlarm(state, step);
    const keyStates = { k: { initial: {}, onMessage, onAlarm } };
    const steps = stepRunnerOf({ keyStates });
    const node: ScriptedNode = await ScriptedNode.granting({ steps });
    const step = create(StepInputSchema, { prefix: "k", ...kind });
    await node.deliver(...["ka", "kb", "kc"].map((key) => ({ step, key, timeoutMs: 1_000 })));
    expect([begun, node.results.length]).toEqual([["ka"], 1]);
    await node.pass(100);
    expect(begun).toEqual(["ka", "kb"]);
    expect(node.results.at(-1)).toContain("refused");
  },
);
