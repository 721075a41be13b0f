import { expect, test } from "bun:test";
import { EventSource } from "eventsource";
import { atEnd, runtime } from "../../kit/rpc/nodes.ts";
import { stallFreeClock } from "../../kit/manual-clock.ts";
import { until } from "../../kit/wait.ts";
import {
  LOCAL,
  portOf,
  type RoutedCluster,
  type RoutedNode,
  startServer,
  twoNodes,
} from "./cluster.ts";

/** A growing log that all applications read, as from a shared database. */
class SharedLog {
  length = 0;
  readonly #timer = setInterval(() => this.length++, 2);

  constructor() {
    atEnd(() => clearInterval(this.#timer));
  }
}

/** Yields the events after `Last-Event-ID`, in pieces that end within an event. */
async function* events(log: SharedLog, request: { lastId: string | null }, isOpen: () => boolean) {
  yield "retry: 5\n\n";
  let held = "";
  for (let id = Number(request.lastId ?? 0); isOpen();) {
    while (id < log.length) held += `id: ${++id}\ndata: ${id}\n\n`;
    const cut = held.length - 7;
    if (cut > 0) yield held.slice(0, cut);
    held = held.slice(Math.max(0, cut));
    await Bun.sleep(3);
  }
}

function bunApplication(log: SharedLog): number {
  const server = Bun.serve({
    ...LOCAL,
    idleTimeout: 0,
    fetch(request) {
      const lastId = request.headers.get("last-event-id");
      const isOpen = () => !request.signal.aborted;
      const source = events(log, { lastId }, isOpen);
      const body = new ReadableStream<string>({
        async pull(controller) {
          const { done, value } = await source.next();
          if (done) controller.close();
          else controller.enqueue(value);
        },
      });
      return new Response(body, { headers: { "content-type": "text/event-stream" } });
    },
  });
  return portOf(server);
}

function nodeApplication(log: SharedLog): Promise<number> {
  return startServer(async (request, response) => {
    response.writeHead(200, { "content-type": "text/event-stream" });
    const lastId = (request.headers["last-event-id"] as string | undefined) ?? null;
    for await (const piece of events(log, { lastId }, () => !response.closed))
      response.write(piece);
  });
}

/** Hands all keys of a node to the other one, and then back. */
async function moveThereAndBack(cluster: RoutedCluster, node: RoutedNode, pauseMs: number) {
  for (const may of [false, true]) {
    await node.owners.participate(may);
    await Bun.sleep(pauseMs);
  }
  await cluster.settled();
}

test("event streams follow their key: no event is lost or repeated, and the client never gives up", async () => {
  const log = new SharedLog();
  const { cluster, a, b } = await twoNodes(bunApplication(log), await nodeApplication(log));
  const clients = [a, b].flatMap((node) =>
    [a, b].map((owner) => {
      const key = encodeURIComponent(cluster.keyOf(owner));
      const source = new EventSource(`http://${node.at}/?x-shard-key=${key}`);
      atEnd(() => source.close());
      const seen: number[] = [];
      let opened = 0;
      source.addEventListener("open", () => opened++);
      source.addEventListener("message", ({ data }) => seen.push(Number(data)));
      return { owner, source, seen, opened: () => opened };
    }),
  );
  while (clients.some(({ seen }) => seen.length === 0)) await Bun.sleep(5);
  for (const node of [a, b]) {
    const moved = clients.filter(({ owner }) => owner === node);
    for (const may of [false, true]) {
      const openedBefore = moved.map(({ opened }) => opened());
      await node.owners.participate(may);
      await until("the moved streams are open again", () =>
        moved.every(({ opened }, i) => opened() > (openedBefore[i] as number)),
      );
    }
    await cluster.settled();
  }
  const end = log.length;
  while (clients.some(({ seen }) => (seen.at(-1) ?? 0) < end)) await Bun.sleep(5);
  for (const { source, seen, opened } of clients) {
    expect(seen).toEqual(seen.map((_, i) => i + 1));
    expect(source.readyState).toBe(EventSource.OPEN);
    expect(opened()).toBeGreaterThanOrEqual(3);
  }
});

test("requests wait while their key moves, and none fails", async () => {
  const start = (name: string) => {
    const fetch = async (request: Request) => new Response(name + (await request.text()));
    return portOf(Bun.serve({ ...LOCAL, fetch }));
  };
  const { cluster, a, b } = await twoNodes(start("a"), start("b"));
  const served = new Map<string, number>();
  let isOver = false;
  const client = async (at: string, key: string) => {
    for (let i = 0; !isOver; i++) {
      const headers = { "x-shard-key": key };
      const response = await fetch(`http://${at}/`, { method: "POST", headers, body: String(i) });
      const text = await response.text();
      expect([response.status, text.slice(1)]).toEqual([200, String(i)]);
      served.set(text.slice(0, 1), (served.get(text.slice(0, 1)) ?? 0) + 1);
    }
  };
  const clients = Array.from({ length: 20 }, (_, i) =>
    client([a, b][i % 2]?.at ?? "", `k${i >> 1}`),
  );
  for (const node of [a, b, a]) await moveThereAndBack(cluster, node, 150);
  isOver = true;
  await Promise.all(clients);
  for (const name of ["a", "b"]) expect(served.get(name)).toBeGreaterThan(10);
});

test("a WebSocket is closed with 1012 when its key moves, and the next one finds the new owner", async () => {
  const start = (name: string) => {
    const closed: number[] = [];
    const server = Bun.serve<undefined>({
      ...LOCAL,
      fetch: (request, self) =>
        self.upgrade(request) ? undefined : new Response("no", { status: 400 }),
      websocket: {
        message: (socket, text) => void socket.send(`${name} ${text}`),
        close: (_, code) => void closed.push(code),
      },
    });
    return { port: portOf(server), closed };
  };
  const applications = { a: start("a"), b: start("b") };
  const { cluster, a, b } = await twoNodes(applications.a.port, applications.b.port);
  const key = encodeURIComponent(cluster.keyOf(a));
  const open = async (node: RoutedNode) => {
    const socket = new WebSocket(`ws://${node.at}/?x-shard-key=${key}`);
    const ask = async () => {
      const answer = Promise.withResolvers<string>();
      socket.onmessage = ({ data }) => answer.resolve(data);
      socket.send("hello");
      return answer.promise;
    };
    const closed = new Promise<CloseEvent>((resolve) => (socket.onclose = resolve));
    await new Promise((resolve) => (socket.onopen = resolve));
    return { ask, closed, close: () => socket.close() };
  };
  const before = await Promise.all([a, b].map(open));
  expect(await Promise.all(before.map(({ ask }) => ask()))).toEqual(["a hello", "a hello"]);
  await a.owners.participate(false);
  const ends = await Promise.all(before.map(({ closed }) => closed));
  expect(ends.map(({ code, wasClean }) => [code, wasClean])).toEqual([
    [1012, true],
    [1012, true],
  ]);
  const after = await Promise.all([a, b].map(open));
  expect(await Promise.all(after.map(({ ask }) => ask()))).toEqual(["b hello", "b hello"]);
  expect(applications.a.closed).toEqual([1012, 1012]);
  for (const socket of after) socket.close();
});

test("a request without a response has a second to end when its key moves, a download continues", async () => {
  const piece = new Uint8Array(1024);
  const port = await startServer(async (request, response) => {
    if (request.url === "/hangs") return;
    response.writeHead(200, { "content-length": 15 * piece.length });
    for (let i = 0; i < 15; i++) {
      response.write(piece);
      await Bun.sleep(100);
    }
    response.end();
  });
  const clock = stallFreeClock();
  const { cluster, a } = await twoNodes(port, port, { runtime: { ...runtime, clock } });
  const headers = { "x-shard-key": cluster.keyOf(a) };
  const hangs = fetch(`http://${a.at}/hangs`, { method: "POST", headers });
  const download = await fetch(`http://${a.at}/`, { headers });
  const start = clock.now();
  await a.owners.participate(false);
  const response = await hangs;
  expect(response.status).toBe(502);
  expect(await response.text()).toContain("moved");
  expect(clock.now() - start).toBeWithin(900, 1_800);
  expect((await download.bytes()).length).toBe(15 * piece.length);
});
