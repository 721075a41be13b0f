// Where a client's put through a follower can be refused as `overloaded`: at the gate of each node, and nowhere between.
import { expect, spyOn, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { CallGate } from "../../../src/concurrency/call-gate.ts";
import { createClientApi } from "../../../src/http/api/client-api.ts";
import { DEFAULT_LIMITS } from "../../../src/node/config.ts";
import { MAX_CALLS } from "../../../src/peers/link/limits.ts";
import { memoryNetwork } from "../../../src/peers/memory-network.ts";
import { PeerClients } from "../../../src/peers/peer-clients.ts";
import { systemClock } from "../../../src/runtime/system.ts";
import { atEnd } from "../../kit/at-end.ts";
import { appFor, serveApp } from "../../kit/http/serve-node.ts";
import { deliver } from "../../kit/rpc/nodes.ts";
import { start } from "../../kit/started.ts";
import { failureOf, until } from "../../kit/wait.ts";

/** A leader whose messages hang until the test is over, and a follower with a client API. */
async function startCluster(leaderMaxCalls: number) {
  const folder = mkdtempSync(join(tmpdir(), "hedgerow-overloaded-"));
  atEnd(() => rmSync(folder, { recursive: true }));
  // The long lease outlasts a burst of calls on a busy machine.
  const shared = { store: `sqlite:${folder}/cluster.db`, network: memoryNetwork(), lease: "60s" };
  const replies = Promise.withResolvers<string>();
  let hanging = 0;
  const onSend = () => {
    hanging++;
    return replies.promise;
  };
  const leader = await start({ ...shared, address: "a:1", maxCalls: leaderMaxCalls, onSend });
  await until("the first node leads", () => leader.isLeader);
  const follower = await start({ ...shared, address: "b:1" });
  await until("the follower knows the leader", () => follower.leader === "a:1");
  const api = createClientApi(follower, systemClock(), DEFAULT_LIMITS, follower.core);
  const listener = serveApp(appFor(follower, { api }));
  atEnd(() => listener.stop());
  atEnd(() => replies.resolve(""));

  async function put(): Promise<unknown> {
    const response = await fetch(`http://${listener.address}/hedgerow.v1.HedgerowService/Put`, {
      method: "POST",
      headers: { "content-type": "application/json", "connect-timeout-ms": "25000" },
      body: JSON.stringify({ key: "k", value: "v" }),
    });
    return response.json();
  }
  return { follower, gate: api.calls.keys, put, hanging: () => hanging };
}

test("the follower's gate is full: a put is refused, and nothing is written", async () => {
  const { follower, gate, put } = await startCluster(1);
  const leave = gate.enter({ calls: DEFAULT_LIMITS.maxCalls, bytes: 0 });
  const message = expect.stringContaining("calls are in progress here already");
  expect(await put()).toMatchObject({ code: "resource_exhausted", message });
  leave();
  expect(await follower.get("k")).toEqual([]);
});

test("the leader's gate is full: it refuses a put, which the follower repeats until it is written", async () => {
  const { follower, put } = await startCluster(1);
  using enter = spyOn(CallGate.prototype, "enter");
  const gate = await until("a write passes the leader's gate", async () => {
    await follower.put("other", "v");
    return enter.mock.contexts.find((each) => Reflect.get(each as CallGate, "maxCalls") === 1);
  });
  const leave = (gate as CallGate).enter();
  const written = put();
  const refusals = () => enter.mock.results.filter(({ type }) => type === "throw");
  await until("the gate refuses twice", () => refusals().length >= 2);
  expect(await follower.get("k")).toEqual([]);
  leave();
  expect(await written).toHaveProperty("id");
});

test("messages fill the leader's limit: a put passes", async () => {
  const { follower, put, hanging } = await startCluster(1);
  void follower.send("x", { timeoutMs: 60_000 }).catch(() => {}); // the test's end fails it
  await until("the message fills its gate", () => hanging() === 1);
  expect(await put()).toHaveProperty("id");
});

test("the link to the leader is full: the follower commits a put by itself", async () => {
  const { follower, put } = await startCluster(1_000_000);
  using unary = spyOn(PeerClients.prototype, "unary");
  await put();
  const peers = unary.mock.contexts[
    unary.mock.calls.findIndex(([to]) => to === "a:1")
  ] as PeerClients;
  unary.mockRestore();
  const leaving = new AbortController();
  const options = { timeoutMs: 60_000, signal: leaving.signal };
  const send = () => peers.unary("a:1", deliver, {}, options);
  const ended = Promise.allSettled(Array.from({ length: MAX_CALLS }, send));
  expect(await put()).toHaveProperty("id");
  const further = Array.from({ length: 10 }, send); // a call of the node itself may have ended since
  expect(await failureOf(Promise.race(further))).toMatchObject({ code: "unavailable" });
  expect(await follower.get("k", { limit: -1 })).toHaveLength(2);
  leaving.abort();
  await ended;
});
