import { DUE_PREFIX } from "../../store/limits.ts";
import type { LogStore, PageSize, StoredEntry } from "../../store/ports.ts";
import { type DueKind, type DueRow, duePrefix, parseDueRow } from "./due-rows.ts";
import { Job } from "./job.ts";
import type { Term } from "./term.ts";
import type { Timeline } from "./timeline.ts";

/** Limits of one read of the table. */
export const PAGE: PageSize = { count: 500, bytes: 1024 * 1024 };
/** Milliseconds for which the feed collects commits before it reads them. */
const COLLECT_MS = 100;

/** Reads each due row that is written during the term, whichever node or cluster commits it. */
export class DueFeed {
  readonly #job: Job;
  #position: number;

  constructor(
    private readonly term: Term,
    private readonly timeline: Timeline,
    private readonly onRow: (row: DueRow) => void,
    private readonly onRead: () => void,
  ) {
    this.#position = timeline.position;
    this.#job = new Job(term, { what: "read the due keys", step: () => this.#read() });
    this.#job.runBy(term.clock.now() + idlePollMs(term));
  }

  /** Called when due rows were committed. */
  readSoon(): void {
    this.#job.runBy(this.term.clock.now() + COLLECT_MS);
  }

  async #read(): Promise<number> {
    const { store, clock } = this.term;
    const { entries, position, more } = await store.changes(DUE_PREFIX, this.#position, PAGE);
    const now = clock.now();
    this.#position = position;
    this.timeline.observe(position, now);
    for (const row of dueRowsOf(entries)) this.onRow(row);
    this.onRead();
    return more ? now : now + idlePollMs(this.term);
  }
}

/** Milliseconds between the reads of an idle leader: one for twelve renewals of its lease, or fewer. */
export function idlePollMs({ options }: Term): number {
  return Math.max(20_000, 4 * options.leaseMs);
}

/** Reads the due rows of one kind up to a position, in pages. The `DueFeed` has the later ones. */
export class DueScan<Kind extends DueKind> {
  isComplete = false;
  #after: string | null = null;

  constructor(
    private readonly store: LogStore,
    private readonly kind: Kind,
    private readonly position: number,
  ) {}

  async nextPage(): Promise<(DueRow & { readonly kind: Kind })[]> {
    const { store, kind, position } = this;
    const { entries, next } = await store.newest(duePrefix(kind), position, this.#after, PAGE);
    this.#after = next;
    this.isComplete = next === null;
    return dueRowsOf(entries).filter(
      (row): row is DueRow & { readonly kind: Kind } =>
        row.kind === kind && row.timestamp <= position,
    );
  }
}

function dueRowsOf(entries: readonly StoredEntry[]): DueRow[] {
  return entries.map(parseDueRow).filter((row) => row !== null);
}
