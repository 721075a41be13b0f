import { expect, test } from "bun:test";
import {
  connect,
  createServer,
  type IncomingHttpHeaders,
  type ServerHttp2Stream,
} from "node:http2";
import type { AddressInfo } from "node:net";
import { atEnd } from "../../kit/rpc/nodes.ts";
import { twoNodes } from "./cluster.ts";

/** Starts an application that responds with the length of the body and its trailers. Returns the port. */
async function startApplication(): Promise<number> {
  const server = createServer();
  server.on("stream", (stream: ServerHttp2Stream) => {
    let bytes = 0;
    let trailers: IncomingHttpHeaders = {};
    stream.on("trailers", (fields) => (trailers = fields));
    stream.on("data", (data: Buffer) => (bytes += data.length));
    stream.on("end", () => {
      stream.respond({ ":status": 200 });
      stream.end(`${bytes} ${trailers.digest}`);
    });
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  atEnd(() => void server.close());
  return (server.address() as AddressInfo).port;
}

test("trailers of a request over HTTP/2 reach the key's owner through any node", async () => {
  const { cluster, a, b } = await twoNodes(await startApplication());
  for (const { at } of [a, b]) {
    const session = connect(`http://${at}`);
    atEnd(() => session.destroy());
    const request = session.request(
      { ":method": "POST", ":path": "/", "x-shard-key": cluster.keyOf(a) },
      { waitForTrailers: true },
    );
    request.on("wantTrailers", () => request.sendTrailers({ digest: "of all" }));
    request.end("x".repeat(100_000));
    const answer: string[] = [];
    for await (const data of request) answer.push(String(data));
    expect(answer.join("")).toBe("100000 of all");
  }
});
