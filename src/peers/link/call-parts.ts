import { HedgerowError } from "../../errors.ts";
import { MAX_FORWARDED_BYTES } from "../../rpc/limits.ts";
import { type CallMessage, NO_BYTES, type ReceivedCallFrame } from "./frames.ts";
import type { Link } from "./link.ts";

/** Bytes of a part. With half this size, a large reply costs a third more CPU time. */
const PART_BYTES = 256 * 1024;
/**
 * The sender pauses while this many bytes are unconfirmed. A small call waits behind at most these and one part, in the
 * system's buffers and in the receiver's event loop.
 */
const WINDOW_BYTES = 512 * 1024;

/** Sends and receives the large requests and replies of one link in parts, one message at a time in each direction. */
export class CallParts {
  #credit = WINDOW_BYTES;
  /** The call whose message is being sent, and the sent bytes of its body. */
  #sendingId = 0;
  #sentBytes = 0;
  #receiving: { readonly id: number; readonly bytes: Uint8Array; filled: number } | null = null;

  constructor(private readonly link: Link) {}

  /**
   * Starts or continues to send a message. Returns its last part, which the caller must send at once with `totalBytes`.
   * Returns null if the parts must wait for credit or for a writable link.
   */
  sendUntilLast(id: number, { prefix, body, length: totalBytes }: CallMessage): CallMessage | null {
    if (id !== this.#sendingId) this.#sentBytes = 0;
    this.#sendingId = id;
    while (this.#credit > 0 && this.link.writable) {
      const first = this.#sentBytes === 0 ? prefix : NO_BYTES;
      const rest = body.subarray(this.#sentBytes, this.#sentBytes + PART_BYTES);
      const part = { prefix: first, body: rest, length: first.length + rest.length };
      this.#sentBytes += rest.length;
      this.#credit -= part.length;
      if (this.#sentBytes === body.length) return part;
      this.link.sendCall(id, 0, 0, part, { totalBytes });
    }
    return null;
  }

  addCredit(bytes: number): void {
    this.#credit = Math.min(WINDOW_BYTES, this.#credit + bytes);
  }

  /** Confirms a part. Returns the message when it is complete. Throws `invalid_argument` for parts that do not fit. */
  receive({ id, message: part, totalBytes = 0 }: ReceivedCallFrame): Uint8Array | null {
    if (totalBytes > MAX_FORWARDED_BYTES) throw malformedPartError();
    this.link.sendCallNotice({ credit: part.length });
    if (this.#receiving?.id !== id) {
      const bytes = new Uint8Array(Buffer.allocUnsafeSlow(totalBytes).buffer, 0, totalBytes);
      this.#receiving = { id, bytes, filled: 0 };
    }
    const message = this.#receiving;
    if (message.filled + part.length > message.bytes.length) throw malformedPartError();
    message.bytes.set(part, message.filled);
    message.filled += part.length;
    if (message.filled < message.bytes.length) return null;
    this.#receiving = null;
    return message.bytes;
  }

  /** Frees the received parts of a call that has ended. */
  discard(id: number): void {
    if (this.#receiving?.id === id) this.#receiving = null;
  }
}

function malformedPartError(): HedgerowError {
  return new HedgerowError("invalid_argument", "the parts of a message do not fit its length");
}
