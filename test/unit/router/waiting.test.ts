import { expect, test } from "bun:test";
import type { ServerResponse } from "node:http";
import type { Peers } from "../../../src/rpc/port.ts";
import { peers, runtime } from "../../kit/rpc/nodes.ts";
import { stallFreeClock } from "../../kit/manual-clock.ts";
import { LOCAL, portOf, RoutedCluster, startServer, twoNodes } from "./cluster.ts";

test("an event stream without a first event follows its key through any number of moves", async () => {
  const quiet = new Set<ServerResponse>();
  // Sends the head with the first event. Bun.serve sends it at once.
  const port = await startServer((_, response) => {
    quiet.add(response.setHeader("content-type", "text/event-stream"));
  });
  const { cluster, a, b } = await twoNodes(port, port, { drainMs: 600_000 }); // outlasts the test
  const headers = { "x-shard-key": cluster.keyOf(a), accept: "text/event-stream" };
  const responses = [a, b].map(({ at }) => fetch(`http://${at}/`, { headers }));
  const opened = async () => {
    while (quiet.size < 2) await Bun.sleep(5);
  };
  for (const mayOwn of [false, true, false, true]) {
    await opened();
    quiet.clear();

    await a.owners.participate(mayOwn);
    await opened();
  }
  for (const stream of quiet) stream.write("data: first\n\n");
  for (const response of await Promise.all(responses)) {
    const { value } = (await response.body?.getReader().read()) ?? {};
    expect([response.status, new TextDecoder().decode(value)]).toEqual([200, "data: first\n\n"]);
  }
});

test("a request for a silent node's key is handled as soon as another node owns the key", async () => {
  const port = portOf(Bun.serve({ ...LOCAL, fetch: () => new Response("done") }));
  const clients = peers();
  const isAsked = Promise.withResolvers<void>();
  const cluster = new RoutedCluster();
  const silent = await cluster.start(port);
  const toSilent: Pick<Peers, "stream"> = {
    stream(address, ...call) {
      if (address !== silent.address) return clients.stream(address, ...call);
      isAsked.resolve();
      return new Promise(() => {});
    },
  };
  const clock = stallFreeClock();
  const entry = await cluster.start(port, { peers: toSilent, runtime: { ...runtime, clock } });
  await cluster.settled();
  const headers = { "x-shard-key": cluster.keyOf(silent) };
  const response = fetch(`http://${entry.at}/`, { method: "POST", headers });
  await isAsked.promise;
  const start = clock.now();
  await silent.owners.participate(false);
  expect(await (await response).text()).toBe("done");
  expect(clock.now() - start).toBeLessThan(2_000);
});
