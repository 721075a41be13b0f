import { expect, test } from "bun:test";
import type { Peers } from "../../../src/rpc/port.ts";
import { peers } from "../../kit/rpc/nodes.ts";
import { received } from "../../kit/rpc/streams.ts";
import { LOCAL, portOf, RoutedCluster } from "./cluster.ts";

test("a stopping node waits until other nodes have read its responses", async () => {
  const clients = peers();
  const reading = Promise.withResolvers<void>();
  const opened = Promise.withResolvers<void>();
  /** Reads the owner's data only when the test allows it, like a busy node. */
  const slow: Pick<Peers, "stream"> = {
    async stream(...call) {
      const replies = await clients.stream(...call);
      opened.resolve();
      const late = async function* (): AsyncGenerator<Uint8Array, undefined, undefined> {
        await reading.promise;
        yield* replies;
      };
      return received(late());
    },
  };
  const cluster = new RoutedCluster();
  const port = portOf(Bun.serve({ ...LOCAL, fetch: () => new Response("done") }));
  const first = await cluster.start(port, { peers: slow });
  const owner = await cluster.start(port, { graceMs: 600_000 });
  await cluster.settled();
  const headers = { "x-shard-key": cluster.keyOf(owner) };
  const response = fetch(`http://${first.at}/`, { headers });
  await opened.promise;
  await Bun.sleep(100); // the owner has sent its response
  let hasStopped = false;
  const stopped = owner.router.stop().then(() => (hasStopped = true));
  await Bun.sleep(100);
  expect(hasStopped).toBe(false);
  reading.resolve();
  expect(await (await response).text()).toBe("done");
  await stopped;
});

test("WebSockets and event streams through a stopping node end cleanly, for keys of other nodes too", async () => {
  const server = Bun.serve<undefined>({
    ...LOCAL,
    idleTimeout: 0,
    fetch(request, self) {
      if (self.upgrade(request)) return undefined;
      const events = new ReadableStream<string>({
        start: (controller) => controller.enqueue("id: 1\ndata: 1\n\n"),
      });
      return new Response(events as unknown as ReadableStream<Uint8Array>, {
        headers: { "content-type": "text/event-stream" },
      });
    },
    websocket: { message() {} },
  });
  const port = portOf(server);
  const cluster = new RoutedCluster();
  const owner = await cluster.start(port);
  const leaving = await cluster.start(port, { graceMs: 600_000 }); // outlasts the test
  await cluster.settled();
  const target = `${leaving.at}/?x-shard-key=${encodeURIComponent(cluster.keyOf(owner))}`;
  const events = await fetch(`http://${target}`);
  const socket = new WebSocket(`ws://${target}`);
  const closed = new Promise<CloseEvent>((resolve) => (socket.onclose = resolve));
  await new Promise((resolve) => (socket.onopen = resolve));

  await leaving.router.stop();

  expect(await events.text()).toBe("id: 1\ndata: 1\n\n");
  expect(await closed).toMatchObject({ code: 1012, wasClean: true });
});
