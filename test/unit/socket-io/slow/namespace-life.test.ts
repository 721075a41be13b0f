// The life of a namespace and of a server: with our adapter, with Redis's as the control, and beside the last release's as in a rollout.
import { describe, expect, test } from "bun:test";
import type { Namespace } from "socket.io";
import type { TopicClient } from "../../../../src/socket-io/adapter-options.ts";
import { until } from "../../../kit/wait.ts";
import { clientOf, LONG_MS, Pod, releasedAdapter, startNode, startRedis } from "./pods.ts";

const ROOMS = /^\/room-\d+$/;
const ROOM = "/room-1";
/** Shorter than the 10 s after which a silent server is no longer awaited. */
const REQUEST_MS = 8_000;

type StartPod = () => Pod | Promise<Pod>;

/** Each returns how the pod under test starts, and how the others start. */
const SETUPS: Record<string, () => Promise<[StartPod, StartPod]>> = {
  async "today's adapter"() {
    const url = await startNode();
    const start = () => Pod.on(clientOf(url));
    return [start, start];
  },
  async "today's adapter beside the last release's"() {
    const [url, released] = [await startNode(), await releasedAdapter()];
    return [() => Pod.on(clientOf(url)), () => Pod.on(clientOf(url), {}, released)];
  },
  async "control: Redis's adapter"() {
    const start = await startRedis();
    return [start, start];
  },
};

async function fetchIds(namespace: Namespace): Promise<string[]> {
  return (await namespace.timeout(REQUEST_MS).fetchSockets()).map(({ id }) => id).sort();
}

async function askIds(namespace: Namespace): Promise<string[]> {
  return (await namespace.timeout(REQUEST_MS).emitWithAck("id")).sort();
}

/** Returns when `to` has read all that `from` has sent so far. */
async function untilRead(from: Pod, to: Pod): Promise<void> {
  const read = new Promise((resolve) => to.io.once("mark", resolve));
  from.io.serverSideEmit("mark");
  await read;
}

describe.each(Object.entries(SETUPS))("%s", (name, setUp) => {
  /** Three running servers. `b` and `c` have a user in the room, which `a` does not have yet. */
  async function startRoom() {
    const [start, startOther] = await setUp();
    const pods = [await start(), await startOther(), await startOther()] as const;
    const [a, b, c] = pods;
    for (const pod of pods) pod.io.of(ROOMS);
    for (const pod of pods) await pod.untilServers(3);
    await a.io.fetchSockets();
    const users = [await b.join(ROOM), await c.join(ROOM)] as const;
    await b.untilServers(2, ROOM);
    for (const pod of [b, c]) await untilRead(pod, a);
    const listen = (listener: (room: Namespace) => void) => a.io.on("new_namespace", listener);
    return { a, b, users, ids: users.map(({ id }) => id).sort(), listen, start, startOther };
  }

  test("the first connection listener of a new namespace reaches the sockets of all servers", async () => {
    const { a, ids, listen } = await startRoom();
    const results = Promise.withResolvers<string[][]>();
    listen((room) =>
      room.on("connection", () => results.resolve(Promise.all([fetchIds(room), askIds(room)]))),
    );
    const all = [...ids, (await a.join(ROOM)).id].sort();
    expect(await results.promise).toEqual([all, all]);
  });

  test("a server without the namespace delays no request in it, and adds no response", async () => {
    const { a, b, ids, start } = await startRoom();
    const lacking = await start();
    for (const pod of [lacking, a, b]) await pod.untilServers(4);
    const all = [...ids, (await a.join(ROOM)).id].sort();
    for (const pod of [a, b]) await pod.untilServers(3, ROOM);
    for (const room of [a.io.of(ROOM), b.io.of(ROOM)])
      expect([await fetchIds(room), await askIds(room)]).toEqual([all, all]);
    for (const pod of [a, b]) pod.io.of("/two").on("ask", (reply) => reply("here"));
    for (const pod of [a, b]) {
      await pod.untilServers(2, "/two");
      expect(await pod.io.of("/two").serverSideEmitWithAck("ask")).toEqual(["here"]);
    }
  });

  test("a server's first request reaches the servers that already run", async () => {
    const { b, start } = await startRoom();
    const { id } = await b.join();
    expect(await fetchIds((await start()).io.sockets)).toEqual([id]);
  });

  test("a late event of a closed namespace reaches the other servers, and the namespace that has replaced it", async () => {
    const { a, users } = await startRoom();
    const first = await a.join(ROOM);
    const closed = a.io.of(ROOM);
    first.socket.close();
    await until(() => !a.io._nsps.has(ROOM));
    const reloaded = await a.join(ROOM);
    await a.untilServers(3, ROOM);
    closed.emit("e", "left");
    await until(
      () => [reloaded, ...users].every(({ events }) => events.includes("left")),
      REQUEST_MS,
    );
  });

  // Redis's adapter fails the remaining cases, since it unsubscribes when its namespace closes.
  if (name.startsWith("control")) return;

  test.each(["its last user leaves", "its server closes"])(
    "when %s, a namespace's disconnect listener still makes requests and emits",
    async (end) => {
      const { a, b, users, ids, listen } = await startRoom();
      const results = Promise.withResolvers<string[][]>();
      const onDisconnect = async (room: Namespace) => {
        const found = [await fetchIds(room), await askIds(room)];
        room.emit("e", "left");
        return found;
      };
      listen((room) =>
        room.on("connection", (socket) =>
          socket.on("disconnect", () => results.resolve(onDisconnect(room))),
        ),
      );
      const { socket } = await a.join(ROOM);
      if (end === "its server closes") void a.io.close();
      else socket.close();
      expect(await results.promise).toEqual([ids, ids]);
      await until(() => users.every(({ events }) => events.includes("left")));
      expect(await b.io.of(ROOM).adapter.serverCount()).toBe(2);
      expect([await askIds(b.io.of(ROOM)), a.log]).toEqual([ids, ""]);
    },
  );

  test("a socket that was in a middleware while its namespace closed gets the other servers' events", async () => {
    const { a, b } = await startRoom();
    const first = await a.join(ROOM);
    const admit = new Promise<() => void>((resolve) =>
      a.io.of(ROOM).use((_, next) => resolve(next)),
    );
    const joining = a.join(ROOM);
    await admit;
    first.socket.close();
    await until(() => !a.io._nsps.has(ROOM));
    (await admit)();
    const { events } = await joining;
    b.io.of(ROOM).emit("e", "hello");
    await until(() => events.includes("hello"), REQUEST_MS);
  });
});

test("io.close() waits for the last event of a namespace that closes with its last socket", async () => {
  const url = await startNode();
  const cluster = clientOf(url);
  const [a, b] = [Pod.on(cluster), Pod.on(clientOf(url))];
  a.io
    .of(ROOMS)
    .on("connection", (socket) => socket.on("disconnect", () => a.io.of(ROOM).emit("e", "left")));
  b.io.of(ROOMS);
  await a.untilServers(2);
  const [, { events }] = [await a.join(ROOM), await b.join(ROOM)];
  await a.io.close();
  await cluster.close();
  await until(() => events.includes("left"), REQUEST_MS);
  expect([await askIds(b.io.of(ROOM)), a.log]).toEqual([[expect.any(String)], ""]);
});

test("no server of either release waits for a worker with emitOnly that has stopped responding", async () => {
  const url = await startNode();
  const [today, released] = [
    Pod.on(clientOf(url)),
    Pod.on(clientOf(url), {}, await releasedAdapter()),
  ];
  for (const pod of [today, released]) await pod.untilServers(2);
  const users = [await today.join(), await released.join()];
  const { publish, subscribe } = clientOf(url);
  let isFrozen = false;
  const freezing: TopicClient = {
    subscribe,
    publish: async (...message) => (isFrozen ? undefined : publish(...message)),
  };
  Pod.on(freezing, { emitOnly: true }).io.emit("e", "done");
  await until(() => users.every(({ events }) => events.includes("done")), LONG_MS);
  isFrozen = true;
  const ids = users.map(({ id }) => id).sort();
  for (const { io } of [today, released])
    expect([await fetchIds(io.sockets), await askIds(io.sockets)]).toEqual([ids, ids]);
});
