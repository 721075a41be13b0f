/** The parts of a Node.js `Readable` that an owner needs. */
interface Readable {
  readonly readableEnded?: boolean;
  /** Set only in a request that an HTTP server has got. */
  readonly method?: unknown;
  on(event: "error", listener: () => void): unknown;
  destroy(): unknown;
}

/**
 * Takes over an input that is read later, or never. If it is a Node.js stream, its error waits for its iterator instead of
 * ending the process, and the returned function destroys it.
 */
export function holdInput(input: object): () => void {
  if (!isReadable(input)) return () => {};
  input.on("error", () => {}); // its iterator throws the error
  return () => {
    // Destroying a server's request would also cut off the response.
    if (!input.readableEnded && typeof input.method !== "string") input.destroy();
  };
}

function isReadable(input: object): input is Readable {
  return ["on", "destroy", "pipe"].every((name) => typeof Reflect.get(input, name) === "function");
}
