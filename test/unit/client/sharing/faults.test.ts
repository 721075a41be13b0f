import { expect, test } from "bun:test";
import { type ErrorCode, HedgerowError } from "../../../../src/errors.ts";
import { refuse } from "../../../../src/http/error-responses.ts";
import { END_OF_STREAM_FLAG, envelope } from "../../../../src/rpc/envelopes.ts";
import { until } from "../../../kit/wait.ts";
import { type Fault, isBatch, type RecordingProxy } from "./recording-proxy.ts";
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
