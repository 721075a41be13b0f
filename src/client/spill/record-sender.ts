import { HedgerowError } from "../../errors.ts";
import { BatchBuilder } from "../../rpc/byte-batch.ts";
import { KeepAlive } from "./keep-alive.ts";
import type { StoreAccess } from "./store-access.ts";

/**
 * The two buffers of a writer, and their calls. One buffer fills while the other is sent. That one stays unchanged until the
 * store has it, so each later attempt is the same request, of which the node skips the records that it has.
 */
export class RecordSender {
  readonly #keepAlive: KeepAlive;
  #filling = new BatchBuilder();
  /** Empty while no batch waits for the store. */
  #sealed = new BatchBuilder();
  /** The node's number for this writer; 0 before the first response. */
  #writer = 0n;
  /** Number of this writer's records that the store has. */
  #stored = 0;
  /** The calls in flight, or their failure until a caller has got it. */
  #sending: Promise<void> | null = null;
  /** Whether `#sending` is a failure. */
  #hasFailed = false;
  #refusal: HedgerowError | null = null;
  #closing: Promise<void> | null = null;
  #isOver = false;

  /** Gets the writer's number at once, since the store may be close to its expiry. */
  constructor(
    private readonly store: StoreAccess,
    private readonly onEnd: () => void,
  ) {
    this.#keepAlive = new KeepAlive(store.calls, store.expiryMs, () => this.#ping());
    this.#ping().catch(() => {}); // the first batch meets the same error
  }

  /** Why the writer takes no more records; null while it is open. */
  get refusal(): HedgerowError | null {
    return this.#refusal;
  }

  /** Number of records that the store may lack. */
  get unsent(): number {
    return this.#sealed.length + this.#filling.length;
  }

  /** Copies a record. Returns false if both buffers are full. */
  tryAdd(record: Uint8Array): boolean {
    if (!this.#filling.fits(record.length)) {
      if (this.#sealed.length > 0) return false;
      this.#seal();
      void this.#startSending();
    }
    this.#filling.add(record);
    return true;
  }

  /** Resolves when the store has the older buffer. Throws the error of its last call, and the next caller sends it again. */
  async sendOldest(): Promise<void> {
    const sending = this.#startSending();
    try {
      await sending;
    } finally {
      if (this.#sending === sending) this.#sending = null;
    }
    if (this.#isOver) throw this.#refusal;
  }

  /** Resolves when the store has the records that were added before this call. */
  async flush(): Promise<void> {
    const count = this.#stored + this.unsent;
    while (this.#stored < count) {
      this.#seal();
      await this.sendOldest();
    }
  }

  /** Refuses further records with `reason`, and flushes. All calls get the same result. */
  close(reason: HedgerowError): Promise<void> {
    this.#refusal ??= reason;
    this.#closing ??= this.#close();
    return this.#closing;
  }

  /** Ends the writer without sending its records. */
  drop(reason: HedgerowError): void {
    this.#refusal ??= reason;
    this.#end();
  }

  async #close(): Promise<void> {
    if (this.#hasFailed) this.#sending = null; // the batch gets a last attempt
    try {
      // An append that waits for a buffer adds its record during the first flush.
      while (this.unsent > 0 && !this.#isOver) await this.flush();
    } catch (error) {
      if (!this.store.closed.aborted) throw this.#missingRecordsError(HedgerowError.from(error));
    } finally {
      this.#end();
    }
  }

  #end(): void {
    this.#isOver = true;
    this.#keepAlive.stop();
    this.onEnd();
  }

  /** Sends the buffered records, or an empty batch. A failure that no caller has got is outdated by now. */
  #ping(): Promise<void> {
    this.#sending = null;
    this.#seal();
    return this.sendOldest();
  }

  /** Swaps the buffers, unless the older one still has records. */
  #seal(): void {
    if (this.#sealed.length === 0) [this.#sealed, this.#filling] = [this.#filling, this.#sealed];
  }

  #startSending(): Promise<void> {
    if (this.#sending === null) {
      this.#hasFailed = false;
      this.#sending = this.#keepAlive.track(this.#send());
      this.#sending.catch(() => (this.#hasFailed = true)); // `sendOldest` reports it
    }
    return this.#sending;
  }

  async #send(): Promise<void> {
    const { calls, handle, closed: signal } = this.store;
    // A buffer may be sealed during a call without records.
    do {
      const batch = this.#writer !== 0n && this.#sealed.length > 0 ? this.#sealed : null;
      const request = { handle, writer: this.#writer, first: BigInt(this.#stored) };
      const records = batch && { records: batch.toWire() };
      const response = await calls.call("spillAppend", { ...request, ...records }, { signal });
      if (this.#writer === 0n) this.#writer = writerOf(response);
      this.#stored += batch?.length ?? 0;
      batch?.clear();
    } while (this.#sealed.length > 0);
    this.#sending = null;
  }

  #missingRecordsError(cause: HedgerowError): HedgerowError {
    const problem = `the writer is closed, and its last ${recordsText(this.unsent)} may be missing`;
    const message = `spill store ${this.store.name}: ${problem}: ${cause.message}`;
    return new HedgerowError(cause.code, message, { cause, lost: cause.lost });
  }
}

export function recordsText(count: number): string {
  return count === 1 ? "1 record" : `${count} records`;
}

function writerOf({ writer }: { readonly writer: bigint }): bigint {
  if (writer !== 0n) return writer;
  throw new HedgerowError("internal", "the node gave the writer no number: check the address");
}
