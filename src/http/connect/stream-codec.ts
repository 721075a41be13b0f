import {
  type DescMessage,
  type DescMethod,
  type MessageInitShape,
  toJsonString,
} from "@bufbuild/protobuf";
import { decode, decodeJson, messageFrom } from "../../rpc/codec.ts";
import { HEADER_BYTES, writeHeader } from "../../rpc/envelopes.ts";
import { encodeKept } from "../../rpc/kept-encoding.ts";
import type { MessageReader, MessageWires, MessageWriter } from "../../rpc/message-wire.ts";
import type { ReplyReservation } from "../../rpc/unsent-replies.ts";
import { type Format, replyTooLargeError } from "../../rpc/server.ts";

interface StreamCodecOptions {
  /** Maximum bytes of one message. */
  readonly maxBytes: number;
  /** Default: none. */
  readonly wires?: MessageWires | undefined;
  /** Counts the bytes of replies. Default: not counted. */
  readonly reservation?: ReplyReservation | undefined;
}

/** Bytes of batched replies from which they are sent. */
const BATCH_BYTES = 16 * 1024;
const FIRST_BYTES = 64 * 1024;
/** A larger buffer is not kept for reuse. */
const MAX_KEPT_BYTES = 1024 * 1024;
const EMPTY = new Uint8Array();
const utf8 = new TextEncoder();

/** A buffer that no codec uses. One is enough, since each codec sends before the next one writes. */
let spare: Uint8Array | null = null;

/** Decodes the requests of a call, and encodes its replies as consecutive envelopes. */
export class StreamCodec {
  /** Encoded replies that wait for `sendTo`. */
  #bytes: Uint8Array = EMPTY;
  #used = 0;
  readonly #reader: MessageReader | undefined;
  readonly #writer: MessageWriter | undefined;

  constructor(
    private readonly method: DescMethod,
    private readonly format: Format,
    private readonly options: StreamCodecOptions,
  ) {
    if (format === "json") return;
    this.#reader = options.wires?.readers.get(method.input);
    this.#writer = options.wires?.writers.get(method.output);
  }

  /** Decodes a request. Throws `invalid_argument`. */
  read(data: Uint8Array): never {
    const { input } = this.method;
    if (this.format === "json") return decodeJson(input, data) as never;
    return (this.#reader?.(data) ?? decode(input, data)) as never;
  }

  /** Encodes a reply, and keeps it until `sendTo`. Returns false if enough bytes are waiting. Throws `too_large`. */
  add(given: MessageInitShape<DescMessage>): boolean {
    const writer = this.#writer;
    if (writer !== undefined) {
      const size = writer.sizeOf(given as never);
      const at = this.#begin(size);
      writer.write(given as never, this.#bytes, at);
      this.#used = at + size;
    } else {
      const data = this.#encode(given);
      const at = this.#begin(data.length);
      this.#bytes.set(data, at);
      this.#used = at + data.length;
    }
    return this.#used < BATCH_BYTES;
  }

  /** Passes all kept bytes to `send`, which must copy them before it returns. */
  sendTo<R>(send: (bytes: Uint8Array) => R): R | undefined {
    if (this.#used === 0) return undefined;
    const bytes = this.#bytes;
    const result = send(bytes.subarray(0, this.#used));
    this.#bytes = EMPTY;
    this.#used = 0;
    if (bytes.length <= MAX_KEPT_BYTES) spare = bytes;
    return result;
  }

  /** Reserves space for a message, and writes its header. Returns the message's position. */
  #begin(length: number): number {
    const { maxBytes, reservation } = this.options;
    if (length > maxBytes) throw replyTooLargeError(maxBytes);
    reservation?.settle(length);
    const at = this.#used;
    if (at === 0) {
      this.#bytes = spare ?? new Uint8Array(FIRST_BYTES);
      spare = null;
    }
    const end = at + HEADER_BYTES + length;
    if (end > this.#bytes.length) {
      const larger = new Uint8Array(Math.max(end, 2 * this.#bytes.length));
      larger.set(this.#bytes.subarray(0, at));
      this.#bytes = larger;
    }
    writeHeader(this.#bytes, at, length);
    return at + HEADER_BYTES;
  }

  #encode(given: MessageInitShape<DescMessage>): Uint8Array {
    const { output } = this.method;
    return this.format === "json"
      ? utf8.encode(toJsonString(output, messageFrom(output, given)))
      : encodeKept(output, given);
  }
}
