import { expect, test } from "bun:test";
import { silentLogger } from "../../../src/observe/logger.ts";
import { BodyReader } from "../../../src/rpc/body-reader.ts";
import { parseRequestHead, parseResponseHead } from "../../../src/router/heads.ts";
import { RefusedRequest } from "../../../src/router/rules.ts";
import { DEFAULT_KEY_SOURCES } from "../../../src/router/key-source.ts";
import { RequestKeys } from "../../../src/router/request-keys.ts";

const KEY = new RequestKeys(DEFAULT_KEY_SOURCES, silentLogger);

function request(line: string, ...headers: string[]) {
  const host = headers.some((each) => /^host:/i.test(each)) ? [] : ["Host: a"];
  return parseRequestHead([line, ...host, ...headers, ""].join("\r\n"), KEY, "10.0.0.1");
}

function statusOf(run: () => unknown): number {
  try {
    run();
  } catch (error) {
    if (error instanceof RefusedRequest) return error.status;
    throw error;
  }
  return 200;
}

test.each([
  ["length and chunks", 400, "Content-Length: 3", "Transfer-Encoding: chunked"],
  ["two lengths", 400, "Content-Length: 3", "Content-Length: 4"],
  ["a list of lengths", 400, "Content-Length: 3, 3"],
  ["a length with a sign", 400, "Content-Length: +3"],
  ["an empty length", 400, "Content-Length:"],
  ["a folded line", 400, "A: b", " c"],
  ["a blank before the colon", 400, "Content-Length : 3"],
  ["a bare LF", 400, "A: b\nContent-Length: 3"],
  ["a bare CR", 400, "A: b\rc"],
  ["a zero byte", 400, "A: b\0"],
  ["no name", 400, ": b"],
  ["a coding before chunked", 501, "Transfer-Encoding: gzip, chunked"],
  ["chunked twice", 400, "Transfer-Encoding: chunked", "Transfer-Encoding: chunked"],
  ["a coding after chunked", 400, "Transfer-Encoding: chunked, gzip"],
  ["a blank in its host", 400, "Host: a b"],
  ["an unknown coding", 501, "Transfer-Encoding: xchunked"],
  ["two hosts", 400, "Host: a", "Host: b"],
  ["a length for one connection", 400, "Connection: content-length", "Content-Length: 3"],
  ["a WebSocket's body", 400, "Connection: upgrade", "Upgrade: websocket", "Content-Length: 3"],
] as [string, number, ...string[]][])("a request with %s is rejected", (_, status, ...headers) => {
  expect(statusOf(() => request("POST / HTTP/1.1", ...headers))).toBe(status);
});

test.each(["GET  / HTTP/1.1", "GET / HTTP/1.2", "GET /", "GET /a b HTTP/1.1", " GET / HTTP/1.1"])(
  "the request line %j is rejected",
  (line) => expect(statusOf(() => request(line))).toBe(400),
);

test("a request without a host is rejected", () => {
  expect(statusOf(() => parseRequestHead("GET / HTTP/1.1\r\n", KEY, null))).toBe(400);
});

test("a request has one key at most, in the header or the query parameter", () => {
  expect(request("GET / HTTP/1.1").key).toBeNull();
  expect(request("GET / HTTP/1.1", "X-Shard-Key:  a b ").key).toBe("a b");
  expect(request("GET /?x-shard-key=a%20%C3%A9&b=c HTTP/1.1").key).toBe("a é");
  expect(request("GET / HTTP/1.1", "x-shard-key: \xc3\xa9").key).toBe("é");
  for (const none of ["", "\xe9", "a".repeat(5_000)]) {
    expect(statusOf(() => request("GET / HTTP/1.1", `x-shard-key: ${none}`))).toBe(400);
  }
  expect(statusOf(() => request("GET /?x-shard-key=a HTTP/1.1", "x-shard-key: a"))).toBe(400);
  expect(statusOf(() => request("GET /?x-shard-key=a&x-shard-key=b HTTP/1.1"))).toBe(400);
  expect(statusOf(() => request("GET / HTTP/1.1", "x-shard-key: a", "x-shard-key: a"))).toBe(400);
});

test("the application gets its own headers, and none that only a router may set", () => {
  const { lines, keepsAlive } = request(
    "GET / HTTP/1.1",
    "Accept: */*",
    "Connection: close, X-Hop",
    "X-Hop: 1",
    "Keep-Alive: timeout=5",
    "TE: trailers",
    "Upgrade: h2c",
    "Hedgerow-Token: 1",
    "hedgerow_lock: 1",
    "x_forwarded_for: 1",
    "X-Forwarded-For: 192.0.2.1",
    "X-Forwarded-Proto: https",
    "Content-Length: 0",
    "Content-Length: 0",
  );
  expect(keepsAlive).toBe(false);
  expect(lines.split("\r\n")).toEqual([
    "GET / HTTP/1.1",
    "Host: a",
    "Accept: */*",
    "X-Forwarded-Proto: https",
    "Content-Length: 0",
    "te: trailers",
    "x-forwarded-for: 192.0.2.1, 10.0.0.1",
    "x-forwarded-host: a",
    "",
  ]);
});

test("a router does not change the head of a request from another router", () => {
  const { lines } = request("GET /a HTTP/1.1", "Connection: Upgrade", "Upgrade: websocket");
  const again = parseRequestHead(lines, KEY, null);
  expect(again.upgrade).toBe("websocket");
  expect(again.lines.split("\r\n").sort()).toEqual(lines.split("\r\n").sort());
});

test("a response's head tells where the body ends, and loses headers for a single connection", () => {
  const get = request("GET / HTTP/1.1");
  const read = (head: string, of = get) => parseResponseHead(`HTTP/1.1 ${head}\r\n\r\n`, of);
  const unchanged = { body: 3, text: null, keepsAlive: true };
  expect(read("200 OK\r\nContent-Length: 3")).toMatchObject(unchanged);
  expect(read("200 OK\r\nTransfer-Encoding: chunked").body).toBe("chunked");
  expect(read("204 No Content").body).toBe(0);
  expect(read("200 OK\r\nContent-Length: 3", request("HEAD / HTTP/1.1")).body).toBe(0);
  const closing = "200 OK\r\nConnection: close\r\nContent-Length: 3\r\nKeep-Alive: timeout=5";
  expect(read(closing)).toMatchObject({
    keepsAlive: false,
    keepsClient: true,
    text: "HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\n",
  });
  const early = parseResponseHead(`HTTP/1.1 ${closing}\r\n\r\n`, get, false);
  expect(early.text).toEndWith("connection: close\r\n\r\n");
  expect(read("200 OK\r\nConnection: x-hop\r\nX-Hop: 1")).toMatchObject({
    body: "until close",
    keepsClient: true,
    text: "HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n",
  });
  expect(read("200 OK", request("GET / HTTP/1.0"))).toMatchObject({
    body: "until close",
    keepsClient: false,
    text: "HTTP/1.1 200 OK\r\nconnection: close\r\n\r\n",
  });
  for (const bad of ["200 OK\r\nContent-Length: 3\r\nContent-Length: 4", "20 OK", "200 OK\r\nA"]) {
    expect(() => read(bad)).toThrow();
  }
});

test("a chunked body ends after its trailers, for any division into pieces", () => {
  const body = '5;a="b"\r\nhello\r\nA\r\n0123456789\r\n0\r\nDigest: x\r\n\r\n';
  const bytes = Buffer.from(`${body}GET /`);
  for (let size = 1; size <= bytes.length; size++) {
    let data = "";
    let read = 0;
    const reader = new BodyReader("chunked", (piece) => {
      data += Buffer.from(piece).toString();
    });
    for (let at = 0; at < bytes.length; at += size)
      read += reader.read(bytes.subarray(at, at + size));
    expect([data, read, reader.isDone]).toEqual(["hello0123456789", body.length, true]);
  }
});

test.each([
  "5\nhello\r\n0\r\n\r\n",
  "5\r\nhello!\r\n0\r\n\r\n",
  "-5\r\nhello\r\n",
  "0x5\r\nhello\r\n",
  "\r\n",
  "0\r\nhedgerow-token: 1\r\n\r\n",
  "0\r\n folded\r\n\r\n",
  `5;${"a".repeat(300)}`,
])("the chunked body %j is rejected", (body) => {
  expect(() => new BodyReader("chunked").read(Buffer.from(body))).toThrow();
});
