import { BackgroundLoop } from "./background-loop.ts";
import { DelayedReader } from "./delayed-reader.ts";
import { DueScan } from "./due-reader.ts";
import { DUE_KINDS, duePrefix, type DueVersion, isSameVersion, parseDueRow } from "./due-rows.ts";
import type { ExpiryTerm } from "./expiry-term.ts";
import { MIN_KEEP_MS, type Timeline } from "./timeline.ts";

/**
 * Minimum milliseconds for which a purge's due row stays after the hidden versions are erased. A user's call may have
 * read these versions just before the erasure. It looks up the due row afterwards, and without the row would return
 * purged versions.
 */
const READ_MS = 15_000;

/**
 * Erases what a purge leaves in the table. The hidden versions are erased a minute after the purge. The tombstone and
 * the due row are erased after an hour, or after the retention option `keepAge` if that is longer.
 */
export class PurgeEraser {
  readonly #readers: readonly DelayedReader<DueVersion>[];
  /**
   * The scan for purges from before this node became the leader, which tells `#readers` where to start. null once they
   * have started.
   */
  #scan: DueScan<"purge"> | null;
  /** The first and last timestamp of the purges that became known during the scan. */
  readonly #found = { first: Infinity, last: 0 };
  /**
   * The hidden versions of all purges up to this timestamp were erased at least READ_MS ago, so their due rows may go.
   */
  #settledUpTo = 0;
  /**
   * The erasures of the last READ_MS: the timestamp of each one's last purge, and the `Clock.now` at which the erasure
   * ended.
   */
  readonly #recent: { readonly upTo: number; readonly at: number }[] = [];

  constructor(
    private readonly term: ExpiryTerm,
    timeline: Timeline,
    private readonly onInherited: () => void,
  ) {
    const rows = { prefix: duePrefix("purge"), itemOf: parseDueRow };
    this.#readers = [
      new DelayedReader<DueVersion>(term, timeline, {
        ...rows,
        what: "erase purged versions",
        ageMs: MIN_KEEP_MS,
        handle: (purges) => this.#eraseHidden(lastOfEachKey(purges)),
      }),
      new DelayedReader<DueVersion>(term, timeline, {
        ...rows,
        what: "erase purged keys",
        ageMs: term.tombstoneKeepMs,
        handle: (purges) => this.#eraseTombstones(lastOfEachKey(purges)),
      }),
    ];
    this.#scan = new DueScan(term.store, "purge", timeline.position);
    new BackgroundLoop(term, { what: "find purged keys", step: () => this.#scanPage() }).runBy(0);
  }

  get loops(): BackgroundLoop[] {
    return this.#readers.map(({ loop }) => loop);
  }

  /** Called with the timestamp of each purge's due row. */
  add(timestamp: number): void {
    if (this.#scan === null) {
      for (const reader of this.#readers) reader.include(timestamp - 1, timestamp);
    } else {
      this.#found.first = Math.min(this.#found.first, timestamp);
      this.#found.last = Math.max(this.#found.last, timestamp);
    }
  }

  async #scanPage(): Promise<number> {
    if (this.#scan === null) return Infinity;
    const page = await this.#scan.nextPage();
    if (page.length > 0) this.onInherited();
    for (const { timestamp } of page) this.add(timestamp);
    if (!this.#scan.isComplete) return 0;
    this.#scan = null;
    for (const reader of this.#readers) reader.include(this.#found.first - 1, this.#found.last);
    return Infinity;
  }

  async #eraseHidden(purges: readonly DueVersion[]): Promise<boolean> {
    const { term } = this;
    await eraseHidden(term, purges);
    this.#recent.push({ upTo: lastOf(purges), at: term.clock.now() });
    this.#settle();
    return true;
  }

  #settle(): void {
    const settledAt = this.term.clock.now() - READ_MS;
    while ((this.#recent[0]?.at ?? Infinity) <= settledAt) {
      this.#settledUpTo = this.#recent.shift()?.upTo as number;
    }
  }

  async #eraseTombstones(purges: readonly DueVersion[]): Promise<boolean> {
    const { term } = this;
    this.#settle();
    if (lastOf(purges) > this.#settledUpTo) return false;
    await eraseTombstones(term, purges);
    return true;
  }
}

/** Erases the versions that the purges hide, and the due rows of those versions. The purges' own due rows stay. */
export async function eraseHidden(term: ExpiryTerm, purges: readonly DueVersion[]): Promise<void> {
  const { versions } = await term.store.lookUp({ keys: [], ids: purges, locks: [] });
  const keys = purges.map((purge, i) => {
    const tombstone = versions[i] ?? null;
    const isPresent = tombstone !== null && isSameVersion(purge, tombstone);
    return { key: purge.key, before: isPresent ? tombstone.timestamp : purge.timestamp };
  });
  await term.deleteVersions(keys, 0);
  const earlier = purges.map(({ key, timestamp }) => ({ key, timestamp: timestamp - 1 }));
  await term.deleteDueRows(DUE_KINDS, earlier);
}

/**
 * Erases the tombstones of the purges, and then their due rows. In the opposite order, a crash in between would leave
 * tombstones that the next leader cannot find.
 */
export async function eraseTombstones(
  term: ExpiryTerm,
  purges: readonly DueVersion[],
): Promise<void> {
  const { newest } = await term.lookUpNewest(purges);
  const tombstones = purges.flatMap((purge) => {
    const head = newest.get(purge.key);
    return head !== undefined && isSameVersion(purge, head) ? [head] : [];
  });
  await term.eraseKeys(tombstones);
  await term.deleteDueRows(["purge"], purges);
}

/** Keeps only the last purge of each key, since it hides all versions that the key's earlier purges hide. */
function lastOfEachKey(purges: readonly DueVersion[]): DueVersion[] {
  return [...new Map(purges.map((purge) => [purge.key, purge])).values()];
}

function lastOf(purges: readonly DueVersion[]): number {
  return Math.max(...purges.map(({ timestamp }) => timestamp));
}
