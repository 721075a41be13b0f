import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import type { Hedgerow } from "../../../src/hedgerow.ts";
import type { HedgerowOptions } from "../../../src/node/options/options.ts";
import { temporaryFolder } from "../../kit/at-end.ts";
import { failureOf, until } from "../../kit/wait.ts";
import { start as startNode } from "../../kit/started.ts";

const start = (options: HedgerowOptions = {}) =>
  startNode({
    store: "none",
    tls: "none",
    address: "127.0.0.1:0",
    onBroadcast: () => "heard",
    ...options,
  });

const addresses = (node: Hedgerow) => node.members().map(({ address }) => address);

test("nodes without a store are members of one cluster, and broadcast", async () => {
  const first = await start();
  await first.ready();
  const second = await start({ join: [first.address] });
  await second.ready();
  await until("both know both", () => addresses(first).length === 2);
  const replies = await second.broadcast("hello");
  expect(replies.map(({ node }) => node).sort()).toEqual(addresses(first));
  expect(replies.every((reply) => "data" in reply)).toBe(true);
  const seen: string[][] = [];
  first.observe((members) => seen.push(members.map(({ state }) => state)));
  await second.changeState("terminating");
  await until("the state is seen", () => seen.some((states) => states.includes("terminating")));
  await second.stop();
  await until("the node is gone", () => addresses(first).length === 1);
  expect(await failureOf(second.join([first.address]))).toMatchObject({ code: "stopped" });
  const asked = (async () => second.findSpill("any"))();
  expect(await failureOf(asked)).toMatchObject({ code: "stopped" });
});

test("a node with a name that is taken does not start, and gets the member's address", async () => {
  const first = await start({ name: "pod-0" });
  const second = await start({ join: [first.address] });
  await until("both know both", () => addresses(first).length === 2);
  expect(await failureOf(start({ name: "pod-0", join: [second.address] }))).toMatchObject({
    code: "invalid_argument",
    message: expect.stringContaining(`the name pod-0 is taken by ${first.address}`),
  });
  expect(addresses(second)).toEqual(addresses(first));
  expect(addresses(second).length).toBe(2);
});

test("features that need a leader fail at once with the reason", async () => {
  const node = await start();
  const calls = [
    node.put("key", "value"),
    node.put("key", "value", { directWrite: true }),
    node.get("key"),
    node.send("hello"),
    node.sendToLeader("hello", { retries: -1 }),
    (async () => node.lock("name").acquire())(),
    (async () => node.semaphore("name", 1).acquire())(),
    (async () => node.watch("key").next())(),
  ];
  const fix = /start all nodes with one --store, such as sqlite:.\/hedgerow.db$/;
  for (const error of await Promise.all(calls.map(failureOf))) {
    expect(error).toMatchObject({
      code: "not_supported",
      message: expect.stringMatching(fix),
    });
  }
  const leaderless = { leader: null, isLeader: false, token: null, leaseMs: 0 };
  expect(node.status()).toMatchObject(leaderless);
  expect(await node.metrics()).toContain("hedgerow_build_info");
});

describe("joining", () => {
  test("a node with silent seeds is not ready, and joins once they respond", async () => {
    const early = await start();
    const { address } = early;
    await early.stop();
    const waiting = await start({ join: [address] });
    expect(await failureOf(waiting.ready())).toMatchObject({
      message: `not joined yet: no response from ${address}`,
    });
    // The node must not own keys before it knows the other members.
    expect(waiting.state).toBe("viewer");
    expect(waiting.sharder.size()).toBe(0);
    await start({ address });
    await until("the node has joined", () => addresses(waiting).length === 2);
    await waiting.ready();
    expect(waiting.state).toBe("participant");
    await until("both own keys", () => waiting.sharder.size() === 2);
  });

  test("more addresses can be added later", async () => {
    const nodes = await Promise.all([start(), start(), start()]);
    const [a, b, c] = nodes;
    await a.join([b.address, c.address]);
    await until("all know all", () => nodes.every((node) => addresses(node).length === 3));
  });

  test("nodes with a store and nodes without a store form no common cluster", async () => {
    const none = await start();
    const label = "locktable/hedgerow";
    const store = `sqlite:${join(await temporaryFolder(), "mixed.db")}`;
    const mixed = start({ store, label, join: [none.address] });
    expect(await failureOf(mixed)).toMatchObject({
      code: "wrong_cluster",
      message: "nodes with a store and without one: start all nodes of a cluster with one --store",
    });
  });
});
