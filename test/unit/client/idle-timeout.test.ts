import { expect, test } from "bun:test";
import { connect } from "../../../src/client/node.ts";
import { fetchClient } from "../../../src/client/transport/http-client.ts";
import { IDLE_TIMEOUT_MS, withIdleTimeout } from "../../../src/client/transport/idle-timeout.ts";
import { HEARTBEAT_MS } from "../../../src/http/feed/heartbeats.ts";
import { SuiteCluster } from "../../kit/cluster-suite/suite-cluster.ts";
import { ManualClock } from "../../kit/manual-clock.ts";
import { until } from "../../kit/wait.ts";
import { failureOf } from "./client-kit.ts";

const REQUEST = { url: "http://127.0.0.1:9090/watch", method: "POST", header: new Headers() };

test("a body that arrives slowly or is read late has no timeout, and a silent one has", async () => {
  const clock = new ManualClock();
  const { readable, writable } = new TransformStream<Uint8Array>();
  const writer = writable.getWriter();
  const http = fetchClient(async () => new Response(readable));
  const { body } = await withIdleTimeout(http, clock)(REQUEST, false);
  const chunks = body[Symbol.asyncIterator]();
  const waitsForNode = () => until("the read waits", () => clock.timers.size === 1);
  for (const byte of [1, 2, 3]) {
    clock.pass(10 * IDLE_TIMEOUT_MS);
    const read = chunks.next();
    await waitsForNode();
    clock.pass(HEARTBEAT_MS);
    await writer.write(Uint8Array.of(byte));
    expect((await read).value).toEqual(Uint8Array.of(byte));
  }
  const failure = failureOf(chunks.next());
  await waitsForNode();
  clock.pass(IDLE_TIMEOUT_MS);
  expect((await failure).message).toStartWith("http://127.0.0.1:9090 has sent nothing for 12 s");
});

test("a request without a response fails with timeout", async () => {
  const clock = new ManualClock();
  const failure = failureOf(withIdleTimeout(() => new Promise(() => {}), clock)(REQUEST, false));
  clock.pass(IDLE_TIMEOUT_MS);
  expect((await failure).code).toBe("timeout");
});

test("a watch with an interceptor gets its batches, and can be left", async () => {
  await using nodes = await SuiteCluster.start();
  await using cluster = connect(nodes.urls, { interceptors: [(next) => next] });
  await cluster.put("watched/a", "1");
  const watch = cluster.watch({ prefix: "watched/" });
  expect((await watch.next()).value).toMatchObject({ entries: [{ value: "1" }] });
  expect((await watch.return?.())?.done).toBe(true);
});
