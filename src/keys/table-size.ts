import { errorFields } from "../errors.ts";
import type { Logger } from "../observe/logger.ts";
import type { Clock } from "../runtime/runtime.ts";
import type { LogStore } from "../store/ports.ts";

/** Minimum milliseconds between two reads. */
const INTERVAL_MS = 60_000;

/** The size of the keys' table, for the metrics. Only a scrape starts a read, and no scrape waits for one. */
export class TableSize {
  #bytes: number | null = null;
  /** Earliest time of the next read; Infinity during a read. */
  #readAt = -Infinity;

  constructor(
    private readonly store: Pick<LogStore, "size">,
    private readonly clock: Clock,
    private readonly logger: Logger,
  ) {}

  /** Returns the last size in bytes, or null if none is known. Starts the next read if it is due. */
  sample(): number | null {
    if (this.clock.now() >= this.#readAt) void this.#read();
    return this.#bytes;
  }

  /** Drops the last size, which would be stale when this node reports it again. */
  forget(): null {
    this.#bytes = null;
    return null;
  }

  async #read(): Promise<void> {
    this.#readAt = Infinity;
    try {
      this.#bytes = (await this.store.size?.()) ?? null;
    } catch (error) {
      // The store logs its outages, and its metrics count this failure.
      this.logger.debug("cannot read the size of the keys' table", errorFields(error));
    }
    this.#readAt = this.clock.now() + INTERVAL_MS;
  }
}
