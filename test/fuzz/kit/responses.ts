import { bytes } from "../../kit/rpc/nodes.ts";
import type { Prng } from "../../simulation/world/prng.ts";
import { chunksOf, join, mutate } from "./bytes.ts";

const STATUSES = [
  "200 OK",
  "200 OK",
  "204 No Content",
  "100 Continue",
  "302 Found",
  "400 Bad Request",
  "404 No",
  "503 Away",
  "99 x",
];
const HEADERS = [
  "content-encoding: gzip",
  "content-encoding: identity",
  "location: /elsewhere",
  "transfer-encoding: chunked",
  "connection: close",
  "set-cookie: a=b",
  `x: ${"y".repeat(20_000)}`,
  "content-length: 5",
];

/** An HTTP/1.1 response with this body, often with wrong framing, a strange header or changed bytes. */
function hostileResponse(prng: Prng, body: Uint8Array): Uint8Array {
  const length = prng.pick([body.length, body.length, body.length + 9, 99_999_999_999, -1]);
  const framing = prng.chance(0.8) ? `content-length: ${length}` : "transfer-encoding: chunked";
  const lines = ["content-type: application/proto", framing];
  if (prng.chance(0.5)) lines.push(prng.pick(HEADERS));
  const head = `HTTP/1.1 ${prng.pick(STATUSES)}\r\n${lines.join("\r\n")}\r\n\r\n`;
  const whole = join(bytes(head), body);
  return prng.chance(0.6) ? whole : mutate(prng, whole);
}

/** A server whose responses have such a body. It often closes the connection after one. */
export function hostileServer(prng: Prng, body: () => Uint8Array) {
  return Bun.listen({
    hostname: "127.0.0.1",
    port: 0,
    socket: {
      data(socket) {
        for (const chunk of chunksOf(prng, hostileResponse(prng, body()))) socket.write(chunk);
        if (prng.chance(0.7)) socket.end();
      },
    },
  });
}
