import { errorFields, HedgerowError } from "../../errors.ts";
import { sleep } from "../../runtime/operation.ts";
import type { Timer } from "../../runtime/runtime.ts";
import type { VersionHead } from "../../store/ports.ts";
import type { StoredLogOptions } from "../options.ts";
import { PAGE_SIZE } from "../read/page.ts";
import { NamePoller } from "./name-poller.ts";
import type { WatchedNames } from "./recent-commits.ts";
import { READ_LIMITS } from "./watch-target.ts";

/** Milliseconds between scans while nodes may commit without notifying the leader. */
export const SCAN_INTERVAL_MS = 200;
/** Maximum pages of one scan. With more changes it is cheaper that each watcher reads its own. */
const MAX_PAGES = 4;
/** Maximum milliseconds between scans. */
const MAX_PAUSE_MS = 10_000;
/**
 * Milliseconds without a successful scan after which the store counts as unreachable. Scans begin after a second without
 * the leader, so a mirror learns within its 5 s that it may lack a write.
 */
const UNREACHABLE_MS = 4_000;

/** The consumer of a scanner's results. */
export interface ScanClient {
  /** Milliseconds between scans; null: no more scans are needed. */
  intervalMs(): number | null;
  /** Number of watched keys and prefixes, and a prefix of all of them. */
  watched(): { readonly count: number; readonly prefix: string };
  /** Called with new versions. null: any key may have been written. */
  onWritten(rows: readonly VersionHead[] | null): void;
  /** The watched keys and prefixes, for a store on which they are read one by one. */
  names(): WatchedNames;
  /** Called with those of `names` that may have been written. */
  onNamesWritten(names: readonly string[]): void;
  /** Called once in each outage, when no scan has succeeded for UNREACHABLE_MS. */
  onUnreachable(error: HedgerowError): void;
}

/** Finds commits that no node reports, with one read of the table's changes for any number of watchers. */
export class ChangeScanner {
  #running = false;
  /** Ends the pause in progress. */
  #pause = new AbortController();

  constructor(
    private readonly options: Pick<StoredLogOptions, "store" | "runtime" | "logger" | "shutdown">,
    private readonly client: ScanClient,
  ) {
    options.shutdown.addEventListener("abort", () => this.#pause.abort(), { once: true });
  }

  /** Scans until the client needs no more, and then once more. The first scan covers the last `lookBackMs`. */
  start(lookBackMs: number): void {
    if (!this.#running) void this.#run(lookBackMs);
  }

  /** Ends the pause before the next scan. */
  scanNow(): void {
    this.#pause.abort();
  }

  async #run(lookBackMs: number): Promise<void> {
    const { store, runtime, shutdown, logger } = this.options;
    const { clock } = runtime;
    this.#running = true;
    const since = clock.now() - lookBackMs;
    let position: number | null = null;
    let isFailing = false;
    let unreachable: Timer | null = null;
    const poller = new NamePoller(store);
    while (!shutdown.aborted) {
      const startedAt = clock.now();
      const wasNeeded = this.client.intervalMs() !== null;
      const { count } = this.client.watched();
      if (count === 0) break;
      let minPauseMs = 0;
      unreachable ??= clock.schedule(UNREACHABLE_MS, () =>
        this.client.onUnreachable(unreachableError()),
      );
      try {
        const { scansForChanges } = await store.abilities(READ_LIMITS);
        if (scansForChanges) this.client.onNamesWritten(await poller.poll(this.client.names()));
        else position = await this.#scan(position, since);
        isFailing = false;
        unreachable.cancel();
        unreachable = null;
        // On a store that reads all versions of the prefix, scans take at most half of the time.
        minPauseMs = clock.now() - startedAt;
      } catch (error) {
        logger.debug("cannot read the table's changes", errorFields(error));
        if (!isFailing) this.client.onWritten(null); // the watchers' own reads show them the failure
        isFailing = true;
      }
      const intervalMs = this.client.intervalMs();
      if ((!wasNeeded && intervalMs === null) || shutdown.aborted) break;
      const pauseMs = Math.min(Math.max(intervalMs ?? 0, minPauseMs), MAX_PAUSE_MS);
      this.#pause = new AbortController();
      await sleep(clock, pauseMs, this.#pause.signal).catch(() => {}); // `scanNow` ends the pause
    }
    unreachable?.cancel();
    this.#running = false;
  }

  /** Reports the versions after a position, or since a time. Returns the new position. */
  async #scan(from: number | null, since: number): Promise<number> {
    const { store, runtime } = this.options;
    // Timestamps follow the database's clock. If it jumped, the watchers' periodic reads find what this misses.
    const lookBack = (end: number) => Math.floor(end - (runtime.clock.now() - since) * 1_000);
    let position = from ?? Math.max(0, lookBack(await store.end(READ_LIMITS)));
    for (let pages = 0; pages < MAX_PAGES; pages++) {
      const { prefix } = this.client.watched();
      const page = await store.changes(prefix, position, PAGE_SIZE, READ_LIMITS);
      // A watch that began during the read may lie outside its prefix.
      if (!this.client.watched().prefix.startsWith(prefix)) continue;
      this.client.onWritten(page.entries);
      position = page.position;
      if (!page.more) return position;
    }
    const end = await store.end(READ_LIMITS);
    this.client.onWritten(null);
    return end;
  }
}

function unreachableError(): HedgerowError {
  const problem = `watch: this node has finished no read of the database's changes for ${UNREACHABLE_MS / 1_000} s`;
  return new HedgerowError("unavailable", `${problem}: check the database and the network`);
}
