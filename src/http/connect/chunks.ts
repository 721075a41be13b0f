import { Readable } from "node:stream";

/**
 * Bytes that are read ahead of a body. Bun's own reader holds 64 KiB for each body, so a thousand quiet streams would
 * take 64 MiB. Bodies with much data are read in larger chunks, since each chunk is an object that needs more memory
 * than its bytes.
 */
const CHUNK_BYTES = { small: 1024, large: 16 * 1024 } as const;

/**
 * Reads a body in chunks. `fail` cancels the body, even while a chunk is awaited. A reader that only stops reading
 * does not cancel the body, since a response may end before its request.
 */
export function chunksOf(body: ReadableStream<Uint8Array>, size: keyof typeof CHUNK_BYTES): Chunks {
  // Node's types have another name for the same class.
  const web = body as unknown as Parameters<typeof Readable.fromWeb>[0];
  const readable = Readable.fromWeb(web, { highWaterMark: CHUNK_BYTES[size] });
  return new Chunks(readable, (error) => readable.destroy(error));
}

/** The body of a request, for one reader that awaits each step. */
export interface ChunkSource {
  next(): Promise<IteratorResult<Uint8Array, undefined>>;
  /** Cancels the body. The reader gets the error after the chunks that have arrived. */
  fail(error: unknown): void;
}

/** The chunks of a Node stream, without the objects that its own iterator creates for each chunk. */
export class Chunks implements ChunkSource {
  #wake: (() => void) | null = null;
  #ended = false;
  #failure: { readonly error: unknown } | null = null;

  constructor(
    private readonly readable: Readable,
    private readonly cancel: (error: Error | undefined) => void,
  ) {
    const wake = () => this.#wake?.();
    readable.on("readable", wake);
    readable.once("end", () => {
      this.#ended = true;
      wake();
    });
    readable.on("error", (error) => {
      this.#failure ??= { error };
      wake();
    });
    readable.once("close", () => {
      if (!this.#ended) this.#failure ??= { error: new Error("the request was cut off") };
      wake();
    });
  }

  async next(): Promise<IteratorResult<Uint8Array, undefined>> {
    for (;;) {
      const value = this.readable.read() as Uint8Array | null;
      if (value !== null) return { done: false, value };
      if (this.#failure !== null) throw this.#failure.error;
      if (this.#ended) return { done: true, value: undefined };
      await new Promise<void>((resolve) => (this.#wake = resolve));
      this.#wake = null;
    }
  }

  fail(error: unknown): void {
    this.#failure ??= { error };
    this.#wake?.();
    this.cancel(error instanceof Error ? error : undefined);
  }
}
