// Partly received requests at a node with a budget of 16 MiB.
import { BinaryWriter, WireType } from "@bufbuild/protobuf/wire";
import { heapStats } from "bun:jsc";
import { expect, spyOn, test } from "bun:test";
import type { StreamHandler } from "../../../../../src/api/messages.ts";
import {
  PartialRequests,
  STREAM_FORMS,
  UNARY_FORMS,
} from "../../../../kit/http/partial-requests.ts";
import { atEnd } from "../../../../kit/at-end.ts";
import { until } from "../../../../kit/wait.ts";
import { MIB, startSmallNode } from "./small-node.ts";

const MESSAGE = new Uint8Array(MIB);

async function startNode(onStream?: StreamHandler) {
  const small = await startSmallNode(undefined, onStream);
  const { listeners, memory } = small;
  const partial = new PartialRequests({
    http: listeners.http.url,
    grpc: `http://${listeners.grpc.address}`,
  });
  atEnd(() => partial[Symbol.dispose]());
  const usedBytes = (): number => Object.values(memory.used).reduce((sum, bytes) => sum + bytes);
  return {
    ...small,
    partial,
    /** Waits for a refusal, checks the budget and small calls, and then ends the requests. */
    async expectBounded(): Promise<void> {
      await until("a request is refused", () => memory.refusals > 0 || usedBytes() > memory.limit);
      for (const protocol of ["Connect", "gRPC"] as const) {
        const api = listeners.client(protocol);
        const { token } = await api.acquireLock({ name: protocol, wait: { seconds: 60n } });
        await api.acquireLock({ name: protocol, token });
        await api.put({ key: "k", value: "v" });
      }
      expect(usedBytes()).toBeLessThan(memory.limit);
      partial[Symbol.dispose]();
      await small.leaveAndExpectNoBytes();
    },
  };
}

const STREAMS = [
  ...Object.entries(STREAM_FORMS).map(([name, form]) => ["SpillWrite", name, form] as const),
  ["StreamToLeader", "gRPC", STREAM_FORMS.gRPC] as const,
  ["StreamBroadcast", "Connect", STREAM_FORMS.Connect] as const,
];

test.each(STREAMS)(
  "streams of %s in %s that stall in a message stay within the budget, and small calls pass",
  async (method, name, form) => {
    const { partial, expectBounded } = await startNode();
    partial.send(method, form, name === "gRPC" ? 60 : 12, MESSAGE);
    await expectBounded();
  },
);

const CALLS = [
  ...Object.entries(UNARY_FORMS).map(([name, form]) => ["FinishDeliveries", name, form] as const),
  ["AcquireLock", "gRPC", UNARY_FORMS.gRPC] as const,
  ["BatchClaims", "Connect", STREAM_FORMS.Connect] as const,
  ["BatchClaims", "gRPC", STREAM_FORMS.gRPC] as const,
  ["WatchAttachment", "Connect", STREAM_FORMS.Connect] as const,
  ["BatchWrites", "gRPC", STREAM_FORMS.gRPC] as const,
  ["Put", "gRPC-Web", UNARY_FORMS["gRPC-Web"]] as const,
];

test.each(CALLS)(
  "requests of %s in %s that stall stay within the budget, and small calls pass",
  async (method, _, form) => {
    const { partial, expectBounded } = await startNode();
    partial.send(method, form, 6, MESSAGE);
    await expectBounded();
  },
);

test("a probe with a large request is refused", async () => {
  const { connect } = await startNode();
  const request = connect().request("", { ":path": "/grpc.health.v1.Health/Check" });
  expect(`${await request.end(MESSAGE).toArray()}`).toContain("the request is over 16384 bytes");
});

test("gRPC streams with more large messages than the budget holds are slowed, and all complete", async () => {
  const { listeners, memory, leaveAndExpectNoBytes } = await startNode();
  const api = listeners.client("gRPC");
  const records = Array.from({ length: 4 }, () => new Uint8Array(MIB / 4));
  async function* messages() {
    for (let i = 0; i < 2; i++) yield { name: "store", records };
  }
  let peakBytes = 0;
  const countBulk = memory.countBulk.bind(memory);
  memory.countBulk = (bytes) => {
    countBulk(bytes);
    peakBytes = Math.max(peakBytes, memory.used.bulk);
  };
  const written = await Promise.all(Array.from({ length: 16 }, () => api.spillWrite(messages())));
  expect(written.map(({ records }) => records)).toEqual(Array(16).fill(8n));
  expect(peakBytes).toBeLessThan(memory.limit);
  await leaveAndExpectNoBytes();
});

/** An unknown field, which no spill store keeps. */
const PADDING = new BinaryWriter().tag(99, WireType.LengthDelimited).bytes(MESSAGE).finish();
const firstField = (data: Uint8Array) =>
  new BinaryWriter().tag(1, WireType.LengthDelimited).bytes(data).finish();

test.each([
  ["SpillWrite", Buffer.concat([firstField(Buffer.from("store")), PADDING])],
  ["StreamToLeader", firstField(MESSAGE)],
])("a stream of %s that waits for a message does not keep the last one", async (method, first) => {
  const streams = 24;
  const { partial, memory } = await startNode(async function* (messages) {
    const iterator = messages[Symbol.asyncIterator]();
    while (await iterator.next().then(({ done }) => !done)) yield "";
  });
  const heapBytes = (): number => {
    Bun.gc(true);
    return heapStats().heapSize;
  };
  const reserve = spyOn(memory.uploads, "reserve");
  const before = heapBytes();
  for (let sent = 1; sent <= streams; sent++) {
    partial.send(method, STREAM_FORMS.gRPC, 1, new Uint8Array(100), first);
    const isTaken = () => reserve.mock.calls.length === sent && memory.used.bulk === 0;
    await until("the handler has taken the message", isTaken);
  }
  expect(heapBytes() - before).toBeLessThan((streams * MIB) / 2);
});
