import { expect, test } from "bun:test";
import { createServer, type ServerHttp2Session, type ServerHttp2Stream } from "node:http2";
import type { AddressInfo } from "node:net";
import { Http2Connection } from "../../../src/router/http2/connection.ts";
import { CODE } from "../../../src/router/http2/frames.ts";
import type { Fields } from "../../../src/router/http2/hpack.ts";
import { atEnd } from "../../kit/at-end.ts";
import { until } from "../../kit/wait.ts";
import { twoNodes } from "./cluster.ts";
import { connectClients, connectPipe, startApplication } from "./endpoints.ts";

function headOf(key: string): Fields {
  return [
    [":method", "POST"],
    [":path", "/"],
    ["x-shard-key", key],
  ];
}

/** Two nodes before an application that accepts heads of 4,000 bytes. `sessions`: its open connections. */
async function startPods() {
  const sessions = new Set<ServerHttp2Session>();
  const server = createServer({ settings: { maxHeaderListSize: 4_000 } });
  server.on("session", (session: ServerHttp2Session) => {
    // The nodes' checks of the application connect too, but send nothing.
    session.on("remoteSettings", () => sessions.add(session));
    session.on("close", () => sessions.delete(session));
    atEnd(() => session.destroy());
  });
  server.on("stream", (stream: ServerHttp2Stream) =>
    stream.on("error", () => {}).respond({ ":status": 204 }),
  );
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  atEnd(() => void server.close());
  const { cluster, a, b } = await twoNodes((server.address() as AddressInfo).port);
  return { sessions, key: cluster.keyOf(a), ports: [a.router.port, b.router.port] };
}

test("a head over the application's limit gets 431, and the client's next call succeeds", async () => {
  const { key, ports } = await startPods();
  for (const port of ports) {
    const nextClient = await connectClients("HTTP/2", port);
    const [long, short] = [nextClient(), nextClient()];
    long.sendHead([...headOf(key), ["x-long", "a".repeat(4_000)]], null);
    short.sendHead(headOf(key), null);
    await until(() => long.end && short.end);
    expect([long.field(":status"), short.field(":status")]).toEqual(["431", "204"]);
    expect(long.body).toContain("4000 bytes");
  }
});

test("each client's calls share one connection to the application, which closes when it is idle", async () => {
  const { sessions, key, ports } = await startPods();
  const seen = new Set<ServerHttp2Session>();
  for (const port of [...ports, ...ports]) {
    const nextClient = await connectClients("HTTP/2", port);
    const clients = [nextClient(), nextClient(), nextClient()];
    for (const client of clients) client.sendHead(headOf(key), null);
    await until(() => clients.every(({ end }) => end));
    for (const session of sessions) seen.add(session);
  }
  expect(seen.size).toBe(4);
  await until(() => sessions.size === 0);
});

test("a client that resets thousands of unanswered streams must reconnect, and keeps its open call", async () => {
  const port = startApplication("HTTP/2", () => {});
  const { cluster, a } = await twoNodes(port);
  const connection = new Http2Connection({ pipe: await connectPipe(a.router.port), onClosed() {} });
  const open = () => {
    const stream = connection.reserve();
    stream.send({ content: [[":scheme", "http"], ...headOf(cluster.keyOf(a))], isLast: false });
    return stream;
  };
  const kept = open();
  await until(() => connection.hasCapacity);
  for (let i = 0; i < 5_000; i++) open().reset(CODE.cancel);
  await until(() => !connection.hasCapacity);
  expect(kept.isClosed).toBe(false);
});
