import type { Message } from "@bufbuild/protobuf";
import { Code, ConnectError } from "@connectrpc/connect";
import type { Serialization } from "@connectrpc/connect/protocol";
import { endStreamFlag, endStreamFromJson } from "@connectrpc/connect/protocol-connect";

/** One byte of flags and four bytes of length precede each message. */
const HEADER_BYTES = 5;

/**
 * Decodes the response of a Connect stream from chunks that may be cut anywhere, with Connect's errors. Its own reader
 * costs more than a short message, and the node's needs `Buffer`, which browsers lack.
 */
export class ResponseDecoder<T = Message> {
  /** The header or the data that is being filled from several chunks. */
  #part: Uint8Array | null = null;
  #filled = 0;
  /** Flags of the message whose header has been read; null before that. */
  #flags: number | null = null;
  /** Length of the next header or data. */
  #wanted = HEADER_BYTES;
  #hasEnded = false;

  constructor(
    private readonly codec: Pick<Serialization<T>, "parse">,
    private readonly maxBytes: number,
  ) {}

  /** Yields the messages that this chunk completes. Throws the error with which the stream ends. */
  *read(chunk: Uint8Array): Generator<T, void, undefined> {
    for (let at = 0; at < chunk.length || this.#wanted === 0;) {
      const piece = chunk.subarray(at, at + this.#wanted - this.#filled);
      at += piece.length;
      const whole = piece.length === this.#wanted ? piece : this.#collect(piece);
      if (whole === null) return;
      const flags = this.#flags;
      if (flags === null) {
        this.#readHeader(whole);
        continue;
      }
      this.#flags = null;
      this.#wanted = HEADER_BYTES;
      if (flags === endStreamFlag) this.#readEnd(whole);
      else yield this.codec.parse(whole);
    }
  }

  /** Called after the last chunk. Throws if the stream is incomplete. */
  end(): void {
    if (!this.#hasEnded || this.#filled > 0)
      throw new ConnectError("protocol error: missing EndStreamResponse", Code.InvalidArgument);
  }

  /** Returns the header or data once it is complete. */
  #collect(piece: Uint8Array): Uint8Array | null {
    const part = this.#part ?? new Uint8Array(this.#wanted);
    part.set(piece, this.#filled);
    const isComplete = this.#filled + piece.length === part.length;
    this.#part = isComplete ? null : part;
    this.#filled = isComplete ? 0 : this.#filled + piece.length;
    return isComplete ? part : null;
  }

  #readHeader(header: Uint8Array): void {
    const flags = header[0] as number;
    let length = 0;
    for (let i = 1; i < HEADER_BYTES; i++) length = length * 256 + (header[i] as number);
    if (this.#hasEnded || (flags !== 0 && flags !== endStreamFlag))
      throw new ConnectError("protocol error: unexpected message", Code.Internal);
    if (length > this.maxBytes)
      throw new ConnectError(`a message exceeds ${this.maxBytes} bytes`, Code.ResourceExhausted);
    this.#flags = flags;
    this.#wanted = length;
  }

  #readEnd(data: Uint8Array): void {
    const isEmpty = data.length === 2 && data[0] === 0x7b && data[1] === 0x7d; // "{}"
    // The parser creates an error in advance, whose stack is slow.
    const error = isEmpty ? undefined : endStreamFromJson(data).error;
    if (error !== undefined) throw error;
    this.#hasEnded = true;
  }
}
