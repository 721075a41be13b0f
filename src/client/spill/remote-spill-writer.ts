import { checkArguments } from "../../api/checks/arguments.ts";
import type { ClientSpillWriter } from "../../api/client-spill.ts";
import type { Bytes } from "../../api/messages.ts";
import { HedgerowError } from "../../errors.ts";
import { itemBytesOf } from "../items/item-bytes.ts";
import { ItemPacer } from "../items/item-pacer.ts";
import type { RecordSender } from "./record-sender.ts";
import type { StoreAccess } from "./store-access.ts";

/** Checks and paces a program's records. The store refers only to the `RecordSender`, so an abandoned writer is collected. */
export class RemoteSpillWriter implements ClientSpillWriter {
  readonly #store: StoreAccess;
  readonly #sender: RecordSender;
  readonly #maxRecordBytes: number;
  readonly #pacer: ItemPacer;
  #isWaiting = false;
  #isClosed = false;

  constructor(store: StoreAccess, sender: RecordSender, maxRecordBytes: number) {
    this.#store = store;
    this.#sender = sender;
    this.#maxRecordBytes = maxRecordBytes;
    this.#pacer = new ItemPacer(store.calls.clock);
  }

  append(record: Bytes): Promise<void> | undefined {
    this.#checkOpen();
    if (this.#isWaiting) throw pendingAppendError(this.#store.name);
    return this.#tryAdd(record) ? this.#pacer.pass() : this.#addLater(record);
  }

  async appendAll(records: Iterable<Bytes> | AsyncIterable<Bytes>): Promise<void> {
    checkArguments("appendAll", { input: records });
    if (Symbol.asyncIterator in records) {
      for await (const record of records) {
        const pending = this.append(record);
        if (pending !== undefined) await pending;
      }
      return;
    }
    for (const record of records) {
      const pending = this.append(record);
      if (pending !== undefined) await pending;
    }
  }

  async flush(): Promise<void> {
    this.#checkOpen();
    await this.#sender.flush();
  }

  /** Only the program's first call gets the error, even if the client's `close` has closed the writer before. */
  close(): Promise<void> {
    const closing = this.#sender.close(closedWriterError(this.#store.name));
    if (this.#isClosed) return closing.catch(() => {});
    this.#isClosed = true;
    return closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #checkOpen(): void {
    const { refusal } = this.#sender;
    if (refusal !== null) throw refusal;
  }

  #tryAdd(record: Bytes): boolean {
    return this.#sender.tryAdd(itemBytesOf("the record", record, this.#maxRecordBytes));
  }

  async #addLater(record: Bytes): Promise<void> {
    this.#isWaiting = true;
    try {
      do await this.#sender.sendOldest();
      while (!this.#tryAdd(record));
    } finally {
      this.#isWaiting = false;
    }
  }
}

export function closedWriterError(name: string): HedgerowError {
  const problem = `this writer of spill store ${name} is closed`;
  return new HedgerowError("not_found", `${problem}: open another writer`);
}

function pendingAppendError(name: string): HedgerowError {
  const problem = `spill store ${name}: the previous append is pending`;
  return new HedgerowError("overloaded", `${problem}: await it, then append the next record`);
}
