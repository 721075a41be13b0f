import { create, fromBinary, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { type StreamFrame, StreamFrameSchema } from "../../gen/hedgerow/v1/peer_pb.ts";
import { HEADER_BYTES, writeHeader } from "../../rpc/envelopes.ts";
import { ENVELOPE_BYTES } from "./limits.ts";
import { BinaryReader } from "@bufbuild/protobuf/wire";
import { HedgerowError } from "../../errors.ts";

// Encodes and decodes CarryRequest and CarryResponse of peer.proto by hand. Both have the same form. A short message is
// copied once, into its envelope. A long message is not copied. test/unit/peers/link/frames.test.ts compares the result with
// protobuf's own codec.

// Tags of protobuf: a field's number and its wire type, 2 for bytes and 0 for a number.
const FRAMES = (1 << 3) | 2;
const STREAM = (1 << 3) | 0;
const MESSAGES = (2 << 3) | 2;

/** An envelope that is being sent. */
export interface Outgoing {
  /** Starts with the free bytes that the transport needs. */
  readonly head: Uint8Array<ArrayBuffer>;
  /** The rest, in the sender's memory. Valid until the transport asks for the next envelope, or the link is cut. */
  readonly body: Uint8Array | null;
}

/** The envelope as one new array. */
export function copyOf({ head, body }: Outgoing): Uint8Array<ArrayBuffer> {
  return body === null ? head : Buffer.concat([head, body]);
}

/** A message that is sent without a copy, and a function to call when its memory can be reused. */
interface Lent {
  readonly data: Uint8Array;
  readonly back: () => void;
}

/** A tag, and a length that is filled in later. A varint may use more bytes than necessary. */
const FRAME_HEADER = 6;
const NUMBER_BYTES = 5;
/** Minimum size of a message that is sent without a copy. For smaller ones a second write would cost more. */
export const LENT_BYTES = 128 * 1024;
/** Maximum bytes that a message needs besides its data. */
const OVERHEAD = FRAME_HEADER + 2 * (1 + NUMBER_BYTES);
const LEAST_BYTES = 512;

/**
 * Collects data for sending. Everything that is added before `take` shares an envelope. So small messages are sent
 * together as soon as they arrive faster than the connection sends.
 */
export class FrameWriter {
  #bytes = Buffer.alloc(0);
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
  /** The message that the transport is sending. */
  #taken: Lent | null = null;

  constructor(private readonly room = 0) {
    this.#start = room + HEADER_BYTES;
    this.#used = this.#start;
  }

  /** Bytes that wait for `take`. */
  get unsent(): number {
    return this.#fullBytes + this.#used - this.#start;
  }

  /** Whether the transport may still read the last body. */
  get lends(): boolean {
    return this.#taken !== null;
  }

  /** Returns a promise that resolves when `data` may change; undefined if it may change at once. */
  addMessage(stream: number, data: Uint8Array): Promise<void> | undefined {
    if (data.length >= LENT_BYTES) return this.#lend(stream, data);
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
    this.#reserve(FRAME_HEADER + frame.length);
    this.#closeFrame();
    this.#bytes[this.#used++] = FRAMES;
    this.#number(frame.length);
    this.#bytes.set(frame, this.#used);
    this.#used += frame.length;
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
    return { head, body };
  }

  /** Releases the envelope that was taken last, since it has been sent. */
  passed(): void {
    const taken = this.#taken;
    this.#taken = null;
    taken?.back();
  }

  /** Releases all messages, since nothing more is sent. */
  end(): void {
    this.passed();
    for (const { lent } of this.#full) lent?.back();
    this.#full.length = 0;
    this.#fullBytes = 0;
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

  #openFrame(stream: number): void {
    this.#closeFrame();
    this.#frameAt = this.#used;
    this.#frameStream = stream;
    this.#bytes[this.#used] = FRAMES;
    this.#used += FRAME_HEADER;
    this.#bytes[this.#used++] = STREAM;
    this.#number(stream);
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
    larger.set(this.#bytes.subarray(0, this.#used));
    this.#bytes = larger;
  }

  #seal(lent: Lent | null = null): void {
    const more = lent?.data.length ?? 0;
    this.#closeFrame(more);
    writeHeader(this.#bytes, this.room, this.#used + more - this.#start);
    this.#full.push({ head: this.#bytes.subarray(0, this.#used), lent });
    this.#fullBytes += this.#used + more;
    if (lent === null) {
      this.#expected = Math.max(LEAST_BYTES, Math.min(ENVELOPE_BYTES, this.#used));
    }
    this.#bytes = Buffer.alloc(0);
    this.#used = this.#start;
  }
}

/** Smaller messages are copied, since a view would keep the whole envelope in memory. */
const COPIED_BYTES = 16 * 1024;
/** Messages below this share of their envelope are also copied, so they do not keep a large envelope. */
const COPIED_PART = 1 / 4;

export interface FrameSink {
  onMessage(stream: number, data: Uint8Array): void;
  /** Receives the fields of a frame other than its messages. */
  onFrame(frame: StreamFrame): void;
}

/** Decodes CarryRequest and CarryResponse of peer.proto, which have the same form. Throws `invalid_argument`. */
export function readFrames(bytes: Uint8Array, sink: FrameSink): void {
  const reader = new BinaryReader(bytes);
  try {
    while (reader.pos < reader.len) {
      const tag = reader.uint32();
      if (tag !== FRAMES) {
        reader.skip(tag & 7, tag >>> 3);
        continue;
      }
      const end = reader.uint32() + reader.pos;
      if (end > reader.len) throw new RangeError("lengths do not agree");
      readFrame(reader, bytes, end, sink);
      reader.pos = end;
    }
  } catch (cause) {
    if (cause instanceof HedgerowError) throw cause;
    throw new HedgerowError("invalid_argument", "malformed frames of streams: not valid protobuf", {
      cause,
    });
  }
}

/** Maximum bytes before the data of a message that has its own envelope. */
export const MAX_HEAD_BYTES = 24;

/** Decodes the head of an envelope with one message: its stream, and where its data starts. Otherwise null. */
export function readHead(
  first: Uint8Array,
  envelopeBytes: number,
): { readonly stream: number; readonly at: number } | null {
  const reader = new BinaryReader(first);
  try {
    if (reader.uint32() !== FRAMES || reader.uint32() + reader.pos !== envelopeBytes) return null;
    if (reader.uint32() !== STREAM) return null;
    const stream = reader.uint32();
    if (reader.uint32() !== MESSAGES || reader.uint32() + reader.pos !== envelopeBytes) return null;
    return { stream, at: reader.pos };
  } catch {
    return null; // incomplete or malformed: the complete envelope is checked later
  }
}

/** Most frames only contain messages of one stream. They are decoded without creating other objects. */
function readFrame(reader: BinaryReader, bytes: Uint8Array, end: number, sink: FrameSink): void {
  const start = reader.pos;
  let read = 0;
  if (reader.pos < end && reader.uint32() === STREAM) {
    const stream = reader.uint32();
    while (reader.pos < end && reader.uint32() === MESSAGES) {
      const length = reader.uint32();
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

/** Returns the view, or a copy if the view would keep much more memory (`heldBytes`). */
export function ownOf(view: Uint8Array, heldBytes: number): Uint8Array {
  return view.length < Math.max(COPIED_BYTES, heldBytes * COPIED_PART)
    ? Uint8Array.prototype.slice.call(view) // the method of a Buffer would not copy
    : view;
}
