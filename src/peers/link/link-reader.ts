import { HedgerowError } from "../../errors.ts";
import { END_OF_STREAM_FLAG, EnvelopeReader, type Header } from "../../rpc/envelopes.ts";
import {
  type FrameSink,
  type EnvelopeHead,
  ENVELOPE_HEAD_BYTES,
  ownOf,
  readFrames,
  readHead,
  type ReceivedCallFrame,
} from "./frames.ts";
import { MAX_ENVELOPE_BYTES } from "./limits.ts";

/** Minimum size of an envelope that is passed on in pieces: one of a stream of bytes, or with a part of a call. */
const MIN_PIECEWISE_BYTES = 32 * 1024;
/** Minimum size of a piece, except the last. Smaller chunks are joined first. */
const GATHERED_BYTES = 16 * 1024;

export interface LinkSink extends FrameSink {
  /** Whether a message of `bytes` bytes is read in parts. */
  beginsParts(stream: number, bytes: number): boolean;
  /** Whether the memory of parts can be reused at once. */
  consumesAtOnce(stream: number): boolean;
  onPart(stream: number, data: Uint8Array): void;
  /** Called after each complete envelope. */
  onEnvelope(): void;
}

/** Reads the data of a link. The data may be cut anywhere. */
export class LinkReader {
  readonly #envelopes = new EnvelopeReader(MAX_ENVELOPE_BYTES);
  /** Head of the envelope that is being read in pieces, and its missing bytes. */
  #head: EnvelopeHead | null = null;
  #left = 0;
  /** The incomplete envelope, if it must be read as a whole. */
  #whole: Header | null = null;
  /** Whether memory of the pushed bytes is still in use. */
  #keeps = false;

  constructor(
    /** The other side, for errors. */
    private readonly peer: string,
    private readonly sink: LinkSink,
  ) {}

  /** Whether all received envelopes were complete. */
  get isBetweenEnvelopes(): boolean {
    return this.#envelopes.empty;
  }

  /** Returns whether the memory of `bytes` can be reused. Throws for malformed data and at the connection's end. */
  push(bytes: Uint8Array): boolean {
    this.#keeps = false;
    this.#envelopes.push(bytes);
    while (this.#head === null ? this.#readEnvelope() : this.#readPiece(this.#head));
    return !this.#keeps && this.#envelopes.unread === 0;
  }

  /** Returns false if more data must arrive first. */
  #readEnvelope(): boolean {
    const next = this.#envelopes.next();
    if (next === null) return this.#beginPieces();
    if (next.flags === END_OF_STREAM_FLAG) throw linkClosedError(this.peer);
    if (next.flags !== 0) throw unknownEnvelopeError();
    this.#keeps = true;
    readFrames(next.data, this.sink);
    this.sink.onEnvelope();
    return true;
  }

  /** Whether the incomplete envelope is read in pieces. */
  #beginPieces(): boolean {
    const { coming } = this.#envelopes;
    if (coming === null || coming === this.#whole) return false;
    if (coming.flags !== 0 || coming.length < MIN_PIECEWISE_BYTES) return false;
    const first = this.#envelopes.peek(ENVELOPE_HEAD_BYTES);
    if (first.length < ENVELOPE_HEAD_BYTES) return false;
    const head = readHead(first, coming.length);
    const isInPieces =
      head !== null &&
      ("call" in head || this.sink.beginsParts(head.stream, coming.length - head.at));
    if (!isInPieces) {
      this.#whole = coming;
      return false;
    }
    this.#head = head;
    this.#left = coming.length - head.at;
    for (let at = 0; at < head.at;) at += this.#envelopes.part(1, head.at - at)?.length ?? head.at;
    return true;
  }

  /** Returns false if more data must arrive first. */
  #readPiece(head: EnvelopeHead): boolean {
    const isRead =
      "call" in head ? this.#readCallPiece(head.call) : this.#readStreamPiece(head.stream);
    if (this.#left > 0) return isRead;
    this.#head = null;
    this.sink.onEnvelope();
    return true;
  }

  /** Passes the data on as if the sender had made smaller parts. That saves the copy which joins an envelope. */
  #readCallPiece(frame: ReceivedCallFrame): boolean {
    const message = this.#takePiece(GATHERED_BYTES);
    if (message === null) return false;
    const method = this.#left === 0 ? frame.method : 0; // only a request's last part has it
    this.sink.onCall?.({ ...frame, method, message });
    return true;
  }

  #readStreamPiece(stream: number): boolean {
    const consumesAtOnce = this.sink.consumesAtOnce(stream);
    const piece = this.#takePiece(consumesAtOnce ? 1 : GATHERED_BYTES);
    if (piece === null) return false;
    if (!consumesAtOnce) this.#keeps = true;
    this.sink.onPart(stream, consumesAtOnce ? piece : ownOf(piece, piece.buffer.byteLength));
    return true;
  }

  /** Returns null until `least` bytes have arrived, or the rest of the envelope. */
  #takePiece(least: number): Uint8Array | null {
    const piece = this.#envelopes.part(Math.min(least, this.#left), this.#left);
    this.#left -= piece?.length ?? 0;
    return piece;
  }
}

function unknownEnvelopeError(): HedgerowError {
  return new HedgerowError("invalid_argument", "an envelope with unknown flags");
}

export function linkClosedError(peer: string): HedgerowError {
  return new HedgerowError("outcome_unknown", `${peer} closed the link`);
}
