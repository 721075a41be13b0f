import type { ClientSpillWriter } from "../../api/client-spill.ts";
import { errorFields, type HedgerowError } from "../../errors.ts";
import type { Logger } from "../../observe/logger.ts";
import { RecordSender } from "./record-sender.ts";
import { closedWriterError, RemoteSpillWriter } from "./remote-spill-writer.ts";
import type { StoreAccess } from "./store-access.ts";

const MISSING_RECORDS =
  "records of a spill store may be missing: close each writer, and await that";

/** The open writers of all spill stores of a client. */
export class OpenWriters {
  readonly #open = new Map<RecordSender, StoreAccess>();
  /** Closes the writers that a program has dropped. They would keep their stores alive. */
  readonly #abandoned = new FinalizationRegistry<RecordSender>((sender) => {
    const store = this.#open.get(sender);
    if (store !== undefined && sender.refusal === null)
      void this.#close(sender, store, closedWriterError(store.name));
  });
  /** Set when the client closes. */
  #refusal: HedgerowError | null = null;

  constructor(private readonly logger: Logger) {}

  open(store: StoreAccess, maxRecordBytes: number): ClientSpillWriter {
    if (this.#refusal !== null) throw this.#refusal;
    const sender = this.#addSender(store);
    const writer = new RemoteSpillWriter(store, sender, maxRecordBytes);
    this.#abandoned.register(writer, sender);
    return writer;
  }

  async flush(store: StoreAccess): Promise<void> {
    await Promise.all(this.#sendersOf(store).map((sender) => sender.flush()));
  }

  drop(store: StoreAccess, reason: HedgerowError): void {
    for (const sender of this.#sendersOf(store)) sender.drop(reason);
  }

  /** Flushes and closes all writers, and refuses new ones. Logs failures. */
  async closeAll(reason: HedgerowError): Promise<void> {
    this.#refusal = reason;
    await Promise.all([...this.#open].map(([sender, store]) => this.#close(sender, store, reason)));
  }

  /** Ends the writers that `closeAll` has not flushed in time. */
  dropAll(reason: HedgerowError): void {
    for (const [sender, { name }] of this.#open) {
      if (sender.unsent > 0)
        this.logger.warn(MISSING_RECORDS, { store: name, records: sender.unsent });
      sender.drop(reason);
    }
  }

  #addSender(store: StoreAccess): RecordSender {
    const sender: RecordSender = new RecordSender(store, () => this.#open.delete(sender));
    this.#open.set(sender, store);
    return sender;
  }

  #sendersOf(store: StoreAccess): RecordSender[] {
    return [...this.#open].flatMap(([sender, target]) => (target === store ? [sender] : []));
  }

  async #close(sender: RecordSender, store: StoreAccess, reason: HedgerowError): Promise<void> {
    try {
      await sender.close(reason);
    } catch (error) {
      if (store.calls.shutdown.aborted) return; // `dropAll` has warned
      this.logger.warn(MISSING_RECORDS, {
        store: store.name,
        records: sender.unsent,
        ...errorFields(error),
      });
    }
  }
}
