// Finds out who awaits the running code. An async context cannot: see "Closing" in client/DESIGN.md.
// A stack trace names the functions that await the running code, but not their arguments, and Bun shows no computed names.
// So a tag spells its number with a chain of functions: one for each binary digit, and one that ends the number.

type Frame = <T>(work: Promise<T>, keep: (result: T) => T) => Promise<T>;

// The functions take their names from properties, which minifiers keep.
const { hedgerowTag0, hedgerowTag1, hedgerowTagEnd } = {
  async hedgerowTag0(work, keep) {
    return keep(await work);
  },
  async hedgerowTag1(work, keep) {
    return keep(await work);
  },
  async hedgerowTagEnd(work, keep) {
    return keep(await work);
  },
} satisfies Record<string, Frame>;

const FRAME_IN_TRACE = /(?<=async hedgerowTag)(0|1|End)(?= \()/g;
/** Maximum frames of a trace. They include up to 30 or so of each tag. */
const MAX_FRAMES = 256;
/** Counts the tags of the process, which may have several copies of this module. */
const TAG_COUNT = Symbol.for("hedgerow.stack-tags");

function unchanged<T>(result: T): T {
  return result;
}

/**
 * Marks work. The code that the work calls then finds the tag in its async stack trace. That trace follows `await` and
 * `Promise.all`, but not `then` or a timer. So a tag that is found is certain, and one that is missing is not.
 */
export class StackTag {
  /** The tag's number, without its leading 1. The first tag of a process has no digits, and so costs least. */
  readonly digits: string;
  readonly #frames: readonly Frame[];
  /** Number of calls of `run` on the stack. Their work has not awaited anything yet, so a trace lacks the tag. */
  #starting = 0;

  constructor() {
    const shared = globalThis as { [TAG_COUNT]?: number };
    shared[TAG_COUNT] = (shared[TAG_COUNT] ?? 0) + 1;
    this.digits = shared[TAG_COUNT].toString(2).slice(1);
    const frames = Array.from(this.digits, (digit) =>
      digit === "0" ? hedgerowTag0 : hedgerowTag1,
    );
    this.#frames = [...frames, hedgerowTagEnd];
  }

  /** Whether the running code belongs to this tag's work. */
  get isCaller(): boolean {
    return this.#starting > 0 || awaitingTags().includes(this.digits);
  }

  /** Calls `work`. `keep` gets the result of async work before any other code runs, for example to copy a buffer. */
  run<T>(work: () => T, keep: (result: Awaited<T>) => Awaited<T> = unchanged): T {
    let result: T;
    this.#starting++;
    try {
      result = work();
    } finally {
      this.#starting--;
    }
    if (!(result instanceof Promise)) return result;
    let awaited: Promise<Awaited<T>> = result;
    for (const frame of this.#frames)
      awaited = frame(awaited, awaited === result ? keep : unchanged);
    return awaited as T;
  }
}

/** The digits of each tag whose work awaits the running code. */
export function awaitingTags(): string[] {
  const frames = asyncStackTrace().match(FRAME_IN_TRACE) ?? [];
  return frames.join("").split("End").slice(0, -1);
}

/** Whether an async function with this name awaits the caller. As with a tag, true is certain, and false is not. */
export async function isAwaitedBy(name: string): Promise<boolean> {
  await null; // the callers reach their awaits
  return asyncStackTrace().includes(`async ${name} (`);
}

function asyncStackTrace(): string {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = MAX_FRAMES;
  const { stack } = new Error("trace");
  Error.stackTraceLimit = stackTraceLimit;
  return String(stack);
}
