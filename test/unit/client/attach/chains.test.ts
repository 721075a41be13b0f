// What a worker or a sidecar's process adds to the rules of portable/actors/run-chain.test.ts.
import { expect, test } from "bun:test";
import { create } from "@bufbuild/protobuf";
import { context, propagation, trace } from "@opentelemetry/api";
import { AsyncLocalStorageContextManager } from "@opentelemetry/context-async-hooks";
import { W3CTraceContextPropagator } from "@opentelemetry/core";
import type { KeyState } from "../../../../src/api/key-states.ts";
import { Rejected } from "../../../../src/errors.ts";
import { ChainedCallSchema, StepInputSchema } from "../../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { onlyInProgramTrace } from "../../../../src/observe/program-sdk.ts";
import { textOf } from "../../../../src/portable/messages/message-data.ts";
import { atEnd } from "../../../kit/at-end.ts";
import { stepRunnerOf } from "../../../kit/step-runner.ts";
import { GRANT_MS, ScriptedNode } from "./scripted-node.ts";

type OnMessage = KeyState<{ count: number }, null>["onMessage"];

const add: OnMessage = (state) => String(++state.count);

function nodeWith(onMessage: OnMessage): Promise<ScriptedNode> {
  const keyStates = { k: { pure: true, initial: { count: 0 }, onMessage } };
  const steps = stepRunnerOf({ keyStates }, { inTraceOf: onlyInProgramTrace });
  return ScriptedNode.granting({ steps });
}

function chainOf(...followers: { id?: string; timeoutMs?: number; traceparent?: string }[]) {
  return {
    step: create(StepInputSchema, { prefix: "k" }),
    followers: followers.map((each) => create(ChainedCallSchema, { timeoutMs: 60_000, ...each })),
  };
}

function repliesOf(node: ScriptedNode): string[] {
  const chain = node.finishes.flat().flatMap((result) => result.chain);
  return chain.map(({ result }) => (result.case === "reply" ? textOf(result.value) : "failure"));
}

test("a chain's result has only its last state", async () => {
  const node = await nodeWith(add);
  await node.deliver(chainOf({}, {}));
  const states = node.finishes.flat()[0]?.chain.map(({ change }) => change?.state);
  expect(states).toEqual([undefined, undefined, '{"count":3}']);
});

test("each failure of a chain is logged with its call's id, and no rejection is", async () => {
  const thrown = [new Error("one"), new Rejected("no", ""), new Error("two")];
  const node = await nodeWith(() => Promise.reject(thrown.shift()));
  await node.deliver({ ...chainOf({ id: "b" }, { id: "c" }), id: "a" });
  expect(node.loggedFields).toMatchObject([{ id: "a" }, { id: "c" }]);
});

test("a follower's timeout counts from the delivery's arrival", async () => {
  const node: ScriptedNode = await nodeWith(() => void node.clock.pause(6));
  await node.deliver(chainOf({ timeoutMs: 10 }, { timeoutMs: 10 }, {}));
  expect(repliesOf(node)).toHaveLength(2);
});

test("a chain that outlasts its grant fails as a whole", async () => {
  const node: ScriptedNode = await nodeWith((state) => {
    if (++state.count === 2) node.clock.pause(2 * GRANT_MS);
  });
  await node.deliver({ ...chainOf({}, {}), timeoutMs: 10 * GRANT_MS });
  expect(node.results).toEqual([expect.stringContaining("failure the step was aborted")]);
  expect(repliesOf(node)).toEqual([]);
});

test("the replies of chains count for the size of a request", async () => {
  const node = await nodeWith(() => new Uint8Array(50_000));
  await node.deliver(...[..."abc"].map((name) => ({ ...chainOf({}), key: `k${name}` })));
  expect(node.finishes.map((results) => results.length)).toEqual([2, 1]);
});

test("of a chain that is too large for a proxy, the first call's result is sent alone", async () => {
  const node = await nodeWith(add);
  node.errors = { finishDeliveries: "too_large" };
  await node.deliver(chainOf({}, {}));
  node.errors = {};
  await node.pass(1_000);
  expect(node.results).toEqual(["1 reply 1"]);
  expect(node.finishes.flat()).toMatchObject([{ chain: [], change: { state: '{"count":1}' } }]);
});

test("each call of a chain continues only its own sender's trace", async () => {
  context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
  propagation.setGlobalPropagator(new W3CTraceContextPropagator());
  atEnd(() => [context.disable(), propagation.disable()]);
  const node = await nodeWith(() => trace.getSpanContext(context.active())?.traceId[0] ?? "none");
  const tracedBy = (digit: string) => ({
    traceparent: `00-${digit.repeat(32)}-${"c".repeat(16)}-01`,
  });
  await node.deliver({ ...chainOf({}, tracedBy("2"), {}), ...tracedBy("1") });
  expect(repliesOf(node)).toEqual(["1", "none", "2", "none"]);
});
