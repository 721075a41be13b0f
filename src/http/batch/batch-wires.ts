import { BatchedErrorSchema } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { encode } from "../../rpc/codec.ts";
import {
  fieldSize,
  type MessageReader,
  type MessageWriter,
  numberSize,
  FieldReader,
  WireWriter,
} from "../../rpc/message-wire.ts";
import { type CallInBatch, MAX_BATCH_CALLS, type ResultInBatch } from "./call-batch.ts";

// test/fuzz/batches.test.ts compares these functions with protobuf's own codec.

/** Tags: the field's number, and its wire type, 2 for bytes and 0 for a number. */
const ITEM = (1 << 3) | 2;
const METHOD = (1 << 3) | 2;
const REQUEST = (2 << 3) | 2;
const TIMEOUT_MS = (3 << 3) | 0;
const TRACEPARENT = (4 << 3) | 2;
const TRACESTATE = (5 << 3) | 2;
const WAIT_ID = (6 << 3) | 2;
const INDEX = (1 << 3) | 0;
const RESPONSE = (2 << 3) | 2;
const ERROR = (3 << 3) | 2;
const SEND_ALONE = (4 << 3) | 0;

const EMPTY = new Uint8Array();

/** Reads the request of a batch method. Stops after the first call too many, for which `CallBatch` refuses the request. */
export const readCalls: MessageReader<{ calls: CallInBatch[] }> = (bytes) => {
  const reader = new FieldReader(bytes);
  const calls: CallInBatch[] = [];
  while (reader.at < bytes.length && calls.length <= MAX_BATCH_CALLS) {
    const call = reader.number() === ITEM ? readCall(reader, reader.endOfField()) : null;
    if (call === null) return null;
    calls.push(call);
  }
  return { calls };
};

/** Reads a call that ends at the position `end`. Returns null if it is malformed, or has an unknown field. */
function readCall(reader: FieldReader, end: number): CallInBatch | null {
  let method = "";
  let request: Uint8Array = EMPTY;
  let timeoutMs = 0;
  let traceparent = "";
  let tracestate = "";
  let waitId: string | undefined;
  while (reader.at < end) {
    const tag = reader.number();
    if (tag === METHOD) method = reader.text();
    else if (tag === REQUEST) request = reader.field();
    else if (tag === TIMEOUT_MS) timeoutMs = reader.number();
    else if (tag === TRACEPARENT) traceparent = reader.text();
    else if (tag === TRACESTATE) tracestate = reader.text();
    else if (tag === WAIT_ID) waitId = reader.text();
    else return null;
  }
  if (!reader.hasReached(end)) return null;
  const call = { method, request, timeoutMs, traceparent, tracestate };
  return waitId === undefined ? call : { ...call, waitId };
}

/** Writes the response of a batch method. */
export const RESULTS_WRITER: MessageWriter<{ readonly results: readonly ResultInBatch[] }> = {
  sizeOf({ results }) {
    let size = 0;
    for (const result of results) size += fieldSize(sizeOf(result.index, contentOf(result)));
    return size;
  },
  write({ results }, into, at) {
    const writer = new WireWriter(into, at);
    for (const result of results) {
      const { index, outcome } = result;
      const content = contentOf(result);
      writer.number(ITEM);
      writer.number(sizeOf(index, content));
      if (index > 0) {
        writer.number(INDEX);
        writer.number(index);
      }
      if (content === null) {
        writer.number(SEND_ALONE);
        writer.number(1);
      } else {
        writer.field(outcome.case === "error" ? ERROR : RESPONSE, content);
      }
    }
  },
};

/** The encoded response or error of a result; null for `send_alone`. */
function contentOf({ outcome }: ResultInBatch): Uint8Array | null {
  if (outcome.case === "response") return outcome.value;
  return outcome.case === "error" ? encode(BatchedErrorSchema, outcome.value) : null;
}

/** Encoded size of a result. Each tag has one byte, and so has the value of `send_alone`. The index 0 is left out. */
function sizeOf(index: number, content: Uint8Array | null): number {
  const indexSize = index === 0 ? 0 : 1 + numberSize(index);
  return indexSize + (content === null ? 2 : fieldSize(content.length));
}
