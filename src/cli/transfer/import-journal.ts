import type { Entry } from "../../gen/hedgerow/v1/hedgerow_pb.ts";
import { SCHEDULE_ROWS } from "../../keys/read/prefix-rules.ts";
import { microsOf } from "../../rpc/timestamp.ts";
import type { HedgerowClient } from "../client.ts";
import { KeySpool, type SpooledKey } from "./key-spool.ts";
import { listPages } from "./read-cluster-keys.ts";

/** All releases with transactions let a client write the rows of schedules, and hide them from lists, watches and exports. */
export const JOURNAL_ROWS = `${SCHEDULE_ROWS}imported/`;
/** Name of the row that marks a round as complete. */
const END = "end";

/** A row of the journal. Its value has the digests or the indexes of one transaction's entries, separated by spaces. */
export interface JournalRow {
  readonly key: string;
  readonly value: string;
}

/** The two names under which the journal knows an input. */
export interface InputIds {
  /** The time of the input's first export, which survives a correction, or else a digest of all entries. */
  readonly ofActors: string;
  /** Depends on no value. It changes when a key is added, removed or moved, since the indexes then mean other keys. */
  readonly ofPlainKeys: string;
}

interface ImportJournalOptions {
  readonly ids: InputIds;
  readonly replace: boolean;
  /** Whether the key is a state, an alarm or an id, in this cluster or in the exporting one. */
  readonly belongsToActor: (key: string) => boolean;
}

/** A short hash, the same in all releases. */
export function digestOf(...texts: readonly string[]): string {
  return Bun.hash.xxHash64(JSON.stringify(texts)).toString(36);
}

/**
 * Remembers in the cluster which entries of one input were imported.
 *
 * An actor's entry is stored as a digest of its key and value. These rows are
 * `INPUT/ROUND/DIGEST`. A round lasts until an import is complete, and then `--replace` begins the next.
 *
 * A plain key is stored only as its index in the input, in the rows `INPUT/DIGEST`. The rows outlast a purge of the key,
 * and a digest would then let a reader guess a short value, such as a birthday.
 */
export class ImportJournal implements Disposable {
  /** The digests of all rounds, and each again after the number of its round. Their values are the rows' timestamps. */
  readonly #digests = new KeySpool();
  readonly #indexes = new KeySpool();
  readonly #digestPrefix: string;
  readonly #indexPrefix: string;
  #loaded: Promise<void> | null = null;
  #round = 1;
  #isComplete = false;
  #hasAddedDigests = false;

  constructor(
    private readonly client: HedgerowClient,
    private readonly options: ImportJournalOptions,
  ) {
    this.#digestPrefix = `${JOURNAL_ROWS}${options.ids.ofActors}/`;
    this.#indexPrefix = `${JOURNAL_ROWS}${options.ids.ofPlainKeys}/`;
  }

  /** Reads the journal at its first call. */
  load(): Promise<void> {
    this.#loaded ??= this.#read();
    return this.#loaded;
  }

  async #read(): Promise<void> {
    let lastComplete = 0;
    for await (const rows of listPages(this.client, this.#digestPrefix)) {
      for (const row of rows) {
        const [round = "", name] = row.key.slice(this.#digestPrefix.length).split("/");
        this.#round = Math.max(this.#round, Number(round));
        if (name === END) lastComplete = Math.max(lastComplete, Number(round));
        else this.#addDigests(Number(round), row);
      }
    }
    for await (const rows of listPages(this.client, this.#indexPrefix))
      for (const row of rows) this.#addIndexes(row);
    if (this.options.replace && lastComplete === this.#round) this.#round++;
    this.#isComplete = lastComplete === this.#round;
  }

  /** Whether any earlier import has written the entry. */
  wasImported(entry: SpooledKey): boolean {
    return this.#hasIndex(entry) || this.#hasDigest(entry, false);
  }

  /** Whether this import counts the entry as done. With `--replace` only its own round counts. */
  isDone(entry: SpooledKey): boolean {
    return this.options.replace ? this.#hasDigest(entry, true) : this.wasImported(entry);
  }

  /** The life that an actor's activities get. All runs of a round give the same, and no other import does. */
  lifeFor(exportedLife: string): string {
    return digestOf(exportedLife, this.#digestPrefix, String(this.#round));
  }

  /** The timestamp at which an interrupted import of this round has written the entry; null if none has. */
  writtenAt({ key, value }: SpooledKey): number | null {
    if (this.#isComplete || this.#digests.count === 0) return null;
    const found = this.#digests.get(`${this.#round} ${digestOf(key, value)}`);
    return found === undefined ? null : Number(found.value);
  }

  /** The rows to commit with these entries: at most one for the actors' entries, and one for the plain keys. */
  rowsOf(entries: readonly SpooledKey[]): JournalRow[] {
    const { belongsToActor, replace } = this.options;
    const digests = entries
      .filter((entry) => belongsToActor(entry.key) && !this.#hasDigest(entry, replace))
      .map(({ key, value }) => digestOf(key, value));
    const indexes = entries
      .filter((entry) => !belongsToActor(entry.key) && !this.#hasIndex(entry))
      .map(({ index }) => String(index));
    this.#hasAddedDigests ||= digests.length > 0;
    return [
      ...rowsWith(`${this.#digestPrefix}${this.#round}/`, digests),
      ...rowsWith(this.#indexPrefix, indexes),
    ];
  }

  /** Reads a row again after a conflict. Another import of the same input may have written it. */
  async refresh({ key }: JournalRow): Promise<void> {
    const [stored] = (await this.client.get({ key })).entries;
    if (stored === undefined) return;
    if (key.startsWith(this.#indexPrefix)) this.#addIndexes(stored);
    else this.#addDigests(this.#round, stored);
  }

  /** Call it when all entries are imported. Without actors it writes nothing, since the row's name may be a digest of values. */
  async complete(): Promise<void> {
    if (this.#isComplete || (this.#digests.count === 0 && !this.#hasAddedDigests)) return;
    await this.client.transact({ puts: [{ key: `${this.#digestPrefix}${this.#round}/${END}` }] });
  }

  #hasDigest({ key, value }: SpooledKey, inThisRound: boolean): boolean {
    if (this.#digests.count === 0) return false;
    const digest = digestOf(key, value);
    return this.#digests.has(inThisRound ? `${this.#round} ${digest}` : digest);
  }

  #hasIndex({ index }: SpooledKey): boolean {
    return this.#indexes.has(String(index));
  }

  #addDigests(round: number, row: Entry): void {
    const value = String(microsOf(row.timestamp));
    for (const digest of row.value.split(" ")) {
      for (const key of [digest, `${round} ${digest}`])
        this.#digests.add({ key, value, ttlMs: null });
    }
  }

  #addIndexes(row: Entry): void {
    for (const key of row.value.split(" ")) this.#indexes.add({ key, value: "", ttlMs: null });
  }

  [Symbol.dispose](): void {
    this.#digests[Symbol.dispose]();
    this.#indexes[Symbol.dispose]();
  }
}

/** One row with these words, or no row if there are none. */
function rowsWith(prefix: string, words: readonly string[]): JournalRow[] {
  const value = words.join(" ");
  return words.length === 0 ? [] : [{ key: prefix + digestOf(value), value }];
}
