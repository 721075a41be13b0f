import { expect, test } from "bun:test";
import { type AttachedClient, silentLogger } from "../../../../../src/client/node.ts";
import { atEnd } from "../../../../kit/at-end.ts";
import { expectCode } from "../../../../kit/errors.ts";
import { TcpProxy } from "../../../../kit/tcp-proxy.ts";
import { LATE_REFUSAL, until } from "../../../../kit/wait.ts";
import { attachTo, serveAlone, textOf } from "./attach-kit.ts";

test("each handler gets its messages, and can use the node", async () => {
  const { url, peer } = await serveAlone();
  const node: AttachedClient = await attachTo(url, {
    onSend: (data, { from }) => `${node.isLeader} ${textOf(data)} from ${from}`,
    onBroadcast: (data) => data,
    async onKey(data, owned) {
      if (data.length === 0) throw new Error("an empty line");
      await node.put(owned.key, textOf(data), { fence: owned });
      return "saved";
    },
  });
  expect(textOf(await node.send("hello"))).toBe(`true hello from ${peer}`);
  const large = new Uint8Array(4 * 2 ** 20).fill(7);
  expect(await node.broadcast(large)).toEqual([{ node: peer, data: large }]);
  expect(textOf(await node.sendToOwner("k", "a line"))).toBe("saved");
  expect(await node.get("k")).toMatchObject([{ value: "a line" }]);
  const { message } = await expectCode(node.sendToOwner("k", ""), "handler_failed");
  expect(message).toContain("an empty line");
});

test("a handler's failure is logged with its stack, unless the handler obeys its signal", async () => {
  const warnings: unknown[] = [];
  const cancel = new AbortController();
  const node = await attachTo((await serveAlone()).url, {
    logger: {
      ...silentLogger,
      warn: (text, fields) => text === "a handler has failed" && warnings.push(fields),
    },
    async onKey(data, { signal }) {
      if (textOf(data) === "fail") throw new Error("no ink");
      cancel.abort();
      await until("the signal aborts", () => signal.aborted);
      throw signal.reason;
    },
  });
  await expectCode(node.sendToOwner("k", "", { signal: cancel.signal }), "canceled");
  await expectCode(node.sendToOwner("k", "fail"), "handler_failed");
  const stack = expect.stringContaining(import.meta.file);
  expect(warnings).toMatchObject([{ handler: "onKey", key: "k", error: "no ink", stack }]);
});

test("while connections break, no message is handled twice, and no two of a key at once", async () => {
  const { url } = await serveAlone();
  const proxy = await TcpProxy.before(new URL(url).host);
  atEnd(() => proxy.refuse());
  const [busy, handled] = [new Set<string>(), [] as string[]];
  let [overlaps, gaps] = [0, 0];
  await attachTo(`http://${proxy.host}`, {
    onGap: () => gaps++,
    async onKey(data, { key }) {
      if (busy.has(key)) overlaps++;
      busy.add(key);
      if (handled.push(textOf(data)) % 100 === 0) proxy.breakAll();
      await Bun.sleep(1);
      busy.delete(key);
      return data;
    },
  });
  const sender = await attachTo(url);
  const sent = Array.from({ length: 500 }, (_, i) => `${i}`);
  const replies = await Promise.all(sent.map((text, i) => sender.sendToOwner(`k${i % 10}`, text)));
  expect(replies.map(textOf)).toEqual(sent);
  expect([handled.length, overlaps, gaps > 0]).toEqual([sent.length, 0, true]);
});

test("the sender's cancellation and timeout abort the handler's signal", async () => {
  const signals: AbortSignal[] = [];
  // The handler's timeout is rounded down, so a reply at the abort could still reach the sender in time.
  const mayReply = Promise.withResolvers<string>();
  const node = await attachTo((await serveAlone()).url, {
    onKey(_, { signal }) {
      if (signals.push(signal) > 1) return mayReply.promise;
      return new Promise((resolve) => signal.addEventListener("abort", () => resolve("")));
    },
  });
  const cancel = new AbortController();
  const canceled = node.sendToOwner("k", "", { signal: cancel.signal, timeoutMs: 60_000 });
  await until("the handler runs", () => signals.length === 1);
  cancel.abort();
  await expectCode(canceled, "canceled");
  await until("its signal aborts", () => signals[0]?.aborted);
  // After a stall, a message may time out before its handler begins.
  await until("the handler runs again", async () => {
    await expectCode(node.sendToOwner("k", "", { timeoutMs: 1_000 }), "timeout");
    return signals.length >= 2;
  });
  await until("the second signal aborts", () => signals[1]?.aborted);
  mayReply.resolve("");
});

test("a handler that awaits a message to its own key learns of the cycle", async () => {
  const node: AttachedClient = await attachTo((await serveAlone()).url, {
    onKey: (data, { key }) =>
      data.length === 0
        ? "inner"
        : node.sendToOwner(key, "", LATE_REFUSAL).catch((error) => error.message),
  });
  expect(textOf(await node.sendToOwner("k", "outer"))).toContain('cycle, "k" -> "k"');
}, 30_000);

test("a handler that runs while its process closes still replies", async () => {
  const { url } = await serveAlone();
  const node: AttachedClient = await attachTo(url, {
    async onKey(_, owned) {
      void node.close();
      await until(() => owned.signal.aborted);
      await node.put(owned.key, "last", { fence: owned });
      return `${owned.signal.aborted}`;
    },
  });
  const sender = await attachTo(url);
  expect(textOf(await sender.sendToOwner("k", ""))).toBe("true");
});

test("a stream without a byte for a lease is replaced", async () => {
  const { url } = await serveAlone(["--attach", "--lease", "2s"]);
  let [streams, gaps] = [0, 0];
  const stalling = async (target: string, init: RequestInit) => {
    const response = await fetch(target, init);
    if (!target.endsWith("/WatchAttachment") || streams++ > 0) return response;
    let chunks = 0;
    const firstChunk = new TransformStream({
      transform: (chunk, stream) => (chunks++ === 0 ? stream.enqueue(chunk) : undefined),
    });
    return new Response(response.body?.pipeThrough(firstChunk), response);
  };
  const node = await attachTo(url, {
    fetch: stalling,
    onBroadcast: () => "here",
    onGap: () => gaps++,
  });
  await until("the next stream", () => gaps >= 2);
  expect(await node.broadcast("")).toMatchObject([{ data: new TextEncoder().encode("here") }]);
});

test("a message that finds no process fails with unavailable", async () => {
  const node = await attachTo((await serveAlone()).url);
  await expectCode(node.send("", LATE_REFUSAL), "unavailable");
}, 30_000);
