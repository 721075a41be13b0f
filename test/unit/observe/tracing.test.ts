import { expect, test } from "bun:test";
import { join } from "node:path";
import { Hedgerow, memoryNetwork } from "../../../src/index.ts";
import { inFolder } from "../../kit/cli/process-kit.ts";
import { until } from "../../kit/wait.ts";
import { RecordingLogger } from "../../kit/rpc/nodes.ts";
import { Collector, type Span } from "../../kit/observe/collector.ts";
import { expectWithin, realTimeTests, Stopwatch } from "../../kit/real-time.ts";
import { STALL_PROOF } from "../../kit/started.ts";
import { putOverHttp, withNode } from "./tracing-kit.ts";

const named = (spans: readonly Span[], name: string) => spans.filter((span) => span.name === name);

test("a commit of several puts is part of the trace of each, and nothing else is traced", async () => {
  using collector = new Collector();
  await withNode({ otlpEndpoint: collector.url }, async (node) => {
    await Promise.all(Array.from({ length: 5 }, (_, i) => node.put(`key-${i}`, "value")));
    await node.put("", "value").catch(() => {});
  });
  const puts = named(collector.spans, "put");
  expect(new Set(puts.map(({ traceId }) => traceId)).size).toBe(6);
  const [refused, ...others] = puts.filter(({ status }) => status?.code === 2);
  expect([refused?.kind, others]).toEqual([1, []]);
  expect(refused?.attributes).toEqual([
    { key: "error.type", value: { stringValue: "invalid_argument" } },
  ]);
  const commits = named(collector.spans, "store log_append");
  const parents = commits.map(({ parentSpanId }) => parentSpanId);
  const written = puts.filter((put) => put !== refused);
  expect(parents.toSorted()).toEqual(written.map(({ spanId }) => spanId).toSorted());
  expect(collector.spans).toHaveLength(11);
});

test("a broadcast's trace shows the members that received it", async () => {
  using collector = new Collector();
  const shared = {
    ...{ store: "none", network: memoryNetwork(), onBroadcast: () => "here" },
    gossip: STALL_PROOF.gossip,
    otlpEndpoint: collector.url,
  } as const;
  {
    await using one = await Hedgerow.start(shared);
    await using other = await Hedgerow.start({ ...shared, join: [one.address] });
    await until("both nodes are members", () => one.members().length === 2);
    expect(await other.broadcast("who is there?")).toHaveLength(2);
  }
  const [broadcast] = named(collector.spans, "broadcast");
  const delivered = named(collector.spans, "DeliverBroadcast");
  expect(delivered.map(({ parentSpanId }) => parentSpanId)).toEqual([broadcast?.spanId]);
});

test("a client's trace is continued, unless the client does not record it", async () => {
  using collector = new Collector();
  const traceId = "0af7651916cd43dd8448eb211c80319c";
  await withNode({ otlpEndpoint: collector.url }, async (node) => {
    for (const traceparent of [
      `00-${traceId}-b7ad6b7169203331-01`,
      `00-${traceId}-b7ad6b7169203332-00`,
      "malformed",
    ]) {
      await putOverHttp(node, { traceparent });
    }
  });
  const puts = named(collector.spans, "put");
  expect(puts.map(({ parentSpanId, kind }) => [parentSpanId, kind])).toEqual([
    ["b7ad6b7169203331", 2],
    [undefined, 1],
  ]);
  expect(puts.map((put) => put.traceId === traceId)).toEqual([true, false]);
});

realTimeTests(60_000)(
  "a collector that does not answer delays no call, and a stop by two seconds at most",
  async () => {
    using silent = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data() {} } });
    const logger = new RecordingLogger();
    let stopwatch = new Stopwatch();
    await withNode({ otlpEndpoint: `http://127.0.0.1:${silent.port}`, logger }, async (node) => {
      await node.put("key", "value");
      await Bun.sleep(1_100); // an export is in progress
      stopwatch = new Stopwatch();
      await node.put("key", "value");
      expectWithin("the put", stopwatch.read(), 1_000);
      stopwatch = new Stopwatch();
    });
    expectWithin("the stop", stopwatch.read(), 4_000);
  },
);

/** Names of spans, each with its children: `a(b, c)`. */
function outline(spans: readonly Span[], parentId?: string): string {
  const names = spans
    .filter(({ parentSpanId }) => parentSpanId === parentId)
    .map(({ name, spanId }) => `${name}${outline(spans, spanId)}`);
  if (names.length === 0) return "";
  return parentId === undefined ? names.join() : `(${names.toSorted().join(", ")})`;
}

test("a stream, its opening, and the calls of its input and handler are one trace", async () => {
  using collector = new Collector();
  await inFolder(async (folder) => {
    const nodes: Hedgerow[] = [];
    async function* handler(messages: AsyncIterable<Uint8Array>) {
      for await (const message of messages) {
        await nodes[0]?.get("asked by the handler");
        yield message;
      }
    }
    async function* input(node: Hedgerow) {
      yield "message";
      await node.keys();
    }
    const shared = {
      store: `sqlite:${join(folder, "hedgerow.db")}`,
      address: "127.0.0.1:0",
      otlpEndpoint: collector.url,
      ...STALL_PROOF,
      onStream: handler,
      onStreamBroadcast: handler,
    };
    await using leader = await Hedgerow.start(shared);
    nodes.push(leader);
    await until("the first node leads", () => leader.isLeader);
    await using follower = await Hedgerow.start(shared);
    await until(
      "both nodes are members",
      () => follower.leader !== null && leader.members().length === 2,
    );
    for (const node of [follower, leader])
      expect(await Array.fromAsync(node.streamToLeader(input(node)))).toHaveLength(1);
    expect(await Array.fromAsync(follower.streamBroadcast(["to both"]))).toHaveLength(2);
    for await (const _ of follower.streamToLeader(["left early"])) break;
  });

  const { spans } = collector;
  const outlines = spans
    .filter(({ name }) => name.startsWith("stream_"))
    .map(({ traceId }) => outline(spans.filter((span) => span.traceId === traceId)));
  const read = "get(store log_read)";
  const list = "get(store log_keys, store log_keys)";
  expect(outlines.toSorted()).toEqual([
    `stream_broadcast(broadcast stream(${read}), ${read}, open broadcast stream, open broadcast stream)`,
    `stream_to_leader(${list}, ${read}, open leader stream)`,
    `stream_to_leader(${list}, leader stream(${read}), open leader stream)`,
    `stream_to_leader(leader stream(${read}), open leader stream)`,
  ]);
  expect(spans.filter(({ status }) => status?.code === 2)).toEqual([]);
});
