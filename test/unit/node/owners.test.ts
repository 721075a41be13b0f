import { afterAll, beforeAll, expect, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  Hedgerow,
  type HedgerowNode,
  type HedgerowOptions,
  type OwnedKey,
} from "../../../src/index.ts";
import { expectCode } from "../../kit/errors.ts";
import { untilKeysSettle } from "../../kit/settled-keys.ts";
import { until } from "../../kit/wait.ts";
import { STALL_PROOF } from "../../kit/started.ts";

const folder = mkdtempSync(join(tmpdir(), "hedgerow-owners-"));
const store = `sqlite:${join(folder, "test.db")}`;
const text = (bytes: Uint8Array) => new TextDecoder().decode(bytes);
const keys = Array.from({ length: 30 }, (_, key) => `document ${key}`);
const nodes: HedgerowNode[] = [];

function start(options: HedgerowOptions = {}): Promise<HedgerowNode> {
  return Hedgerow.start({
    store,
    address: "127.0.0.1:0",
    tls: "none",
    shards: 251,
    ...STALL_PROOF,
    ...options,
  });
}

beforeAll(async () => {
  for (let count = 0; count < 3; count++) {
    const onKey = (data: Uint8Array, { key, token }: OwnedKey) =>
      `${nodes[count]?.address} has ${key} by ${token}: ${text(data)}`;
    nodes.push(await start({ onKey }));
  }
  await untilKeysSettle(nodes, keys);
});

afterAll(async () => {
  await Promise.all(nodes.map((node) => node.stop()));
  rmSync(folder, { recursive: true });
});

const owner = (key: string) => {
  const owning = nodes.filter((node) => node.owned(key) !== null);
  expect(owning).toHaveLength(1);
  return owning[0] as HedgerowNode;
};

test("any node delivers a message to the key's one owner", async () => {
  for (const key of keys) {
    const replies = await Promise.all(nodes.map((node) => node.sendToOwner(key, "hello")));
    const { address } = owner(key);
    const token = owner(key).owned(key)?.token;
    expect(new Set(replies.map(text))).toEqual(
      new Set([`${address} has ${key} by ${token}: hello`]),
    );
    expect(nodes.map((node) => node.ownerOf(key)?.address)).toEqual(Array(3).fill(address));
  }
});

test("a put with a former owner's claim is rejected", async () => {
  const [key = ""] = keys;
  const leaving = await start();
  nodes.push(leaving);
  await until("the node owns keys", () => keys.some((each) => leaving.owned(each) !== null));
  const moved = keys.find((each) => leaving.owned(each) !== null) ?? key;
  const owned = leaving.owned(moved) as OwnedKey;
  await nodes[0]?.put("state", "1", { fence: owned });
  const lost = Promise.withResolvers<void>();
  leaving.observeOwned(({ lost: keySet }) => keySet.has(moved) && lost.resolve());
  nodes.pop();
  await leaving.stop();
  await lost.promise;
  expect(owned.signal.aborted).toBe(true);
  expect(owned.heldForMs).toBe(0);
  await until("another owns the key", () => nodes.some((node) => node.owned(moved) !== null));
  const put = nodes[0]?.put("state", "2", { fence: owned });
  expect(await put?.catch((error) => error.code)).toBe("fenced");
});

test("tasks run only on the owner and on the leader", async () => {
  await untilKeysSettle(nodes, keys);
  const [key = ""] = keys;
  const running: string[] = [];
  const ends = nodes.flatMap((node) => {
    const task =
      (kind: string) =>
      async ({ signal }: { signal: AbortSignal }) => {
        running.push(`${kind} ${node.address}`);
        await new Promise((resolve) => signal.addEventListener("abort", resolve));
        running.splice(running.indexOf(`${kind} ${node.address}`), 1);
      };
    return [node.whileOwner(key, task("owner")), node.whileLeader(task("leader"))];
  });
  const leader = nodes.find((node) => node.isLeader)?.address;
  await until("two tasks run", () => running.length === 2);
  expect(running.toSorted()).toEqual([`leader ${leader}`, `owner ${owner(key).address}`]);
  for (const end of ends) end();
  await until("the tasks end", () => running.length === 0);
});

test("tasks that have returned are signaled when they are ended", async () => {
  await untilKeysSettle(nodes, keys);
  const signals: AbortSignal[] = [];
  const task = ({ signal }: { signal: AbortSignal }) => signals.push(signal);
  const working = () => signals.filter(({ aborted }) => !aborted).length;
  const ends = nodes.flatMap((node) => [node.whileOwner("k", task), node.whileLeader(task)]);
  await until("both have begun their work", () => working() === 2);
  await Bun.sleep(0); // the tasks return
  for (const end of ends) end();
  expect(working()).toBe(0);
});

test("a context that outlives its handler is signaled when the key is lost", async () => {
  const contexts: OwnedKey[] = [];
  const onKey = (_data: Uint8Array, owned: OwnedKey) => {
    owned.signal.throwIfAborted();
    contexts.push(owned);
    return "";
  };
  await using node = await start({ store: `sqlite:${join(folder, "alone.db")}`, onKey });
  await node.sendToOwner("k", "");
  expect(contexts[0]?.signal.aborted).toBe(false);
  await node.stop();
  expect(contexts[0]?.signal.aborted).toBe(true);
});

test("the context of a canceled message stays aborted after its handler has ended", async () => {
  const contexts: OwnedKey[] = [];
  const sender = new AbortController();
  const onKey = async (_data: Uint8Array, owned: OwnedKey) => {
    contexts.push(owned);
    sender.abort();
    if (contexts.length === 1) await until(() => owned.signal.aborted);
    return "";
  };
  await using node = await start({ store: `sqlite:${join(folder, "canceled.db")}`, onKey });
  await expectCode(node.sendToOwner("k", "", { signal: sender.signal }), "canceled");
  await node.sendToOwner("k", ""); // waits for the first handler
  expect(contexts.map(({ signal }) => signal.aborted)).toEqual([true, false]);
});

test("a node with other shards, or without shards, gets an error", async () => {
  const refusal = async (options: HedgerowOptions): Promise<string[]> => {
    const error = await start(options).catch((thrown) => thrown);
    return [error.code, error.message];
  };
  expect(await refusal({ shards: 1021 })).toEqual([
    "wrong_cluster",
    "the cluster's shards are 251 rendezvous, this node's 1021 rendezvous: use the same on all nodes",
  ]);
  expect((await refusal({ shards: 250 }))[1]).toContain("give a prime: 251");
  expect((await refusal({ shards: undefined, onKey: () => "x" }))[1]).toContain(
    "give all nodes one",
  );
  const without = await start({ shards: undefined });
  expect(await without.sendToOwner("k", "x").catch((error) => error.code)).toBe("not_supported");
  await without.stop();
});
