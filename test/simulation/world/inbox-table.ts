import type { Clock } from "../../../src/runtime/runtime.ts";
import {
  CAUSE_CHARACTERS,
  type CallProgress,
  type InboxStore,
  type PolledKeys,
  type StoredCall,
  type SweptKeys,
} from "../../../src/store/inbox-ports.ts";
import type { Commit, CommitOutcome, LogStore, Store } from "../../../src/store/ports.ts";
import { changed } from "./changed-store.ts";

/** A transaction with more calls is large. */
const SMALL_TRANSACTION_ROWS = 16;

/** A row of the inbox. It keeps its last values after its deletion. Times are by the table's clock. */
export interface InboxRow {
  readonly id: string;
  readonly seq: number;
  readonly key: string;
  readonly message: string;
  readonly queuedAt: number;
  /** The number of the commit by which a poll finds the row. */
  commit: number;
  version: number;
  changedAt: number;
  attempts: number;
  unended: number;
  error: string | null;
  dueAt: number | "rests" | null;
  state: "uncommitted" | "waiting" | "stopped" | "rejected" | "done" | "discarded";
}

/** A service's transaction. A rollback only never commits it. */
export interface InboxTransaction {
  queue(key: string, message: string): Readonly<InboxRow>;
  commit(): void;
}

/** The inbox in memory, with the rules of PostgreSQL's statements. Each call is synchronous, so no row is ever locked. */
export class InboxTable implements InboxStore {
  /** Called after each change of a committed row, also its deletion. */
  readonly onChanged = new Set<(row: Readonly<InboxRow>) => void>();
  /** The committed rows, by id. */
  readonly #rows = new Map<string, InboxRow>();
  #seq = 0;
  #commits = 0;

  constructor(private readonly clock: Pick<Clock, "now">) {}

  /** The calls that wait or have stopped, by `seq`. */
  get waiting(): Readonly<InboxRow>[] {
    return this.#sorted().filter(isWaiting);
  }

  begin(): InboxTransaction {
    const rows: InboxRow[] = [];
    return {
      queue: (key, message) => {
        const [seq, now] = [++this.#seq, this.clock.now()];
        const row: InboxRow = {
          id: `00000000-0000-4000-8000-${String(seq).padStart(12, "0")}`,
          ...{ seq, key, message, queuedAt: now, commit: 0, version: 0, changedAt: now },
          ...{ attempts: 0, unended: 0, error: null, dueAt: null, state: "uncommitted" },
        };
        rows.push(row);
        return row;
      },
      commit: () => {
        const commit = ++this.#commits;
        for (const row of rows) this.#rows.set(row.id, row);
        for (const row of rows) this.#change(row, { commit, state: "waiting" });
      },
    };
  }

  /** Queues one call in a transaction of its own. */
  queue(key: string, message: string): Readonly<InboxRow> {
    const transaction = this.begin();
    const row = transaction.queue(key, message);
    transaction.commit();
    return row;
  }

  /** An operator's retry. It affects only a waiting call with an error. */
  retry(id: string): void {
    const row = this.#waitingRow(id);
    if (row === null || row.error === null) return;
    const commit = ++this.#commits;
    this.#change(row, { commit, attempts: 0, unended: 0, dueAt: null, state: "waiting" });
  }

  /** An operator's discard of a waiting call. The next poll finds the last call behind it. */
  discard(id: string): void {
    const row = this.#waitingRow(id);
    if (row === null) return;
    this.#delete(row, "discarded");
    const last = this.waiting.findLast(({ key }) => key === row.key);
    if (last !== undefined && last.seq > row.seq) this.#change(last, { commit: ++this.#commits });
  }

  /** Returns the store with this inbox. Its commits delete their queued calls. */
  addTo(store: Store): Store {
    const log = store.log as LogStore;
    const commit: LogStore["commit"] = (given, ...rest) =>
      this.commitWithCalls(given, () => log.commit(given, ...rest));
    return changed(store, { inbox: this, log: changed(log, { commit }) });
  }

  /** No event of the simulation comes between the check, the commit and the deletion. */
  async commitWithCalls(
    { queuedCalls = [] }: Commit,
    commit: () => Promise<CommitOutcome>,
  ): Promise<CommitOutcome> {
    const missingCalls = new Set(queuedCalls.filter((id) => this.#waitingRow(id) === null));
    if (missingCalls.size > 0) return { kind: "refused", missingCalls };
    const outcome = await commit();
    if (outcome.kind === "committed") for (const id of queuedCalls) await this.remove(id);
    return outcome;
  }

  async exists(): Promise<boolean> {
    return true;
  }

  async poll(cursor: string | null, limit: number): Promise<PolledKeys> {
    const added = this.#sorted().filter(({ commit }) => commit > Number(cursor ?? Infinity));
    const transactions = [...Map.groupBy(added, ({ commit }) => commit).values()];
    const small = transactions.filter(({ length }) => length <= SMALL_TRANSACTION_ROWS);
    const fresh = new Set(small.flat().map(({ key }) => key));
    const keys = [...fresh.union(new Set(added.map(({ key }) => key)))].slice(0, limit);
    return {
      keys: keys.filter((key) => fresh.has(key)),
      bulkKeys: keys.filter((key) => !fresh.has(key)),
      cursor: `${this.#commits}`,
      hasGap: cursor === null || keys.length === limit,
    };
  }

  async sweep(prefix: string, start: string, limit: number): Promise<SweptKeys> {
    const rows = this.#sorted().filter(({ key }) => key.startsWith(prefix) && key >= start);
    const byKey = Map.groupBy(rows, ({ key }) => key);
    const keys = [...byKey.keys()].sort();
    const firsts = keys.slice(0, limit).flatMap((key) => byKey.get(key)?.find(isWaiting) ?? []);
    const calls = firsts.map((row) => this.#callOf(row)).filter(({ stopped }) => !stopped);
    return { keys: calls, next: keys[limit] ?? null };
  }

  async nextCalls(key: string, limit: number): Promise<StoredCall[]> {
    const rows = this.waiting.filter((row) => row.key === key);
    return rows.slice(0, limit).map((row) => this.#callOf(row));
  }

  async read(id: string): Promise<StoredCall | null> {
    const row = this.#waitingRow(id);
    return row && this.#callOf(row);
  }

  async update(
    { id, version }: Pick<StoredCall, "id" | "version">,
    { attempts, unended, error, dueInMs, rests, end }: CallProgress,
  ): Promise<string | null> {
    const row = this.#rows.get(id);
    if (row === undefined || `${row.version}` !== version) return null;
    const dueAt = rests ? "rests" : dueInMs === 0 ? null : this.clock.now() + dueInMs;
    this.#change(row, { attempts, unended, error, dueAt, state: end ?? "waiting" });
    return `${row.version}`;
  }

  async remove(id: string): Promise<boolean> {
    const row = this.#waitingRow(id);
    if (row !== null) this.#delete(row, "done");
    return row !== null;
  }

  async erase(key: string): Promise<number> {
    const rows = this.#sorted().filter((row) => row.key === key);
    for (const row of rows) this.#delete(row, "discarded");
    return rows.length;
  }

  async removeRejected(ageMs: number, limit: number): Promise<number> {
    const before = this.clock.now() - ageMs;
    const old = this.#sorted().filter((row) => row.state === "rejected" && row.changedAt < before);
    for (const { id } of old.slice(0, limit)) this.#rows.delete(id);
    return Math.min(old.length, limit);
  }

  #sorted(): InboxRow[] {
    return [...this.#rows.values()].sort((a, b) => a.seq - b.seq);
  }

  #waitingRow(id: string): InboxRow | null {
    const row = this.#rows.get(id);
    return row !== undefined && isWaiting(row) ? row : null;
  }

  #change(row: InboxRow, values: Partial<InboxRow>): void {
    Object.assign(row, values, { version: row.version + 1, changedAt: this.clock.now() });
    for (const observer of this.onChanged) observer(row);
  }

  #delete(row: InboxRow, state: "done" | "discarded"): void {
    this.#rows.delete(row.id);
    this.#change(row, { state });
  }

  #callOf({ queuedAt, dueAt, state, version, ...row }: InboxRow): StoredCall {
    const { id, key, message, attempts, unended, error } = row;
    const now = this.clock.now();
    // PostgreSQL stores the year 1970 for a resting call.
    const dueInMs = dueAt === "rests" ? -Number.MAX_SAFE_INTEGER : (dueAt ?? now) - now;
    return {
      ...{ id, key, message, attempts, unended, error, version: `${version}` },
      ageMs: Math.ceil(now - queuedAt),
      dueInMs: Math.max(0, Math.ceil(dueInMs)),
      overdueMs: Math.max(0, Math.ceil(-dueInMs)),
      stopped: state === "stopped",
      restsFor: dueAt === "rests" ? (error?.slice(0, CAUSE_CHARACTERS) ?? null) : null,
    };
  }
}

/** Whether the call holds up its key's later calls. */
export function isWaiting({ state }: Readonly<InboxRow>): boolean {
  return state === "waiting" || state === "stopped";
}
