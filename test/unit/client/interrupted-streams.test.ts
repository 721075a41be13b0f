// Streams to a real node, which the signal of a lost lock ends. Its `claim_lost` says that nothing was done.
import { afterAll, beforeAll, test } from "bun:test";
import { createClient, type HedgerowClient } from "../../../src/client/node.ts";
import { HedgerowError } from "../../../src/errors.ts";
import { expectCode } from "../../kit/errors.ts";
import { type ServedCluster, startServedCluster } from "../../kit/http/served-cluster.ts";
import { until } from "../../kit/wait.ts";

const data = new TextEncoder().encode("hello");
const lost = new HedgerowError("claim_lost", "the lock is lost");
const testsOver = Promise.withResolvers<string>();
let handled = 0;
let cluster: ServedCluster;
let client: HedgerowClient;

function hang(): Promise<string> {
  handled++;
  return testsOver.promise;
}

async function* replyAndHang(): AsyncGenerator<string> {
  yield "first";
  yield await hang();
}

beforeAll(async () => {
  const handlers = { onBroadcast: hang, onStream: replyAndHang, onStreamBroadcast: replyAndHang };
  cluster = await startServedCluster(handlers);
  client = createClient({ addresses: cluster.leader.url });
});
afterAll(async () => {
  testsOver.resolve("");
  await cluster[Symbol.asyncDispose]();
});

async function* parts() {
  yield { part: { case: "data" as const, value: data } };
}

const STREAMS: [string, (signal: AbortSignal) => AsyncIterable<unknown>][] = [
  ["broadcast", (signal) => client.broadcast({ data, skipSelf: true }, { signal })],
  ["streamToLeader", (signal) => client.streamToLeader(parts(), { signal })],
  ["streamBroadcast", (signal) => client.streamBroadcast(parts(), { signal })],
];

test.each(STREAMS)("a %s ends after its handler has begun: outcome_unknown", async (_, open) => {
  const lock = new AbortController();
  const before = handled;
  const replies = Array.fromAsync(open(lock.signal));
  await until("the handler has begun", () => handled > before);
  lock.abort(lost);
  await expectCode(replies, "outcome_unknown");
});

test.each(STREAMS)("a %s begins after the loss: claim_lost", async (_, open) => {
  await expectCode(Array.fromAsync(open(AbortSignal.abort(lost))), "claim_lost");
});

test("a spillWrite ends after a request: outcome_unknown", async () => {
  const lock = new AbortController();
  async function* requests() {
    yield { name: "orders", records: [data] };
    lock.abort(lost);
  }
  await expectCode(client.spillWrite(requests(), { signal: lock.signal }), "outcome_unknown");
});
