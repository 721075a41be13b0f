import type { ClientMemory } from "../../concurrency/client-memory.ts";
import type { HedgerowError } from "../../errors.ts";
import { CHECK_INTERVAL_MS } from "../../rpc/unsent-replies.ts";
import type { Clock, Timer } from "../../runtime/runtime.ts";
import { MAX_SOCKET_BYTES } from "../limits.ts";

/** Checks for which a write may stay blocked, and again before each attempt to drop its bytes. */
export const STALLED_CHECKS = 5;
/** Bytes that the server and the kernel buffer for a stream before a write blocks. */
const BUFFERED_BYTES = 64 * 1024 + MAX_SOCKET_BYTES;

/** A stream that its client can continue elsewhere. */
export interface ResumableStream {
  /** Ends the handler. The client gets the error after the buffered bytes. */
  abort(error: HedgerowError): void;
  /** Drops the buffered bytes, if necessary with their connection. Attempts count from 1, until one succeeds. */
  cut(attempt: number): void;
}

interface BlockedWrite {
  readonly stream: ResumableStream;
  /** Counted in place of time, since this process may have been suspended between two checks. */
  checks: number;
  /** Calls of `abort` and `cut` so far. */
  attempts: number;
}

/** Counts the writes that wait for their clients. Ends stalled streams, but only while other work lacks memory. */
export class BlockedStreams {
  readonly #writes = new Set<BlockedWrite>();
  #timer: Timer | null = null;

  constructor(
    private readonly memory: ClientMemory,
    private readonly clock: Clock,
  ) {}

  /** Counts a write until `sent` settles. `stream` is null for a stream that must not be ended. */
  add(sent: Promise<unknown>, length: number, stream: ResumableStream | null): void {
    const bytes = BUFFERED_BYTES + length;
    const write = stream && { stream, checks: 0, attempts: 0 };
    this.memory.take("responses", bytes);
    if (write !== null) this.#writes.add(write);
    this.#updateTimer();
    const release = (): void => {
      if (write !== null) this.#writes.delete(write);
      this.#updateTimer();
      this.memory.release("responses", bytes);
    };
    sent.then(release, release);
  }

  #updateTimer(): void {
    if (this.#writes.size > 0) {
      this.#timer ??= this.clock.schedule(CHECK_INTERVAL_MS, () => this.#checkWrites());
      return;
    }
    this.#timer?.cancel();
    this.#timer = null;
  }

  #checkWrites(): void {
    this.#timer = null;
    const isShort = this.memory.wasShortWithin(2 * CHECK_INTERVAL_MS);
    for (const write of this.#writes) {
      if (++write.checks <= STALLED_CHECKS || !isShort) continue;
      if (write.attempts > 0) write.stream.cut(write.attempts);
      else write.stream.abort(this.memory.refusalError());
      write.attempts++;
      write.checks = 0;
    }
    this.#updateTimer();
  }
}
