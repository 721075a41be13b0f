import { getBOMEncoding } from "@exodus/bytes/encoding-lite.js";
import { usageError } from "../../errors.ts";
import { ZERO_BYTES_PROBLEM } from "../../runtime/decode-text.ts";

const BYTE_ORDER_MARK = Buffer.from("\ufeff");
const CARRIAGE_RETURN = 0x0d;

/** Takes chunks until they have at least `length` bytes, or end. */
export async function readHead(chunks: AsyncIterator<Uint8Array>, length: number): Promise<Buffer> {
  let head = Buffer.alloc(0);
  while (head.length < length) {
    const { done, value } = await chunks.next();
    if (done) break;
    head = Buffer.concat([head, value]);
  }
  return head;
}

/** Converts a file in UTF-8 or UTF-16 to UTF-8 without a byte order mark. The caller must check UTF-8 itself. */
export async function* utf8Chunks(chunks: AsyncGenerator<Uint8Array>): AsyncGenerator<Uint8Array> {
  const head = await readHead(chunks, BYTE_ORDER_MARK.length);
  const encoding = getBOMEncoding(head);
  if (encoding === null || encoding === "utf-8") {
    if (head.subarray(0, 2).includes(0)) throw usageError(`the input ${ZERO_BYTES_PROBLEM}`);
    yield head.subarray(encoding === null ? 0 : BYTE_ORDER_MARK.length);
    return yield* chunks;
  }
  const decoder = new TextDecoder(encoding as "utf-16", { fatal: true });
  /** Without a chunk: converts the rest. */
  const convert = (chunk?: Uint8Array) => {
    try {
      return Buffer.from(decoder.decode(chunk, { stream: chunk !== undefined }));
    } catch {
      throw usageError("the input is damaged UTF-16: copy the whole file, or export again");
    }
  };
  yield convert(head);
  for await (const chunk of chunks) yield convert(chunk);
  yield convert();
}

/** Turns CRLF and CR into LF. JSON has these bytes only between its values, so no value changes. */
export async function* withLineFeeds(
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  let followsReturn = false;
  for await (const chunk of chunks) {
    if (!followsReturn && !chunk.includes(CARRIAGE_RETURN)) {
      yield chunk;
    } else if (chunk.length > 0) {
      const text = Buffer.from(chunk).toString("latin1");
      const rest = followsReturn && text.startsWith("\n") ? text.slice(1) : text;
      followsReturn = text.endsWith("\r");
      yield Buffer.from(rest.replace(/\r\n?/g, "\n"), "latin1");
    }
  }
}
