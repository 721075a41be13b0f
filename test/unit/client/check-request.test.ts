import { afterAll, beforeAll, expect, test } from "bun:test";
import { createClient } from "../../../src/client/index.ts";
import { type ServedCluster, startServedCluster } from "../../kit/http/served-cluster.ts";
import { failureOf, httpServer } from "./client-kit.ts";

// biome-ignore lint/suspicious/noExplicitAny: these callers use no types.
type Untyped = any;

let cluster: ServedCluster;
beforeAll(async () => {
  cluster = await startServedCluster();
});
afterAll(() => cluster[Symbol.asyncDispose]());

const put = { key: "k", value: "v" };
const REFUSED: [string, (client: Untyped) => Promise<unknown>][] = [
  ['transact: the request has no field "if": there are conditions,', (c) => c.transact({ if: [] })],
  ['puts[] has no field "tll"', (c) => c.transact({ puts: [{ ...put, tll: 5 }] })],
  [
    "puts[].ttl is a string: give an object with seconds",
    (c) => c.transact({ puts: [{ ttl: "1s" }] }),
  ],
  ["puts[].value is a number: give a string", (c) => c.transact({ puts: [{ value: 5 }] })],
  ["has a lone surrogate", (c) => c.transact({ puts: [{ value: "a\ud800" }] })],
  ["deletes is a string: give an array", (c) => c.transact({ deletes: "k" })],
  ["list: the request is a string: give an object with prefix", (c) => c.list("flags/")],
  ['has no field "key"', (c) => Array.fromAsync(c.watchPrefix({ key: "k" }))],
  ["put: value is an object: give a string", (c) => c.put({ key: "k", value: { a: 1 } })],
  ["put: value is a number: give a string", (c) => c.put({ key: "k", value: 5 })],
  ['put: the request has no field "ttl": use transact', (c) => c.put({ ...put, ttl: "1s" })],
  ["send: data is a string: give a Uint8Array", (c) => c.send({ data: "hello" })],
  ["invalid uint32: -1", (c) => c.acquireLock({ name: "l", leaseMs: -1 })],
  ["headers are invalid", (c) => c.put(put, { headers: { a: "b\nc" } })],
];

test.each(REFUSED)("a faulty request is not sent, and fails with: %s", async (message, call) => {
  const { url, seen } = httpServer(() => new Response(null, { status: 502 }));
  const retried: unknown[] = [];
  const client = createClient({ addresses: url, onRetry: (error) => retried.push(error) });
  expect(await failureOf(call(client))).toMatchObject({
    code: "invalid_argument",
    message: expect.stringContaining(message),
  });
  expect([seen.requests, retried]).toEqual([0, []]);
});

test("a faulty message in a stream of requests fails the call with invalid_argument", async () => {
  const client: Untyped = createClient({ addresses: cluster.leader.url });
  async function* requests() {
    yield { name: "orders", records: ["text"] };
  }
  expect(await failureOf(client.spillWrite(requests()))).toMatchObject({
    code: "invalid_argument",
    message: expect.stringContaining("records[] is a string"),
  });
});
