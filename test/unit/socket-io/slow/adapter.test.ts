// Real Socket.IO servers and clients, with a real node.
import { expect, mock, test } from "bun:test";
import { randomBytes } from "node:crypto";
import { createServer } from "node:http";
import { Server } from "socket.io";
import { silentLogger } from "../../../../src/client/node.ts";
import type { TopicClient } from "../../../../src/socket-io/adapter-options.ts";
import { splitBatch } from "../../../../src/socket-io/batch-parts.ts";
import { type AdapterOptions, createAdapter } from "../../../../src/socket-io/index.ts";
import { atEnd, temporaryFolder } from "../../../kit/at-end.ts";
import { serve } from "../../../kit/cli/serve-kit.ts";
import { freePort } from "../../../kit/ports.ts";
import { TcpProxy } from "../../../kit/tcp-proxy.ts";
import { failureOf, until } from "../../../kit/wait.ts";
import { clientOf, LONG_MS, Pod, startNode } from "./pods.ts";

async function twoPods(
  cluster?: TopicClient,
  options?: Partial<AdapterOptions>,
): Promise<[Pod, Pod]> {
  const url = cluster ? "" : await startNode();
  const [a, b] = [0, 1].map(() => Pod.on(cluster ?? clientOf(url), options)) as [Pod, Pod];
  await Promise.all([a.untilServers(2), b.untilServers(2)]);
  return [a, b];
}

test("rooms, namespaces and local events reach only their sockets", async () => {
  const [a, b] = await twoPods();
  b.io.of("/admin");
  const [near, far, admin] = await Promise.all([a.join(), b.join(), b.join("/admin")]);
  a.io.in(`${far.socket.id}`).socketsJoin("room");
  a.io.to("room").emit("e", "room");
  a.io.except("room").emit("e", "others");
  a.io.local.emit("e", "local");
  a.io.socketsLeave("room");
  a.io.to("room").emit("e", "nobody");
  a.io.of("/admin").emit("e", "admin");
  a.io.disconnectSockets();
  await until(() => near.socket.disconnected && far.socket.disconnected && admin.events.length);
  expect([near.events, far.events, admin.events]).toEqual([
    ["others", "local"],
    ["room"],
    ["admin"],
  ]);
});

test("requests get the responses of the other server and of its clients", async () => {
  const [a, b] = await twoPods();
  const { socket } = await b.join();
  socket.on("ask", (reply) => reply(Buffer.of(7)));
  b.io.on("ask", (reply) => reply("b"));
  expect(await a.io.timeout(LONG_MS).emitWithAck("ask")).toEqual([Buffer.of(7)]);
  expect((await a.io.timeout(LONG_MS).fetchSockets()).map(({ id }) => id)).toEqual([
    `${socket.id}`,
  ]);
  expect(await a.io.serverSideEmitWithAck("ask")).toEqual(["b"]);
});

test("a socket's own event does not overtake an earlier broadcast", async () => {
  const [a] = await twoPods();
  a.io.on("connection", (socket) => a.io.emit("e", 1) && socket.emit("e", 2));
  const { events } = await a.join();
  await until(() => events.length === 2);
  expect(events).toEqual([1, 2]);
});

test("thousands of small events and ten of 1 MB arrive whole and in order, also if their server closes at once", async () => {
  const [a, b] = await twoPods();
  const { events } = await b.join();
  const sent = Array.from({ length: 3_000 }, (_, n) =>
    n % 300 ? n : { file: [randomBytes(1e6)] },
  );
  for (const value of sent) a.io.emit("e", value);
  await a.io.close();
  await until(() => events.length === sent.length || b.gaps);
  expect([a.log, b.log, Bun.deepEquals(events, sent)]).toEqual(["", "", true]);
  await b.untilServers(1);
});

test("while the node is down, a server serves its own sockets, and later connects with a gap", async () => {
  const url = await startNode();
  const [b] = await twoPods(clientOf(url));
  const proxy = await TcpProxy.before(new URL(url).host);
  atEnd(() => proxy.refuse());
  await proxy.refuse();
  const { publish, subscribe } = clientOf(`http://${proxy.host}`);
  const a = Pod.on({
    publish,
    subscribe: (topic, options) => subscribe(topic, { ...options, timeoutMs: 1_000 }),
  });
  const [near, far] = await Promise.all([a.join(), b.join()]);
  a.io.emit("e", "early");
  await until(() => near.events.length === 1 && a.log.includes("cannot subscribe"));
  await proxy.accept();
  await until(() => far.events.length === 1 && a.gaps > 0);
  await a.untilServers(3);
});

test("a server that has never reached a node fails fetchSockets, and does not return only its own sockets", async () => {
  const pod = Pod.on(clientOf(`http://127.0.0.1:${freePort()}`));
  await pod.join();
  expect(await failureOf(pod.io.timeout(1_000).fetchSockets())).toMatchObject({
    code: "unavailable",
  });
  expect(await pod.io.local.fetchSockets()).toHaveLength(1);
});

test("if no node takes the event of a worker with emitOnly, its close fails", async () => {
  const cluster = clientOf(`http://127.0.0.1:${freePort()}`, { timeoutMs: 200 });
  const emit = () => {
    const adapter = createAdapter(cluster, {
      prefix: "chat",
      emitOnly: true,
      logger: silentLogger,
    });
    const io = new Server(createServer(), { adapter });
    io.emit("report", "ready");
    return io;
  };
  const problem = "events may not have been sent";
  await expect(emit().close()).rejects.toThrow(problem);
  const callback = mock();
  await emit().close(callback);
  expect(callback.mock.calls).toMatchObject([[{ message: expect.stringContaining(problem) }]]);
});

test("nothing is published before a node has confirmed both subscriptions", async () => {
  const cluster = clientOf(await startNode());
  const calls: string[] = [];
  Pod.on({
    publish: async () => void calls.push("publish"),
    async subscribe(topic, options) {
      await Bun.sleep(topic.includes("responses") ? 100 : 0);
      return cluster.subscribe(topic, options).finally(() => calls.push("confirmed"));
    },
  }).io.emit("e");
  await until(() => calls.includes("publish"));
  expect(calls.indexOf("publish")).toBe(2);
});

test("a failed publish is logged, and becomes a gap at the other server", async () => {
  const [a, b] = await twoPods();
  const { events } = await b.join();
  a.io.emit("e", "x".repeat(9e6));
  a.io.emit("e", "next");
  await until(() => b.gaps === 1 && events.length === 1);
  expect(a.log).toMatch(/a publish has failed.*too_large/);
  expect(b.log).toContain("another server has failed to publish");
});

test("if the last publish of a closing server fails, the other server gets a gap", async () => {
  const { publish, subscribe } = clientOf(await startNode());
  const [a, b] = await twoPods({
    subscribe,
    publish: (topic, data) =>
      `${data}`.includes("last") ? Promise.reject("down") : publish(topic, data),
  });
  a.io.emit("last");
  await a.io.close();
  await until(() => b.gaps === 1);
});

test("a closed server is not counted again if a listener of its disconnects emits late", async () => {
  const [a, b] = await twoPods();
  b.io.on("connection", (socket) =>
    socket.on("disconnect", async () => b.io.emit("e", await Promise.resolve("left"))),
  );
  const [{ events }] = await Promise.all([a.join(), b.join()]);
  await b.io.close();
  await until(() => events.includes("left"));
  expect(await a.io.sockets.adapter.serverCount()).toBe(1);
});

test("a closed namespace is not counted again at its late event", async () => {
  const [a, b] = await twoPods();
  const [near, far] = [a.io.of("/room"), b.io.of("/room")];
  const { events } = await a.join("/room");
  await until(async () => (await near.adapter.serverCount()) === 2);
  await far.adapter.close(); // as with the option cleanupEmptyChildNamespaces
  far.emit("e", "left");
  await until(() => events.includes("left"));
  expect(await near.adapter.serverCount()).toBe(1);
  expect(await a.io.sockets.adapter.serverCount()).toBe(2);
});

test("an event that JSON cannot hold throws in its caller, and is no gap", async () => {
  const [a, b] = await twoPods();
  const { events } = await b.join();
  expect(() => a.io.emit("e", 1n)).toThrow(TypeError);
  a.io.emit("e", "next");
  await until(() => events.length === 1);
  expect(b.gaps).toBe(0);
});

test("many requests for a heartbeat share their responses", async () => {
  const { publish, subscribe } = clientOf(await startNode());
  const counted = mock(publish);
  const [a] = await twoPods({ subscribe, publish: counted });
  const greetings = Array(300).fill('{"nsp":"/","type":1}').join("\n");
  const closed = Buffer.from(`${greetings}\n{"nsp":"/","type":13}`);
  await publish("socket.io/events", splitBatch("x".repeat(26), closed)[0] as Buffer);
  await a.io.timeout(LONG_MS).fetchSockets();
  expect(counted.mock.calls.join().match(/"type":2}/g)?.length).toBeLessThan(50);
});

test("a foreign message, a failing listener and a failing onGap are logged, and later events arrive", async () => {
  const cluster = clientOf(await startNode());
  const [a, b] = await twoPods(cluster, { onGap: () => Promise.reject(new Error("own fault")) });
  const { events } = await b.join();
  b.io.on("fail", () => JSON.parse("{"));
  await cluster.publish("socket.io/events", "hello");
  a.io.serverSideEmit("fail");
  a.io.emit("e", "later");
  await until(() => events.length === 1 && b.log.includes("own fault"));
  expect(b.log).toMatch(/unknown format.*event has failed/s);
});

test("a scope's token works for its prefixes, which stay apart, and another prefix is logged as forbidden", async () => {
  const token = "a-token-with-a-scope-0123456789";
  const HEDGEROW_CLIENT_TOKENS = `rw full-${token},scope web ${token} rw:shop/* rw:blog/*`;
  const { url } = await serve(await temporaryFolder(), [], undefined, { HEDGEROW_CLIENT_TOKENS });
  const cluster = clientOf(url, { token });
  const [shop, blog] = [
    await twoPods(cluster, { prefix: "shop" }),
    await twoPods(cluster, { prefix: "blog" }),
  ];
  const [buyer, reader] = [await shop[1].join(), await blog[1].join()];
  shop[0].io.emit("e", "shop");
  expect(await shop[0].io.timeout(LONG_MS).fetchSockets()).toHaveLength(1);
  blog[0].io.emit("e", "blog");
  await until(() => buyer.events.length && reader.events.length);
  expect([buyer.events, reader.events]).toEqual([["shop"], ["blog"]]);
  const outside = Pod.on(cluster);
  await until(() => /cannot subscribe.*forbidden/.test(outside.log));
});

test("a response above the limit fails its request with an error that names the limit", async () => {
  const [a, b] = await twoPods();
  const large = "x".repeat(9e6);
  b.io.on("connection", (socket) => (socket.data = large)).on("ask", (reply) => reply(large));
  await b.join();
  for (const request of [() => a.io.fetchSockets(), () => a.io.serverSideEmitWithAck("ask")]) {
    expect(await failureOf(request())).toMatchObject({
      code: "too_large",
      message: expect.stringContaining("limit of 8 MiB: fetch fewer sockets"),
    });
  }
  expect(b.log).not.toContain("emit a link");
  expect([a.gaps, await a.io.in("nobody").fetchSockets()]).toEqual([0, []]);
});

test("socket data that JSON cannot hold fails fetchSockets with its cause", async () => {
  const [a, b] = await twoPods();
  b.io.on("connection", (socket) => (socket.data = 1n));
  await b.join();
  expect(`${await failureOf(a.io.fetchSockets())}`).toMatch(/cannot respond.*BigInt/);
});

test("a local event with acknowledgements waits for no other server", async () => {
  const [a] = await twoPods();
  await a.join();
  expect(await a.io.local.timeout(5_000).emitWithAck("id")).toHaveLength(1);
});

test("a request ends without an error when the server that it awaits closes", async () => {
  const [a, b] = await twoPods();
  await a.io.fetchSockets();
  b.io.on("ask", () => void b.io.close());
  expect(await a.io.serverSideEmitWithAck("ask")).toEqual([]);
});

test("a request after the server's close still gets its responses", async () => {
  const [a, b] = await twoPods();
  await b.join();
  await a.io.close();
  expect(await a.io.fetchSockets()).toHaveLength(1);
  await b.untilServers(1);
});

test("a process with emitOnly subscribes only for a request, and warns of a socket", async () => {
  const cluster = clientOf(await startNode());
  const [web] = await twoPods(cluster);
  const { events } = await web.join();
  const subscribe = mock(cluster.subscribe);
  const worker = Pod.on({ publish: cluster.publish, subscribe }, { emitOnly: true });
  worker.io.emit("e", "done");
  await until(() => events.length === 1);
  expect(subscribe).not.toHaveBeenCalled();
  expect(await worker.io.fetchSockets()).toHaveLength(1);
  await until(() => subscribe.mock.calls.every(([, options]) => options?.signal?.aborted));
  expect([await web.io.sockets.adapter.serverCount(), worker.log]).toEqual([2, ""]);
  await worker.join();
  expect(worker.log).toContain("remove emitOnly");
});

test("a wrong argument throws at once, and names the fix", () => {
  const cluster = clientOf(`http://127.0.0.1:${freePort()}`);
  expect(() => createAdapter("a URL" as never, { prefix: "a" })).toThrow(
    "give the result of connect",
  );
  expect(() => createAdapter(cluster, undefined as never)).toThrow('needs "socket.io"');
  expect(() => createAdapter(cluster, { prefix: "shop/" })).toThrow("no slash");
  expect(() => createAdapter(cluster, { key: "shop" } as never)).toThrow("prefix");
  expect(() => createAdapter(cluster, { prefix: "a", emitOnly: true, onGap() {} })).toThrow(
    "remove onGap",
  );
  const options = { adapter: createAdapter(cluster, { prefix: "a" }), connectionStateRecovery: {} };
  expect(() => new Server(options)).toThrow("remove that option");
});
