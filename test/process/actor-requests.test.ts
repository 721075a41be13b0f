// Concurrent calls of actors share requests to a real node.
import { expect, setDefaultTimeout, spyOn, test } from "bun:test";
import { join } from "node:path";
import { actor, attach, connect, method } from "../../src/client/node.ts";
import * as batchProbe from "../../src/client/transport/sharing/batch-probe.ts";
import { silentLogger } from "../../src/observe/logger.ts";
import { RealProxy } from "../interop/proxy-kit.ts";
import { atEnd, temporaryFolder } from "../kit/at-end.ts";
import { serve } from "../kit/cli/serve-kit.ts";
import { LAST_RELEASE } from "../kit/released.ts";
import { until } from "../kit/wait.ts";
import { isBatch, RecordingProxy } from "../unit/client/sharing/recording-proxy.ts";
import { atOnce, CALLS, outcomeOf, startAll } from "../unit/client/sharing/sharing-kit.ts";

setDefaultTimeout(120_000);

/** A node with a worker for `counters/`, and none for `absent/`. The method `wait` lasts until `finish`. */
async function start(flags: readonly string[] = [], program?: readonly string[]) {
  const prefixes = ["--state-prefix", "counters/", "--state-prefix", "absent/"];
  const all = ["--workers", "--shards", "7", ...prefixes, ...flags];
  const node = await serve(await temporaryFolder(), all, program);
  const finished = Promise.withResolvers<void>();
  const signals = new Map<string, AbortSignal>();
  const methods = {
    add: method([], (counter: { count: number }) => ++counter.count),
    wait: method([], async (_: { count: number }, step) => {
      signals.set(step.key, step.signal);
      await finished.promise;
    }),
  };
  const Counter = actor({ prefix: "counters/", initial: { count: 0 }, methods });
  const worker = await attach(node.url, { actors: [Counter], logger: silentLogger });
  atEnd(() => worker.close());
  const coldClientOf = (url: string) => {
    let gate: Promise<void> | undefined;
    let arrived = 0;
    const token = async () => {
      arrived++;
      await gate;
      return "any-0123456789abcdef";
    };
    const cluster = connect(url, { logger: silentLogger, timeoutMs: 60_000, token });
    atEnd(() => cluster.close());
    const counter = (id: number | string) => cluster.actor(Counter, `${id}`);
    /** Starts calls that share one request. A busy client would spread them over several ticks, so their tokens hold them. */
    const together = async <T>(startCalls: () => Promise<T>[]): Promise<Promise<T>[]> => {
      const open = Promise.withResolvers<void>();
      [gate, arrived] = [open.promise, 0];
      const lone = counter("lone").add();
      await until("the first call waits", () => arrived === 1);
      const calls = startCalls();
      await until("all calls wait", () => arrived === 1 + calls.length);
      open.resolve();
      await lone;
      return calls;
    };
    return { cluster, counter, together };
  };
  /** A client whose empty batch was served, so its next calls share a request. */
  const clientOf = async (url: string) => {
    using probes = spyOn(batchProbe, "probeBatches");
    const client = coldClientOf(url);
    await Promise.all(await client.together(() => startAll(() => client.counter("cold").add(), 2)));
    expect(await probes.mock.results[0]?.value).toBe(true);
    return client;
  };
  const proxy = new RecordingProxy(node.url);
  const client = await clientOf(proxy.url);
  proxy.requests = [];
  const finish = () => finished.resolve();
  return { ...client, node, proxy, clientOf, coldClientOf, signals, finish };
}

test("a slow call delays no other key's reply in its request, also behind nginx and HAProxy", async () => {
  const { node, proxy, clientOf, finish, signals } = await start();
  const http = [new URL(node.url).host];
  const urls = [proxy.url];
  for (const name of ["nginx", "haproxy"] as const) {
    const real = await RealProxy.start(name, { http, grpc: http });
    atEnd(() => real[Symbol.asyncDispose]());
    urls.push(real.url);
  }
  const slow: unknown[] = [];
  for (const [i, url] of urls.entries()) {
    const { counter, together } = await clientOf(url);
    const [waiting, fast] = await together<unknown>(() => [
      counter(`slow ${i}`).wait(),
      counter("fast").add(),
    ]);
    slow.push(waiting);
    expect(await fast).toBe(i + 1);
  }
  expect(proxy.batches.at(-1)?.calls).toHaveLength(2);
  await until("all slow calls run", () => signals.size === urls.length);
  finish();
  await Promise.all(slow);
});

test("the calls for an absent service fill only its share, and delay no other prefix in their request", async () => {
  const { cluster, counter, together, proxy } = await start(["--max-calls", "64"]);
  const leave = new AbortController();
  const { signal } = leave;
  const absent = (i: number) => outcomeOf(cluster.sendToOwner(`absent/${i}`, "", { signal }));
  const calls = await together<unknown>(() => [...startAll(absent, 100), counter(1).add()]);
  expect(await calls.pop()).toBe(1);
  expect(proxy.batches[0]?.calls).toHaveLength(101);
  leave.abort();
  expect(await Promise.all(calls)).not.toContain("ok");
});

test("a canceled call's handler gets its signal, while another call of its request goes on", async () => {
  const { counter, together, proxy, signals, finish } = await start();
  const leave = new AbortController();
  const calls = await together(() => [
    outcomeOf(counter("kept").wait()),
    outcomeOf(counter("canceled").with({ signal: leave.signal }).wait()),
  ]);
  await until("both handlers run", () => signals.size === 2);
  leave.abort();
  await until("the handler has its signal", () => signals.get("counters/canceled")?.aborted);
  expect(signals.get("counters/kept")?.aborted).toBe(false);
  finish();
  expect(await calls[0]).toBe("ok");
  expect([proxy.batches[0]?.calls.length, proxy.alone("CancelWait")]).toEqual([2, 1]);
});

test("if a batch's response is lost, each call has run once, and only the one with an id gets its result", async () => {
  const { counter, together, proxy } = await start();
  proxy.atNextBatch(async (_, forward) => {
    await (await forward()).bytes();
    return new Response("", { headers: { "content-type": "application/connect+proto" } });
  });
  const calls = await together(() => [
    outcomeOf(counter(0).add()),
    outcomeOf(counter(1).with({ id: "once" }).add()),
  ]);
  expect(await Promise.all(calls)).toEqual(["outcome_unknown", "ok"]);
  expect(await atOnce((i) => counter(i).add(), 2)).toEqual([2, 2]);
});

test("behind a proxy that forwards each batch and then responds with 404, each call runs once", async () => {
  const { coldClientOf, proxy } = await start();
  proxy.fault = async (request, forward) => {
    if (!isBatch(request)) return undefined;
    await (await forward()).bytes();
    return new Response("no such page", { status: 404 });
  };
  const { counter, together } = coldClientOf(proxy.url);
  for (const count of [1, 2]) {
    const calls = await together(() => startAll((i) => counter(i).add(), 2));
    expect(await Promise.all(calls)).toEqual([count, count]);
  }
});

test("a call's step goes on after its timeout while a retry waits, and runs once", async () => {
  const { counter, signals, finish } = await start();
  const call = (timeoutMs: number) =>
    outcomeOf(counter("slow").with({ id: "one", timeoutMs }).wait());
  const [first, retry] = [call(2_000), call(60_000)];
  const signal = await until("the handler runs", () => signals.get("counters/slow"));
  expect(await first).not.toBe("ok");
  finish();
  expect([await retry, signals.get("counters/slow") === signal]).toEqual(["ok", true]);
});

test("at a node of the last release concurrent calls run once, and after one batch they go singly", async () => {
  const main = await LAST_RELEASE.extract(join(await temporaryFolder(), "released"));
  const { counter, together, proxy } = await start([], [process.execPath, main]);
  for (const count of [1, 2]) {
    const calls = await together(() =>
      startAll((i) =>
        counter(i)
          .with({ id: `${count}` })
          .add(),
      ),
    );
    expect(await Promise.all(calls)).toEqual(Array(CALLS).fill(count));
  }
  expect([proxy.batches.length, proxy.alone("SendToOwnerOnce")]).toEqual([1, 2 * CALLS]);
});
