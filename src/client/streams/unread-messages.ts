import { ConditionVariable } from "../../concurrency/condition-variable.ts";
import type { HedgerowError } from "../../errors.ts";
import { batchBytesOf, type BatchItems } from "../../rpc/byte-batch.ts";
import type { Clock } from "../../runtime/runtime.ts";

/** Bytes that a part counts besides its batch. */
const PART_BYTES = 64;

/** Consecutive messages of one sender. */
export interface ReceivedPart {
  /** The member that replies to a stream to all members; else empty. */
  readonly node: string;
  readonly messages: BatchItems;
  /** Why that member's stream failed after these messages. */
  readonly failure: HedgerowError | null;
}

/** The messages that one side has received and the program has not read, and the end that follows them. */
export class UnreadMessages {
  /** Wakes when a part arrives or is taken, and at the end. */
  readonly changed: ConditionVariable;
  readonly #parts = new Set<ReceivedPart>();
  #bytes = 0;
  #end: "complete" | { readonly error: unknown } | null = null;

  constructor(
    clock: Clock,
    private readonly maxBytes: number,
  ) {
    this.changed = new ConditionVariable(clock);
  }

  get isFull(): boolean {
    return this.#bytes >= this.maxBytes;
  }

  get hasEnded(): boolean {
    return this.#end !== null;
  }

  add(part: ReceivedPart): void {
    this.#parts.add(part);
    this.#bytes += bytesOf(part);
    this.changed.wakeAll();
  }

  /** Sets what follows the parts. The first end counts. */
  end(end: "complete" | { readonly error: unknown }): void {
    this.#end ??= end;
    this.changed.wakeAll();
  }

  /** Drops the parts, and replaces any end. */
  discard(end: "complete" | { readonly error: unknown }): void {
    this.#parts.clear();
    this.#bytes = 0;
    this.#end = end;
    this.changed.wakeAll();
  }

  /** Resolves with the next part, or with null at a complete end. Throws the error of another end. */
  async take(): Promise<ReceivedPart | null> {
    for (; ; await this.changed.wait(Infinity)) {
      for (const part of this.#parts) {
        this.#parts.delete(part);
        this.#bytes -= bytesOf(part);
        this.changed.wakeAll();
        return part;
      }
      if (this.#end === "complete") return null;
      if (this.#end !== null) throw this.#end.error;
    }
  }
}

function bytesOf({ messages }: ReceivedPart): number {
  return batchBytesOf(messages) + PART_BYTES;
}
