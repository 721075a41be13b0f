import { BinaryReader } from "@bufbuild/protobuf/wire";
import { HedgerowError } from "../../errors.ts";
import { type TraceHeaders, traceHeaders } from "../../observe/trace-context.ts";
import { fieldSize, WireWriter } from "../../rpc/message-wire.ts";

// Needed for the older releases up to 0.1.0. Decodes BatchRequest and encodes BatchResponse of peer.proto by
// hand. The messages in a batch stay bytes, without an object for each layer. This halves the cost of a batched call.
// batch-wire.test.ts compares the result with protobuf's own codec.

export interface WireCall {
  /** Such as `hedgerow.v1.PeerService/Append`. */
  readonly method: string;
  readonly message: Uint8Array;
  readonly timeoutMs: number;
  /** ASCII. */
  readonly trace: TraceHeaders | undefined;
}

/** `bytes` is an encoded reply, or an encoded BatchError. */
export interface WireReply {
  readonly ok: boolean;
  readonly bytes: Uint8Array;
}

// Tags of protobuf: a field's number and its wire type, 2 for bytes and 0 for a number.
const CALLS = (1 << 3) | 2;
const METHOD = (1 << 3) | 2;
const MESSAGE = (2 << 3) | 2;
const TIMEOUT_MS = (3 << 3) | 0;
const TRACEPARENT = (4 << 3) | 2;
const TRACESTATE = (5 << 3) | 2;
const REPLIES = (1 << 3) | 2;
const REPLY = (1 << 3) | 2;
const ERROR = (2 << 3) | 2;

/** Throws `invalid_argument` if `body` is not a BatchRequest. */
export function readBatch(body: Uint8Array): WireCall[] {
  const text = Buffer.from(body.buffer, body.byteOffset, body.length);
  return readAll(body, CALLS, (reader, end) => {
    let method = "";
    let message: Uint8Array = EMPTY;
    let timeoutMs = 0;
    let traceparent: string | undefined;
    let tracestate: string | undefined;
    while (reader.pos < end) {
      const tag = reader.uint32();
      if (tag === METHOD) {
        const length = reader.uint32();
        method = text.toString("latin1", reader.pos, reader.pos + length);
        reader.pos += length;
      } else if (tag === MESSAGE) message = reader.bytes();
      else if (tag === TIMEOUT_MS) timeoutMs = reader.uint32();
      else if (tag === TRACEPARENT) traceparent = reader.string();
      else if (tag === TRACESTATE) tracestate = reader.string();
      else reader.skip(tag & 7, tag >>> 3);
    }
    return { method, message, timeoutMs, trace: traceHeaders(traceparent, tracestate) };
  });
}

export function writeReplies(replies: readonly WireReply[]): Uint8Array<ArrayBuffer> {
  let total = 0;
  for (const { bytes } of replies) total += replySize(bytes.length);
  const bytes = new Uint8Array(total);
  const writer = new WireWriter(bytes);
  for (const { ok, bytes: reply } of replies) {
    writer.number(REPLIES);
    writer.number(fieldSize(reply.length));
    writer.field(ok ? REPLY : ERROR, reply);
  }
  return bytes;
}

/** Size in the response of a reply with this many bytes. */
export function replySize(bytes: number): number {
  return fieldSize(fieldSize(bytes));
}

const EMPTY = new Uint8Array();

function readAll<T>(
  body: Uint8Array,
  field: number,
  readOne: (reader: BinaryReader, end: number) => T,
): T[] {
  const reader = new BinaryReader(body);
  const all: T[] = [];
  try {
    while (reader.pos < reader.len) {
      const tag = reader.uint32();
      if (tag !== field) {
        reader.skip(tag & 7, tag >>> 3);
        continue;
      }
      const end = reader.uint32() + reader.pos;
      all.push(readOne(reader, end));
      if (reader.pos !== end || end > reader.len) throw new RangeError("lengths do not agree");
    }
  } catch (cause) {
    throw new HedgerowError("invalid_argument", "malformed batch: not valid protobuf", { cause });
  }
  return all;
}
