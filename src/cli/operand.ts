import { HedgerowError, usageError } from "../errors.ts";
import { MAX_MESSAGE_BYTES } from "../limits.ts";
import type { CliContext } from "./context.ts";
import { strictText } from "./output.ts";

/** Part of the help of operands that `-` can replace. */
export const OR_STDIN = "- reads all of stdin, unchanged";

/** Help of a message to nodes. */
export const MESSAGE_HELP = `at most ${MAX_MESSAGE_BYTES / 2 ** 20} MiB, or the nodes' --max-message; ${OR_STDIN}`;

/**
 * The bytes of an operand; `-`: read from stdin, since the kernel accepts no argument over 128 KiB. Throws
 * `too_large` with `fix` if stdin has more than `maxBytes`, and `canceled` at Ctrl-C.
 */
export async function operandBytes(
  { stdin, stop }: CliContext,
  operand: string,
  maxBytes: number,
  fix = "shorten it",
): Promise<Uint8Array> {
  if (operand !== "-") return Buffer.from(operand);
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of chunksUntil(stop, stdin())) {
    bytes += chunk.length;
    if (bytes > maxBytes) {
      throw new HedgerowError("too_large", `stdin is over ${maxBytes} bytes: ${fix}`);
    }
    chunks.push(chunk);
  }
  if (stop.aborted) throw new HedgerowError("canceled", "stdin was not read to its end");
  return Buffer.concat(chunks);
}

/** Yields chunks until the signal aborts. Then cancels the stream, which would keep the process running. */
export async function* chunksUntil(
  stop: AbortSignal,
  stream: ReadableStream<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  const reader = stream.getReader();
  const end = () => void reader.cancel(); // also ends the present read
  stop.addEventListener("abort", end, { once: true });
  if (stop.aborted) end();
  try {
    for (let next = await reader.read(); !next.done; next = await reader.read()) yield next.value;
  } finally {
    stop.removeEventListener("abort", end);
    await reader.cancel();
  }
}

/** Like `operandBytes`, as text. Throws `invalid_argument` if stdin is not UTF-8. */
export async function operandText(
  context: CliContext,
  operand: string,
  maxBytes: number,
): Promise<string> {
  const text = strictText(await operandBytes(context, operand, maxBytes));
  if (text === null) throw usageError("stdin is not UTF-8: encode it");
  return text;
}
