import { expect, test } from "bun:test";
import { AsyncLocalStorage } from "node:async_hooks";
import { HedgerowError } from "../../../src/errors.ts";
import { silentLogger } from "../../../src/observe/logger.ts";
import { type EndpointOptions, PeerEndpoint } from "../../../src/peers/endpoint.ts";
import { ProcessNetwork } from "../../../src/peers/memory-network.ts";
import { connectPeers } from "../../../src/peers/peer-clients.ts";
import { systemRuntime } from "../../../src/runtime/system.ts";
import { deliver, deliverRoute } from "../../kit/rpc/nodes.ts";
import { echoStream, KIND, streamRoute, texts, textsOf } from "../../kit/rpc/streams.ts";
import { failureOf, until } from "../../kit/wait.ts";

const { clock } = systemRuntime();
const ADDRESS = "a:1";

/** A node at the address, and a client of it. */
function network(options: Partial<EndpointOptions>) {
  const net = new ProcessNetwork();
  const endpoint = new PeerEndpoint({ clock, logger: silentLogger, routes: [], ...options });
  const close = net.listen(ADDRESS, endpoint);
  const clients = connectPeers({ clock, tls: () => null, network: net });
  return { clients, close };
}

/** A route that sends endlessly, and a promise of its end. */
function endless() {
  const ended = Promise.withResolvers<void>();
  const route = streamRoute(async function* (_, { signal }) {
    signal.addEventListener("abort", () => ended.resolve(), { once: true });
    for (;;) {
      yield "again";
      await Bun.sleep(1);
    }
  });
  return { route, ended: ended.promise };
}

test.each<["cancel" | "closeCaller" | "closeNode", string[]]>([
  ["cancel", ["canceled"]],
  ["closeCaller", ["stopped", "outcome_unknown"]],
  ["closeNode", ["stopped", "outcome_unknown"]],
])("after %s a stream ends on both sides", async (end, codes) => {
  const { route, ended } = endless();
  const { clients, close } = network({ streamRoutes: [route] });
  const giveUp = new AbortController();
  const options = { signal: giveUp.signal, timeoutMs: 60_000 };
  const replies = await clients.stream(ADDRESS, KIND, {}, texts(), options);
  await replies.next();
  const ends = {
    cancel: () => giveUp.abort(),
    closeCaller: () => clients.close(),
    closeNode: close,
  };
  await ends[end]();
  await ended;
  const error = await failureOf(textsOf(replies));
  expect(error).toBeInstanceOf(HedgerowError);
  expect(codes).toContain((error as HedgerowError).code);
  await clients.close();
});

test("a stream to a closed node is `unavailable`", async () => {
  const { clients, close } = network({ streamRoutes: [echoStream] });
  close();
  const stream = clients.stream(ADDRESS, KIND, {}, texts());
  expect(await failureOf(stream)).toMatchObject({ code: "unavailable" });
});

test("a caller in a tight loop does not block timers", async () => {
  const { clients } = network({ streamRoutes: [echoStream] });
  let fired = false;
  setTimeout(() => {
    fired = true;
  }, 5);
  const asking = (async () => {
    for (let calls = 0; calls < 1_000_000; calls++) {
      if (fired) return calls;
      await textsOf(await clients.stream(ADDRESS, KIND, {}, texts("x")));
    }
    return null;
  })();
  await until("the timer fires", () => fired);
  expect(await asking).not.toBeNull();
  await clients.close();
});

test("a handler does not run in the async context of the caller that opened the link", async () => {
  const storage = new AsyncLocalStorage<string>();
  const seen: unknown[] = [];
  const route = deliverRoute(async () => {
    seen.push(storage.getStore());
    return {};
  });
  const { clients } = network({ routes: [route] });
  await storage.run("first", () => clients.unary(ADDRESS, deliver, {}));
  await clients.unary(ADDRESS, deliver, {});
  expect(seen).toEqual([undefined, undefined]);
  await clients.close();
});

test("when a node leaves the network, the outcome of its calls in progress is unknown", async () => {
  let isRunning = false;
  const route = deliverRoute(() => new Promise(() => (isRunning = true)));
  const { clients, close } = network({ routes: [route] });
  const call = failureOf(clients.unary(ADDRESS, deliver, {}));
  await until("the handler runs", () => isRunning);
  close();
  expect(await call).toMatchObject({ code: "outcome_unknown" });
  await clients.close();
});
