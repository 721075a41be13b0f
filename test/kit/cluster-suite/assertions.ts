// Assertions for the suite of `Cluster`, which also runs on Node and in browsers.

export function same(actual: unknown, expected: unknown): void {
  const [got, wanted] = [actual, expected].map((value) => JSON.stringify(value));
  if (got !== wanted) throw new Error(`expected ${wanted}, got ${got}`);
}

interface Failure extends Error {
  readonly code: string;
  readonly key?: string;
  readonly current?: string;
}

/** Returns the HedgerowError with which the call fails. Its code must be a word of `codes`, and its message contain `text`. */
export async function fails(call: () => unknown, codes: string, text = ""): Promise<Failure> {
  try {
    await call();
  } catch (thrown) {
    const error = thrown as Failure;
    if (
      error.name === "HedgerowError" &&
      codes.split(" ").includes(error.code) &&
      error.message.includes(text)
    )
      return error;
    throw new Error(`${call}: expected ${codes} with "${text}", got ${error.code}: ${error}`);
  }
  throw new Error(`${call}: expected ${codes}, got no error`);
}

export async function until(what: string, isTrue: () => unknown): Promise<void> {
  const deadline = performance.now() + 50_000;
  while (!(await isTrue())) {
    if (performance.now() > deadline) throw new Error(`waited in vain for ${what}`);
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
}

export function aborted(signal: AbortSignal): Promise<unknown> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve(null);
    signal.addEventListener("abort", resolve);
  });
}
