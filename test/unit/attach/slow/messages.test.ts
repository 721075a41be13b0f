import { expect, test } from "bun:test";
import { type Delivery, DeliveryKind } from "../../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { testFolder } from "../../../kit/cli/process-kit.ts";
import { freePort } from "../../../kit/ports.ts";
import { LATE_REFUSAL, until } from "../../../kit/wait.ts";
import { attachingNode, EXPIRING, SHARDS, WITH_SHARDS } from "./nodes.ts";
import {
  type Api,
  apiAt,
  bytes,
  LEADER,
  OWNER,
  outcomeOf,
  RawProcess,
  textOf,
} from "./raw-process.ts";

/** A node whose process owns all keys. */
async function owningNode(flags: readonly string[] = []) {
  const node = await attachingNode([...WITH_SHARDS, ...flags]);
  const process = await RawProcess.attach(node.url, OWNER);
  await process.untilShards(SHARDS);
  return { ...node, process };
}

async function ask(api: Api, key: string, text: string, signal = new AbortController().signal) {
  return textOf((await api.sendToOwner({ key, data: bytes(text) }, { signal })).data);
}

test("a message from any node reaches the process that leads or owns, and its result comes back", async () => {
  const folder = await testFolder();
  const sender = await attachingNode(WITH_SHARDS, folder);
  const node = await attachingNode(WITH_SHARDS, folder);
  const process = await RawProcess.attach(node.url, { ...OWNER, ...LEADER });

  const toOwner = ask(sender.api, "k", "ping");
  const keyed = await process.next();
  const { shard } = await node.api.owner({ key: "k" });
  const token = process.held?.shardTokens[shard];
  expect(keyed).toMatchObject({ kind: DeliveryKind.KEY, key: "k", shard, token, attempt: 1 });
  expect([textOf(keyed.data), keyed.from]).toEqual(["ping", sender.peer]);
  await process.reply(keyed, "pong");
  expect(await toOwner).toBe("pong");

  const toLeader = outcomeOf(sender.api.send({}, { timeoutMs: 20_000 }));
  const sent = await process.next();
  expect(sent).toMatchObject({ kind: DeliveryKind.SEND, token: process.held?.leaderToken });
  expect(sent.timeoutMs).toBeWithin(1, 20_001);
  await process.finish(sent, { case: "failure", value: "x".repeat(600) });
  expect(await toLeader).toBe(`handler_failed: ${"x".repeat(500)}`);
});

test("without a process, messages fail with unavailable, and without a handler streams get no built-in reply", async () => {
  const { api, url } = await attachingNode(WITH_SHARDS);
  const calls = [api.send({}, LATE_REFUSAL), api.sendToOwner({ key: "k" }, LATE_REFUSAL)];
  expect(await Promise.all(calls.map(outcomeOf))).toEqual([
    expect.stringMatching(/^unavailable: send: no attached process/),
    expect.stringMatching(/^unavailable: sendToOwner: no node owns/),
  ]);
  await RawProcess.attach(url, LEADER);
  const streamed = await fetch(`${url}/streamsend`, { method: "POST" });
  expect([streamed.status, await streamed.text()]).toEqual([
    501,
    expect.stringContaining("no stream handler"),
  ]);
});

test("a message waits until its process has a stream, and goes out again after a refusal", async () => {
  const node = await attachingNode(WITH_SHARDS);
  const process = await RawProcess.attach(node.url, {});
  process.closeStream();
  process.roles = LEADER;
  const reply = node.api.send({});
  await until(() => process.held?.leaderToken);
  expect(process.deliveries).toEqual([]);
  await process.watch(0n);
  const refused = await process.next();
  await process.finish(refused, { case: "refused", value: true });
  const again = await process.next();
  expect([again.id, again.attempt]).toEqual([refused.id, refused.attempt + 1]);
  await process.reply(again, "done");
  expect(textOf((await reply).data)).toBe("done");
});

test("a process gets no message under a grant that it has not listed", async () => {
  const { api, url } = await attachingNode();
  const process = await RawProcess.attach(url, {});
  process.appliesResponses = false;
  process.roles = LEADER;
  await until(async () => (await api.status({})).isLeader);
  expect(await outcomeOf(api.send({}, LATE_REFUSAL))).toStartWith("unavailable");
  expect(process.deliveries).toEqual([]);
  const sent = outcomeOf(api.send({}));
  process.appliesResponses = true;
  await process.reply(await process.next(), "");
  expect(await sent).toBe("ok");
});

test("an active process without the handler gives no_handler", async () => {
  const { api, url } = await attachingNode(WITH_SHARDS);
  await RawProcess.attach(url, { leads: true, owns: true }, "worker");
  expect(await outcomeOf(api.send({}))).toMatch(/^no_handler: .*"worker".*onSend/);
  expect(await outcomeOf(ask(api, "k", ""))).toMatch(/^no_handler: .*"worker".*onKey/);
});

test("a key keeps its turn until the result, even after its sender has left, and delays no other key", async () => {
  const { api, process } = await owningNode();
  const leave = new AbortController();
  void outcomeOf(ask(api, "k", "first", leave.signal));
  const first = await process.next();
  leave.abort();
  await until(() => process.canceled.includes(first.number));
  const second = ask(api, "k", "second");
  for (const key of ["a", "b"]) {
    const other = ask(api, key, "other");
    await process.reply(await process.next(), key);
    expect(await other).toBe(key);
  }
  expect(process.deliveries.map(({ key }) => key)).toEqual(["k", "a", "b"]);
  await process.reply(first, "late");
  await process.reply(first, "repeated");
  await process.reply(await process.next(), "second");
  expect(await second).toBe("second");
});

test("a new stream repeats the cancellations, and only the deliveries after `received`", async () => {
  const { api, process } = await owningNode();
  const leave = new AbortController();
  void outcomeOf(ask(api, "canceled", "", leave.signal));
  const canceled = await process.next();
  const replies = [ask(api, "accepted", "")];
  const accepted = await process.next();
  replies.push(ask(api, "missed", ""));
  const missed = await process.next();
  leave.abort();
  await until(() => process.canceled.length === 1);

  await process.watch(accepted.number);
  const again = await process.next();
  expect(again).toMatchObject({ key: "missed", id: missed.id });
  expect(process.canceled).toEqual([canceled.number, canceled.number]);
  await process.reply(accepted, "1");
  await process.reply(again, "2");
  expect(await Promise.all(replies)).toEqual(["1", "2"]);
  expect(process.deliveries).toHaveLength(4);
});

test("a lost process gives outcome_unknown, and the next process gets only what the first never accepted", async () => {
  const { api, url, process } = await owningNode(EXPIRING);
  const standby = await RawProcess.attach(url, OWNER);
  const accepted = outcomeOf(ask(api, "accepted", ""));
  const { number } = await process.next();
  const missed = ask(api, "missed", "");
  await process.next();
  await process.detach(number);
  expect(await accepted).toStartWith("outcome_unknown");
  await standby.reply(await standby.next(), "done");
  expect(await missed).toBe("done");

  const inCrash = outcomeOf(ask(api, "crash", ""));
  await standby.next();
  standby.crash();
  expect(await inCrash).toStartWith("outcome_unknown");
  expect(standby.deliveries.map(({ key }) => key)).toEqual(["missed", "crash"]);
});

test("a handler's message to its own key waits for the handler, and names the cycle if that never ends", async () => {
  const { api, process } = await owningNode();
  const first = ask(api, "k", "");
  const running = await process.next();
  const { callers } = running;
  const awaited = api.sendToOwner({ key: "k", callers }, LATE_REFUSAL);
  const notAwaited = api.sendToOwner({ key: "k", callers });
  expect(await outcomeOf(awaited)).toMatch(/^conflict: .*cycle/);
  await process.reply(running, "1");
  await process.reply(await process.next(), "2");
  expect([await first, textOf((await notAwaited).data)]).toEqual(["1", "2"]);
});

test("a process gets a message for which 300 of its running handlers wait", async () => {
  const grpc = `127.0.0.1:${freePort()}`;
  const { process } = await owningNode(["--grpc-addr", grpc]);
  const api = apiAt(`grpc://${grpc}`); // Bun limits its concurrent fetches
  const replies = Array.from({ length: 300 }, (_, i) => ask(api, `k${i}`, ""));
  const running: Delivery[] = [];
  for (const _ of replies) running.push(await process.next());
  const inner = ask(api, "stock", "");
  await process.reply(await process.next(), "in stock");
  expect(await inner).toBe("in stock");
  for (const delivery of running) await process.reply(delivery, delivery.key);
  expect(await Promise.all(replies)).toEqual(replies.map((_, i) => `k${i}`));
});

test("a delivery carries the trace of its sender", async () => {
  using collector = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: () => Response.json({}) });
  const { url, process } = await owningNode(["--otlp-endpoint", collector.url.origin]);
  const trace = "4bf92f3577b34da6a3ce929d0e0e4736";
  void outcomeOf(ask(apiAt(url, { traceparent: `00-${trace}-00f067aa0ba902b7-01` }), "k", ""));
  expect((await process.next()).traceparent).toStartWith(`00-${trace}-`);
});
