import { create, fromBinary, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import {
  type CallFrame,
  CallFrameSchema,
  type StreamFrame,
  StreamFrameSchema,
} from "../../gen/hedgerow/v1/peer_pb.ts";
import { HEADER_BYTES, writeHeader } from "../../rpc/envelopes.ts";
import { ENVELOPE_BYTES } from "./limits.ts";
import { BinaryReader } from "@bufbuild/protobuf/wire";
import { HedgerowError } from "../../errors.ts";

// Encodes and decodes LinkRequest and LinkResponse of peer.proto by hand. Both have the same form. A short message is copied
// once, into its envelope. A long message is not copied. frames.test.ts compares the result with protobuf's own codec.

// Tags of protobuf: a field's number and its wire type, 2 for bytes and 0 for a number.
const FRAMES = (1 << 3) | 2;
const STREAM = (1 << 3) | 0;
const MESSAGES = (2 << 3) | 2;
const CALLS = (2 << 3) | 2;
const ID = (1 << 3) | 0;
const METHOD = (2 << 3) | 0;
const TIMEOUT_MS = (3 << 3) | 0;
const MESSAGE = (4 << 3) | 2;
const TOTAL_BYTES = (10 << 3) | 0;

export const NO_BYTES: Uint8Array = new Uint8Array();

/** An envelope that is being sent. */
export interface Outgoing {
  /** Starts with the headroom that the transport needs. */
  readonly head: Uint8Array<ArrayBuffer>;
  /** The rest, in the sender's memory. Valid until the transport asks for the next envelope, or the link is cut. */
  readonly body: Uint8Array | null;
}

/** An encoded request or reply: `prefix`, then `body`. The bytes do not change. */
export interface CallMessage {
  readonly prefix: Uint8Array;
  readonly body: Uint8Array;
  readonly length: number;
}

export type CallFrameFields = MessageInitShape<typeof CallFrameSchema>;

/** The envelope as one new array. */
export function copyOf({ head, body }: Outgoing): Uint8Array<ArrayBuffer> {
  return body === null ? head : Buffer.concat([head, body]);
}

/** A message that is sent without a copy. */
interface Lent {
  readonly data: Uint8Array;
  /** Called when the memory can be reused. null for the message of a call. */
  readonly back: (() => void) | null;
}

/** A tag, and a length that is filled in later. A varint may use more bytes than necessary. */
const FRAME_HEADER = 6;
const NUMBER_BYTES = 5;
/** Minimum size of a message that is sent without a copy. For smaller ones a second write would cost more. */
export const ZERO_COPY_BYTES = 128 * 1024;
/** Maximum bytes that a message needs besides its data. */
const OVERHEAD = FRAME_HEADER + 2 * (1 + NUMBER_BYTES);
/** Like OVERHEAD, for a call: its three numbers and its message's length. */
const CALL_OVERHEAD = FRAME_HEADER + 4 * (1 + NUMBER_BYTES);
const LEAST_BYTES = 512;
/** Short envelopes share a buffer of this size, since a new buffer costs more than a short call. */
const SHARED_BYTES = 8 * 1024;
const NO_BUFFER = Buffer.alloc(0);

/**
 * Collects data for sending. Everything that is added before `take` shares an envelope. So small messages are sent
 * together as soon as they arrive faster than the connection sends.
 */
export class FrameWriter {
  #bytes = NO_BUFFER;
  /** End of the written bytes, and start of the first frame. */
  #used: number;
  readonly #start: number;
  /** Start of the frame for further messages, and its stream; 0: none. */
  #frameAt = 0;
  #frameStream = 0;
  /** Size of the previous envelope, as an estimate for the next one. */
  #expected = LEAST_BYTES;
  readonly #full: { readonly head: Buffer<ArrayBuffer>; readonly lent: Lent | null }[] = [];
  #fullBytes = 0;
  #lentBytes = 0;
  /** The message that the transport is sending. */
  #taken: Lent | null = null;

  constructor(private readonly headroom = 0) {
    this.#start = headroom + HEADER_BYTES;
    this.#used = this.#start;
  }

  /** Bytes that wait for `take`. */
  get unsent(): number {
    return this.#fullBytes + this.#used - this.#start;
  }

  /** The part of `unsent` that this writer has copied. */
  get copied(): number {
    return this.unsent - this.#lentBytes;
  }

  /** Whether the transport may still read the last body. */
  get lends(): boolean {
    return this.#taken !== null;
  }

  /** Returns a promise that resolves when `data` may change; undefined if it may change at once. */
  addMessage(stream: number, data: Uint8Array): Promise<void> | undefined {
    if (data.length >= ZERO_COPY_BYTES) return this.#lend(stream, data);
    this.#reserve(OVERHEAD + data.length);
    if (this.#frameAt === 0 || this.#frameStream !== stream) this.#openFrame(stream);
    this.#bytes[this.#used++] = MESSAGES;
    this.#number(data.length);
    this.#bytes.set(data, this.#used);
    this.#used += data.length;
    if (this.#used >= ENVELOPE_BYTES) this.#seal();
    return undefined;
  }

  addFrame(given: MessageInitShape<typeof StreamFrameSchema>): void {
    const frame = toBinary(StreamFrameSchema, create(StreamFrameSchema, given));
    this.#addEncoded(FRAMES, frame);
  }

  /** Adds a request, or with `method` 0 a reply. `rare` has the fields that most frames lack. */
  addCall(
    id: number,
    method: number,
    timeoutMs: number,
    { prefix, body, length }: CallMessage,
    rare?: CallFrameFields,
  ): void {
    const fields = rare === undefined ? NO_BYTES : encodeCallFrame(rare);
    const isLent = body.length >= ZERO_COPY_BYTES;
    if (isLent && this.#used > this.#start) this.#seal();
    this.#reserve(CALL_OVERHEAD + fields.length + (isLent ? prefix.length : length));
    this.#beginFrame(CALLS);
    this.#numberField(ID, id);
    if (method !== 0) {
      this.#numberField(METHOD, method);
      this.#numberField(TIMEOUT_MS, timeoutMs);
    }
    this.#append(fields);
    this.#numberField(MESSAGE, length);
    this.#append(prefix);
    if (isLent) {
      this.#seal({ data: body, back: null });
      return;
    }
    this.#append(body);
    this.#closeFrame();
    if (this.#used >= ENVELOPE_BYTES) this.#seal();
  }

  /** Adds a frame of calls that has no message. */
  addCallNotice(fields: CallFrameFields): void {
    this.#addEncoded(CALLS, encodeCallFrame(fields));
  }

  /** Adds a heartbeat: an envelope without frames. */
  addHeartbeat(): void {
    this.#reserve(0);
    this.#seal();
  }

  /** Returns the next envelope; null if there is nothing to send. The previous one has been sent. */
  take(): Outgoing | null {
    this.passed();
    if (this.#full.length === 0 && this.#used > this.#start) this.#seal();
    const next = this.#full.shift();
    if (next === undefined) return null;
    const { head, lent } = next;
    this.#taken = lent;
    const body = lent?.data ?? null;
    this.#fullBytes -= head.length + (body?.length ?? 0);
    this.#lentBytes -= body?.length ?? 0;
    return { head, body };
  }

  /** Releases the envelope that was taken last, since it has been sent. */
  passed(): void {
    const taken = this.#taken;
    this.#taken = null;
    taken?.back?.();
  }

  /** Releases all messages, since nothing more is sent. */
  end(): void {
    this.passed();
    for (const { lent } of this.#full) lent?.back?.();
    this.#full.length = 0;
    this.#fullBytes = 0;
    this.#lentBytes = 0;
  }

  /** Sends a message without a copy, in its own envelope. */
  #lend(stream: number, data: Uint8Array): Promise<void> {
    if (this.#used > this.#start) this.#seal();
    this.#bytes = Buffer.allocUnsafeSlow(this.#start + OVERHEAD);
    this.#openFrame(stream);
    this.#bytes[this.#used++] = MESSAGES;
    this.#number(data.length);
    const { promise, resolve: back } = Promise.withResolvers<void>();
    this.#seal({ data, back });
    return promise;
  }

  #addEncoded(tag: number, frame: Uint8Array): void {
    this.#reserve(FRAME_HEADER + frame.length);
    this.#closeFrame();
    this.#numberField(tag, frame.length);
    this.#append(frame);
  }

  #openFrame(stream: number): void {
    this.#beginFrame(FRAMES);
    this.#frameStream = stream;
    this.#numberField(STREAM, stream);
  }

  /** Starts a frame whose length `#closeFrame` fills in. */
  #beginFrame(tag: number): void {
    this.#closeFrame();
    this.#frameAt = this.#used;
    this.#bytes[this.#used] = tag;
    this.#used += FRAME_HEADER;
  }

  /** `more`: bytes of the frame that are not copied. */
  #closeFrame(more = 0): void {
    if (this.#frameAt === 0) return;
    let left = this.#used + more - this.#frameAt - FRAME_HEADER;
    for (let i = 1; i < FRAME_HEADER - 1; i++) {
      this.#bytes[this.#frameAt + i] = (left & 0x7f) | 0x80;
      left >>>= 7;
    }
    this.#bytes[this.#frameAt + FRAME_HEADER - 1] = left;
    this.#frameAt = 0;
  }

  #append(data: Uint8Array): void {
    if (data.length === 0) return;
    this.#bytes.set(data, this.#used);
    this.#used += data.length;
  }

  #numberField(tag: number, value: number): void {
    this.#bytes[this.#used++] = tag;
    this.#number(value);
  }

  #number(value: number): void {
    let left = value;
    for (; left > 0x7f; left >>>= 7) this.#bytes[this.#used++] = (left & 0x7f) | 0x80;
    this.#bytes[this.#used++] = left;
  }

  /** Makes room for more bytes. Starts a new envelope if much data would have to be moved. */
  #reserve(bytes: number): void {
    if (this.#used + bytes <= this.#bytes.length) return;
    if (Math.min(this.#used, bytes) >= ENVELOPE_BYTES / 4) this.#seal();
    const needed = this.#used + bytes;
    const larger = Buffer.allocUnsafeSlow(Math.max(needed, this.#expected, 2 * this.#used));
    if (this.#used > this.#start) larger.set(this.#bytes.subarray(0, this.#used));
    this.#bytes = larger;
  }

  #seal(lent: Lent | null = null): void {
    const more = lent?.data.length ?? 0;
    this.#closeFrame(more);
    writeHeader(this.#bytes, this.headroom, this.#used + more - this.#start);
    this.#full.push({ head: this.#bytes.subarray(0, this.#used), lent });
    this.#fullBytes += this.#used + more;
    this.#lentBytes += more;
    if (lent === null) {
      this.#expected = Math.max(SHARED_BYTES, Math.min(ENVELOPE_BYTES, this.#used));
    }
    const left = this.#bytes.length - this.#used;
    const isShared =
      this.#bytes.length <= SHARED_BYTES && left >= Math.max(LEAST_BYTES, this.#used);
    this.#bytes = isShared ? this.#bytes.subarray(this.#used) : NO_BUFFER;
    this.#used = this.#start;
  }
}

function encodeCallFrame(fields: CallFrameFields): Uint8Array {
  return toBinary(CallFrameSchema, create(CallFrameSchema, fields));
}

/** Smaller messages are copied, since a view would keep the whole envelope in memory. */
const COPIED_BYTES = 16 * 1024;
/** Messages below this fraction of their envelope are also copied, so they do not keep a large envelope. */
const COPIED_PART = 1 / 4;

export interface FrameSink {
  onMessage(stream: number, data: Uint8Array): void;
  /** Receives the fields of a frame other than its messages. */
  onFrame(frame: StreamFrame): void;
  /** The frame's message is a view of the envelope. With `totalBytes` it is valid only until this returns. Default: calls are ignored. */
  onCall?(frame: ReceivedCallFrame): void;
}

/** A CallFrame. Most frames only have the required fields. */
export type ReceivedCallFrame = Partial<CallFrame> &
  Pick<CallFrame, "id" | "method" | "timeoutMs" | "message">;

/** Reads protobuf's numbers and fields. Protobuf's own reader costs more to create than a short envelope to read. */
export class WireReader {
  pos = 0;

  constructor(private readonly bytes: Uint8Array) {}

  /** Reads a number of up to 32 bits in up to five bytes. Returns null, and reads nothing, for other data. */
  numberOrNull(): number | null {
    let value = 0;
    for (let at = this.pos, shift = 0; at < this.bytes.length && shift <= 28; shift += 7) {
      const byte = this.bytes[at++] as number;
      if (shift === 28 && byte > 0x0f) return null;
      value |= (byte & 0x7f) << shift;
      if (byte > 0x7f) continue;
      this.pos = at;
      return value >>> 0;
    }
    return null;
  }

  /** Reads a length. Returns whether that many bytes reach exactly to the position `end`. */
  readLengthUpTo(end: number): boolean {
    const length = this.numberOrNull();
    return length !== null && this.pos + length === end;
  }

  /** Reads a number in any form. Throws for malformed data, like the methods below. */
  number(): number {
    return this.numberOrNull() ?? this.#readRare((reader) => reader.uint32());
  }

  /** Reads a length, and returns a view of that many bytes. */
  field(): Uint8Array {
    const length = this.number();
    this.pos += length;
    if (this.pos > this.bytes.length) throw new RangeError("lengths do not agree");
    return this.bytes.subarray(this.pos - length, this.pos);
  }

  skip(tag: number): void {
    this.#readRare((reader) => reader.skip(tag & 7, tag >>> 3));
  }

  #readRare<T>(read: (reader: BinaryReader) => T): T {
    const reader = new BinaryReader(this.bytes);
    reader.pos = this.pos;
    const result = read(reader);
    this.pos = reader.pos;
    return result;
  }
}

/** Decodes the message of one envelope. Throws `invalid_argument`. */
export function readFrames(bytes: Uint8Array, sink: FrameSink): void {
  const reader = new WireReader(bytes);
  try {
    while (reader.pos < bytes.length) {
      const tag = reader.number();
      if (tag !== FRAMES && tag !== CALLS) {
        reader.skip(tag);
        continue;
      }
      const end = reader.number() + reader.pos;
      if (end > bytes.length) throw new RangeError("lengths do not agree");
      if (tag === FRAMES) readFrame(reader, bytes, end, sink);
      else sink.onCall?.(readCall(reader, bytes, end));
      reader.pos = end;
    }
  } catch (cause) {
    if (cause instanceof HedgerowError) throw cause;
    throw new HedgerowError("invalid_argument", "malformed frames: not valid protobuf", {
      cause,
    });
  }
}

/** Bytes at the start of an envelope that `readHead` needs. */
export const ENVELOPE_HEAD_BYTES = 40;

/** The start of an envelope with one stream's message, or with one part of a call. The data follows from `at` to the end. */
export type EnvelopeHead =
  | { readonly at: number; readonly stream: number }
  | { readonly at: number; readonly call: ReceivedCallFrame };

/**
 * Decodes the head of an incomplete envelope. Returns null for an envelope of another form, such as a call's frame with a
 * method's name or a trace. A malformed one is rejected later, when it is complete.
 */
export function readHead(first: Uint8Array, envelopeBytes: number): EnvelopeHead | null {
  const reader = new WireReader(first);
  const tag = reader.numberOrNull();
  if (!reader.readLengthUpTo(envelopeBytes)) return null;
  if (tag === CALLS) return readCallHead(reader, envelopeBytes);
  if (tag !== FRAMES || reader.numberOrNull() !== STREAM) return null;
  const stream = reader.numberOrNull();
  if (stream === null || reader.numberOrNull() !== MESSAGES) return null;
  return reader.readLengthUpTo(envelopeBytes) ? { at: reader.pos, stream } : null;
}

function readCallHead(reader: WireReader, envelopeBytes: number): EnvelopeHead | null {
  const call = { id: 0, method: 0, timeoutMs: 0, totalBytes: 0, message: NO_BYTES };
  for (let tag = reader.numberOrNull(); tag !== MESSAGE; tag = reader.numberOrNull()) {
    const value = reader.numberOrNull();
    if (value === null) return null;
    if (tag === ID) call.id = value;
    else if (tag === METHOD) call.method = value;
    else if (tag === TIMEOUT_MS) call.timeoutMs = value;
    else if (tag === TOTAL_BYTES) call.totalBytes = value;
    else return null;
  }
  const isPart =
    reader.readLengthUpTo(envelopeBytes) && envelopeBytes - reader.pos <= call.totalBytes;
  return isPart ? { at: reader.pos, call } : null;
}

/** Most frames only contain messages of one stream. They are decoded without creating other objects. */
function readFrame(reader: WireReader, bytes: Uint8Array, end: number, sink: FrameSink): void {
  const start = reader.pos;
  let read = 0;
  if (reader.pos < end && reader.number() === STREAM) {
    const stream = reader.number();
    while (reader.pos < end && reader.number() === MESSAGES) {
      const length = reader.number();
      const from = reader.pos;
      reader.pos = from + length;
      if (reader.pos > end) throw new RangeError("lengths do not agree");
      sink.onMessage(stream, ownOf(bytes.subarray(from, reader.pos), bytes.length));
      read++;
      if (reader.pos === end) return;
    }
  }
  const frame = fromBinary(StreamFrameSchema, bytes.subarray(start, end));
  for (const message of frame.messages.slice(read)) sink.onMessage(frame.stream, message.slice());
  sink.onFrame(frame);
}

function readCall(reader: WireReader, bytes: Uint8Array, end: number): ReceivedCallFrame {
  const start = reader.pos;
  const frame = { id: 0, method: 0, timeoutMs: 0, message: NO_BYTES };
  while (reader.pos < end) {
    const tag = reader.number();
    if (tag === ID) frame.id = reader.number();
    else if (tag === METHOD) frame.method = reader.number();
    else if (tag === TIMEOUT_MS) frame.timeoutMs = reader.number();
    else if (tag === MESSAGE) frame.message = reader.field();
    else return fromBinary(CallFrameSchema, bytes.subarray(start, end));
  }
  if (reader.pos > end) throw new RangeError("lengths do not agree");
  return frame;
}

/** Returns the view, or a copy if the view would keep much more memory (`heldBytes`). */
export function ownOf(view: Uint8Array, heldBytes: number): Uint8Array {
  return view.length < Math.max(COPIED_BYTES, heldBytes * COPIED_PART)
    ? Uint8Array.prototype.slice.call(view) // the method of a Buffer would not copy
    : view;
}
