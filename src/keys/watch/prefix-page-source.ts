import type { ChangePage } from "../../store/ports.ts";
import type { PageSource, ReadCaller, SignalKind } from "./watch-target.ts";
import type { WatchedPrefixReader } from "./watched-prefix-reader.ts";

/** Timestamps between which a prefix has no visible version: above `after`, and up to `until`. */
interface QuietRange {
  readonly after: number;
  until: number;
  /** `open`: `catchUp` may extend the range. `closed`: it is doing so, has failed, or has found a version. */
  state: "open" | "closed";
}

/** The changes of one prefix. A read starts behind the other keys' rows that an earlier read has skipped. */
export class PrefixPageSource implements PageSource<number, ChangePage> {
  /** The range after the last version that a read has found. */
  #quiet: QuietRange | null = null;
  /** Number of calls of `forgetQuietRange`. A read that spans one leaves no range. */
  #resets = 0;

  constructor(
    readonly prefix: string,
    readonly reader: WatchedPrefixReader,
  ) {}

  /** A read serves all watchers at or after its position. So watchers that started apart soon share each read. */
  serves(started: number, wanted: number): boolean {
    return started <= wanted;
  }

  async read(after: number, signal: SignalKind, caller: ReadCaller): Promise<ChangePage> {
    const quiet = this.#quiet;
    const start = quiet !== null && after >= quiet.after ? Math.max(after, quiet.until) : after;
    const resets = this.#resets;
    try {
      const page = await this.reader.readChanges(this.prefix, start, signal, caller);
      const lastVersion = page.entries.at(-1)?.timestamp ?? after;
      if (!page.more && resets === this.#resets)
        this.#quiet = { after: lastVersion, until: page.position, state: "open" };
      return page;
    } catch (error) {
      this.#quiet = null; // after a restore the range may lie beyond the table's end
      throw error;
    }
  }

  /** Called after a promotion, since the new primary may have versions within the range. */
  forgetQuietRange(): void {
    this.#quiet = null;
    this.#resets++;
  }

  /** Skips the other keys' rows up to the table's end or the prefix's next version, and wakes no watcher. */
  async catchUp(caller: ReadCaller): Promise<void> {
    const quiet = this.#quiet;
    if (quiet?.state !== "open") return;
    quiet.state = "closed";
    for (;;) {
      const { entries, position, more } = await this.reader.readChanges(
        this.prefix,
        quiet.until,
        "poll",
        caller,
      );
      const [first] = entries;
      quiet.until = first === undefined ? position : first.timestamp - 1;
      if (first !== undefined) return;
      if (!more) break;
    }
    quiet.state = "open";
  }
}
