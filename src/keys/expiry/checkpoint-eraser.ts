import { NO_APPEND_ID } from "../../store/ports.ts";
import { BackgroundLoop } from "./background-loop.ts";
import { PAGE } from "./due-reader.ts";
import { duePrefix, parseDueRow } from "./due-rows.ts";
import { CHECKPOINT_KEY, type Checkpoint, parseCheckpoint } from "./erasure-checkpoint.ts";
import { type ExpiryTerm, TRIM_KEYS } from "./expiry-term.ts";
import { eraseHidden, eraseTombstones } from "./purge-eraser.ts";
import { MIN_KEEP_MS } from "./timeline.ts";

/**
 * A checkpoint records the skew of its leader: the log's time minus that node's wall clock. If this leader's skew
 * differs from the recorded one by more than this many milliseconds, a clock has jumped or is wrong. The wall clocks
 * then cannot give the checkpoint's age.
 */
const MAX_SKEW_CHANGE_MS = 5_000;

/**
 * A purged version may be erased only a minute after its purge, which a leader usually measures within its own term.
 * This class erases such versions even if no term lasts a minute. A leader stores a checkpoint: the table's latest
 * timestamp as `position`, and the readings of its own clocks. The first later leader that finds the checkpoint a
 * minute old erases what the purges up to `position` hide, and stores the next checkpoint.
 */
export class CheckpointEraser {
  readonly loop: BackgroundLoop;
  /**
   * How far this term has read the due rows for the checkpoint with this `position`: the next page starts after the key
   * `after`.
   */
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
    // A checkpoint that this term wrote gets no age. It is replaced below by a new one, which also covers the purges
    // that were committed since.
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
   * The checkpoint's age in milliseconds; null if unknown. Monotonic clocks of two machines cannot be compared, so
   * the age of another machine's checkpoint comes from the wall clocks.
   */
  #ageOf({ bootId, at, wallMs, skewMs }: Checkpoint, skewNowMs: number): number | null {
    const { clock } = this.term;
    if (bootId === clock.bootId) return clock.now() - at;
    const isSteady = Math.abs(skewNowMs - skewMs) <= MAX_SKEW_CHANGE_MS;
    return isSteady ? clock.wallMicros() / 1e3 - wallMs : null;
  }

  /**
   * Reads one page of the purges' due rows, and erases the hidden versions and tombstones that are old enough. Returns
   * whether more pages follow. `time` is the log's time.
   */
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

  /**
   * Writes without a condition. The leader of another cluster on the same table may overwrite the row, but its
   * checkpoint is just as valid.
   */
  #write(checkpoint: Checkpoint): Promise<void> {
    return this.term.replaceRow(CHECKPOINT_KEY, JSON.stringify(checkpoint));
  }
}
