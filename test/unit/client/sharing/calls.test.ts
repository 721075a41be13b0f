import { AsyncLocalStorage } from "node:async_hooks";
import { expect, test } from "bun:test";
import type { Interceptor } from "@connectrpc/connect";
import { createClient } from "../../../../src/client/index.ts";
import { until } from "../../../kit/wait.ts";
import { failureOf } from "../client-kit.ts";
import { atOnce, CALLS, outcomeOf, sharingScenes, startAll, untilQueued } from "./sharing-kit.ts";

const scene = sharingScenes();

test("concurrent calls of each kind share requests, and each gets its own result", async () => {
  const { cluster, proxy, key } = await scene();
  const puts = await atOnce((i) => cluster.put(key(i), `${i}`));
  const entries = await atOnce((i) => cluster.get(key(i)));
  expect(entries.map(([entry]) => [entry?.value, entry?.version])).toEqual(
    puts.map(({ version }, i) => [`${i}`, version]),
  );
  await atOnce((i) => cluster.transaction({ put: [{ key: key(i), value: "" }] }));
  await atOnce((i) => cluster.delete(key(i)));
  await atOnce((i) => cluster.purge(key(i)));
  const locks = await atOnce((i) => cluster.lock(key(i)).acquire());
  const permits = await atOnce((i) => cluster.semaphore(key(i), 1).tryAcquire({ owner: "me" }));
  await Promise.all(locks.map((held, i) => cluster.put(key(i), "", { fence: held })));
  await Promise.all(locks.map((held) => held.release()));
  await Promise.all(permits.map((held) => held.release()));
  expect(await atOnce((i) => outcomeOf(cluster.semaphore(key(i), 1).tryAcquire()))).not.toContain(
    "taken",
  );
  const methods = ["Put", "Get", "Transact", "Delete", "Purge"];
  methods.push("AcquireLock", "ReleaseLock", "AcquireSemaphore", "ReleaseSemaphore");
  expect(methods.filter((method) => proxy.batched(method) === 0)).toEqual([]);
  expect(proxy.alone("Get") + proxy.batched("Get")).toBe(CALLS);
});

test("640 calls at once go in batches of at most 256 calls and 256 KiB", async () => {
  const { cluster, proxy, key } = await scene();
  await atOnce((i) => cluster.get(key(i)), 640);
  await atOnce((i) => cluster.put(key(i), "v".repeat(20_000)), 64);
  expect(proxy.batched("Get") + proxy.alone("Get")).toBe(640);
  expect(proxy.batched("Put") + proxy.alone("Put")).toBe(64);
  expect(Math.min(proxy.batched("Get") / 640, proxy.batched("Put") / 64)).toBeGreaterThan(0.5);
  for (const { calls, body } of proxy.batches) {
    expect(calls.length).toBeLessThanOrEqual(256);
    expect(body.length).toBeLessThanOrEqual(256 * 1024);
  }
});

test("a bad call in a batch has the error of a lone call, and fails no other", async () => {
  const { cluster, proxy, key } = await scene();
  await cluster.put(key("used"), "");
  const conflict = () => failureOf(cluster.put(key("used"), "", { ifVersion: "" }));
  const invalid = () => failureOf(cluster.put("", ""));
  const fieldsOf = (errors: Error[]) => errors.map((error) => [error.message, { ...error }]);
  const alone = [await conflict(), await invalid()];
  const good = atOnce((i) => cluster.put(key(i), ""));
  expect(fieldsOf(await Promise.all([conflict(), invalid()]))).toEqual(fieldsOf(alone));
  await good;
  expect(alone.map(({ code }) => code)).toEqual(["conflict", "invalid_argument"]);
  expect(proxy.batches.some(({ body }) => body.includes(key("used")))).toBe(true);
});

test("acquisitions that wait hold back no other call", async () => {
  const { node, cluster, proxy, key } = await scene();
  const taken = await atOnce((i) => node.lock(key(i)).acquire());
  const waits = startAll((i) => cluster.lock(key(i)).acquire());
  await atOnce((i) => cluster.withLock(key(`free ${i}`), () => {}));
  await until("each waits alone", () => proxy.alone("AcquireLock") >= CALLS);
  await cluster.withLock(key("free"), () => {});
  expect(await Promise.race([...waits, "all wait"])).toBe("all wait");
  await Promise.all(taken.map((held) => held.release()));
  const acquired = await Promise.all(waits);
  expect(acquired.map(({ signal }) => signal.aborted)).not.toContain(true);
  await Promise.all(acquired.map((held) => held.release())); // else `close` waits 5 s for their work
});

test("a value of 2 MiB is read alone, and holds back no other get of its batch", async () => {
  const { cluster, proxy, key } = await scene();
  const value = "v".repeat(2 * 1024 * 1024);
  await cluster.put(key("large"), value);
  const { promise: released, resolve: release } = Promise.withResolvers<undefined>();
  proxy.fault = ({ method, body }) =>
    method === "Get" && body.includes(key("large")) ? released : undefined;
  const gets = startAll((i) => cluster.get(key(i === 10 ? "large" : i)));
  await Promise.all(gets.toSpliced(10, 1));
  release(undefined);
  expect((await gets[10])?.[0]?.value === value).toBe(true);
  expect(proxy.batches.some(({ body }) => body.includes(key("large")))).toBe(true);
});

test("a write that is canceled in the queue is never sent, and keeps its signal's reason", async () => {
  const { node, cluster, proxy, key } = await scene();
  const held = await cluster.lock(key("lock")).acquire();
  const others = atOnce((i) => cluster.put(key(i), ""));
  const put = outcomeOf(cluster.put(key("canceled"), "", { signal: held.signal }));
  await untilQueued();
  (held as unknown as { lose(why: string): void }).lose("a test");
  expect(await put).toBe("claim_lost");
  await others;
  await held.release();
  expect(proxy.saw(key("canceled"))).toBe(false);
  expect(await node.get(key("canceled"))).toEqual([]);
});

test("a write that times out in the queue is never sent, and fails with overloaded", async () => {
  const { proxy, key } = await scene();
  const client = createClient({ addresses: proxy.url });
  await client.put({ key: key("first") });
  await Bun.sleep(1); // a new turn, in which no call waits for the event loop
  const others = atOnce((i) => client.put({ key: key(i) }));
  const put = outcomeOf(client.put({ key: key("late") }, { timeoutMs: 300 }));
  await untilQueued();
  Bun.sleepSync(300);
  expect(await put).toBe("overloaded");
  await others;
  expect(proxy.saw(key("late"))).toBe(false);
});

// Of 2,000 calls most wait in the client's limiter.
test.each([CALLS, 2_000])(
  "of %d calls each has its own token, and only calls with the same one share a request",
  async (count) => {
    const tenant = new AsyncLocalStorage<string>();
    const { cluster, proxy, key } = await scene({ token: () => tenant.getStore() });
    const tenants = ["red", "blue"];
    const get = (name: string) => tenant.run(name, () => cluster.get(key(name)));
    await atOnce((i) => get(tenants[i % 2] as string), count);
    expect(proxy.batches.length).toBeGreaterThan(0);
    for (const { headers, body } of proxy.requests) {
      const owners = tenants.filter((name) => body.includes(key(name)));
      expect([headers.get("authorization")]).toEqual(owners.map((name) => `Bearer ${name}`));
    }
  },
);

test("interceptors and a user's fetch see each call, and shareRequests turns sharing off", async () => {
  const seen: string[] = [];
  const interceptor: Interceptor = (next) => (request) => {
    seen.push(request.url);
    return next(request);
  };
  const ownFetch = (url: string, init: RequestInit) => {
    seen.push(url);
    return fetch(url, init);
  };
  for (const options of [
    { interceptors: [interceptor] },
    { interceptors: [interceptor], shareRequests: true },
    { fetch: ownFetch },
    { shareRequests: false },
  ]) {
    const { cluster, proxy, key } = await scene(options);
    await atOnce((i) => cluster.get(key(i)));
    expect(proxy.alone("Get")).toBe(CALLS);
  }
  expect(seen.filter((url) => url.endsWith("/Get"))).toHaveLength(3 * CALLS);
});

test.each(["interceptors", "fetch"] as const)(
  "with shareRequests always beside %s, calls and watches share requests, which all pass through it",
  async (option) => {
    const seen: string[] = [];
    const note = (url: string) => seen.push(url.slice(url.lastIndexOf("/") + 1));
    const interceptor: Interceptor = (next) => (request) => {
      note(request.url);
      return next(request);
    };
    const ownFetch = (url: string, init: RequestInit) => {
      note(url);
      return fetch(url, init);
    };
    const observer = option === "fetch" ? { fetch: ownFetch } : { interceptors: [interceptor] };
    const { cluster, proxy, key } = await scene({ ...observer, shareRequests: "always" });
    seen.length = 0; // the scene has made a put
    await atOnce((i) => cluster.put(key(i), `${i}`));
    const outcomes = await atOnce((i) => outcomeOf(cluster.put(key(i), "", { ifVersion: "" })));
    expect(new Set(outcomes)).toEqual(new Set(["conflict"]));
    expect(proxy.batched("Put")).toBeGreaterThan(0);
    expect(seen.filter((name) => name.startsWith("Batch"))).toHaveLength(proxy.batches.length);
    expect(seen.filter((name) => name === "Put")).toHaveLength(proxy.alone("Put"));

    const mirrors = [await cluster.mirror(key("a")), await cluster.mirror(key("b"))];
    await Promise.all([cluster.put(key("a"), ""), cluster.put(key("b"), "")]);
    await until("both mirrors have their key", () => mirrors.every(({ size }) => size === 1));
    expect(seen).toEqual(expect.arrayContaining(["WatchFeed", "ChangeFeed"]));
    expect(seen).not.toContain("WatchPrefix");
  },
);

test("createClient shares by fetch, except for acquisitions and calls that use headers", async () => {
  const { proxy, key } = await scene();
  const client = createClient({ addresses: proxy.url });
  expect(Object.keys(client).filter((name) => name.startsWith("batch"))).toEqual([]);
  for (const options of [{ headers: { a: "b" } }, { onHeader() {} }, { onTrailer() {} }])
    await atOnce((i) => client.get({ key: key(i) }, options));
  await atOnce((i) => client.acquireLock({ name: key(i) }));
  expect(proxy.batches).toEqual([]);
  await atOnce((i) => client.put({ key: key(i), value: `${i}` }));
  const responses = await atOnce((i) => client.get({ key: key(i) }));
  expect(responses.map(({ entries }) => Number(entries[0]?.value))).toEqual([
    ...Array(CALLS).keys(),
  ]);
  expect(Math.min(proxy.batched("Put"), proxy.batched("Get"))).toBeGreaterThan(0);
});
