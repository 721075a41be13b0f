// Streams between a raw sender and raw attached processes, through real nodes.
import { expect, test } from "bun:test";
import { type Delivery, DeliveryKind } from "../../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { testFolder } from "../../../kit/cli/process-kit.ts";
import { serve } from "../../../kit/cli/serve-kit.ts";
import { RawStream, textsOf } from "../../../kit/http/raw-stream.ts";
import { until } from "../../../kit/wait.ts";
import { attachingNode, EXPIRING, WITHOUT_STORE } from "./nodes.ts";
import { type Api, apiAt, LEADER, outcomeOf, RawProcess } from "./raw-process.ts";

const STREAM_LEADER = { leads: true, handlesStream: true };
const STREAM_LISTENER = { handlesStreamBroadcast: true };
const TO_ALL = { members: {} };

const failure = (code: string, text = "") => expect.stringMatching(`^${code}: .*${text}`);

async function nextStream(process: RawProcess): Promise<[RawStream, Delivery]> {
  const delivery = await process.next();
  return [new RawStream(process.api, delivery.stream?.id ?? ""), delivery];
}

/** Opens a stream whose first message the handler has read. */
async function runningStream(api: Api, process: RawProcess, request = {}) {
  const sender = await RawStream.open(api, request);
  await sender.write(["first"]);
  const [handler, delivery] = await nextStream(process);
  expect(textsOf(await handler.read())).toEqual(["first"]);
  return { sender, handler, delivery };
}

async function handlerFailures(url: string): Promise<string[]> {
  const page = await (await fetch(`${url}/metrics`)).text();
  return page.match(/(?<=^hedgerow_handler_failures_total).* [1-9]\d*$/gm) ?? [];
}

test("a stream to the leader waits for a process, and ends with its result after all replies", async () => {
  const { api, url, peer } = await attachingNode();
  const sender = await RawStream.open(api, { metadata: { id: "s1", kind: "export" } });
  await sender.write(["a", "", "b"]);
  const process = await RawProcess.attach(url, STREAM_LEADER);
  expect(process.terms.relaysStreams).toBe(true);
  const [handler, delivery] = await nextStream(process);
  expect(delivery).toMatchObject({
    kind: DeliveryKind.SEND,
    id: "s1",
    from: peer,
    timeoutMs: 0,
    token: process.held?.leaderToken,
    stream: { metadata: { id: "s1", kind: "export" } },
  });
  await handler.write(["early"]);
  expect(textsOf(await sender.read())).toEqual(["early"]);
  await sender.write(["c"], true);
  expect(await handler.readAll()).toEqual(["a", "", "b", "c", "end"]);
  expect(await outcomeOf(handler.close())).toStartWith("invalid_argument");
  const ending = process.api.writeStream({ stream: handler.id, sequence: 2n, end: true });
  expect(await outcomeOf(ending)).toStartWith("invalid_argument");
  await handler.write(["x", "y"]);
  await process.reply(delivery, "");
  expect(await sender.readAll()).toEqual(["x", "y", "end"]);
  expect(await outcomeOf(handler.read())).toStartWith("not_found");
  expect(process.canceled).toEqual([]);
});

test("a stream fails as its handler does, is refused, lacks a handler, or loses its sender or grant", async () => {
  const { api, url } = await attachingNode();
  const process = await RawProcess.attach(url, STREAM_LEADER);

  const failed = await runningStream(api, process);
  await failed.handler.write(["partial"]);
  await process.finish(failed.delivery, { case: "failure", value: "no disk" });
  expect(await failed.sender.readAll()).toEqual(["partial", "handler_failed: no disk"]);
  expect(await failed.sender.write(["more"])).toBe(false);

  const left = await runningStream(api, process);
  const reading = left.handler.readAll();
  await left.sender.close();
  expect(await reading).toEqual([failure("canceled")]);
  expect(await left.handler.write(["late"])).toBe(false);
  await until(() => process.canceled.includes(left.delivery.number));
  await process.finish(left.delivery, { case: "failure", value: "canceled" });

  const refused = await RawStream.open(api);
  await refused.write(["a"]);
  await process.finish(await process.next(), { case: "refused", value: true });
  expect(await refused.readAll()).toEqual([failure("not_leader")]);

  // The node leads on, under a new token for the standby.
  const deposed = await runningStream(api, process);
  await RawProcess.attach(url, LEADER);
  process.roles = {};
  expect(await deposed.sender.readAll()).toEqual([failure("not_leader")]);
  expect(await deposed.handler.readAll()).toEqual([failure("not_leader")]);
  await process.finish(deposed.delivery, { case: "failure", value: "claim_lost" });

  const unhandled = await RawStream.open(api);
  expect(await unhandled.readAll()).toEqual([failure("no_handler", "onStream")]);
  expect(await unhandled.write(["a"])).toBe(false);
  expect(await handlerFailures(url)).toEqual(['{kind="stream"} 1']);
});

test("a delivery that the process never got is delivered again with all messages", async () => {
  const { api, url } = await attachingNode();
  const process = await RawProcess.attach(url, STREAM_LEADER);
  const sender = await RawStream.open(api);
  await sender.write(["a"], true);
  await process.next();
  await process.watch(0n);
  const [handler, delivery] = await nextStream(process);
  expect(await handler.readAll()).toEqual(["a", "end"]);
  await process.reply(delivery, "");
  expect(await sender.readAll()).toEqual(["end"]);
});

test("the streams of a killed process fail with outcome_unknown", async () => {
  const { api, url, peer } = await attachingNode(EXPIRING);
  const process = await RawProcess.attach(url, { ...STREAM_LEADER, ...STREAM_LISTENER });
  const toLeader = await runningStream(api, process);
  const toAll = await runningStream(api, process, TO_ALL);
  await toLeader.handler.write(["partial"]);
  process.crash();
  expect(await Promise.all([toLeader.sender.readAll(), toAll.sender.readAll()])).toEqual([
    ["partial", failure("outcome_unknown")],
    [failure(`${peer} outcome_unknown`), "end"],
  ]);
});

test("a stream to all goes to each process, has the oldest one's replies, and fails if one fails", async () => {
  const { api, url, peer } = await attachingNode(WITHOUT_STORE);
  const unhandled = await RawStream.open(api, TO_ALL);
  expect(await unhandled.readAll()).toEqual([failure(`${peer} no_handler`), "end"]);

  const oldest = await RawProcess.attach(url, STREAM_LISTENER);
  const younger = await RawProcess.attach(url, STREAM_LISTENER);
  const withoutRole = await RawProcess.attach(url, { handlesBroadcast: true });
  const { sender, handler, delivery } = await runningStream(api, oldest, TO_ALL);
  const [second, secondDelivery] = await nextStream(younger);
  expect(secondDelivery).toMatchObject({ kind: DeliveryKind.BROADCAST, id: delivery.id });
  for (const reply of ["dropped", "also dropped"]) await second.write([reply]);
  await handler.write(["kept"]);
  // A process that has returned does not hold back the other.
  await oldest.reply(delivery, "");
  const many = Array.from({ length: 5_000 }, (_, i) => `${i}`);
  await sender.write(many, true);
  expect(await second.readAll()).toEqual(["first", ...many, "end"]);
  await younger.reply(secondDelivery, "");
  expect(await sender.readAll()).toEqual([`${peer} kept`, "end"]);

  const failed = await runningStream(api, oldest, TO_ALL);
  await younger.finish(await younger.next(), { case: "failure", value: "no disk" });
  expect(await failed.sender.readAll()).toEqual([`${peer} handler_failed: no disk`, "end"]);
  expect(await failed.handler.readAll()).toEqual([failure("handler_failed")]);
  expect(withoutRole.deliveries).toEqual([]);
  expect(await handlerFailures(url)).toEqual(['{kind="stream_broadcast"} 1']);
});

test("a step-down ends an open stream with not_leader, and the next stream reaches the next leader", async () => {
  const folder = await testFolder();
  const first = await attachingNode([], folder);
  const process = await RawProcess.attach(first.url, STREAM_LEADER);
  const second = await attachingNode([], folder);
  const successor = await RawProcess.attach(second.url, STREAM_LEADER);
  const open = await runningStream(second.api, process);

  await until("the leader knows of the successor's process", async () => {
    const outcome = await outcomeOf(first.api.stepDown({}));
    expect(outcome).toMatch(/^ok$|no other member has a process/);
    return outcome === "ok";
  });
  expect(await open.sender.readAll()).toEqual([failure("not_leader")]);
  expect(await open.handler.readAll()).toEqual([failure("not_leader")]);
  await runningStream(first.api, successor);
});

test("the messages that wait for a process count as bulk data, until the stream ends", async () => {
  const { api, url } = await attachingNode([...WITHOUT_STORE, "--memory-limit", "512MiB"]);
  const bulkBytes = async (): Promise<number> => {
    const page = await (await fetch(`${url}/metrics`)).text();
    return Number(/use="bulk"\} (\d+)/.exec(page)?.[1]);
  };
  const oldest = await RawProcess.attach(url, STREAM_LISTENER);
  await RawProcess.attach(url, STREAM_LISTENER); // never calls for the stream
  const { sender, handler } = await runningStream(api, oldest, TO_ALL);
  for (const message of ["x".repeat(100_000), "last"]) {
    await sender.write([message]);
    expect(textsOf(await handler.read())).toEqual([message]);
  }
  expect(await bulkBytes()).toBeWithin(100_000, 101_000);
  await sender.close();
  await until("all bytes are released", async () => (await bulkBytes()) === 0);
});

test("a stopping node fails its senders' streams, and serves the calls of a process that still handles one", async () => {
  const folder = await testFolder();
  const other = await attachingNode([], folder);
  const node = await attachingNode([], folder);
  const process = await RawProcess.attach(node.url, { ...STREAM_LEADER, ...STREAM_LISTENER });
  await until(() => process.held?.leaderToken);
  process.inUse = process.held; // keeps the node in its stop
  const toNode = { members: { onlySendTo: [node.peer] } };
  const remote = await runningStream(other.api, process, toNode);
  const local = await runningStream(node.api, process, toNode);
  local.sender.api = other.api;
  const localEnd = local.sender.readAll();

  node.process.child.kill("SIGTERM");
  expect(await localEnd).toEqual([failure("stopped")]);
  expect(await local.handler.readAll()).toEqual([failure("stopped")]);
  expect(await outcomeOf(RawStream.open(node.api))).toStartWith("unavailable");
  await remote.handler.write(["last"]);
  await process.reply(remote.delivery, "");
  expect(await remote.sender.readAll()).toEqual([`${node.peer} last`, "end"]);

  const cut = await runningStream(other.api, process, toNode);
  process.inUse = undefined;
  expect(await cut.sender.readAll()).toEqual([failure(`${node.peer} stopped`), "end"]);
  expect(await node.process.ended()).toBe(0);
});

test("a stream's delivery continues the trace of OpenStream, from the same node and from another", async () => {
  using collector = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: () => Response.json({}) });
  const folder = await testFolder();
  const flags = ["--otlp-endpoint", collector.url.origin];
  const leader = await attachingNode(flags, folder);
  const process = await RawProcess.attach(leader.url, STREAM_LEADER);
  const trace = "4bf92f3577b34da6a3ce929d0e0e4736";
  for (const { url, api } of [leader, await attachingNode(flags, folder)]) {
    const sender = await RawStream.open(
      apiAt(url, { traceparent: `00-${trace}-00f067aa0ba902b7-01` }),
    );
    sender.api = api;
    await sender.write(["a"]);
    expect((await process.next()).traceparent).toStartWith(`00-${trace}-`);
  }
});

test("on a temporary store the demo replies to a kind of stream until a process has its handler", async () => {
  const { url, peer } = await serve(await testFolder(), ["--temporary-store"]);
  const api = apiAt(url);
  const repliesTo = async (request = {}) => {
    const sender = await RawStream.open(api, request);
    await sender.write(["a"], true);
    return await sender.readAll();
  };
  await RawProcess.attach(url, { handlesBroadcast: true });
  expect(await repliesTo()).toEqual(["one", "two", "end"]);

  await runningStream(api, await RawProcess.attach(url, STREAM_LEADER));
  expect((await repliesTo(TO_ALL))[0]).toStartWith(`${peer} 1_`);
  await (await RawProcess.attach(url, STREAM_LISTENER)).detach(0n);
  expect(await repliesTo(TO_ALL)).toEqual([failure(`${peer} no_handler`), "end"]);
});
