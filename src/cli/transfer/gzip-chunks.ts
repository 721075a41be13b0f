import { once } from "node:events";
import { createGunzip, createGzip, type Gunzip, type Gzip } from "node:zlib";
import { HedgerowError, usageError } from "../../errors.ts";
import { readHead } from "./utf8-chunks.ts";

/** Bytes per step. They may unpack to a thousand times as many. */
const STEP_BYTES = 16 * 1024;
const GZIP_START = "1f8b";
/** The first bytes of other packed files, in hex. */
const OTHER_STARTS = { zip: "504b0304", zstd: "28b52ffd", xz: "fd377a58", bzip2: "425a68" };
const START_BYTES = 4;

export function gzipChunks(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  return convertChunks(chunks, createGzip());
}

/** Unpacks gzip, also several files in a row, and passes other input on. Throws `invalid_argument` for damaged gzip. */
export async function* unpackedChunks(
  chunks: AsyncGenerator<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  const head = await readHead(chunks, START_BYTES);
  const start = head.subarray(0, START_BYTES).toHex();
  const other = Object.entries(OTHER_STARTS).find(([, bytes]) => start.startsWith(bytes));
  if (other !== undefined) throw usageError(`the input is packed as ${other[0]}: unpack it first`);
  let inputBytes = head.length;
  async function* all(): AsyncGenerator<Uint8Array> {
    yield head;
    for await (const chunk of chunks) {
      inputBytes += chunk.length;
      yield chunk;
    }
  }
  if (!start.startsWith(GZIP_START)) return yield* all();
  const gunzip = createGunzip();
  try {
    yield* convertChunks(all(), gunzip);
  } catch (error) {
    throw HedgerowError.is(error) ? error : damagedError();
  }
  // zlib ignores some bytes after a file's end. They may be a further export whose start is damaged.
  if (gunzip.bytesWritten < inputBytes) throw damagedError();
}

function damagedError(): HedgerowError {
  return usageError(
    "the input is damaged or incomplete gzip: copy the whole file, or export again",
  );
}

/** Reads no chunk ahead, unlike a pipeline: a pending read of stdin would keep the process running after an error. */
async function* convertChunks(
  chunks: AsyncIterable<Uint8Array>,
  zlib: Gzip | Gunzip,
): AsyncGenerator<Uint8Array> {
  const output: Uint8Array[] = [];
  zlib.on("data", (chunk: Uint8Array) => output.push(chunk));
  const ended = once(zlib, "end");
  ended.catch(() => {}); // the next step throws the error
  try {
    for await (const chunk of chunks) {
      for (let at = 0; at < chunk.length; at += STEP_BYTES) {
        const step = chunk.subarray(at, at + STEP_BYTES);
        await Promise.race([ended, new Promise((resolve) => zlib.write(step, resolve))]);
        yield* output.splice(0);
      }
    }
    zlib.end();
    await ended;
    yield* output;
  } finally {
    zlib.destroy();
  }
}
