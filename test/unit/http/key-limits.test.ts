import { expect, test } from "bun:test";
import type { LogEntry } from "../../../src/api/keys.ts";
import { IS_ADMITTED } from "../../../src/concurrency/call-gate.ts";
import { HEARTBEAT_MS } from "../../../src/http/feed/heartbeats.ts";
import type { WatchBatch } from "../../../src/api/watches.ts";
import { fromConnectError } from "../../../src/rpc/errors.ts";
import { systemClock } from "../../../src/runtime/system.ts";
import { fakeNode } from "../../kit/http/fake-node.ts";
import { loneApi } from "../../kit/http/lone-api.ts";
import { ManualClock } from "../../kit/manual-clock.ts";
import { failureOf, until, untilStill } from "../../kit/wait.ts";
import { ClientListeners } from "./client-listeners.ts";

const WRITTEN = { id: "1", version: "1", timestamp: 1 };
const ENTRY: LogEntry = { ...WRITTEN, key: "k", value: "x".repeat(500_000), leader: "a:1" };

const codeOf = async (call: Promise<unknown>) =>
  fromConnectError((await failureOf(call)) as never).code;

/** A fake write that ends at `finish`, and records whether it came with the gate's admission. */
function slowWrites() {
  const { promise, resolve: finish } = Promise.withResolvers<void>();
  const admitted: unknown[] = [];
  const write = async (_: unknown, options: object = {}) => {
    admitted.push(Reflect.get(options, IS_ADMITTED));
    await promise;
    return WRITTEN;
  };
  const node = fakeNode({ transaction: write, delete: write as never, purge: write as never });
  return { node, admitted, finish };
}

test("writes and lists count against --max-calls, and no later limit applies to the writes", async () => {
  const { node, admitted, finish } = slowWrites();
  const api = loneApi(node, systemClock(), { maxCalls: 3, maxStreams: 1 });
  await using listeners = await ClientListeners.open(node, { api });
  const client = listeners.client("Connect");
  const writes = () => [
    client.transact({}),
    client.delete({ key: "k" }),
    client.purge({ key: "k" }),
  ];
  const busy = writes();
  await until("three writes", () => admitted.length === 3);
  const codes = await Promise.all([...writes(), client.list({})].map(codeOf));
  finish();
  await Promise.all(busy);
  expect(codes).toEqual(Array(4).fill("overloaded"));
  expect(admitted).toEqual([true, true, true]);
});

test("a transaction's bytes count against the gate's 256 MiB", async () => {
  const { node, admitted, finish } = slowWrites();
  const api = loneApi(node, systemClock());
  await using listeners = await ClientListeners.open(node, { api });
  const client = listeners.client("Connect");
  api.calls.keys.enter({ calls: 1, bytes: 256 * 1024 * 1024 - 1_000 });
  const puts = ["a", "b"].map((key) => ({ key, value: "x".repeat(500) }));
  const busy = client.transact({ puts });
  await until("the first transaction", () => admitted.length === 1);
  const code = await codeOf(client.transact({ puts }));
  finish();
  await busy;
  expect(code).toBe("overloaded");
});

test("a connection runs only as many lists at once as their largest pages fit into its unread replies", async () => {
  const { promise, resolve: finish } = Promise.withResolvers<void>();
  let started = 0;
  const list = async () => {
    started++;
    await promise;
    return { entries: [], cursor: "1", nextPageToken: null };
  };
  await using listeners = await ClientListeners.open(fakeNode({ list }));
  const client = listeners.client("gRPC");
  const lists = Array.from({ length: 40 }, () => client.list({}));
  await until("15 lists", () => started >= 15);
  const atOnce = await untilStill(() => started);
  finish();
  await Promise.all(lists);
  expect([atOnce, started]).toEqual([15, 40]);
});

test.each(["Connect", "gRPC"] as const)(
  "over %s a prefix watch pauses while its client does not read",
  async (protocol) => {
    let batches = 0;
    async function* watch(): AsyncGenerator<WatchBatch> {
      while (++batches < 1_000) yield { entries: [ENTRY], cursor: `${batches}`, synced: false };
    }
    await using listeners = await ClientListeners.open(fakeNode({ watch: watch as never }));
    const end = new AbortController();
    const responses = listeners
      .client(protocol)
      .watchPrefix({ heartbeats: true }, { signal: end.signal });
    await responses[Symbol.asyncIterator]().next();
    const read = await untilStill(() => batches);
    end.abort();
    expect(read * ENTRY.value.length).toBeLessThan(32 * 1024 * 1024);
  },
);

test("a heartbeat of a prefix watch repeats the last cursor and state, without entries", async () => {
  async function* watch(): AsyncGenerator<WatchBatch> {
    yield { entries: [ENTRY], cursor: "7", synced: true };
    await new Promise(() => {});
  }
  const clock = new ManualClock();
  const node = fakeNode({ watch: watch as never });
  await using listeners = await ClientListeners.open(node, { api: loneApi(node, clock) });
  const end = new AbortController();
  const stream = listeners.client("gRPC").watchPrefix({ heartbeats: true }, { signal: end.signal });
  const responses = stream[Symbol.asyncIterator]();
  await responses.next();
  let heartbeat: unknown;
  const reading = responses.next().then(({ value }) => {
    heartbeat = value;
  });
  await until("the heartbeat", () => {
    clock.pass(HEARTBEAT_MS);
    return heartbeat;
  });
  await reading;
  end.abort();
  expect(heartbeat).toMatchObject({ entries: [], cursor: "7", synced: true, partial: false });
});
