import { expect, test } from "bun:test";
import { connect, createServer, type ServerHttp2Session, type ServerHttp2Stream } from "node:http2";
import type { AddressInfo } from "node:net";
import { DEFAULT_STREAM_LIMITS } from "../../../src/peers/link/limits.ts";
import { atEnd } from "../../kit/rpc/nodes.ts";
import { twoNodes } from "./cluster.ts";

const CONNECTIONS = 5;
const STREAMS = 1_000;
/** With more, a stream may exceed the time limit for opening on a busy machine. */
const STREAMS_PER_STEP = 50;

test("more streams than the application allows on a connection, and than a link between nodes carries, are open at once", async () => {
  expect(CONNECTIONS * STREAMS).toBeGreaterThan(DEFAULT_STREAM_LIMITS.maxStreams);
  const server = createServer({ maxSessionMemory: 1_000, settings: { maxConcurrentStreams: 250 } });
  server.on("session", (session: ServerHttp2Session) => atEnd(() => session.destroy()));
  server.on("stream", (stream: ServerHttp2Stream) =>
    stream.on("error", () => {}).respond({ ":status": 200 }),
  );
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  atEnd(() => void server.close());
  const { cluster, a, b } = await twoNodes((server.address() as AddressInfo).port);
  const headers = { ":path": "/watch", "x-shard-key": cluster.keyOf(a) };
  const statuses = new Set<unknown>();
  for (let i = 0; i < CONNECTIONS; i++) {
    const session = connect(`http://${b.at}`, { maxSessionMemory: 1_000 }).on("error", () => {});
    atEnd(() => session.destroy());
    const watch = () =>
      new Promise((resolve, reject) => {
        const stream = session.request(headers).on("error", reject);
        stream.on("response", (head) => resolve(statuses.add(head[":status"])));
      });
    for (let opened = 0; opened < STREAMS; opened += STREAMS_PER_STEP)
      await Promise.all(Array.from({ length: STREAMS_PER_STEP }, watch));
  }
  expect([...statuses]).toEqual([200]);
});
