import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Http2Connection } from "../../src/router/http2/connection.ts";
import { CODE } from "../../src/router/http2/frames.ts";
import type { Fields } from "../../src/router/http2/hpack.ts";
import { NO_STREAM_SINK, type Stream } from "../../src/router/http2/stream.ts";
import { atEnd } from "../kit/at-end.ts";
import { until, untilStill } from "../kit/wait.ts";
import { twoNodes } from "../unit/router/cluster.ts";
import { connectClient, connectPipe, type Side } from "../unit/router/endpoints.ts";
import { run } from "./go-kit.ts";

// One client misbehaves at a server of Go or Node with its defaults. Another client must not notice: without a router,
// through the owner's router, and through another node's.

const NODE_HTTP2 = `
  const server = require("node:http2").createServer();
  server.on("stream", (stream, { ":path": path }) => {
    stream.on("error", () => {});
    if (path === "/unread" || stream.destroyed) return;
    if (path === "/close") return stream.session.destroy();
    stream.respond();
    if (path === "/download") stream.end(Buffer.alloc(16 << 20));
    else stream.pipe(stream);
  });
  server.listen(0, "127.0.0.1", () => console.log(server.address().port));
`;
/** Responds to an upload after its first piece, and reads no more of it. */
const NODE_HTTP1 = `
  const server = require("node:http").createServer((request, response) => {
    if (request.url !== "/unread") return request.pipe(response);
    request.once("data", () => {
      request.pause();
      setTimeout(() => response.end(), 200);
    });
  });
  server.listen(0, "127.0.0.1", () => console.log(server.address().port));
`;

let folder = "";

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "hedgerow-test-"));
  run(["go", "build", "-o", "server", join(import.meta.dir, "go/neighbors.go")], folder);
}, 600_000);

afterAll(() => rm(folder, { recursive: true, force: true }));

/** Starts a server behind two nodes. Returns a key, and the three ports that lead to the server. */
async function startPods(command: string[]): Promise<{ key: string; ports: number[] }> {
  const child = Bun.spawn(command, { stderr: "ignore" });
  atEnd(() => child.kill("SIGKILL"));
  const { value } = await child.stdout.getReader().read();
  const port = Number(new TextDecoder().decode(value));
  const { cluster, a, b } = await twoNodes(port);
  return { key: cluster.keyOf(a), ports: [port, a.router.port, b.router.port] };
}

function headOf(path: string, key: string): Fields {
  return [
    [":method", "POST"],
    [":path", path],
    ["x-shard-key", key],
  ];
}

type Open = (path: string, fields?: Fields) => Stream;

const MISBEHAVIORS: Readonly<Record<string, (open: Open) => void>> = {
  "sends 2 MiB that the server does not read": (open) => {
    open("/unread").send({ content: Buffer.alloc(2 << 20), isLast: true });
  },
  "stalls a download of 16 MiB": (open) => open("/download").pause(),
  "sends heads of 60 KB and of 2,000 fields": (open) => {
    const many: Fields = Array.from({ length: 2_000 }, (_, i) => [`x-${i}`, "a"]);
    open("/", [["x-long", "a".repeat(60_000)]]);
    for (let i = 0; i < 10; i++) open("/", many);
  },
  "keeps 1,200 uploads open": (open) => {
    for (let i = 0; i < 1_200; i++) open("/unread");
  },
  "resets 2,000 streams at once": (open) => {
    for (let i = 0; i < 2_000; i++) open("/unread").reset(CODE.cancel);
  },
  "makes the server close its connection": (open) => void open("/close"),
};

/** Sends the rest of an upload, which the server echoes. Returns the status and the body. */
async function finish(client: Side): Promise<string> {
  client.sendData("hello");
  client.sendEnd();
  await until(() => client.end);
  return `${client.field(":status")} ${client.body}`;
}

describe.each(["Go", "Node"])("%s", (server) => {
  test.each(Object.entries(MISBEHAVIORS))(
    "if a client of HTTP/2 %s, another client's open and new calls succeed",
    async (_, misbehave) => {
      const command = server === "Go" ? [join(folder, "server")] : ["node", "-e", NODE_HTTP2];
      const { key, ports } = await startPods(command);
      for (const port of ports) {
        const begin = async () => {
          const client = await connectClient("HTTP/2", port);
          client.sendHead(headOf("/", key), "chunks");
          return client;
        };
        const earlier = await begin();
        await until(() => earlier.heads.length > 0);
        const pipe = await connectPipe(port);
        const connection = new Http2Connection({ pipe, onClosed() {} });
        let events = 0;
        const count = () => void events++;
        const open: Open = (path, fields = []) => {
          const stream = connection.reserve();
          stream.sink = { ...NO_STREAM_SINK, receive: count, closed: count };
          const start: Fields = [
            [":scheme", "http"],
            [":authority", "app"],
          ];
          stream.send({ content: [...start, ...headOf(path, key), ...fields], isLast: false });
          return stream;
        };
        open("/");
        await until(() => events > 0); // the client's connection to the server is open
        misbehave(open);
        await untilStill(() => events);
        expect([await finish(await begin()), await finish(earlier)]).toEqual([
          "200 hello",
          "200 hello",
        ]);
        pipe.abort();
      }
    },
    180_000,
  );
});

test("if Node responds to an upload of HTTP/1.1 that it has not read, another client's request succeeds", async () => {
  const { key, ports } = await startPods(["node", "-e", NODE_HTTP1]);
  for (const port of ports) {
    const uploader = await connectClient("HTTP/1.1", port);
    uploader.sendHead([...headOf("/unread", key), ["content-length", "300000"]], "chunks");
    uploader.sendData("a".repeat(300_000));
    await until(() => uploader.end);
    const other = await connectClient("HTTP/1.1", port);
    other.sendHead(headOf("/", key), "chunks");
    expect(await finish(other)).toBe("200 hello");
  }
}, 180_000);
