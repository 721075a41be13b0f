import type { HedgerowError } from "../../errors.ts";
import type { Received } from "../../rpc/port.ts";

type Result = IteratorResult<Uint8Array, undefined>;

interface Waiting {
  resolve(result: Result): void;
  reject(error: HedgerowError): void;
}

const DONE: Result = { done: true, value: undefined };
const NOTHING = new Uint8Array();
/** Maximum consumed messages before the array is compacted. */
const MAX_CONSUMED = 4_096;

/** The received messages of a stream, for its reader. The reader gets all messages before the end or the error. */
export class Inbox implements Received {
  #messages: Uint8Array[] = [];
  #next = 0;
  readonly #waiting: Waiting[] = [];
  #end: HedgerowError | "done" | null = null;
  /** The reader's function while `each` runs. */
  #take: ((message: Uint8Array) => void) | null = null;
  #observer: ((message: Uint8Array, isUnread: boolean) => void) | null = null;

  constructor(
    private readonly onTaken: (message: Uint8Array) => void,
    private readonly onLeft: () => void,
    /** Called before each read. May end the inbox. */
    private readonly beforeRead?: () => void,
    /** Called when the reader begins to wait for a message. */
    private readonly onAwaited?: () => void,
  ) {}

  get isAwaited(): boolean {
    return this.#waiting.length > 0;
  }

  /** Whether the caller of `push` may reuse the message's memory at once. */
  get consumesAtOnce(): boolean {
    return this.#take !== null || this.#end !== null;
  }

  push(message: Uint8Array): void {
    if (this.#end !== null) return;
    if (this.#take !== null) {
      this.onTaken(message);
      this.#take(message);
      return;
    }
    const waiting = this.#waiting.shift();
    if (waiting === undefined) {
      this.#messages.push(this.#observer === null ? message : new Uint8Array(message));
      this.#observer?.(message, true);
      return;
    }
    this.onTaken(message);
    waiting.resolve({ done: false, value: message });
  }

  /** Ends the inbox. Only the first end counts. */
  end(error: HedgerowError | null): void {
    if (this.#end !== null) return;
    this.#end = error ?? "done";
    for (const waiting of this.#waiting.splice(0)) this.#finish(waiting);
  }

  each(take: (message: Uint8Array) => void): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#take = (message) => {
        try {
          take(message);
        } catch (error) {
          reject(error as Error);
          void this.return();
        }
      };
      const before = this.#messages.slice(this.#next);
      this.#messages = [];
      this.#next = 0;
      for (const message of before) {
        if (this.#take === null) return; // `take` has thrown
        this.onTaken(message);
        this.#take(message);
      }
      this.next().then(() => resolve(), reject);
    });
  }

  observeUnread(observer: (message: Uint8Array, isUnread: boolean) => void): void {
    this.#observer = observer;
    for (const message of this.#messages.slice(this.#next)) observer(message, true);
  }

  next(): Promise<Result> {
    this.beforeRead?.();
    if (this.#next < this.#messages.length) {
      const value = this.#messages[this.#next] as Uint8Array;
      this.#messages[this.#next] = NOTHING; // releases the message's memory
      this.#next++;
      if (this.#next === this.#messages.length || this.#next === MAX_CONSUMED) {
        this.#messages = this.#messages.slice(this.#next);
        this.#next = 0;
      }
      this.#observer?.(value, false);
      this.onTaken(value);
      return Promise.resolve({ done: false, value });
    }
    return new Promise((resolve, reject) => {
      if (this.#end !== null) return this.#finish({ resolve, reject });
      this.#waiting.push({ resolve, reject });
      this.onAwaited?.();
    });
  }

  return(): Promise<Result> {
    this.#take = null;
    this.#messages = [];
    this.#next = 0;
    this.end(null);
    this.#end = "done"; // later reads do not throw
    this.onLeft();
    return Promise.resolve(DONE);
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  /** Throws an error once, like a generator. */
  #finish({ resolve, reject }: Waiting): void {
    const end = this.#end;
    this.#end = "done";
    if (end === null || end === "done") resolve(DONE);
    else reject(end);
  }
}
