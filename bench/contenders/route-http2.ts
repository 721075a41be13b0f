// A nearly free application of HTTP/2, and a client that sends it requests with keys. Both write prepared frames.
import {
  FLAG,
  FrameReader,
  frameHeader,
  INITIAL_WINDOW,
  MAX_31_BITS,
  PREFACE,
  TYPE,
  words,
} from "../../src/router/http2/frames.ts";
import { encodeFields, type Fields } from "../../src/router/http2/hpack.ts";
import { playRole } from "../harness/roles.ts";

const EMPTY = Buffer.alloc(0);
const BODY = Buffer.alloc(64, "x");
const blockOf = (fields: Fields): Buffer => Buffer.from(encodeFields(fields), "latin1");
const RESPONSE = blockOf([
  [":status", "200"],
  ["content-type", "application/json"],
  ["content-length", "64"],
]);
const REQUESTS = Array.from({ length: 1_000 }, (_, i) =>
  blockOf([
    [":method", "GET"],
    [":scheme", "http"],
    [":authority", "app.example"],
    [":path", `/documents/${i}`],
    ["user-agent", "bench/1.0"],
    ["accept", "*/*"],
    ["accept-encoding", "gzip"],
    ["x-shard-key", `document ${i}`],
  ]),
);

/** Writes the frames of one event together. The connection's window lasts for 33 million responses. */
class FrameSender {
  #batch: Buffer[] = [];

  constructor(private readonly socket: Bun.Socket<unknown>) {
    socket.setNoDelay(true);
    this.send(TYPE.settings, 0, 0, EMPTY);
    this.send(TYPE.windowUpdate, 0, 0, words(MAX_31_BITS - INITIAL_WINDOW));
  }

  send(type: number, flags: number, id: number, payload: Buffer): void {
    if (this.#batch.length === 0) process.nextTick(() => this.#flush());
    this.#batch.push(frameHeader(type, flags, id, payload.length), payload);
  }

  #flush(): void {
    this.socket.write(Buffer.concat(this.#batch));
    this.#batch = [];
  }
}

function startApplication(): number {
  return Bun.listen<{ reader: FrameReader; sender: FrameSender }>({
    hostname: "127.0.0.1",
    port: 0,
    socket: {
      open(socket) {
        socket.data = { reader: new FrameReader(PREFACE), sender: new FrameSender(socket) };
      },
      data({ data: { reader, sender } }, bytes) {
        for (const { type, id } of reader.read(bytes)) {
          if (type !== TYPE.headers) continue;
          sender.send(TYPE.headers, FLAG.endHeaders, id, RESPONSE);
          sender.send(TYPE.data, FLAG.endStream, id, BODY);
        }
      },
    },
  }).port;
}

/** Opens a connection. Returns the function that makes a request. */
async function connect(port: number): Promise<(n: number) => Promise<void>> {
  const reader = new FrameReader(null);
  const waiting = new Map<number, () => void>();
  const data = (_: unknown, bytes: Buffer): void => {
    for (const { type, id, payload } of reader.read(bytes)) {
      if (type !== TYPE.data) continue;
      if (!payload.equals(BODY)) throw new Error(`a response: ${payload}`);
      waiting.get(id)?.();
      waiting.delete(id);
    }
  };
  const socket = await Bun.connect({ hostname: "127.0.0.1", port, socket: { data } });
  socket.write(PREFACE);
  const sender = new FrameSender(socket);
  let id = -1;
  return (n) =>
    new Promise((resolve) => {
      id += 2;
      waiting.set(id, resolve);
      const request = REQUESTS[n % REQUESTS.length] as Buffer;
      sender.send(TYPE.headers, FLAG.endHeaders | FLAG.endStream, id, request);
    });
}

if (import.meta.main) {
  await playRole({
    server: async () => ({ port: startApplication() }),
    async client({ port, connections, callers }) {
      const opened = await Promise.all(
        Array.from({ length: Number(connections) }, () => connect(Number(port))),
      );
      // One entry for each caller, so all connections carry equally many requests at once.
      const free = Array.from({ length: Number(callers) }, (_, i) => opened[i % opened.length]);
      return async (n) => {
        const request = free.pop();
        await request?.(n);
        free.push(request);
      };
    },
  });
}
