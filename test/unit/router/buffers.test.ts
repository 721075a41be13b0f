import { expect, test } from "bun:test";
import { silentLogger } from "../../../src/observe/logger.ts";
import { Http2Connection } from "../../../src/router/http2/connection.ts";
import { NO_STREAM_SINK, type Stream } from "../../../src/router/http2/stream.ts";
import { NO_SINK, type Pipe } from "../../../src/router/pipe.ts";
import { until, untilStill } from "../../kit/wait.ts";
import { twoNodes } from "./cluster.ts";
import { connectClient, connectPipe, listenForPipes } from "./endpoints.ts";

const MESSAGE = Buffer.alloc(40);
const PIECE = Buffer.alloc(256 * 1024);
const WAYS = ["the owner", "another node"];

/** Two nodes with this limit. `port` is the router of `way`, and `warnings` has the logs of both. */
async function startPods(to: number, way: string, maxBufferedBytes: number) {
  const warnings: string[] = [];
  const logger = { ...silentLogger, warn: (message: string) => void warnings.push(message) };
  const { cluster, a, b } = await twoNodes(to, to, { maxBufferedBytes, logger });
  return { key: cluster.keyOf(a), port: (way === "the owner" ? a : b).router.port, warnings };
}

/** An application of HTTP/2 that sends small messages without end for `/endless`, and else echoes. */
function startMessenger(): number {
  const onStream = (stream: Stream) => {
    const send = () => {
      while (!stream.isClosed && stream.send({ content: MESSAGE, isLast: false }));
    };
    stream.sink = {
      ...NO_STREAM_SINK,
      receive(part) {
        if (part.content instanceof Uint8Array) return void stream.send(part);
        stream.send({ content: [[":status", "200"]], isLast: false });
        if (!part.content.some(([, value]) => value === "/endless")) return;
        stream.sink = { ...NO_STREAM_SINK, drained: send };
        send();
      },
    };
  };
  return listenForPipes((pipe) => new Http2Connection({ pipe, onStream, onClosed() {} }));
}

test.each(WAYS)(
  "if stalled streams of HTTP/2 fill the buffers through %s, they are reset, and another client's stream continues",
  async (way) => {
    const { key, port, warnings } = await startPods(startMessenger(), way, 1024 * 1024);
    const other = await connectClient("HTTP/2", port);
    const head = (path: string) =>
      [
        [":method", "POST"],
        [":path", path],
        ["x-shard-key", key],
      ] as const;
    other.sendHead(head("/"), "chunks");
    await until(() => other.heads.length > 0);
    const connection = new Http2Connection({ pipe: await connectPipe(port), onClosed() {} });
    const stalled = Array.from({ length: 24 }, () => connection.reserve());
    for (const stream of stalled) {
      stream.pause();
      stream.send({ content: [[":scheme", "http"], ...head("/endless")], isLast: true });
    }
    await until(() => stalled.some(({ isClosed }) => isClosed));
    expect(warnings[0]).toStartWith("the route's buffers are full");
    other.sendData("hello");
    other.sendEnd();
    await until(() => other.end);
    expect(other).toMatchObject({ body: "hello", end: "ended" });
  },
);

const HEADS = {
  downloads: ["", "HTTP/1.1 200 OK\r\ncontent-length: 9999999999\r\n\r\n"],
  tunnels: [
    "connection: upgrade\r\nupgrade: tcp\r\n",
    "HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: tcp\r\n\r\n",
  ],
} as const;

test.each(
  WAYS.flatMap((way) => (["downloads", "tunnels"] as const).map((kind) => [kind, way] as const)),
)(
  "if stalled %s of HTTP/1.1 fill the buffers through %s, they are reset, and an idle client stays",
  async (kind, way) => {
    const [upgrade, response] = HEADS[kind];
    const senders: Pipe[] = [];
    const to = listenForPipes((pipe) => {
      const send = () => {
        while (!pipe.isClosed && !pipe.isBroken && pipe.write(PIECE));
      };
      const data = (request: Buffer) => {
        if (request.includes("/idle"))
          return void pipe.write(Buffer.from("HTTP/1.1 204 Empty\r\n\r\n"));
        senders.push(pipe);
        pipe.write(Buffer.from(response));
        send();
      };
      pipe.sink = { ...NO_SINK, data, drained: send };
    });
    const { key, port, warnings } = await startPods(to, way, 128 * 1024);
    const idle = await connectClient("HTTP/1.1", port);
    for (let i = 0; i < 16; i++) {
      const pipe = await connectPipe(port);
      pipe.pause();
      pipe.write(Buffer.from(`GET / HTTP/1.1\r\nhost: a\r\nx-shard-key: ${key}\r\n${upgrade}\r\n`));
    }
    await until(() => senders.some(({ isClosed }) => isClosed));
    await untilStill(() => senders.filter(({ isClosed }) => isClosed).length);
    expect(warnings[0]).toStartWith("the route's buffers are full");
    idle.sendHead(
      [
        [":method", "GET"],
        [":path", "/idle"],
        ["x-shard-key", key],
      ],
      null,
    );
    await until(() => idle.end);
    expect(idle.field(":status")).toBe("204");
  },
);

test.each(WAYS)(
  "calls that end or are canceled leave nothing in the count of buffered bytes, through %s",
  async (way) => {
    const { key, port, warnings } = await startPods(startMessenger(), way, 2 * 1024 * 1024);
    const connection = new Http2Connection({ pipe: await connectPipe(port), onClosed() {} });
    for (let i = 0; i < 120; i++) {
      const stream = connection.reserve();
      const closed = Promise.withResolvers<unknown>();
      let parts = 0;
      const receive = () => i % 2 === 1 && ++parts === 3 && stream.reset(8);
      stream.sink = { ...NO_STREAM_SINK, receive, closed: closed.resolve };
      const content = [
        [":method", "POST"],
        [":scheme", "http"],
        [":path", "/"],
        ["x-shard-key", key],
        ["x-long", "a".repeat(40_000)],
      ] as const;
      stream.send({ content, isLast: false });
      stream.send({ content: PIECE, isLast: true });
      expect(await closed.promise).toBe(i % 2 === 1 ? 8 : null);
    }
    expect(warnings).toEqual([]);
  },
);
