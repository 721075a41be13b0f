import type { CallProgress, InboxStore, StoredCall } from "../../store/inbox-ports.ts";

/**
 * Updates the database row of one queued call during an attempt. Each update requires the row's last known version. So
 * once an operator or the key's next owner has changed the row, a late update from this node cannot overwrite that
 * change.
 */
export class CallRow {
  /** The values last passed to `write`, even if that write has failed. Before the first write, those of `call`. */
  progress: CallProgress;
  #version: string;
  #lastWrite: Promise<unknown> = Promise.resolve();

  /** `call` is the row as it was before the attempt. */
  constructor(
    private readonly inbox: Pick<InboxStore, "update">,
    readonly call: StoredCall,
  ) {
    this.progress = call;
    this.#version = call.version;
  }

  /**
   * Updates the row once all earlier calls of `write` have ended. Returns false if another writer has changed or
   * deleted the row. Throws the store's errors.
   */
  write(progress: CallProgress): Promise<boolean> {
    this.progress = progress;
    const written = this.#lastWrite.then(async () => {
      const version = await this.inbox.update(
        { id: this.call.id, version: this.#version },
        progress,
      );
      this.#version = version ?? this.#version;
      return version !== null;
    });
    this.#lastWrite = Promise.allSettled([written]);
    return written;
  }

  /** Resolves when no write is in progress. */
  settled(): Promise<unknown> {
    return this.#lastWrite;
  }
}
