import { AdaptiveBatchSize } from "../../concurrency/adaptive-batch-size.ts";
import { HedgerowError } from "../../errors.ts";
import type { HeldLease } from "../../lease/lease.ts";
import { RateLimitedWarner } from "../../observe/rate-limited-warner.ts";
import { versionOf } from "../../portable/keys/version-text.ts";
import { sleep } from "../../runtime/operation.ts";
import type { Clock } from "../../runtime/runtime.ts";
import {
  type LogStore,
  NO_APPEND_ID,
  type StoredEntry,
  type Trim,
  type VersionHead,
} from "../../store/ports.ts";
import type { BackgroundKind } from "../commit/committer.ts";
import type { StoredLogOptions } from "../options.ts";
import type { Write } from "../write.ts";
import { type DueKind, dueKey, type DueVersion, isSameVersion } from "./due-rows.ts";
import { FLOOR_KEY, floorOf } from "./floor.ts";
import {
  FOLDER_FLOORS_KEY,
  parseFolderFloors,
  type RecordingTerm,
  withErasures,
  withTerm,
} from "./folder-floors.ts";

// A row with the id `-` keeps no history: each write replaces it.

/** Maximum rows that one transaction deletes. */
const TRIM_LIMIT = 250;
/**
 * Keys whose old versions are deleted as one batch. Most keys lose one row, so a batch usually stays below TRIM_LIMIT
 * and needs one transaction.
 */
export const TRIM_KEYS = 200;
/** Minimum pause in milliseconds between the transactions that delete one batch, so users' writes get through. */
const TRIM_PAUSE_MS = 20;
const HOUR_MS = 3_600_000;

export interface ExpiryOptions extends StoredLogOptions {
  /** Commits a write with the leader's fencing token. Throws `conflict` if a condition does not hold. */
  readonly write: (write: Write) => Promise<number>;
  /**
   * Like `write`, but with low priority: each commit takes only a limited number of such writes, so users' later writes
   * may be committed first.
   */
  readonly writeInBackground: (write: Write, kind: BackgroundKind) => Promise<number>;
}

/** Events since the node's start. */
export interface ExpiryCounts {
  readonly expiredKeys: { ttl: number; ephemeral: number };
  erasedKeys: number;
  deletedVersions: number;
}

export interface ExpiryFailure<Version> {
  readonly version: Version;
  readonly error: unknown;
}

/** A key's rows up to a timestamp. */
type RowsUpTo = Pick<VersionHead, "key" | "timestamp">;

/**
 * The loops of this folder purge and erase through this class. Their writes carry the term's fencing token, so the
 * database rejects them once another leader has taken over.
 */
export class ExpiryTerm {
  readonly store: LogStore;
  readonly clock: Clock;
  readonly warner: RateLimitedWarner;
  /** Milliseconds for which a tombstone stays. A watcher that returns within this time still sees the deletion. */
  readonly tombstoneKeepMs: number;
  /** The term's background loops. */
  readonly loops: { readonly isBusy: boolean }[] = [];
  readonly #ended = new AbortController();
  readonly #recorded: RecordingTerm;
  readonly #trimSize: AdaptiveBatchSize;
  /**
   * Number of purges that the background loops have committed. If it has grown while a purge timed out, the database is
   * slow but still works.
   */
  #purges = 0;

  constructor(
    readonly options: ExpiryOptions,
    readonly lease: HeldLease,
    private readonly counts: ExpiryCounts,
  ) {
    const { lockName, leadership } = options;
    this.#recorded = {
      lockName,
      token: lease.token,
      predecessorToken: leadership.predecessorToken,
    };
    this.store = options.store;
    this.clock = options.runtime.clock;
    this.#trimSize = new AdaptiveBatchSize(this.clock, TRIM_LIMIT);
    this.warner = new RateLimitedWarner(this.clock, options.logger);
    this.tombstoneKeepMs = Math.max(HOUR_MS, options.retention?.keepAgeMs ?? 0);
  }

  /** Aborts when `end` is called. */
  get signal(): AbortSignal {
    return this.#ended.signal;
  }

  get isOver(): boolean {
    return this.signal.aborted || this.options.leadership.heldLease()?.token !== this.lease.token;
  }

  end(): void {
    this.#ended.abort(new HedgerowError("not_leader", "the term has ended"));
  }

  /** The newest versions of these keys, and the timestamp that the database would give a commit now. */
  async lookUpNewest(
    versions: readonly Pick<DueVersion, "key">[],
  ): Promise<{ readonly newest: ReadonlyMap<string, VersionHead>; readonly time: number }> {
    const keys = versions.map(({ key }) => key);
    const { newest, time } = await this.store.lookUp({ keys, ids: [], locks: [] });
    const heads = newest.filter((head) => head !== null);
    return { newest: new Map(heads.map((head) => [head.key, head])), time };
  }

  /**
   * Purges each key whose version in `versions` is still its newest, as `newest` shows. The due row of a purged key
   * stays until the purged versions are erased. If a key was overwritten instead, only its outdated due row is deleted.
   * Returns the versions whose purge has failed, with the errors. A failure does not stop the other purges.
   */
  async expireVersions<Version extends DueVersion>(
    kind: "ttl" | "ephemeral",
    versions: readonly Version[],
    newest: ReadonlyMap<string, VersionHead>,
  ): Promise<ExpiryFailure<Version>[]> {
    const id = this.options.runtime.random.id();
    const commit = (write: Write): Promise<number> => this.#commitWhileAdvancing(write);
    const replaced: Version[] = [];
    const failures: ExpiryFailure<Version>[] = [];
    const expire = async (version: Version) => {
      const { key } = version;
      const head = newest.get(key);
      if (head === undefined || !isSameVersion(version, head)) return void replaced.push(version);
      try {
        if (!(await this.#purge(kind, head, id, commit))) replaced.push(version);
      } catch (error) {
        failures.push({ version, error });
      }
    };
    await Promise.all(versions.map(expire));
    while (replaced.length > 0) await this.deleteDueRows([kind], replaced.splice(0, TRIM_KEYS));
    return failures;
  }

  /** Purges an expired key while a user's call waits for it. Resolves to false if the key has a newer version. */
  purgeVersion(kind: "ttl" | "ephemeral", head: VersionHead): Promise<boolean> {
    const { runtime, writeInBackground } = this.options;
    return this.#purge(kind, head, runtime.random.id(), (write) =>
      writeInBackground(write, "awaited"),
    );
  }

  /**
   * Commits a purge. On a slow database it may time out while it waits behind other purges. It is then retried
   * without a warning, as long as some purge was committed in the meantime.
   */
  async #commitWhileAdvancing(write: Write): Promise<number> {
    for (;;) {
      const purges = this.#purges;
      try {
        const timestamp = await this.options.writeInBackground(write, "unawaited");
        this.#purges++;
        return timestamp;
      } catch (error) {
        if (!HedgerowError.is(error, "timeout") || this.#purges === purges) throw error;
      }
    }
  }

  async #purge(
    kind: "ttl" | "ephemeral",
    head: VersionHead,
    id: string,
    commit: ExpiryOptions["write"],
  ): Promise<boolean> {
    const changes = [{ key: head.key, value: "", mark: "purged" as const }];
    const conditions = [{ key: head.key, version: versionOf(head) }];
    const isPurged = await this.#writeIf({ id, changes, conditions }, commit);
    if (isPurged) this.counts.expiredKeys[kind]++;
    return isPurged;
  }

  /** Writes the `-` row of one of Hedgerow's own keys, without a condition. */
  async replaceRow(key: string, value: string): Promise<void> {
    await this.#writeIf({ id: NO_APPEND_ID, changes: [{ key, value, mark: "" }], conditions: [] });
  }

  /** The `-` row of one of Hedgerow's own keys; null if it does not exist. */
  async readRow(key: string): Promise<StoredEntry | null> {
    const ids = [{ key, id: NO_APPEND_ID }];
    return (await this.store.lookUp({ keys: [], ids, locks: [] })).versions[0] ?? null;
  }

  /**
   * Changes the row of one of Hedgerow's own keys. `edit` gets the present value, or null if there is no row. Nothing
   * is written if it returns null or the same value. If another cluster's leader writes the row in between, `edit`
   * runs again, so that leader's change is not lost.
   */
  async changeRow(key: string, edit: (value: string | null) => string | null): Promise<void> {
    for (;;) {
      const row = await this.readRow(key);
      const value = edit(row?.value ?? null);
      if (value === null || value === row?.value) return;
      const changes = [{ key, value, mark: "" as const }];
      const conditions = [{ key, version: row === null ? "" : versionOf(row) }];
      if (await this.#writeIf({ id: NO_APPEND_ID, changes, conditions })) return;
    }
  }

  /** Deletes each key's versions that are older than its `before`, but keeps the key's newest `keep` versions. */
  async deleteVersions(keys: readonly Trim[], keep: number): Promise<void> {
    const deleted = await this.#trim(keys, keep);
    this.counts.deletedVersions += deleted;
  }

  /** Erases these tombstones, and all older versions of their keys. Later versions stay. */
  async eraseKeys(tombstones: readonly RowsUpTo[]): Promise<void> {
    if (tombstones.length === 0) return;
    await this.raiseFloors(tombstones);
    const keys = tombstones.map(({ key, timestamp }) => ({ key, before: timestamp + 1 }));
    await this.deleteVersions(keys, 0);
    this.counts.erasedKeys += keys.length;
  }

  /** Deletes the keys' due rows of these kinds, up to and including each key's timestamp. */
  async deleteDueRows(kinds: readonly DueKind[], keys: readonly RowsUpTo[]): Promise<void> {
    const rows = kinds.flatMap((kind) =>
      keys.map(({ key, timestamp }) => ({ key: dueKey(kind, key), before: timestamp + 1 })),
    );
    await this.#trim(rows, 0);
  }

  /**
   * Records that these tombstones will be erased, so a watcher that has not seen them yet gets `expired` instead of
   * missing a deletion. A floor is the greatest timestamp of such a tombstone. The table has a global floor, and one
   * for each folder of keys, such as `app/`. The folder floors are written first. If the global floor rose above all of
   * them, readers would conclude that an erasure is missing from the folder floors, and would ignore them.
   */
  async raiseFloors(tombstones: readonly RowsUpTo[]): Promise<void> {
    const floor = floorOf(await this.readRow(FLOOR_KEY)) || 0; // NaN after an edit by hand
    await this.changeRow(FOLDER_FLOORS_KEY, (value) => {
      const floors = withTerm(parseFolderFloors(value), this.#recorded, floor);
      return JSON.stringify(withErasures(floors, tombstones));
    });
    const raised = Math.max(0, ...tombstones.map(({ timestamp }) => timestamp));
    if (raised <= floor) return;
    await this.changeRow(FLOOR_KEY, (value) => (Number(value) >= raised ? value : String(raised)));
  }

  /** Resolves to false if a condition does not hold. */
  async #writeIf(
    write: Omit<Write, "fence">,
    commit: ExpiryOptions["write"] = this.options.write,
  ): Promise<boolean> {
    const attempt = () => commit({ ...write, fence: null });
    try {
      // Each write has a deadline by the database's clock, which this node can only estimate. If the estimate was
      // stale, the write fails with `expired`. That failure corrects the estimate, so one retry is enough.
      await attempt().catch((error: unknown) => {
        if (HedgerowError.is(error, "expired")) return attempt();
        throw error;
      });
      return true;
    } catch (error) {
      if (HedgerowError.is(error, "conflict")) return false;
      throw error;
    }
  }

  /**
   * Deletes each key's versions that are older than its `before`, except the key's newest `keep` versions, in as many
   * transactions as it takes. Returns the number of versions that it found to delete.
   */
  async #trim(keys: readonly Trim[], keep: number): Promise<number> {
    if (keys.length === 0) return 0;
    for (let total = 0; ;) {
      const startedAt = this.clock.now();
      const { rows } = this.#trimSize;
      const trim = (): Promise<number> => this.store.trim(keys, keep, rows, this.lease.fence);
      const found = await this.#trimSize.measure(rows, trim, (count) => count);
      total += found;
      if (found < rows) return total;
      const rowsMs = this.clock.now() - startedAt - this.#trimSize.latencyMs;
      await sleep(this.clock, Math.max(TRIM_PAUSE_MS, rowsMs), this.signal);
    }
  }
}
