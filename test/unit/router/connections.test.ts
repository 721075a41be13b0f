import { expect, test } from "bun:test";
import type { RequestListener } from "node:http";
import { LONG } from "../../kit/long.ts";
import { LOCAL, portOf, RoutedCluster, type RoutedNode, startServer, twoNodes } from "./cluster.ts";
import { freePort } from "../../kit/ports.ts";

/** Starts a single node in front of this application. */
async function startRouted(listener: RequestListener): Promise<RoutedNode> {
  const cluster = new RoutedCluster();
  const node = await cluster.start(await startServer(listener));
  await cluster.settled();
  return node;
}

/** Sends raw text. Returns the received text when the connection closes, or when it is enough. */
async function exchange(at: string, text: string | string[], isEnough = (_: string) => false) {
  const [hostname = "", port] = at.split(":");
  const over = Promise.withResolvers<void>();
  let all = "";
  const socket = await Bun.connect({
    hostname,
    port: Number(port),
    socket: {
      data(_, bytes) {
        all += bytes.toString("latin1");
        if (isEnough(all)) over.resolve();
      },
      close: () => over.resolve(),
    },
  });
  for (const part of [text].flat()) {
    socket.write(part);
    await Bun.sleep(1);
  }
  await over.promise;
  socket.terminate();
  return all;
}

const answerUrl: RequestListener = async (request, response) => {
  let body = "";
  try {
    for await (const piece of request) body += piece;
  } catch {
    return; // the client has disconnected
  }
  response.end(`${request.method} ${request.url} ${body}.`);
};

const count = (text: string, what: string) => text.split(what).length - 1;

test("pipelined requests on one connection are answered in order", async () => {
  const { at } = await startRouted(answerUrl);
  const post = (path: string, body: string) =>
    `POST ${path} HTTP/1.1\r\nhost: a\r\ncontent-length: ${body.length}\r\n\r\n${body}`;
  const chunked =
    "POST /3 HTTP/1.1\r\nhost: a\r\ntransfer-encoding: chunked\r\n\r\n2\r\nab\r\n1\r\nc\r\n0\r\n\r\n";
  const last = "GET /4 HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n";
  const all = post("/1", "x") + post("/2", "") + chunked + last;
  const bytewise = [...all];
  for (const text of [all, bytewise]) {
    const answers = await exchange(at, text);
    expect(answers.match(/(POST|GET) .*?\./g)).toEqual([
      "POST /1 x.",
      "POST /2 .",
      "POST /3 abc.",
      "GET /4 .",
    ]);
  }
});

test("data that is not HTTP gets a status and no second request", async () => {
  const asked: (string | undefined)[] = [];
  const { at } = await startRouted((request, response) => {
    asked.push(request.url);
    response.end();
  });
  const smuggled = "GET /smuggled HTTP/1.1\r\nhost: a\r\n\r\n";
  const post = "POST / HTTP/1.1\r\nhost: a\r\ncontent-length: 5\r\n";
  const cases: [number, string][] = [
    [400, `${post}transfer-encoding: chunked\r\n\r\n0\r\n\r\n${smuggled}`],
    [400, `${post}content-length: 0\r\n\r\n${smuggled}`],
    [400, `hello\r\n\r\n${smuggled}`],
    [400, `GET /?x-shard-key=a HTTP/1.1\r\nhost: a\r\nx-shard-key: a\r\n\r\n${smuggled}`],
    [431, `GET / HTTP/1.1\r\nhost: a\r\na: ${"b".repeat(66_000)}`],
  ];
  for (const [status, text] of cases) {
    const answer = await exchange(at, text);
    expect(answer).toStartWith(`HTTP/1.1 ${status} `);
    expect(answer.match(/^HTTP/gm)).toHaveLength(1);
  }
  expect(asked).toEqual([]);
});

test("HTTP/1.0, HEAD, 100-continue and responses that end with their connection work", async () => {
  const { at } = await startRouted((request, response) => {
    if (request.url === "/endless") {
      response.socket?.end("HTTP/1.1 200 OK\r\n\r\nall of it");
      return;
    }
    void answerUrl(request, response);
  });
  const old = await exchange(at, "GET /old HTTP/1.0\r\n\r\n");
  expect(old).toEndWith("GET /old .");
  const head =
    "HEAD / HTTP/1.1\r\nhost: a\r\n\r\nGET /next HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n";
  expect(count(await exchange(at, head), "GET /next .")).toBe(1);
  const waiting = "POST / HTTP/1.1\r\nhost: a\r\nexpect: 100-continue\r\ncontent-length: 2\r\n\r\n";
  const continued = await exchange(at, waiting, (all) => all.endsWith("\r\n\r\n"));
  expect(continued).toStartWith("HTTP/1.1 100 ");
  const response = await fetch(`http://${at}/endless`);
  expect(await response.text()).toBe("all of it");
});

test("a disconnected client ends its request at the application", async () => {
  const closed = Promise.withResolvers<void>();
  const { at } = await startRouted((_, response) => {
    response.on("close", closed.resolve);
    response.write("begun");
  });
  const leave = new AbortController();
  const response = await fetch(`http://${at}/`, { signal: leave.signal });
  await response.body?.getReader().read();
  leave.abort();
  await closed.promise;
});

test("if the application disconnects, the client gets a 502, or a partial response without an end", async () => {
  const { at } = await startRouted((request, response) => {
    if (request.url === "/begun") {
      response.writeHead(200, { "content-length": 100 });
      response.write("a");
      setTimeout(() => response.socket?.destroy(), 5);
    } else {
      response.socket?.destroy();
    }
  });
  expect((await fetch(`http://${at}/`)).status).toBe(502);
  const begun = await fetch(`http://${at}/begun`);
  expect(begun.status).toBe(200);
  expect(await begun.text().catch((error: unknown) => error)).toBeInstanceOf(Error);
});

test("if the connection to the owner breaks, the 502 names the cause", async () => {
  const arrived = Promise.withResolvers<void>();
  const { cluster, a, b } = await twoNodes(await startServer(() => arrived.resolve()));
  const request = fetch(`http://${a.at}/`, { headers: { "x-shard-key": cluster.keyOf(b) } });
  await arrived.promise;
  a.peers.forget(b.address);
  const response = await request;
  expect(response.status).toBe(502);
  expect(await response.text()).toEndWith(`: ${b.address} is no longer a member\n`);
});

test("400 concurrent streams complete, half of them through another node's router", async () => {
  let open = 0;
  const all = Promise.withResolvers<void>();
  const port = await startServer(async (_, response) => {
    response.write("a");
    if (++open === 400) all.resolve();
    await all.promise;
    response.end("b");
  });
  const { cluster, a, b } = await twoNodes(port);
  const key = cluster.keyOf(a);
  const request = `GET / HTTP/1.1\r\nhost: a\r\nconnection: close\r\nx-shard-key: ${key}\r\n\r\n`;
  const answers = await Promise.all(
    Array.from({ length: 400 }, (_, i) => exchange((i % 2 === 0 ? a : b).at, request)),
  );
  for (const answer of answers) expect(answer).toEndWith("1\r\na\r\n1\r\nb\r\n0\r\n\r\n");
});

test("a node owns keys only while its application listens", async () => {
  const cluster = new RoutedCluster();
  const serve = (name: string, port: number) =>
    Bun.serve({ ...LOCAL, port, fetch: () => new Response(name) });
  const a = await cluster.start(portOf(serve("a", 0)));
  const port = freePort();
  const b = await cluster.start(port);
  const ask = async (key: string) => {
    const response = await fetch(`http://${b.at}/`, { headers: { "x-shard-key": key } });
    return response.text();
  };
  const keys = Array.from({ length: 40 }, (_, i) => `k${i}`);
  const names = async () => [...new Set(await Promise.all(keys.map(ask)))].sort();
  expect(await names()).toEqual(["a"]);
  expect((await fetch(`http://${b.at}/`)).status).toBe(503);
  const server = serve("b", port);
  while ((await names()).length < 2) await Bun.sleep(20);
  await cluster.settled();
  await server.stop(true);
  expect(await names()).toEqual(["a"]);
  expect(a.owners.ownerOf("k1")?.address).toBe(a.address);
});

// By default Bun ends accepted connections after two minutes.
if (LONG) {
  test("an event stream goes on for longer than two minutes", async () => {
    const { at } = await startRouted((_, response) => {
      response.writeHead(200, { "content-type": "text/event-stream" });
      const timer = setInterval(() => response.write("data: x\n\n"), 1_000);
      response.on("close", () => clearInterval(timer));
    });
    const request = "GET / HTTP/1.1\r\nhost: a\r\n\r\n";
    const text = await exchange(at, request, (all) => count(all, "data:") === 130);
    expect(count(text, "data:")).toBe(130);
  }, 150_000);
}
