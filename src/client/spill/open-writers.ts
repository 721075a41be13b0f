import type { ClientSpillWriter } from "../../api/client-spill.ts";
import { errorFields, HedgerowError } from "../../errors.ts";
import type { Logger } from "../../observe/logger.ts";
import {
  addProcessEndListener,
  type ProcessEndListener,
  removeProcessEndListener,
} from "./process-end.ts";
import { RecordSender, recordsText } from "./record-sender.ts";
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
  /** The writers whose flush before the exit has failed. Further attempts would keep the process alive. */
  readonly #unflushable = new WeakSet<RecordSender>();
  readonly #processEnd: ProcessEndListener = {
    onIdle: () => this.#flushBeforeExit(),
    onExit: () => this.#warnOfUnsent(),
  };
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

  /** Throws the error of a writer that fails, with the way to read without its records. */
  async flushForRead(store: StoreAccess): Promise<void> {
    const flush = (sender: RecordSender) =>
      sender.flush().catch((error: unknown) => {
        throw blockedReadError(store.name, sender.unsent, HedgerowError.from(error));
      });
    await Promise.all(this.#sendersOf(store).map(flush));
  }

  /** Never fails: a writer keeps its records, and its next call tries again. */
  async tryFlush(store: StoreAccess): Promise<void> {
    await Promise.allSettled(this.#sendersOf(store).map((sender) => sender.flush()));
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
    this.#warnOfUnsent();
    for (const sender of this.#open.keys()) sender.drop(reason);
  }

  #warnOfUnsent(): void {
    for (const [{ unsent }, { name }] of this.#open) {
      if (unsent > 0) this.logger.warn(MISSING_RECORDS, { store: name, records: unsent });
    }
  }

  #flushBeforeExit(): void {
    for (const sender of this.#open.keys()) {
      if (this.#unflushable.has(sender)) continue;
      sender.flush().catch(() => this.#unflushable.add(sender)); // the exit warns
    }
  }

  #addSender(store: StoreAccess): RecordSender {
    const sender: RecordSender = new RecordSender(store, () => {
      this.#open.delete(sender);
      if (this.#open.size === 0) removeProcessEndListener(this.#processEnd);
    });
    this.#open.set(sender, store);
    addProcessEndListener(this.#processEnd);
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

function blockedReadError(name: string, unsent: number, cause: HedgerowError): HedgerowError {
  // Closing the writer would not help.
  if (["not_found", "stopped", "canceled"].includes(cause.code)) return cause;
  const problem = `a read of spill store ${name} cannot flush an open writer (${cause.message})`;
  const fix = `close the writer, which drops its ${recordsText(unsent)}, and then read`;
  return new HedgerowError(cause.code, `${problem}: ${fix}`, { cause, lost: cause.lost });
}
