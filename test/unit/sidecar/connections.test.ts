import { expect, test } from "bun:test";
import { join } from "node:path";
import { sign } from "../../../src/sidecar/signature.ts";
import { stallFreeClock } from "../../kit/manual-clock.ts";
import {
  atEnd,
  bytes,
  callback,
  context,
  OK,
  problemOf,
  rawService,
  runtime,
  service,
} from "./kit.ts";

test("a connection that was idle for a second is not reused, since services close those", async () => {
  const ports: (number | undefined)[] = [];
  const url = await rawService((socket) => {
    ports.push(socket.remotePort);
    socket.write(OK);
  });
  const { handle } = callback(url);
  for (const pauseMs of [0, 1_100, 0]) {
    await Bun.sleep(pauseMs);
    await handle(bytes("x"), context());
  }
  const [first, second, third] = ports;
  expect(second).not.toBe(first);
  expect(third).toBe(second);
});

test.each([
  ...["/m", "/m?", "/m?#there", "/m#there", "/m?a=b%20c&d", "/a//b/../c;d"],
  ...["/caf\u00e9 1?q=\u00fc'\"<>|{}^`", "/%7e%zz?%41", "?", ""],
])("%p is signed as it is sent", async (target) => {
  let request = "";
  const url = await rawService((socket, text) => {
    request += text;
    socket.write(OK);
  });
  const key = "k".repeat(32);
  const { handle } = callback(new URL(url.origin + target), { keys: () => [key] });
  await handle(bytes("hello"), context());
  const [head = "", body = ""] = request.split("\r\n\r\n");
  const [line = "", ...fields] = head.split("\r\n");
  const [method = "", sent = ""] = line.split(" ");
  const headers = Object.fromEntries(
    fields.map((field) => {
      const [name = "", ...value] = field.split(": ");
      return [name.toLowerCase(), value.join(": ")];
    }),
  );
  const signature = sign({ method, target: sent, headers, body: bytes(body) }, [key]);
  expect(headers["hedgerow-signature"]).toBe(signature);
});

test.each(["content-length: 10\r\n\r\nhello", "transfer-encoding: chunked\r\n\r\n5\r\nhello\r\n"])(
  "the incomplete reply %j is an error",
  async (reply) => {
    const url = await rawService((socket) => socket.end(`HTTP/1.1 200 OK\r\n${reply}`));
    expect(await problemOf(callback(url).handle(bytes("x"), context()))).toContain("broke");
  },
);

test("a message that may have been handled is never sent again", async () => {
  let requests = 0;
  const url = await rawService((socket, text) => {
    if (!text.includes("POST")) return;
    requests++;
    // The first connection responds once, and the next request reuses it.
    if (requests === 1) socket.write(OK);
    else socket.destroy();
  });
  const { handle } = callback(url);
  expect(await problemOf(handle(bytes("x"), context()))).toBe("none");
  for (let sent = 2; sent <= 4; sent++) {
    expect(await problemOf(handle(bytes("x"), context()))).toContain("broke");
    expect(requests).toBe(sent);
  }
});

test("200 messages at once share 12 connections", async () => {
  let running = 0;
  let most = 0;
  const connections = new Set<number>();
  const full = Promise.withResolvers<void>();
  const server = Bun.serve({
    port: 0,
    hostname: "127.0.0.1",
    async fetch(request, own) {
      connections.add(own.requestIP(request)?.port ?? 0);
      most = Math.max(most, ++running);
      if (running === 12) full.resolve();
      await full.promise;
      await Bun.sleep(5);
      running--;
      return new Response("ok");
    },
  });
  atEnd(() => server.stop(true));
  // After a stall of a second, the connections would count as idle.
  const { handle } = callback(new URL(`http://127.0.0.1:${server.port}/`), {
    runtime: { ...runtime, clock: stallFreeClock() },
  });
  await Promise.all(Array.from({ length: 200 }, () => handle(bytes("x"), context())));
  expect(most).toBe(12);
  expect(connections.size).toBeLessThanOrEqual(12);
});

test("loopback addresses bypass the environment's proxy", async () => {
  const pathOf = (file: string) => JSON.stringify(join(import.meta.dir, "../../../src", file));
  const script = `
    import { Callback } from ${pathOf("sidecar/callback.ts")};
    import { systemRuntime } from ${pathOf("runtime/system.ts")};
    import { silentLogger } from ${pathOf("observe/logger.ts")};
    const callback = new Callback({
      kind: "send", url: new URL(process.argv[1]), keys: () => [], concurrency: 1, graceMs: 0, runtime: systemRuntime(), logger: silentLogger,
      nodeHeaders: async () => ({ label: "l", node: "n", token: "" }),
    });
    const { signal } = new AbortController();
    const reply = await callback.handle(new Uint8Array(), { signal, timeoutMs: 60000, id: "", attempt: 1, from: "" });
    console.log(new TextDecoder().decode(reply));
    process.exit(0);`;
  const url = service(() => new Response("direct"));
  const proxy = service(() => new Response("by proxy")).origin;
  const child = Bun.spawn([process.execPath, "-e", script, url.href], {
    env: { ...process.env, HTTP_PROXY: proxy, http_proxy: proxy, NO_PROXY: "", no_proxy: "" },
    stdout: "pipe",
  });
  expect(await new Response(child.stdout).text()).toBe("direct\n");
});
