import type { DescMessage, MessageInitShape } from "@bufbuild/protobuf";
import {
  SpillReadResponseSchema,
  type StreamToLeaderRequest,
  StreamToLeaderRequestSchema,
  StreamToLeaderResponseSchema,
  SubscribeResponseSchema,
  WatchFeedResponseSchema,
  WatchLogResponseSchema,
  WatchPrefixResponseSchema,
} from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import {
  fieldSize,
  type MessageReader,
  type MessageWires,
  type MessageWriter,
  numberSize,
  WireWriter,
} from "../../rpc/message-wire.ts";
import { BATCH_METHODS } from "../batch/batch-methods.ts";
import { readCalls, RESULTS_WRITER } from "../batch/batch-wires.ts";
import { feedWriter, TOPIC_WRITER } from "../feed/feed-wires.ts";
import { lastEncoded } from "./last-encoded.ts";

// test/unit/http/wires.test.ts compares these functions with protobuf's own codec.

/** Tags: the field's number, and its wire type, 2 for bytes and 0 for a number. */
const DATA = (1 << 3) | 2;
const FIRST = (1 << 3) | 0;
const RECORDS = (2 << 3) | 2;

type Request = Pick<StreamToLeaderRequest, "part">;

const readToLeader: MessageReader<Request> = (bytes) => {
  const { length } = bytes;
  if (bytes[0] !== DATA) return null;
  let size = 0;
  let at = 1;
  for (let shift = 0; shift < 28; shift += 7) {
    const byte = bytes[at++] ?? 0x80;
    size |= (byte & 0x7f) << shift;
    if (byte < 0x80) return at + size === length ? dataOf(bytes.subarray(at)) : null;
  }
  return null;
};

function dataOf(value: Uint8Array): Request {
  return { part: { case: "data", value: value as Uint8Array<ArrayBuffer> } };
}

const EMPTY = new Uint8Array();

const leaderReply: MessageWriter<MessageInitShape<typeof StreamToLeaderResponseSchema>> = {
  sizeOf: ({ data = EMPTY }) => (data.length === 0 ? 0 : fieldSize(data.length)),
  write({ data = EMPTY }, into, at) {
    if (data.length > 0) new WireWriter(into, at).field(DATA, data);
  },
};

const spilled: MessageWriter<MessageInitShape<typeof SpillReadResponseSchema>> = {
  sizeOf({ first = 0n, records = [] }) {
    let size = first === 0n ? 0 : 1 + numberSize(Number(first));
    for (const { length } of records) size += fieldSize(length);
    return size;
  },
  write({ first = 0n, records = [] }, into, at) {
    const writer = new WireWriter(into, at);
    if (first !== 0n) {
      writer.number(FIRST);
      writer.number(Number(first));
    }
    for (const record of records) writer.field(RECORDS, record);
  },
};

const versionBytes = lastEncoded(WatchLogResponseSchema);

const watchedVersion: MessageWriter<MessageInitShape<typeof WatchLogResponseSchema>> = {
  sizeOf: (message) => versionBytes(message).length,
  write: (message, into, at) => into.set(versionBytes(message), at),
};

const batchBytes = lastEncoded(WatchPrefixResponseSchema);
const elapsedBytes = lastEncoded(WatchPrefixResponseSchema);

/** Each watcher of a `timed` stream has its own `elapsed`, the last field, so that is encoded apart. */
const watchedBatch: MessageWriter<MessageInitShape<typeof WatchPrefixResponseSchema>> = {
  sizeOf(message) {
    if (message.elapsed === undefined) return batchBytes(message).length;
    const { elapsed, ...batch } = message;
    return batchBytes(batch).length + elapsedBytes({ elapsed }).length;
  },
  write(message, into, at) {
    if (message.elapsed === undefined) return into.set(batchBytes(message), at);
    const { elapsed, ...batch } = message;
    const bytes = batchBytes(batch);
    into.set(bytes, at);
    into.set(elapsedBytes({ elapsed }), at + bytes.length);
  },
};

/** Writers and readers for the client API's streams. */
export const CLIENT_WIRES: MessageWires = {
  writers: new Map<DescMessage, MessageWriter>([
    [StreamToLeaderResponseSchema, leaderReply],
    [SpillReadResponseSchema, spilled],
    [WatchLogResponseSchema, watchedVersion],
    [WatchPrefixResponseSchema, watchedBatch],
    [SubscribeResponseSchema, TOPIC_WRITER],
    [WatchFeedResponseSchema, feedWriter(watchedVersion, watchedBatch)],
    ...BATCH_METHODS.map(({ method }) => [method.output, RESULTS_WRITER] as const),
  ]),
  readers: new Map<DescMessage, MessageReader>([
    [StreamToLeaderRequestSchema, readToLeader],
    ...BATCH_METHODS.map(({ method }) => [method.input, readCalls] as const),
  ]),
};
