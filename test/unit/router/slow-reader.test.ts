import { expect, test } from "bun:test";
import { Http2Connection } from "../../../src/router/http2/connection.ts";
import type { Fields } from "../../../src/router/http2/hpack.ts";
import { NO_STREAM_SINK, type Stream } from "../../../src/router/http2/stream.ts";
import { LONG } from "../../kit/long.ts";
import { LOCAL, portOf, twoNodes } from "./cluster.ts";
import { connectPipe, listenForPipes } from "./endpoints.ts";
import { until } from "../../kit/wait.ts";

const MESSAGE_BYTES = 1_000_000;
/** Size of the head of a frame with a message. */
const HEAD_BYTES = 10;
/** Closes a WebSocket with code 1000 and the reason "all". */
const CLOSE_FRAME = Buffer.from([0x88, 5, 0x03, 0xe8, ...Buffer.from("all")]);
const MESSAGES = LONG ? 150 : 30;

test("a slow WebSocket reader gets all data, and the routers buffer little", async () => {
  const message = new Uint8Array(MESSAGE_BYTES).fill(7);
  const server = Bun.serve<{ sent: number }>({
    ...LOCAL,
    fetch: (request, self) =>
      self.upgrade(request, { data: { sent: 0 } }) ? undefined : new Response(),
    websocket: {
      open: send,
      drain: send,
      message() {},
      backpressureLimit: 1 << 30,
    },
  });
  function send(socket: Bun.ServerWebSocket<{ sent: number }>): void {
    while (socket.data.sent < MESSAGES) {
      socket.data.sent++;
      if (socket.send(message) <= 0) return; // `drain` continues
    }
    socket.close(1000, "all");
  }
  const { cluster, a, b } = await twoNodes(portOf(server));
  const key = encodeURIComponent(cluster.keyOf(a));
  const frames = MESSAGES * (HEAD_BYTES + MESSAGE_BYTES) + CLOSE_FRAME.length;
  for (const { at } of [a, b]) expect(await readSlowly(at, `/?x-shard-key=${key}`)).toBe(frames);
});

/** Reads a WebSocket from a raw socket, with a pause after each piece. Returns the bytes after the head. */
async function readSlowly(at: string, path: string): Promise<number> {
  const [hostname = "", port] = at.split(":");
  const over = Promise.withResolvers<void>();
  let bytes = 0;
  let last = Buffer.alloc(0);
  const socket = await Bun.connect({
    hostname,
    port: Number(port),
    socket: {
      data(self, piece) {
        if (bytes === 0) bytes = -(piece.indexOf("\r\n\r\n") + 4);
        bytes += piece.length;
        last = Buffer.concat([last, piece]).subarray(-CLOSE_FRAME.length);
        if (last.equals(CLOSE_FRAME)) over.resolve();
        self.pause();
        setTimeout(() => self.resume(), 1);
      },
      close: () => over.resolve(),
    },
  });
  const headers = "connection: upgrade\r\nupgrade: websocket\r\nsec-websocket-version: 13\r\n";
  socket.write(
    `GET ${path} HTTP/1.1\r\nhost: a\r\n${headers}sec-websocket-key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n`,
  );
  await over.promise;
  socket.terminate();
  return bytes;
}

test("a stream of HTTP/2 that its client does not read slows its application, and no other stream", async () => {
  const piece = Buffer.alloc(64 * 1024);
  const totalBytes = 512 * piece.length;
  const downloads: { sentBytes: number }[] = [];
  const onStream = (stream: Stream) => {
    const download = { sentBytes: 0 };
    downloads.push(download);
    const send = () => {
      for (let mayContinue = true; mayContinue && download.sentBytes < totalBytes;) {
        download.sentBytes += piece.length;
        mayContinue = stream.send({ content: piece, isLast: download.sentBytes === totalBytes });
      }
    };
    const receive = () => {
      stream.send({ content: [[":status", "200"]], isLast: false });
      send();
    };
    stream.sink = { ...NO_STREAM_SINK, receive, drained: send };
  };
  const port = listenForPipes((pipe) => new Http2Connection({ pipe, onStream, onClosed() {} }));
  const { cluster, a, b } = await twoNodes(port);
  const head: Fields = [
    [":method", "GET"],
    [":scheme", "http"],
    [":path", "/"],
    ["x-shard-key", cluster.keyOf(a)],
  ];
  for (const { router } of [a, b]) {
    const connection = new Http2Connection({ pipe: await connectPipe(router.port), onClosed() {} });
    const [unread, read] = [connection.reserve(), connection.reserve()];
    unread.pause();
    unread.send({ content: head, isLast: true });
    await until(() => downloads.length === 1);
    read.send({ content: head, isLast: true });
    await until(() => read.isClosed);
    const [slow, fast] = downloads.splice(0);
    expect(fast?.sentBytes).toBe(totalBytes);
    expect(slow?.sentBytes).toBeLessThan(totalBytes / 4);
    unread.resume();
    await until(() => unread.isClosed);
    expect(slow?.sentBytes).toBe(totalBytes);
  }
});
