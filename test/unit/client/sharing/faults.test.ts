import { expect, test } from "bun:test";
import { fromBinary } from "@bufbuild/protobuf";
import { type Duration, durationMs } from "@bufbuild/protobuf/wkt";
import { connect } from "../../../../src/client/node.ts";
import { type ErrorCode, HedgerowError } from "../../../../src/errors.ts";
import { HedgerowService } from "../../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { refuse } from "../../../../src/http/error-responses.ts";
import { END_OF_STREAM_FLAG, envelope } from "../../../../src/rpc/envelopes.ts";
import { until } from "../../../kit/wait.ts";
import { type Fault, isBatch, RecordingProxy } from "./recording-proxy.ts";
import { atOnce, CALLS, outcomeOf, sharingScenes, startAll } from "./sharing-kit.ts";

const scene = sharingScenes();

const STREAM = { headers: { "content-type": "application/connect+proto" } };

/** A node's refusal of a whole stream. */
function nodeError(code: ErrorCode): Response {
  return refuse(new Request("http://node/", STREAM), new HedgerowError(code, "refused by a test"));
}

function endOfStream(json: string): Uint8Array {
  const end = envelope(Buffer.from(json));
  end[0] = END_OF_STREAM_FLAG;
  return end;
}

/** The node runs the batch, and the client gets another response. */
function replacedBy(respond: (whole: Uint8Array) => Promise<Response> | Response): Fault {
  return async (_, forward) => respond(await (await forward()).bytes());
}

const streamOf = (...parts: Uint8Array[]) => new Response(Buffer.concat(parts), STREAM);

/** A response without results: index 999 belongs to no call. */
const STRAY_RESULT = envelope(Buffer.from([0x0a, 0x05, 0x08, 0xe7, 0x07, 0x20, 0x01]));

const BREAKS: Readonly<Record<string, Fault>> = {
  "breaks within a message": replacedBy((whole) => streamOf(whole.subarray(0, 9))),
  "is empty": replacedBy(() => streamOf()),
  "ends without results": replacedBy(() => streamOf(endOfStream("{}"))),
  "is a proxy's 502": replacedBy(() => new Response(null, { status: 502 })),
  "ends with a foreign error": replacedBy(() =>
    streamOf(endOfStream('{"error":{"code":"resource_exhausted"}}')),
  ),
  "ends with a refusal after a result": replacedBy(async () =>
    streamOf(STRAY_RESULT, await nodeError("forbidden").bytes()),
  ),
};

for (const [name, fault] of Object.entries(BREAKS)) {
  test(`if a batch's response ${name}, writes with an id are repeated, and written once`, async () => {
    const { node, cluster, proxy, key } = await scene();
    proxy.atNextBatch(fault);
    const puts = await atOnce((i) => cluster.put(key(i), "", { ifVersion: "" }));
    const histories = await atOnce((i) => node.get(key(i), { limit: -1 }));
    expect(histories.map((all) => all.map(({ id }) => id))).toEqual(puts.map(({ id }) => [id]));
    const repeated = proxy.batches[0]?.calls.length ?? NaN;
    expect(proxy.alone("Put") + proxy.batched("Put")).toBe(CALLS + repeated);
  });

  test(`if a batch's response ${name}, writes without an id have an unknown outcome`, async () => {
    const { cluster, proxy, key } = await scene();
    proxy.atNextBatch(fault);
    const outcomes = await atOnce((i) => outcomeOf(cluster.put(key(i), "", { noAppend: true })));
    expect(new Set(outcomes)).toEqual(new Set(["ok", "outcome_unknown"]));
    expect(proxy.alone("Put") + proxy.batched("Put")).toBe(CALLS);
  });
}

const REFUSALS: readonly (readonly [number | string, () => Response])[] = [
  ...[302, 400, 401, 403, 404, 405, 413, 415, 421, 501].map(
    (status) => [status, () => new Response("", { status })] as const,
  ),
  ...(["not_supported", "forbidden", "too_large"] as const).map(
    (code) => [code, () => nodeError(code)] as const,
  ),
  // A gateway's errors have no detail.
  ...["unimplemented", "permission_denied"].map(
    (code) => [code, () => streamOf(endOfStream(`{"error":{"code":"${code}"}}`))] as const,
  ),
];

test.each(REFUSALS)("after a batch is refused with %p, calls go singly", async (_, refusal) => {
  const { cluster, proxy, key } = await scene();
  proxy.fault = ({ method }) => (method === "BatchWrites" ? refusal() : undefined);
  await atOnce((i) => cluster.put(key(i), "", { noAppend: true }));
  expect(proxy.alone("Put")).toBe(CALLS);
  expect(proxy.batched("Put")).toBeGreaterThan(0);
  proxy.requests = [];
  await atOnce((i) => cluster.put(key(i), ""));
  await atOnce((i) => cluster.get(key(i)));
  expect(proxy.batched("Put")).toBe(0);
  expect(proxy.batched("Get")).toBeGreaterThan(0);
});

test.each([200, 500])(
  "after a proxy's page with status %p, a batch's outcome is unknown, and later calls go singly",
  async (status) => {
    const { cluster, proxy, key } = await scene();
    proxy.fault = (request) => (isBatch(request) ? new Response("<html>", { status }) : undefined);
    const putAll = async () =>
      new Set(await atOnce((i) => outcomeOf(cluster.put(key(i), "", { noAppend: true }))));
    expect(await putAll()).toEqual(new Set(["ok", "outcome_unknown"]));
    expect(await putAll()).toEqual(new Set(["ok"]));
  },
);

test("after a node's overloaded for a batch, also writes without an id are repeated", async () => {
  const { cluster, proxy, key } = await scene();
  proxy.atNextBatch(() => nodeError("overloaded"));
  await atOnce((i) => cluster.put(key(i), "", { noAppend: true }));
  expect(proxy.alone("Put") + proxy.batched("Put")).toBeGreaterThan(CALLS);
});

test("a node's unauthenticated for a batch fails its calls, and later calls share the new token", async () => {
  let token = "old";
  const { cluster, proxy, key } = await scene({ token: () => token });
  proxy.fault = ({ headers }) =>
    headers.get("authorization") === "Bearer new"
      ? undefined
      : headers.get("content-type") === "application/proto"
        ? new Response(null, { status: 401 })
        : nodeError("unauthenticated");
  const outcomes = await atOnce((i) => outcomeOf(cluster.get(key(i))));
  expect(new Set(outcomes)).toEqual(new Set(["unauthenticated"]));
  token = "new";
  proxy.requests = [];
  await atOnce((i) => cluster.get(key(i)));
  expect(proxy.batched("Get")).toBeGreaterThan(0);
});

test("if an address hangs, the calls of its batch continue at the next one, and the batch is aborted", async () => {
  const { node, proxy, key } = await scene();
  const hanging = new RecordingProxy(node.httpUrl as string);
  await using cluster = connect([hanging.url, proxy.url], { timeoutMs: 4_000 });
  await cluster.put(key("first"), "");
  hanging.fault = ({ signal }) =>
    new Promise((resolve) => signal.addEventListener("abort", () => resolve(new Response())));
  await atOnce((i) => cluster.put(key(i), ""));
  expect(hanging.batched("Put")).toBeGreaterThan(0);
  expect(proxy.alone("Put") + proxy.batched("Put")).toBe(CALLS);
  await until("the requests end", () => hanging.batches.every(({ signal }) => signal.aborted));
});

/** Holds back the responses of batches, after the node has run them. */
function holdResults(proxy: RecordingProxy) {
  const { promise: released, resolve: release } = Promise.withResolvers<void>();
  const bodies: Buffer[] = [];
  proxy.fault = async (request, forward) => {
    if (!isBatch(request)) return undefined;
    const whole = await (await forward()).bytes();
    bodies.push(request.body);
    await released;
    return streamOf(whole);
  };
  const untilRun = (text: string) => until(() => bodies.some((body) => body.includes(text)));
  return { release, untilRun };
}

test("a write that is interrupted in a batch has an unknown outcome, and the others go on", async () => {
  const { cluster, proxy, key } = await scene();
  const results = holdResults(proxy);
  const cancel = new AbortController();
  const puts = startAll((i) =>
    outcomeOf(cluster.put(key(i), "", i === 10 ? { signal: cancel.signal } : {})),
  );
  await results.untilRun(key(10));
  cancel.abort(new HedgerowError("claim_lost", "lost by a test"));
  expect(await puts[10]).toBe("outcome_unknown");
  results.release();
  expect(new Set(await Promise.all(puts.toSpliced(10, 1)))).toEqual(new Set(["ok"]));
});

for (const kind of ["lock", "permit"] as const) {
  /** Cancels an acquisition that the node has granted in a batch, before the response arrives. */
  async function cancelGrant() {
    const { node, cluster, proxy, key } = await scene();
    const claimOf = (by: Pick<typeof cluster, "lock" | "semaphore">, i: number) =>
      kind === "lock" ? by.lock(key(i), { leaseMs: 60_000 }) : by.semaphore(key(i), 1);
    const results = holdResults(proxy);
    const cancel = new AbortController();
    const waits = startAll((i) =>
      outcomeOf(claimOf(cluster, i).tryAcquire(i === 10 ? { signal: cancel.signal } : {})),
    );
    const isFree = async () => (await outcomeOf(claimOf(node, 10).tryAcquire())) === "ok";
    await results.untilRun(key(10));
    expect(await isFree()).toBe(false);
    cancel.abort();
    expect(await waits[10]).toBe("canceled");
    const method = kind === "lock" ? "ReleaseLock" : "ReleaseSemaphore";
    const releases = () => proxy.alone(method) + proxy.batched(method);
    return { cluster, results, isFree, releases };
  }

  test(`the time in a batch counts toward the wait for a ${kind}`, async () => {
    const { node, cluster, proxy, key } = await scene();
    const claimOf = (by: Pick<typeof cluster, "lock" | "semaphore">, i: number) =>
      kind === "lock" ? by.lock(key(i)) : by.semaphore(key(i), 1);
    const held = await claimOf(node, 10).acquire();
    const results = holdResults(proxy);
    const waits = atOnce<unknown>((i) => claimOf(cluster, i).acquire());
    await results.untilRun(key(10));
    await Bun.sleep(500);
    results.release();
    const { name, input } =
      HedgerowService.method[kind === "lock" ? "acquireLock" : "acquireSemaphore"];
    const alone = () =>
      proxy.requests.find(({ method, body }) => method === name && body.includes(key(10)));
    await until("the caller waits alone", () => alone() !== undefined);
    const { wait, waited } = fromBinary(input, alone()?.body as Buffer);
    expect(durationMs(waited as Duration)).toBeGreaterThan(490);
    expect(durationMs(wait as Duration)).toBeLessThan(8_000 - 490);
    await held.release();
    await waits;
  });

  test(`close releases a ${kind} that a batch grants to a canceled caller`, async () => {
    const { cluster, results, isFree } = await cancelGrant();
    const closing = cluster.close();
    results.release();
    await closing;
    expect(await isFree()).toBe(true);
  });

  test(`a ${kind} whose grant arrives long after the cancellation is released`, async () => {
    const { results, isFree, releases } = await cancelGrant();
    await Bun.sleep(1_200); // the canceled call ends after 1 s
    results.release();
    await until("a release", () => releases() === 1);
    await until("the claim is free", isFree);
  });
}

test("close ends calls whose batch has no response", async () => {
  const { cluster, proxy, key } = await scene();
  const results = holdResults(proxy);
  const gets = startAll((i) => outcomeOf(cluster.get(key(i))));
  await results.untilRun(key(10));
  await cluster.close();
  expect(await gets[10]).toBe("stopped");
  await until("the requests end", () => proxy.batches.every(({ signal }) => signal.aborted));
  results.release();
});
