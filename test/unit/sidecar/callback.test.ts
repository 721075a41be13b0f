import { expect, test } from "bun:test";
import { HedgerowError } from "../../../src/errors.ts";
import { WARN_EVERY_MS } from "../../../src/sidecar/callback.ts";
import { sign } from "../../../src/sidecar/signature.ts";
import { freePort } from "../../kit/ports.ts";
import { ManualClock } from "../../kit/manual-clock.ts";
import { until } from "../../kit/wait.ts";
import { bytes, callback, context, problemOf, runtime, service } from "./kit.ts";

/** The `hedgerow-` headers. */
const metadataOf = (headers: Headers) =>
  Object.fromEntries([...headers].filter(([name]) => name.startsWith("hedgerow-")));

test("the request's body has the bytes, its headers the metadata, and the response's body is the reply", async () => {
  const all = Uint8Array.from({ length: 256 }, (_, i) => i);
  const seen = Promise.withResolvers<{ request: Request; body: Uint8Array }>();
  const url = service(async (request) => {
    seen.resolve({ request, body: await request.bytes() });
    return new Response(all.toReversed(), { status: 202 });
  });
  url.search = "?a=b%20c";
  const before = Math.floor(Date.now() / 1e3);
  expect(await callback(url).handle(all, context({ attempt: 3 }))).toEqual(all.toReversed());
  const { request, body } = await seen.promise;
  expect([request.method, request.url, body]).toEqual(["POST", url.href, all]);
  expect(request.headers.get("content-type")).toBe("application/octet-stream");
  const metadata = metadataOf(request.headers);
  const { "hedgerow-timestamp": timestamp, "hedgerow-timeout-ms": timeoutMs, ...rest } = metadata;
  expect(rest).toEqual({
    "hedgerow-attempt": "3",
    "hedgerow-from": "10.0.0.2:8080",
    "hedgerow-id": "ID",
    "hedgerow-kind": "send",
    "hedgerow-label": "a%20label%2F%C3%BC",
    "hedgerow-node": "10.0.0.1:8080",
    "hedgerow-token": "1735787045123456",
  });
  expect(Number(timestamp)).toBeWithin(before, Date.now() / 1e3 + 1);
  expect(Number(timeoutMs)).toBeWithin(60_000 - (Date.now() - before * 1e3) - 1, 60_001);
});

test("a message to the owner of a key has the key, its lock and its token, all signed", async () => {
  const seen: Headers[] = [];
  const url = service(({ headers }) => {
    seen.push(headers);
    return new Response();
  });
  const keys = ["k".repeat(32)];
  const { handle } = callback(url, { kind: "key", keys: () => keys });
  const claim = { key: "caf\u00e9 1", name: "hedge/spindle/shard/app/7", token: "17" };
  await handle(bytes("x"), { ...context(), ...claim });
  const headers = metadataOf(seen[0] as Headers);
  expect(headers).toMatchObject({
    "hedgerow-key": "caf%C3%A9%201",
    "hedgerow-lock": claim.name,
    "hedgerow-token": "17",
    "hedgerow-signature": sign(
      { method: "POST", target: url.pathname, headers, body: bytes("x") },
      keys,
    ),
  });
});

test("no content is an empty reply", async () => {
  const { handle } = callback(service(() => new Response(null, { status: 204 })));
  expect(await handle(bytes("x"), context())).toEqual(new Uint8Array());
});

test.each([
  [500, "no stock\nat line 3", "no stock"],
  [404, "\n\n  not here  \r\nmore", "not here"],
  [503, "", "responded with 503"],
  [409, "x".repeat(10_000), "x".repeat(500)],
  [502, "x".repeat(100_000), "responded with 502"],
])(
  "status %i gives an error with the first line of the response, which is not logged",
  async (status, text, said) => {
    const { handle, logger } = callback(service(() => new Response(text, { status })));
    const error = await handle(bytes("x"), context()).catch((thrown: unknown) => thrown);
    expect(HedgerowError.is(error, "handler_failed")).toBe(true);
    expect((error as Error).message).toEndWith(said);
    expect(logger.lines.join()).toContain(`status ${status}`);
    // The log must not repeat the response, which may contain a user's value.
    if (text !== "") expect(logger.lines.join()).not.toContain(text.trim().slice(0, 8));
  },
);

test("a redirect is not followed", async () => {
  const target = service(() => new Response("stolen"));
  for (const status of [301, 302, 303, 307, 308]) {
    const url = service(() => Response.redirect(target.href, status));
    expect(await problemOf(callback(url).handle(bytes("x"), context()))).toEndWith(
      `responded with ${status}: redirects are not followed`,
    );
  }
});

test("a reply over the limit is rejected, announced or not, and none is decompressed", async () => {
  const sizeOrProblem = (answer: () => Response, maxReplyBytes?: number) =>
    callback(service(answer), { maxReplyBytes })
      .handle(bytes("x"), context())
      .then(
        ({ length }) => length,
        (error: Error) => error.message,
      );
  const large = new Uint8Array(1_001);
  const tooLarge = expect.stringContaining("the reply is over 1000 bytes");
  expect(await sizeOrProblem(() => new Response(large), 1_000)).toEqual(tooLarge);
  const streamed = () => new Response(new Blob([large]).stream());
  expect(await sizeOrProblem(streamed, 1_000)).toEqual(tooLarge);
  expect(await sizeOrProblem(() => new Response(large.subarray(1)), 1_000)).toBe(1_000);
  const packed = Bun.gzipSync(new Uint8Array(1_000_000));
  const gzip = () => new Response(packed, { headers: { "content-encoding": "gzip" } });
  expect(await sizeOrProblem(gzip)).toEqual(expect.stringContaining("responded in gzip"));
});

/** A service that never responds, and a message to it whose sender has timed out. */
async function abandonedRequest() {
  const clock = new ManualClock();
  const state = { isOpen: false };
  const url = service((request) => {
    state.isOpen = true;
    request.signal.addEventListener("abort", () => (state.isOpen = false));
    return new Promise(() => {});
  });
  const made = callback(url, { runtime: { ...runtime, clock }, graceMs: 60_000 });
  const sender = new AbortController();
  const problem = problemOf(made.handle(bytes("x"), context({ signal: sender.signal })));
  await until("the service has the request", () => state.isOpen);
  sender.abort(new HedgerowError("timeout", "over"));
  return { ...made, clock, state, problem };
}

test("a request stays open after its sender has left, until the end of the grace period", async () => {
  const { clock, state, problem, logger } = await abandonedRequest();
  clock.pass(59_999);
  expect(await Promise.race([problem, Bun.sleep(50)])).toBeUndefined();
  expect(state.isOpen).toBe(true);
  clock.pass(1);
  expect(await problem).toBe("over");
  await until("the request is closed", () => !state.isOpen);
  expect(logger.lines).toEqual([
    expect.stringContaining("no response in time"),
    expect.stringContaining("no response within --callback-grace"),
  ]);
});

test("a stop closes a request in its grace period, and leaves no timer", async () => {
  const { clock, state, problem, close } = await abandonedRequest();
  close();
  expect(await problem).toBe("the node is stopping");
  await until("the request is closed", () => !state.isOpen);
  clock.pass(100); // ends the limiter's turn
  expect(clock.timers.size).toBe(0);
});

test("a dead service gives a clear error, and one warning in half a minute", async () => {
  const schedule = runtime.clock.schedule.bind(runtime.clock);
  const clock = Object.assign(new ManualClock(), { schedule });
  const url = new URL(`http://127.0.0.1:${freePort()}/@team/messages?key=secret`);
  const { handle, logger } = callback(url, { runtime: { ...runtime, clock } });
  const fail = async () =>
    expect(await problemOf(handle(bytes("x"), context()))).toBe(
      `the service at ${url.origin}/@team/messages cannot be reached: ECONNREFUSED`,
    );
  for (let i = 0; i < 3; i++) await fail();
  expect(logger.lines).toHaveLength(1);
  clock.pass(WARN_EVERY_MS);
  await fail();
  expect(logger.lines).toHaveLength(2);
  expect(logger.lines[1]).toContain('"failures":3');
  expect(logger.lines.join()).not.toContain("secret");
});

test("a starting service gets the message once it listens", async () => {
  const port = freePort();
  const clock = new ManualClock();
  const url = new URL(`http://127.0.0.1:${port}/`);
  const { handle } = callback(url, { runtime: { ...runtime, clock } });
  const reply = handle(bytes("x"), context());
  await until("the first attempt has failed", () => clock.timers.size > 0);
  let requests = 0;
  service(() => new Response(`request ${++requests}`), port);
  clock.pass(1_000);
  expect(new TextDecoder().decode(await reply)).toBe("request 1");
});

test("the number of waiting messages is limited; a wait ends with its sender, and nothing is sent then", async () => {
  let release = Promise.withResolvers<void>();
  let requests = 0;
  const url = service(async () => {
    requests++;
    await release.promise;
    return new Response("ok");
  });
  const { handle, logger } = callback(url);
  const send = (count: number, data: Uint8Array) =>
    Array.from({ length: count }, () => handle(data, context()));
  const small = bytes("x");
  const running = send(12, small);
  await until("twelve messages are sent", () => requests === 12);
  running.push(...send(1, small));
  const sender = new AbortController();
  const waiting = Array.from({ length: 1_023 }, () =>
    problemOf(handle(small, context({ signal: sender.signal }))),
  );
  expect(await problemOf(handle(small, context()))).toBe(
    "service: 1024 calls are waiting here already: try again later",
  );
  expect(logger.lines).toEqual([expect.stringContaining("raise --callback-concurrency")]);
  sender.abort(new HedgerowError("timeout", "over"));
  expect(new Set(await Promise.all(waiting))).toEqual(new Set(["over"]));
  expect(requests).toBe(12);
  release.resolve();
  await Promise.all(running);
  expect(requests).toBe(13);

  release = Promise.withResolvers();
  const large = new Uint8Array(4 * 1024 * 1024);
  const twelve = send(12, large);
  await until("twelve messages are sent", () => requests === 25);
  const sixteen = send(16, large);
  expect(await problemOf(handle(large, context()))).toContain("16 calls are waiting");
  release.resolve();
  await Promise.all([...twelve, ...sixteen]);
});

test("a message that waits until shortly before its deadline fails with the cause", async () => {
  const release = Promise.withResolvers<void>();
  const { handle } = callback(service(() => release.promise.then(() => new Response())));
  const running = Array.from({ length: 12 }, () => handle(bytes("x"), context()));
  const waiting = handle(bytes("x"), context({ timeoutMs: 100 }));
  const message = expect.stringContaining(
    "not started, 12 requests to the service are open already",
  );
  await expect(waiting).rejects.toMatchObject({ error: { code: "unavailable", message } });
  release.resolve();
  await Promise.all(running);
});
