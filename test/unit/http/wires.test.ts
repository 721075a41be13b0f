import { expect, test } from "bun:test";
import { create, type DescMessage, fromBinary, toBinary } from "@bufbuild/protobuf";
import * as fc from "fast-check";
import {
  SpillReadResponseSchema,
  StreamToLeaderRequestSchema,
  StreamToLeaderResponseSchema,
  SubscribeResponseSchema,
  WatchFeedResponseSchema,
  WatchLogResponseSchema,
  WatchPrefixResponseSchema,
} from "../../../src/gen/hedgerow/v1/hedgerow_pb.ts";
import { entryToWire } from "../../../src/http/api/log-reads.ts";
import { watchedToWire } from "../../../src/http/api/watched-entries.ts";
import { CLIENT_WIRES } from "../../../src/http/connect/wires.ts";
import type { MessageWriter } from "../../../src/rpc/message-wire.ts";

const { writers, readers } = CLIENT_WIRES;
const data = fc.uint8Array({ maxLength: 300 });
const LONG = [127, 128, 16_383, 16_384, 2_097_152].map((length) => new Uint8Array(length).fill(7));

function written(schema: Parameters<typeof writers.get>[0], message: object): Uint8Array {
  const writer = writers.get(schema) as MessageWriter<object>;
  const size = writer.sizeOf(message);
  const into = new Uint8Array(size + 8).fill(0xee);
  writer.write(message, into, 4);
  expect([...into.subarray(0, 4), ...into.subarray(size + 4)]).toEqual(Array(8).fill(0xee));
  return into.slice(4, size + 4);
}

test("replies of the leader are encoded like protobuf", async () => {
  const check = (value: Uint8Array<ArrayBuffer>) => {
    const message = create(StreamToLeaderResponseSchema, { data: value });
    const bytes = toBinary(StreamToLeaderResponseSchema, message);
    expect(Buffer.compare(written(StreamToLeaderResponseSchema, { data: value }), bytes)).toBe(0);
  };
  for (const value of LONG) check(value);
  await fc.assert(fc.property(data, (value) => check(value as Uint8Array<ArrayBuffer>)));
  expect(written(StreamToLeaderResponseSchema, {}).length).toBe(0);
});

test("spilled records are encoded like protobuf", async () => {
  const check = (first: bigint, records: Uint8Array[]) => {
    const fields = { first, records: records as Uint8Array<ArrayBuffer>[] };
    const bytes = toBinary(SpillReadResponseSchema, create(SpillReadResponseSchema, fields));
    expect(Buffer.compare(written(SpillReadResponseSchema, fields), bytes)).toBe(0);
  };
  check(1n << 40n, LONG);
  await fc.assert(fc.property(fc.bigInt(0n, (1n << 53n) - 1n), fc.array(data), check));
});

test("messages of watches are encoded like protobuf, whichever message came before", async () => {
  const plain = { key: "k", id: "-", value: "v", leader: "a:1", timestamp: 1, version: "-@1" };
  const changes = [{}, { key: "l" }, { value: "w" }, { timestamp: 2 }, { ttlMs: 5 }];
  const entry = fc
    .constantFrom<object>(...changes, { deleted: true }, { ephemeral: true })
    .map((change) => ({ ...plain, ...change }));
  const fields = fc.constantFrom<object>(
    {},
    { cursor: "1" },
    { cursor: "2" },
    { cursor: "1", synced: true },
    { cursor: "1", partial: true },
    { cursor: "1", outage: { code: "timeout", message: "late" } },
    { cursor: "1", elapsed: { seconds: 1n } },
    { cursor: "1", elapsed: {} },
  );
  const check = (schema: DescMessage, given: object, expected: object) =>
    expect(written(schema, given)).toEqual(toBinary(schema, create(schema, expected as never)));
  await fc.assert(
    fc.property(fc.array(entry, { maxLength: 2 }), fields, (entries, rest) => {
      const [shared, own] = [watchedToWire(entries), entries.map(entryToWire)];
      check(WatchPrefixResponseSchema, { ...rest, entries: shared }, { ...rest, entries: own });
      check(WatchLogResponseSchema, { entry: shared[0] }, { entry: own[0] });
    }),
    { numRuns: 2_000 },
  );
});

test("responses of feeds and subscriptions are encoded like protobuf", async () => {
  const entry = entryToWire({
    key: "k",
    id: "-",
    value: "v",
    leader: "",
    timestamp: 1,
    version: "",
  });
  const topic = fc.record(
    { gap: fc.boolean(), data: fc.array(data), resumeToken: fc.string(), resumed: fc.boolean() },
    { requiredKeys: [] },
  );
  const event = fc.oneof(
    topic.map((value) => ({ case: "topic", value })),
    fc.constantFrom<object | undefined>(
      undefined,
      { case: "feed", value: "id" },
      { case: "opened", value: {} },
      { case: "log", value: {} },
      { case: "log", value: { entry } },
      { case: "prefix", value: { entries: [entry], cursor: "1" } },
      { case: "prefix", value: { cursor: "1", elapsed: { seconds: 1n } } },
      { case: "failure", value: { message: "gone", detail: { code: "expired" } } },
    ),
  );
  const id = fc.oneof(fc.nat(200), fc.constantFrom(16_383, 16_384, 2 ** 31, 2 ** 32 - 1));
  const check = (schema: DescMessage, message: object) => {
    const expected = toBinary(schema, create(schema, message as never));
    expect(Buffer.compare(written(schema, message), expected)).toBe(0);
  };
  check(WatchFeedResponseSchema, { ids: [1], event: { case: "topic", value: { data: LONG } } });
  await fc.assert(
    fc.property(
      fc.array(id, { maxLength: 200, size: "max" }),
      event,
      topic,
      (ids, event, topic) => {
        check(WatchFeedResponseSchema, { ids, event });
        check(SubscribeResponseSchema, topic);
      },
    ),
    { numRuns: 500 },
  );
});

test("messages for the leader are decoded like protobuf, in any form", async () => {
  const read = readers.get(StreamToLeaderRequestSchema);
  const check = (bytes: Uint8Array) => {
    const fast = read?.(bytes) as { part: unknown } | null;
    if (fast !== null)
      expect(fast.part).toEqual(fromBinary(StreamToLeaderRequestSchema, bytes).part);
    return fast !== null;
  };
  for (const value of [new Uint8Array(), ...LONG]) {
    const message = create(StreamToLeaderRequestSchema, { part: { case: "data", value } });
    expect(check(toBinary(StreamToLeaderRequestSchema, message))).toBe(true);
  }
  const open = create(StreamToLeaderRequestSchema, { part: { case: "open", value: {} } });
  expect(check(toBinary(StreamToLeaderRequestSchema, open))).toBe(false);
  for (const odd of [
    [],
    [10],
    [10, 2, 1],
    [10, 1, 1, 1],
    [10, 0x81, 0x80, 0],
    [10, 255, 255, 255, 255, 255],
  ]) {
    check(Uint8Array.from(odd));
  }
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 6 }), (rest) => void check(Uint8Array.of(10, ...rest))),
  );
});
