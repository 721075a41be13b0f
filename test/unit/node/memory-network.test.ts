import { expect, test } from "bun:test";
import { join } from "node:path";
import { HedgerowError } from "../../../src/errors.ts";
import type { Hedgerow } from "../../../src/hedgerow.ts";
import type { HedgerowOptions } from "../../../src/node/options/options.ts";
import { type MemoryNetwork, memoryNetwork } from "../../../src/peers/memory-network.ts";
import { temporaryFolder } from "../../kit/at-end.ts";
import { failureOf, until } from "../../kit/wait.ts";
import { STALL_PROOF, start as startNode, startPair } from "../../kit/started.ts";

const start = (network: MemoryNetwork, options: HedgerowOptions = {}) =>
  startNode({ store: "none", network, ...options });
const pair = (options: HedgerowOptions = {}) => startPair(options, options);

/** Returns the other node's reply to a broadcast of `a`. */
async function answerOf(a: Hedgerow, options = {}): Promise<Uint8Array | Error> {
  const [reply] = await a.broadcast("hello", { skipSelf: true, ...options });
  if (reply === undefined) throw new Error("nobody answered");
  return "data" in reply ? reply.data : reply.error;
}

test("nodes of one network form a cluster, without the nodes of another network", async () => {
  const [a] = await pair({ onBroadcast: (data) => data });
  expect(await answerOf(a)).toEqual(new Uint8Array(Buffer.from("hello")));
  const elsewhere = await start(memoryNetwork(), { join: ["a:1"] });
  expect(elsewhere.address).toBe("memory:1");
  expect(elsewhere.members()).toHaveLength(1);
  expect(await failureOf(elsewhere.ready())).toMatchObject({ code: "unavailable" });
});

test("a closed node is unreachable, and its address can be reused", async () => {
  const network = memoryNetwork();
  const a = await start(network, { address: "a:1" });
  const b = await start(network, { address: "b:1", join: ["a:1"] });
  expect(await failureOf(start(network, { address: "b:1" }))).toMatchObject({
    code: "unavailable",
    message: expect.stringContaining("b:1 is in use in this network"),
  });
  expect(network.addresses).toEqual(["a:1", "b:1"]);
  await b.stop();
  expect(network.addresses).toEqual(["a:1"]);
  await until("the node has left", () => a.members().length === 1);
  await start(network, { address: "b:1", join: ["a:1"] });
  await until("the node is back", () => a.members().length === 2);
});

test("errors of handlers, deadlines and labels arrive as between machines", async () => {
  const [a, b] = await pair({
    onBroadcast: () => {
      throw new Error("no");
    },
  });
  expect(await answerOf(a)).toMatchObject({ code: "handler_failed", message: "no" });
  await b.stop();
  const network = memoryNetwork();
  const hung = await start(network, { onBroadcast: () => new Promise(() => {}) });
  const asking = await start(network, { join: [hung.address] });
  expect(await answerOf(asking, { timeoutMs: 50 })).toMatchObject({
    code: "timeout",
    message: expect.stringContaining("within 50 ms"),
  });
  const other = await start(network, { label: "other", join: [hung.address] });
  expect(other.members()).toHaveLength(1);
  expect(hung.members()).toHaveLength(2);
});

test("a call in progress to a node that closes has an unknown outcome", async () => {
  const called = Promise.withResolvers<void>();
  const [a, b] = await pair({
    onBroadcast: () => {
      called.resolve();
      return new Promise(() => {});
    },
  });
  const answer = answerOf(a, { timeoutMs: 60_000 });
  await called.promise;
  await b.stop();
  const error = await answer;
  expect(error).toBeInstanceOf(HedgerowError);
  expect(["outcome_unknown", "stopped"]).toContain((error as HedgerowError).code);
});

test("messages are copies: a handler's changes affect no other code", async () => {
  const [a] = await pair({
    onBroadcast: (data) => {
      data.fill(0);
      return data;
    },
  });
  const sent = new Uint8Array([1, 2, 3]);
  expect(await answerOf(a)).toEqual(new Uint8Array(5));
  await a.broadcast(sent, { skipSelf: true });
  expect(sent).toEqual(new Uint8Array([1, 2, 3]));
});

test("with a store the nodes of a network elect a leader", async () => {
  const store = `sqlite:${join(await temporaryFolder(), "x.db")}`;
  const [a, b] = await pair({ store, ...STALL_PROOF, onSend: (data) => data });
  await until("both know a leader", () => a.leader !== null && b.leader === a.leader);
  await b.put("k", "v");
  expect((await a.get("k"))[0]?.value).toBe("v");
  expect(Buffer.from(await a.sendToLeader("x")).toString()).toBe("x");
  expect(Buffer.from(await b.sendToLeader("y")).toString()).toBe("y");
});

test("a stream to a node without a stream handler fails with the name of the option", async () => {
  const [a] = await pair();
  const problems: string[] = [];
  for await (const reply of a.streamBroadcast(["hello"], { skipSelf: true })) {
    if ("error" in reply) problems.push(reply.error.message);
  }
  expect(problems).toEqual([
    "streamBroadcast: no stream handler on this node: start it with onStreamBroadcast",
  ]);
});
