import { expect, test } from "bun:test";
import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { openResultShortcut } from "../../../../src/client/attach/result-shortcut.ts";
import { atEnd } from "../../../kit/at-end.ts";
import { until } from "../../../kit/wait.ts";

const SUCCESS = "HTTP/1.1 200 OK\r\nContent-Type: application/proto\r\nContent-Length: 0\r\n\r\n";
const headers = async () => new Headers({ authorization: "Bearer secret" });

/** A shortcut to a server that calls `respond` for each request. */
async function shortcutTo(respond: (socket: Socket) => unknown) {
  const requests: string[] = [];
  const sockets: Socket[] = [];
  const server = createServer((socket) => {
    sockets.push(socket);
    socket.on("data", (chunk) => {
      requests.push(chunk.toString());
      respond(socket);
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const attachment = new AbortController();
  atEnd(() => {
    attachment.abort();
    server.close();
  });
  const { port } = server.address() as AddressInfo;
  const shortcut = openResultShortcut(`http://127.0.0.1:${port}/base`, headers);
  const send = (timeoutMs = 60_000) =>
    shortcut?.({ attachment: "1.a@b:1" }, { timeoutMs, signal: attachment.signal });
  return { send, requests, sockets, attachment };
}

test("results share a connection, which closes with the attachment", async () => {
  const { send, requests, sockets, attachment } = await shortcutTo((socket) =>
    socket.write(SUCCESS),
  );
  expect([await send(), await send(), sockets.length]).toEqual([true, true, 1]);
  expect(requests[0]).toStartWith(
    "POST /base/hedgerow.v1.HedgerowService/FinishDeliveries HTTP/1.1",
  );
  expect(requests[0]).toContain(
    "\r\nhedgerow-attachment: 1.a@b:1\r\nauthorization: Bearer secret\r\n",
  );
  attachment.abort();
  await until("the connection closes", () => sockets[0]?.destroyed);
  expect([await send(), sockets.length]).toEqual([false, 1]);
});

test("a connection that the server closes is replaced", async () => {
  const last = SUCCESS.replace("OK\r\n", "OK\r\nConnection: close\r\n");
  const { send, sockets } = await shortcutTo((socket) => socket.end(last));
  expect([await send(), await send(), sockets.length]).toEqual([true, true, 2]);
});

test.each<[string, (socket: Socket) => unknown]>([
  ["an error", (socket) => socket.write(SUCCESS.replace("200 OK", "409 Conflict"))],
  ["a proxy's page", (socket) => socket.write(SUCCESS.replace("application/proto", "text/html"))],
  ["half a response", (socket) => socket.write(SUCCESS.slice(0, -2))],
  ["a broken connection", (socket) => socket.destroy()],
  ["silence", () => {}],
])("%s is no success", async (_, respond) => {
  const { send } = await shortcutTo(respond);
  expect(await send(200)).toBe(false);
});

test("there is no shortcut with TLS, or to another machine", () => {
  expect(openResultShortcut("https://127.0.0.1:9090", headers)).toBeNull();
  expect(openResultShortcut("http://node.invalid:9090", headers)).toBeNull();
});
