import { expect, setDefaultTimeout, test } from "bun:test";
import type { KeyHandler } from "../../../src/api/owners.ts";
import { STEPPED_TEST_TIMEOUT_MS } from "../../simulation/timeout.ts";
import { OwnersWorld, type SimulatedNode } from "./world.ts";

setDefaultTimeout(STEPPED_TEST_TIMEOUT_MS);

const keys = Array.from({ length: 100 }, (_, key) => `key ${key}`);
const text = (data: Uint8Array) => new TextDecoder().decode(data);

function startThree(onKey: (name: string) => KeyHandler) {
  const world = new OwnersWorld(1, null, onKey);
  const nodes = [world.start("a"), world.start("b"), world.start("c")] as const;
  world.run(3_000);
  return { world, nodes };
}

/** Follows a promise. The result has its value or error code once it has settled. */
function outcome<T>(promise: Promise<T>) {
  const result: { value?: T; code?: string } = {};
  promise.then(
    (value) => (result.value = value),
    (error) => (result.code = error.code),
  );
  return result;
}

/** Sends a message for each key from each node. */
function sendAll(nodes: readonly SimulatedNode[], to: readonly string[]) {
  return to.flatMap((key) => nodes.map((node) => outcome(node.owners.messages.send(key, "x"))));
}

const unanswered = (results: readonly { value?: unknown }[]) =>
  results.filter(({ value }) => value === undefined);

test("a message for a key reaches its owner from every node", () => {
  const { world, nodes } = startThree((name) => (data, owned) => {
    expect(owned.heldForMs).toBeWithin(1, 5_000);
    expect(owned.signal.aborted).toBe(false);
    return `${name} ${owned.key} ${text(data)}`;
  });
  const replies = nodes.map((node) =>
    keys.map((key) => outcome(node.owners.messages.send(key, "hello"))),
  );
  world.run(100);
  const [first, ...others] = replies.map((all) =>
    all.map(({ value }) => text(value as Uint8Array)),
  );
  expect(others).toEqual([first, first] as never);
  const owners = new Set(first?.map((reply) => reply.split(" ")[0]));
  expect(owners.size).toBe(3);
  for (const [index, key] of keys.entries()) {
    const owning = nodes.filter((node) => node.owners.messages.owned(key) !== null);
    expect(first?.[index]).toBe(`${owning[0]?.name} ${key} hello`);
    expect(owning).toHaveLength(1);
  }
});

test("during joins, stops and a kill each message is handled once, except at the killed node", () => {
  const runs = new Map<string, string[]>();
  const { world, nodes } = startThree((name) => async (data, { id }) => {
    runs.set(id, [...(runs.get(id) ?? []), name]);
    return data;
  });
  const sent: { at: number; result: ReturnType<typeof outcome<Uint8Array>> }[] = [];
  const [a, b, c] = nodes;
  const send = () => {
    for (const node of [b, c]) {
      const key = world.prng.pick(keys);
      sent.push({ at: world.scheduler.now, result: outcome(node.owners.messages.send(key, "x")) });
    }
  };
  const runSending = (ms: number) => {
    for (let passed = 0; passed < ms; passed += 10) {
      send();
      world.run(10);
    }
  };
  const d = world.start("d");
  runSending(3_000);
  world.stop(a);
  runSending(3_000);
  world.kill(d);
  runSending(10_000);
  world.run(10_000);
  const failed = sent.filter(({ result }) => result.value === undefined);
  expect(failed.filter(({ result }) => result.code !== "timeout")).toEqual([]);
  expect(failed.length).toBeLessThan(5);
  expect([...runs.values()].filter((names) => names.length > 1)).toEqual([]);
  expect(world.violations).toEqual([]);
});

test("messages of one key are handled one at a time, those of several keys in parallel", () => {
  let running = 0;
  let most = 0;
  const inUse = new Set<string>();
  const { world, nodes } = startThree(() => async (_data, { key, heldForMs }) => {
    expect(inUse.has(key)).toBe(false);
    expect(heldForMs).toBeGreaterThan(0);
    inUse.add(key);
    most = Math.max(most, ++running);
    await world.sleep(20);
    running--;
    inUse.delete(key);
    return undefined;
  });
  const results = sendAll(nodes, keys.slice(0, 10));
  world.run(200);
  expect(unanswered(results)).toEqual([]);
  expect(most).toBeGreaterThan(5);
});

test("if a handler ignores its signal, its shard moves after a second, and its messages end normally", () => {
  const { world, nodes } = startThree(() => async (_data, { signal }) => {
    await world.sleep(3_000);
    return signal.aborted ? "aborted" : "owned";
  });
  const results = sendAll([nodes[0]], keys);
  world.run(10);
  world.start("d");
  world.run(6_000);
  const replies = results.map(({ value }) => text(value as Uint8Array));
  expect(new Set(replies)).toEqual(new Set(["aborted", "owned"]));
  world.expectSettled();
});

test("if a node stops, the next owner's handler begins only after the handler of the stopping node has ended", () => {
  const running = new Set<string>();
  const together: string[] = [];
  const { world, nodes } = startThree(() => async (_data, { key }) => {
    if (running.has(key)) together.push(key);
    running.add(key);
    await world.sleep(500);
    running.delete(key);
    return undefined;
  });
  const busy = keys.slice(0, 10); // the shards of other keys move at once
  const results = sendAll([nodes[1]], busy);
  world.run(10);
  world.stop(nodes[0]);
  world.run(20);
  results.push(...sendAll([nodes[1]], busy));
  world.run(5_000);
  expect(nodes[0].gone).toBe(true);
  expect(together).toEqual([]);
  expect(unanswered(results)).toEqual([]);
});
