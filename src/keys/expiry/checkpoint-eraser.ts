import { NO_APPEND_ID } from "../../store/ports.ts";
import { BackgroundLoop } from "./background-loop.ts";
import { PAGE } from "./due-reader.ts";
import { duePrefix, parseDueRow } from "./due-rows.ts";
import { CHECKPOINT_KEY, type Checkpoint, parseCheckpoint } from "./erasure-checkpoint.ts";
import { type ExpiryTerm, TRIM_KEYS } from "./expiry-term.ts";
import { eraseHidden, eraseTombstones } from "./purge-eraser.ts";
import { MIN_KEEP_MS } from "./timeline.ts";

/** Maximum milliseconds by which two machines' wall clocks may differ in their distance to the log's time. */
const MAX_SKEW_CHANGE_MS = 5_000;

/**
 * Erases purges across terms that are too short to count a minute by themselves. A term records a position of the table
 * and its own clocks. The first term that finds this checkpoint a minute old erases up to it, and records the next.
 */
export class CheckpointEraser {
  readonly loop: BackgroundLoop;
  /** The last key that this term has visited, for the checkpoint with this position. */
  #visited: Pick<Checkpoint, "position" | "after"> | null = null;

  constructor(private readonly term: ExpiryTerm) {
    this.loop = new BackgroundLoop(term, {
      what: "erase the purges of earlier terms",
      step: () => this.#step(),
    });
  }

  async #step(): Promise<number> {
    const { store, clock, lease } = this.term;
    const ids = [{ key: CHECKPOINT_KEY, id: NO_APPEND_ID }];
    const { versions, time } = await store.lookUp({ keys: [], ids, locks: [] });
    const skewMs = (time - clock.wallMicros()) / 1e3;
    const last = parseCheckpoint(versions[0]?.value ?? "");
    let erasedUpTo = last?.erasedUpTo ?? 0;
    // A term advances its own checkpoint, to include its own purges.
    const ageMs = last === null || last.token === lease.token ? null : this.#ageOf(last, skewMs);
    if (last !== null && ageMs !== null) {
      if (Math.min(ageMs, (time - last.position) / 1e3) < MIN_KEEP_MS) return Infinity;
      if (await this.#erasePage(last, time)) return 0;
      erasedUpTo = last.position;
    }
    const position = await store.end();
    const moment = { bootId: clock.bootId, at: clock.now(), wallMs: clock.wallMicros() / 1e3 };
    await this.#write({ token: lease.token, position, erasedUpTo, after: null, skewMs, ...moment });
    return Infinity;
  }

  /**
   * The checkpoint's age; null if unknown. On another machine the wall clocks decide, unless one has jumped against the
   * log's time.
   */
  #ageOf({ bootId, at, wallMs, skewMs }: Checkpoint, skewNowMs: number): number | null {
    const { clock } = this.term;
    if (bootId === clock.bootId) return clock.now() - at;
    const isSteady = Math.abs(skewNowMs - skewMs) <= MAX_SKEW_CHANGE_MS;
    return isSteady ? clock.wallMicros() / 1e3 - wallMs : null;
  }

  /** Returns whether more pages follow. `time` is the log's time. */
  async #erasePage(checkpoint: Checkpoint, time: number): Promise<boolean> {
    const { term } = this;
    const { position, erasedUpTo } = checkpoint;
    const { after } = this.#visited?.position === position ? this.#visited : checkpoint;
    const size = { ...PAGE, count: TRIM_KEYS };
    const { entries, next } = await term.store.newest(duePrefix("purge"), position, after, size);
    const purges = entries.map(parseDueRow).filter((row) => row !== null);
    const hiding = purges.filter(
      ({ timestamp }) => timestamp > erasedUpTo && timestamp <= position,
    );
    const keptFrom = Math.min(erasedUpTo, time - term.tombstoneKeepMs * 1e3);
    const old = purges.filter(({ timestamp }) => timestamp <= keptFrom);
    if (hiding.length > 0) await eraseHidden(term, hiding);
    if (old.length > 0) await eraseTombstones(term, old);
    this.#visited = { position, after: next };
    if (next === null) return false;
    if (hiding.length + old.length > 0) await this.#write({ ...checkpoint, after: next });
    return true;
  }

  /** Each checkpoint is valid on its own, so another cluster's leader may overwrite it. */
  #write(checkpoint: Checkpoint): Promise<void> {
    return this.term.replaceRow(CHECKPOINT_KEY, JSON.stringify(checkpoint));
  }
}
