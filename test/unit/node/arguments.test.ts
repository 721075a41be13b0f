import { afterAll, beforeAll, expect, test } from "bun:test";
import { createReadStream } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PassThrough } from "node:stream";
import { Hedgerow } from "../../../src/hedgerow.ts";
import { until } from "../../kit/wait.ts";

// biome-ignore lint/suspicious/noExplicitAny: what callers without types do.
type Untyped = any;

let folder = "";
let node: Untyped;
beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "hedgerow-arguments-"));
  const store = `sqlite:${join(folder, "hedgerow.db")}`;
  node = await Hedgerow.start({ store, address: "127.0.0.1:0", tls: "none" });
});
afterAll(async () => {
  await node.stop();
  await rm(folder, { recursive: true });
});

const CALLS: [(node: Untyped) => unknown, string][] = [
  [(n) => n.put(1, "v"), "put: key is a number: give a string"],
  [(n) => n.put("k"), "put: value is undefined: give a string"],
  [(n) => n.put("k", null), "put: value is null: give a string"],
  [(n) => n.put("k", "v", 7), "put: options are a number: give an object with timeoutMs, signal,"],
  [(n) => n.put("k", "v", []), "put: options are an array: give an object with"],
  [
    (n) => n.put("k", "v", { expiry: 5 }),
    'put: no option "expiry": there are timeoutMs, signal, directWrite',
  ],
  [(n) => n.put("k", "v", { timeoutMs: Number.NaN }), "put: timeoutMs is NaN: give a number of"],
  [(n) => n.put("k", "v", { timeoutMs: "1s" }), "put: timeoutMs is a string: give a number of"],
  [(n) => n.put("k", "v", { signal: {} }), "put: signal is an object: give an AbortSignal"],
  [(n) => n.put("k", "v", { noAppend: "yes" }), "put: noAppend is a string: give true or false"],
  [(n) => n.put("k", "v", { id: 1 }), "put: id is a number: give a string"],
  [
    (n) => n.put("k", "v", { fence: { name: "l" } }),
    "put: fence is an object: give { name, token }",
  ],
  [(n) => n.put("k", "v", { constructor: 1 }), 'put: no option "constructor"'],
  [(n) => n.get(undefined), "get: key is undefined: give a string"],
  [(n) => n.get("k", { limit: 1.5 }), "get: limit is a number: give a whole number"],
  [(n) => n.watch(5), "watch: key is a number"],
  [(n) => n.watch({ cursor: "1" }), "watch: prefix is undefined: give a string"],
  [
    (n) => n.watch({ prefix: "", fromId: "" }),
    'watch: no option "fromId": there are prefix, cursor',
  ],
  [(n) => n.watch({ prefix: "" }, {}), "watch: a prefix takes no second argument"],
  [(n) => n.list("flags/"), "list: options are a string: give an object with"],
  [(n) => n.mirror({ prefix: "" }), "mirror: prefix is an object: give a string"],
  [(n) => n.mirror("", { onChange: true }), "mirror: onChange is a boolean: give a function"],
  [
    (n) => n.watch("k", { timeoutMs: 5 }),
    'watch: no option "timeoutMs": there are fromId, initial, signal',
  ],
  [(n) => n.send({ a: 1 }), "send: data is an object: give a string or a Uint8Array"],
  [(n) => n.send(new ArrayBuffer(8)), "send: data is an object: give a string or a Uint8Array"],
  [(n) => n.sendToLeader("x", { retries: "many" }), "sendToLeader: retries is a string"],
  [(n) => n.broadcast(), "broadcast: data is undefined"],
  [
    (n) => n.broadcast("x", { onlySendTo: "a:1" }),
    "broadcast: onlySendTo is a string: give an array of",
  ],
  [(n) => n.broadcastStream("x", { skipSelf: 1 }).next(), "broadcast: skipSelf is a number"],
  [(n) => n.publish("t"), "publish: data is undefined: give a string or a Uint8Array"],
  [
    (n) => n.publish("t", { a: 1 }),
    "publish: data is an object: give a string or a Uint8Array, such as JSON.stringify(data)",
  ],
  [(n) => n.subscribe(7), "subscribe: topic is a number: give a string"],
  [(n) => n.subscribe("t", { fromId: "" }), 'subscribe: no option "fromId": there are timeoutMs'],
  [(n) => n.lock(5), "lock: name is a number: give a string"],
  [
    (n) => n.lock("l", { leaseMs: "5s" }),
    "lock: leaseMs is a string: give a number of milliseconds",
  ],
  [(n) => n.lock("l", { leaseMs: 1 }), "lock: the lease is 1 ms: give 1000 to 86400000"],
  [
    (n) => n.lock("l").acquire({ wait: 1 }),
    'acquire: no option "wait": there are timeoutMs, signal',
  ],
  [(n) => n.lock("l").tryAcquire("now"), "tryAcquire: options are a string"],
  [(n) => n.semaphore("s"), "semaphore: limit is undefined: give a whole number"],
  [(n) => n.semaphore("s", 0), "semaphore: the limit is 0: give a whole number from 1 to"],
  [(n) => n.semaphore("s", 1).acquire({ owner: 5 }), "acquire: owner is a number"],
  [(n) => n.streamToLeader("text"), "streamToLeader: input is a string: give an iterable of"],
  [
    (n) => n.streamToLeader(new Uint8Array(2)),
    "streamToLeader: input is a Uint8Array: give an iterable",
  ],
  [
    (n) => n.streamToLeader([], { metadata: { a: 1 } }),
    "streamToLeader: metadata is an object: give an",
  ],
  [(n) => n.streamBroadcast([], { skipself: true }), 'streamBroadcast: no option "skipself"'],
  [(n) => n.spill(7), "spill: name is a number: give a string"],
  [(n) => n.spill("s", { memoryBytes: "1 MB" }), "spill: memoryBytes is a string: give a number"],
  [
    (n) => n.spill("s", { memory: 1 }),
    'spill: no option "memory": there are memoryBytes, diskBytes',
  ],
  [(n) => n.findSpill(), "findSpill: name is undefined: give a string"],
  [(n) => n.observe(), "observe: observer is undefined: give a function"],
  [(n) => n.observe(() => {}, { participantsOnly: 1 }), "observe: participantsOnly is a number"],
  [(n) => n.join("a:1"), "join: addresses is a string: give an array of strings"],
  [(n) => n.changeState("leader"), 'changeState: state is a string: give "viewer", "participant"'],
  [() => Hedgerow.start(5 as Untyped), "options: "],
  [() => Hedgerow.start({ storage: "x" } as Untyped), "storage"],
  [() => Hedgerow.start({ logger: console.log } as Untyped), "logger: must have debug, info, warn"],
];

test.each(CALLS)("%p: one line names the problem and the fix", async (call, message) => {
  const error = await (async () => call(node))().then(
    () => "nothing was thrown",
    (thrown: unknown) => thrown,
  );
  expect(error).toMatchObject({ name: "HedgerowError", code: "invalid_argument" });
  expect((error as Error).message).toContain(message);
  expect((error as Error).message).not.toContain("\n");
});

test("optional arguments may be undefined, and a timeout may be Infinity", async () => {
  const options = { timeoutMs: undefined, signal: undefined, id: undefined, noAppend: undefined };
  const { id } = await node.put("k", "v", options);
  expect(await node.get("k", { timeoutMs: Infinity })).toMatchObject([{ id }]);
  await using held = await node.lock("l").acquire({ timeoutMs: Infinity });
  expect(held.heldForMs).toBeGreaterThan(0);
});

test("a timeout that is over at the start is reported in one line", async () => {
  for (const timeoutMs of [0, -5]) {
    const error = await node.put("k", "v", { timeoutMs }).catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({ code: "timeout", message: "put: not done within 0 ms" });
  }
});

test.each([
  [5, "a number"],
  [{}, "an object"],
  [null, "null"],
])("a handler that returns %j fails for its caller, who gets the reason", async (reply, kind) => {
  const store = `sqlite:${join(folder, "other.db")}`;
  const onSend = (() => reply) as Untyped;
  await using other = await Hedgerow.start({ store, address: "127.0.0.1:0", tls: "none", onSend });
  const error = await other.sendToLeader("x").catch((thrown: unknown) => thrown);
  expect(error).toMatchObject({
    code: "handler_failed",
    message: expect.stringContaining(`returned ${kind}: return a string, a Uint8Array or nothing`),
  });
});

test("a ttl below the minimum is reported in milliseconds, with the minimum", async () => {
  await expect(node.put("k", "v", { ttl: 60 })).rejects.toThrow(/ttl 60 ms is not .* minimum 1000/);
});

test("the timeout of a message to another node names the caller's call", async () => {
  const store = `sqlite:${join(folder, "slow.db")}`;
  const shared = { store, address: "127.0.0.1:0", tls: "none" } as const;
  const released = Promise.withResolvers<string>();
  const hang = () => released.promise;
  await using leader = await Hedgerow.start({ ...shared, onSend: hang, onBroadcast: hang });
  await using other = await Hedgerow.start(shared);
  await until("both are members", () => other.members().length === 2);
  const call = { timeoutMs: 100 };
  const sent = await other.send("x", call).catch((thrown: unknown) => thrown);
  const [reply] = await other.broadcast("x", { ...call, onlySendTo: [leader.address] });
  released.resolve("");
  expect(sent).toMatchObject({ code: "timeout", message: expect.stringMatching(/^send\b/) });
  expect(reply).toMatchObject({ error: { message: expect.stringMatching(/^broadcast\b/) } });
});

test("a broadcast only to an unknown address has no replies", async () => {
  expect(await node.broadcast("x", { onlySendTo: ["127.0.0.1:1"] })).toEqual([]);
});

test("the error of a Node.js stream reaches the reader, and a stream that does not open destroys its input", async () => {
  const store = `sqlite:${join(folder, "streams.db")}`;
  const echo = (messages: AsyncIterable<Uint8Array>) => messages;
  const handlers = { onStream: echo, onStreamBroadcast: echo };
  await using own = await Hedgerow.start({
    store,
    address: "127.0.0.1:0",
    tls: "none",
    ...handlers,
  });
  const missing = () => createReadStream(join(folder, "missing"));
  const error = { code: "canceled", cause: { code: "ENOENT" } };
  await expect(Array.fromAsync(own.streamToLeader(missing()))).rejects.toMatchObject(error);
  expect(await Array.fromAsync(own.streamBroadcast(missing()))).toMatchObject([{ error }]);
  const input = new PassThrough();
  await expect(node.streamToLeader(input).next()).rejects.toThrow("no stream handler");
  await until("the input is destroyed", () => input.destroyed);
});
